"""Rotational shake of equirectangular 360-degree video."""

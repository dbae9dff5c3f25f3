"""Steadiness, field of view and distortion of the stabilised video."""

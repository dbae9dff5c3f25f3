"""Fit the classifier that chooses the world among two layers, on generated shots with known camera motion."""

"""Fit the motion of the camera to the tracks, with its uncertainty."""

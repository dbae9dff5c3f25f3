"""Estimate the motion of the camera, and of a subject, from the frames of a video."""

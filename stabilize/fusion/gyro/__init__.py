"""Predict the motion of the image from a synchronised gyro log, and blend it with the visual motion."""

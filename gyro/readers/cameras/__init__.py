"""Readers of the motion data that cameras embed in their video files."""

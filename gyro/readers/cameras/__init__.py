"""Readers of the motion data that cameras other than GoPro's embed in their video files."""

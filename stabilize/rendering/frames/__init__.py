"""Decoded frames as composers see them: on the timeline of a path, in windows, and as luma or RGB images."""

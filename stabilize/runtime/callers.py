"""Attribute a warning to the user's line that caused it."""

import sys


def level_of_caller() -> int:
    """Return the `stacklevel`, for the function that calls this one, of the nearest line outside of `stabilize`."""
    frame, level = sys._getframe(1), 1
    while frame.f_back is not None and frame.f_globals.get("__name__", "").partition(".")[0] == "stabilize":
        frame, level = frame.f_back, level + 1
    return level

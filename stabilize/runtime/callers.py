"""Attribute a warning to the user's line that caused it."""

import sys

SKIPPED_PACKAGES = {"stabilize", "_stabilize_old_imports", "copy", "dataclasses", "importlib"}


def level_of_caller() -> int:
    """The `stacklevel`, for the function that calls this one, of the nearest line outside of the packages."""
    frame, level = sys._getframe(1), 1
    while frame.f_back is not None and frame.f_globals.get("__name__", "").partition(".")[0] in SKIPPED_PACKAGES:
        level += "importlib._bootstrap" not in frame.f_code.co_filename  # `warnings` does not count these frames
        frame = frame.f_back
    return level

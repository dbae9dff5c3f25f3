"""The name of a shot in the log, which is the same in every step of the path."""


def describe_shot(shot: slice) -> str:
    """Name a shot by its first and last frame, counted from 0."""
    return f"frames {shot.start}-{shot.stop - 1}"

"""`--uncropped`: render a path that was solved for a crop without its zoom, so that its borders show."""

from stabilize.core import StablePath
from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.rendering.compose import with_border


def uncropped_path(path: StablePath) -> StablePath:
    """Return a path, already at its final size, without zoom and with black borders.

    Raises UsageError if a plug-in's own type of path has no method `without_zoom`.
    """
    without_zoom = getattr(path, "without_zoom", None)
    if without_zoom is None:
        raise UsageError(
            Message("the zoom of this solver's path cannot be undone: remove ", Option("--uncropped", True))
        )
    return with_border(without_zoom(), "black")

"""`--uncropped`: render a path that was solved for a crop without its zoom, so that its borders show."""

from __future__ import annotations

from dataclasses import dataclass
from typing import cast

from stabilize.core import StablePath
from stabilize.errors import UsageError
from stabilize.settings import Border
from stabilize_system.messages import Message, Option


@dataclass(frozen=True, slots=True)
class _WithBorder:
    path: StablePath
    border: Border

    def __getattr__(self, name: str) -> object:
        return getattr(self.path, name)


def uncropped_path(path: StablePath) -> StablePath:
    """Return a path, already at its final size, without zoom and with black borders.

    Raises UsageError if a plug-in's own type of path has no method `without_zoom`.
    """
    without_zoom = getattr(path, "without_zoom", None)
    if without_zoom is None:
        raise UsageError(
            Message("the zoom of this solver's path cannot be undone: remove ", Option("--uncropped", True))
        )
    return cast(StablePath, _WithBorder(without_zoom(), "black"))

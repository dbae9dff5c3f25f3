"""How an output frame is put together from source frames."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import cast

from stabilize.core import Float32, StablePath, WarpField
from stabilize.rendering.fill.borders import Surround, black, blur, mirror, with_border
from stabilize.rendering.fill.neighbours import REACH_FRAMES, fill
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.settings import Border
from stabilize.video.frame import Frame


@dataclass(frozen=True, slots=True)
class Composer:
    """A way to fill an output frame, and the source frames that it wants to see for it."""

    fill: Callable[[Window, Slot, StablePath, Frame, Warp], Float32 | None]
    """Fills the planes of the frame. Several threads may call it at once.

    Returns the weights (rows, cols, 2) of the source frame and of all frames together, at nodes spread over the
    picture; None: the source frame alone is shown, as far as it reaches."""
    before: int = 0
    """How many frames before the source frame it needs; at the start of a shot it gets fewer."""
    after: int = 0
    """How many after it; at the end of a shot it gets fewer."""
    warnings: Callable[[], tuple[str, ...]] = tuple
    """Returns the warnings about the frames that it has filled so far."""


@dataclass(frozen=True, slots=True)
class _WithFields:
    path: StablePath
    field: Callable[[int, float], WarpField]

    def __getattr__(self, name: str) -> object:
        return getattr(self.path, name)


def with_fields(path: StablePath, field: Callable[[int, float], WarpField]) -> StablePath:
    """The same path with other fields: for a composer that has another one place the frames."""
    return cast(StablePath, _WithFields(path, field))


def crop(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> None:
    """The source frame alone, cut as the path says."""
    warp(window.centre.frame, path.field(window.centre.index, slot.time_s), out)


def _with_border(surround: Surround) -> Composer:
    """The source frame alone, and beyond its edge what `surround` makes of it."""

    def bordered(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> None:
        frame, field = with_border(window.centre.frame, path.field(window.centre.index, slot.time_s), surround)
        warp(frame, field, out)

    return Composer(bordered)


COMPOSERS: dict[Border, Composer] = {
    "crop": Composer(crop),
    "fill": Composer(fill, REACH_FRAMES, REACH_FRAMES),
    "black": _with_border(black),
    "mirror": _with_border(mirror),
    "blur": _with_border(blur),
}

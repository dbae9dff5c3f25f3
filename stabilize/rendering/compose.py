"""Composers, which build an output frame from source frames."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import cast

from stabilize.core import Float32, StablePath, WarpField
from stabilize.geometry.fill_reach import FillReach, fill_reach
from stabilize.rendering.fill.borders import Surround, pad_black, pad_blur, pad_for_field, pad_mirror
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.settings import Border
from stabilize.video.frame import Frame


@dataclass(frozen=True, slots=True)
class Composed:
    """An output frame that a composer has filled: the arguments and the result of `Composer.fill`."""

    window: Window
    slot: Slot
    path: StablePath
    out: Frame
    warp: Warp
    weights: Float32 | None


@dataclass(frozen=True, slots=True)
class Composer:
    """A function that fills an output frame, and the range of source frames that it needs."""

    fill: Callable[[Window, Slot, StablePath, Frame, Warp], Float32 | None]
    """Fills the planes of the frame. Several threads may call it at once.

    Returns the weights (rows, cols, 2) of the source frame and of all frames together, on a node grid over the
    output, or None if only the source frame is shown."""
    before: int = 0
    """How many frames before the source frame it needs; at the start of a shot it gets fewer."""
    after: int = 0
    """How many after it; at the end of a shot it gets fewer."""
    warnings: Callable[[], tuple[str, ...]] = tuple
    """Returns the warnings about the frames that it has filled so far."""
    neighbours: Callable[[float], FillReach] | None = None
    """A function of `geometry.fill_reach`, which says from the frame interval which other frames it needs."""

    def extent(self, path: StablePath) -> tuple[int, int, FillReach | None]:
        """Return the arguments `before`, `after` and `reach` of its `sliding_windows` along a path."""
        if self.neighbours is None:
            return self.before, self.after, None
        reach = self.neighbours(path.timeline.interval_s)
        return max(self.before, reach.near[-1]), max(self.after, reach.after), reach

    def then(self, step: Callable[[Composed], None], reach: int = 0) -> Composer:
        """Return a composer that also runs `step` on each frame. That needs `reach` source frames on either side."""

        def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
            weights = self.fill(window, slot, path, out, warp)
            step(Composed(window, slot, path, out, warp, weights))
            return weights

        return replace(self, fill=fill, before=max(self.before, reach), after=max(self.after, reach))

    def with_windows(self, change: Callable[[Window], Window]) -> Composer:
        """Return a composer that fills each frame from `change(window)`."""
        return replace(self, fill=lambda window, *others: self.fill(change(window), *others))


@dataclass(frozen=True, slots=True)
class _ModifiedPath:
    """A path with its warp fields or its border replaced."""

    path: StablePath
    field: Callable[[int, float], WarpField]
    border: Border

    def __getattr__(self, name: str) -> object:
        return getattr(self.path, name)


def with_fields(path: StablePath, field: Callable[[int, float], WarpField]) -> StablePath:
    """Return the path with other warp fields, for a composer that delegates the warp to another."""
    return cast(StablePath, _ModifiedPath(path, field, path.border))


def with_border(path: StablePath, border: Border) -> StablePath:
    """Return the path with another way to fill the areas outside the source frame."""
    return cast(StablePath, _ModifiedPath(path, path.field, border))


def crop(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> None:
    """Warp and crop the source frame along the path."""
    warp(window.centre.frame, path.field(window.centre.index, slot.time_s), out)


def filling_composer(*, stretches: bool) -> Composer:
    """Return the composer that fills the border from neighbours, and optionally stretches the objects that cross it."""

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> Float32 | None:
        from stabilize.rendering.fill.neighbours import fill_from_neighbours  # imported late: most runs crop

        return fill_from_neighbours(window, slot, path, out, warp, stretches=stretches)

    return Composer(fill, neighbours=fill_reach)


def _padding_composer(surround: Surround) -> Composer:
    """Return a composer that warps the source frame and extends it beyond its edge with `surround`."""

    def pad_and_warp(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> None:
        frame, field = pad_for_field(window.centre.frame, path.field(window.centre.index, slot.time_s), surround)
        warp(frame, field, out)

    return Composer(pad_and_warp)


COMPOSERS: dict[Border, Composer] = {
    "crop": Composer(crop),
    "fill": filling_composer(stretches=True),
    "black": _padding_composer(pad_black),
    "mirror": _padding_composer(pad_mirror),
    "blur": _padding_composer(pad_blur),
}

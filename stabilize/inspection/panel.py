"""What a panel is, and what it is drawn from."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np

from stabilize.core import StablePath, UInt8
from stabilize.inspection.drawing import RED, blank, draw_wrapped, paste, tint, words
from stabilize.inspection.layout import Key
from stabilize.inspection.observed import ObservedRun
from stabilize.inspection.slits import ScrollingScans
from stabilize.inspection.tracks import FrameTracks
from stabilize.inspection.viewport import Viewport

# Gray levels under coloured marks: shadows are lifted so that a night scene is visible, and highlights are dimmed.
BACKDROP_LEVELS = np.rint(165 * np.linspace(0, 1, 256) ** 0.7).astype(np.uint8)
HATCH_PX = 14
BARS_KEY = Key("area", RED, "black bars")


@dataclass(frozen=True)  # no slots: `cached_property` needs a __dict__
class PanelContext:
    """What is the same in all frames."""

    run: ObservedRun
    path: StablePath
    """The path as the renderer uses it, which may be scaled or without its zoom."""
    input_view: Viewport
    output_view: Viewport
    scans: ScrollingScans

    def mark_bars(self, image: UInt8) -> None:
        """Hatch the parts of an input image that the run takes for black bars."""
        if self.input_view.geometry.bars:
            tint(image, self._hatching > 0, RED, opacity=0.6)
            x, y, label = self._bar_label
            paste(image, label, x, y)

    @cached_property
    def _hatching(self) -> UInt8:
        hatching = np.indices(self.input_view.size[::-1]).sum(axis=0) % HATCH_PX < 2
        hatching[self.input_view.active_area] = False
        return np.asarray(hatching, np.uint8)

    @cached_property
    def _bar_label(self) -> tuple[int, int, UInt8]:
        """The position and the image of a label, which is empty unless it fits into the top or the bottom bar."""
        (rows, _), (width, height) = self.input_view.active_area, self.input_view.size
        label = np.hstack(words("taken for a black bar: not stabilised"))
        for top, bottom in ((0, rows.start), (rows.stop, height)):
            if bottom - top >= len(label):
                return max(width - label.shape[1], 0) // 2, (top + bottom - len(label)) // 2, label
        return 0, 0, label[:0]


@dataclass(frozen=True)
class PanelFrame:
    """One frame of the video. The images are RGB and have the sizes of the viewports."""

    index: int
    """Its position in the motion and the path."""
    input: UInt8
    output: UInt8
    fill_mask: UInt8 | None
    """The renderer's mask of the stored output frame (`rendering.fill.mask`), if it is needed."""
    tracks: FrameTracks | None
    """Its tracks into the next frame."""

    @cached_property
    def backdrop(self) -> UInt8:
        """The input in subdued gray. Copy it before drawing on it."""
        gray = cv2.LUT(cv2.cvtColor(self.input, cv2.COLOR_RGB2GRAY), BACKDROP_LEVELS)
        return np.asarray(cv2.cvtColor(gray, cv2.COLOR_GRAY2RGB), np.uint8)


@dataclass(frozen=True, slots=True)
class Panel:
    """One view of a run."""

    title: str
    legend: Sequence[Key]
    draw: Callable[[PanelFrame], tuple[UInt8, str]]
    """Returns the image and the caption for a frame."""


def unavailable_panel(title: str, context: PanelContext) -> Panel:
    """Return a panel that says why its data is missing."""
    image = blank(*context.input_view.size)
    draw_wrapped(image, words(f"Unavailable: {context.run.unavailable}."))
    return Panel(title, (), lambda _: (image, ""))

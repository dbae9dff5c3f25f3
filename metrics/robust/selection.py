"""`--track-region` and `--ignore`: the part of the frame in which the user wants motion to be measured."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from stabilize.metrics.errors import UsageError
from stabilize.metrics.inputs.footage import WORK_LONG_SIDE_PX
from stabilize.metrics.inputs.scene import Mask
from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.motion import LK_WINDOW_PX
from stabilize.metrics.robust.regions import Region
from stabilize.metrics.video import Gray, Size, working_size
from stabilize.notes.messages import Message, Option
from stabilize.notes.rectangles import parse_rectangle

TRACKED_FRACTION_MIN = 0.02  # of the frame, as in the stabiliser


@dataclass(frozen=True)
class Selection:
    """The tracked part of the frame. It covers the same fractions of the input and of the output."""

    excluded: Gray
    """(H, W) over the whole frame: 1 where no corners are detected."""
    note: str
    """Tells the reader of the results what was selected."""

    def untracked(self, size: Size, region: Region) -> Mask:
        """Return the excluded pixels and the overlays of a video of this size, at analysis size and inside its bars."""
        scaled = cv2.resize(self.excluded, working_size(size, WORK_LONG_SIDE_PX), interpolation=cv2.INTER_NEAREST)
        excluded: Mask = region.bars.remove(scaled) > 0
        return excluded if region.overlays is None else excluded | region.overlays


def select(track_region: Sequence[str], ignore: Sequence[str], size: Size) -> Selection:
    """Return the selection for the values of both options, whose pixels refer to a frame of `size`.

    Raises `UsageError` if a rectangle is invalid or outside the frame, or if too little is left to track.
    """
    track_option, ignore_option = Option("--track-region"), Option("--ignore")
    excluded = _draw_rectangles(ignore, ignore_option, size)
    if track_region:
        excluded |= ~_draw_rectangles(track_region, track_option, size)
    widened = cv2.dilate(excluded.astype(np.uint8), np.ones(LK_WINDOW_PX[::-1], np.uint8))  # by half a tracking window
    if widened.mean() > 1 - TRACKED_FRACTION_MIN:
        problem = f"less than {100 * TRACKED_FRACTION_MIN:g} % of the frame is left to track"
        raise UsageError(Message(f"{problem}: give a larger ", track_option, " or a smaller ", ignore_option))
    places = (f"{side} {';'.join(texts)}" for side, texts in (("inside", track_region), ("outside", ignore)) if texts)
    return Selection(widened, f"motion was tracked only {' and '.join(places)}")


def _draw_rectangles(values: Sequence[str], option: Option, size: Size) -> Mask:
    """Return the pixels inside an option's rectangles, at analysis size."""
    columns, rows = working_size(size, WORK_LONG_SIDE_PX)
    inside, scale = np.zeros((rows, columns), bool), max(columns, rows) / max(size)
    for text in filter(str.strip, ";".join(values).split(";")):
        rectangle = parse_rectangle(text, option, UsageError)
        if rectangle is None:
            expected = "a rectangle X,Y,WIDTH,HEIGHT, such as 0,90%,100%,10%"
            raise UsageError(Message(option, f": {text!r} is not {expected}; the metrics do not read mask images"))
        left, top, width, height = (scale * length for length in rectangle.in_pixels(size))
        if left >= columns or top >= rows:
            raise UsageError(Message(option, f" {rectangle} lies outside the frame, which is {size[0]}x{size[1]}"))
        inside[int(top) : math.ceil(top + height), int(left) : math.ceil(left + width)] = True
    return inside

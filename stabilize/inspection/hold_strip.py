"""A time bar that shows when the output is held still, and where the current frame lies."""

import numpy as np

from stabilize.core import UInt8
from stabilize.inspection.drawing import WHITE, Rgb, paste, words
from stabilize.inspection.layout import GAP_PX, Key
from stabilize.reporting.holds import Holds

HELD_COLOUR: Rgb = (60, 170, 110)
BAR_COLOUR: Rgb = (70, 74, 82)
BAR_INSET_PX, CURSOR_PX = 5, 2


def draw_hold_strip(strip: UInt8, holds_s: Holds | None, span_s: tuple[float, float], time_s: float) -> None:
    """Draw the bar into a line of a sheet. It covers `span_s`, and all times are on the same clock.

    `holds_s` is None if holds are not measured.
    """
    start_s, end_s = span_s
    legend = [] if holds_s is None else [Key("area", HELD_COLOUR, "held still").image()]
    left = np.hstack([*legend, *words(f"{start_s:.1f} s")])
    right = np.hstack(words(f"{end_s:.1f} s"))
    paste(strip, left, 0, 0)
    paste(strip, right, strip.shape[1] - right.shape[1], 0)
    bar = strip[:, left.shape[1] : -right.shape[1] - GAP_PX // 2]
    band = bar[BAR_INSET_PX:-BAR_INSET_PX]
    band[:] = BAR_COLOUR
    column_s = np.linspace(start_s, end_s, bar.shape[1])
    for first, stop in np.searchsorted(column_s, np.reshape(holds_s or (), (-1, 2))):
        band[:, first:stop] = HELD_COLOUR
    cursor = min(int(np.searchsorted(column_s, time_s)), bar.shape[1] - CURSOR_PX)
    bar[:, cursor : cursor + CURSOR_PX] = WHITE

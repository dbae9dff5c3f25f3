"""Slit scans: the centre column and the centre row of consecutive frames, side by side."""

import math
from collections import deque

import cv2
import numpy as np

from stabilize.core import Float, UInt8
from stabilize.inspection.drawing import LINE_PX, blank, draw_wrapped, paste, words
from stabilize.inspection.viewport import Size

GAP_PX = 4
PAGE_WIDTH_PX = 1200
PAGE_FRAMES_MAX = 2400  # a longer clip is scanned at every n-th frame
LABELS = ("input y", "output y", "input x", "output x")
CAPTIONS = (
    "Input, centre column (vertical motion)",
    "Output, centre column (vertical motion)",
    "Input, centre row (horizontal motion)",
    "Output, centre row (horizontal motion)",
)
type Slits = tuple[UInt8, ...]
"""Four lines of pixels (length, 3), in the order of LABELS."""


def slits_of(before: UInt8, after: UInt8) -> Slits:
    """Return the slits of an input image and its output image."""
    columns = [image[:, image.shape[1] // 2] for image in (before, after)]
    rows = [image[image.shape[0] // 2] for image in (before, after)]
    return tuple(line.copy() for line in (*columns, *rows))


class ScrollingScans:
    """The scans of the latest frames, for a panel of a given size. The newest frame is at the right of each."""

    def __init__(self, size: Size) -> None:
        self._step = size[0] // len(LABELS)
        self.size: Size = size[0], max(size[1], 2 * LINE_PX)
        """The size of the panel."""
        self.frames_max = max(self._step - GAP_PX, 1)
        """The width of a scan in px, and so the most frames that it can show."""
        self.count = 0
        """Number of frames that the scans show now."""
        self._scans: list[UInt8] = []
        self._image = blank(*self.size)
        for index, label in enumerate(LABELS):
            draw_wrapped(self._image[:LINE_PX, index * self._step :], words(label))

    def start(self, frames: int) -> None:
        """Begin empty scans of this many frames. If they are fewer than `frames_max`, they are widened to fill it."""
        self.count = 0
        self._scans = [blank(min(frames, self.frames_max), self.size[1] - LINE_PX) for _ in LABELS]

    def add(self, slits: Slits) -> None:
        """Append a frame. A slit that is too long loses its ends, because scaling it would hide small shake."""
        is_full = self.count == self._scans[0].shape[1]
        if not is_full:
            self.count += 1
        for scan, slit in zip(self._scans, slits, strict=True):
            if is_full:
                scan[:, :-1] = scan[:, 1:]
            excess = (len(slit) - len(scan)) // 2
            paste(scan, slit[max(excess, 0) :, None], self.count - 1, max(-excess, 0))

    def draw(self) -> UInt8:
        """Return the panel, which the next call changes in place."""
        for index, scan in enumerate(self._scans):
            wide = np.asarray(cv2.resize(scan, (self.frames_max, len(scan))), np.uint8)
            paste(self._image, wide, index * self._step, LINE_PX)
        return self._image


class ClipScans:
    """The scans of a whole clip whose frames have the given times (n,), in bounded memory."""

    def __init__(self, time_s: Float) -> None:
        self._stride = math.ceil(len(time_s) / PAGE_FRAMES_MAX)
        self._time_s = time_s
        self._slits: deque[Slits] = deque(maxlen=PAGE_FRAMES_MAX)
        self._count = 0

    def add(self, slits: Slits) -> None:
        """Append a frame."""
        if self._count % self._stride == 0:
            self._slits.append(slits)
        self._count += 1

    def stills(self) -> list[tuple[str, UInt8]]:
        """Return each scan with its caption."""
        sampling = "" if self._stride == 1 else f", with one frame in {self._stride}"
        # Columns are even in time, like the timeline above them, also where the frame rate varies.
        slit_s = self._time_s[:: self._stride][: len(self._slits)]
        column_s = np.linspace(self._time_s[0], self._time_s[-1], max(len(slit_s), PAGE_WIDTH_PX))
        position = np.interp(column_s, slit_s, np.arange(len(slit_s)))
        earlier, later = np.floor(position).astype(np.intp), np.ceil(position).astype(np.intp)
        fraction = (position - earlier)[:, None].astype(np.float32)
        stills = []
        for index, caption in enumerate(CAPTIONS):
            scan = np.stack([slits[index] for slits in self._slits], axis=1)
            wide = np.rint((1 - fraction) * scan[:, earlier] + fraction * scan[:, later])
            stills.append((f"{caption}. Time runs to the right{sampling}.", np.asarray(wide, np.uint8)))
        return stills

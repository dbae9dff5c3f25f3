"""Slit scans: the centre column and the centre row of consecutive frames, side by side."""

from __future__ import annotations

import math
from collections import deque

import cv2
import numpy as np

from stabilize.core import UInt8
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
Slits = tuple[UInt8, ...]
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
        self._count = 0
        self.frames = max(self._step - GAP_PX, 1)
        """Number of frames in a scan."""
        self.image = blank(size[0], max(size[1], 2 * LINE_PX))
        """The panel, which `add` changes in place."""
        for index, label in enumerate(LABELS):
            draw_wrapped(self.image[:LINE_PX, index * self._step :], words(label))

    def add(self, slits: Slits) -> None:
        """Append a frame. A slit that is too long loses its ends, because scaling it would hide small shake."""
        self._count += 1
        for index, slit in enumerate(slits):
            scan = self.image[LINE_PX:, index * self._step :][:, : self.frames]
            if self._count > self.frames:
                scan[:, :-1] = scan[:, 1:]
            excess = (len(slit) - len(scan)) // 2
            paste(scan, slit[max(excess, 0) :, None], min(self._count, self.frames) - 1, max(-excess, 0))


class ClipScans:
    """The scans of a whole clip with a given number of frames, in bounded memory."""

    def __init__(self, frames: int) -> None:
        self._stride = math.ceil(frames / PAGE_FRAMES_MAX)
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
        stills = []
        for index, caption in enumerate(CAPTIONS):
            scan = np.stack([slits[index] for slits in self._slits], axis=1)
            wide = cv2.resize(scan, (max(scan.shape[1], PAGE_WIDTH_PX), len(scan)), interpolation=cv2.INTER_LINEAR)
            stills.append((f"{caption}. Time runs to the right{sampling}.", np.asarray(wide, np.uint8)))
        return stills

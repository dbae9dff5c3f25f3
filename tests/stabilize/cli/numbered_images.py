"""Write an image sequence in which each image shows its frame number."""

from collections.abc import Iterable
from pathlib import Path

import cv2
import numpy as np

from tests.stabilize.video.clipmaker import picture

SIZE = (96, 64)


def write(folder: Path, pattern: str, numbers: Iterable[int], deep: bool = False) -> None:
    """Pictures that show their number, as bars."""
    folder.mkdir(exist_ok=True)
    for number in numbers:
        shown = picture(number, "gray", *SIZE).to_ndarray()
        levels = shown.astype(np.uint16) * 257 if deep else shown
        assert cv2.imwrite(str(folder / (pattern % number)), cv2.merge([levels] * 3))

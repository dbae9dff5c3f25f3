"""Person segmentation with MediaPipe's selfie model, run by OpenCV without PyTorch.

It is used whenever its weights are installed. It can mistake other foreground objects, such as animals, for people.
"""

from functools import lru_cache
from pathlib import Path
from threading import Lock

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.errors import InputError
from stabilize.runtime.caches import cache_folder

NAME = "people"
SIZE = 256, 144  # width and height of the network's input


class PeopleNet:
    """The segmentation network from a TensorFlow Lite file. It is thread-safe."""

    def __init__(self, model: bytes) -> None:
        self._net = cv2.dnn.readNetFromTFLite(np.frombuffer(model, np.uint8))
        self._lock = Lock()

    def mask(self, picture: Float32, rotation: int | None) -> Float32:
        """Return the person probability (h, w) of a gray (h, w) or RGB (h, w, 3) frame with values from 0 to 1.

        `rotation` is the display rotation in degrees clockwise; the network recognises only upright people.
        """
        turns = (rotation or 0) // 90
        upright = cv2.resize(np.ascontiguousarray(np.rot90(picture, -turns)), SIZE, interpolation=cv2.INTER_AREA)
        blob = cv2.dnn.blobFromImage(upright if upright.ndim == 3 else np.dstack([upright] * 3))
        with self._lock:
            self._net.setInput(blob)
            chance = np.rot90(self._net.forward().reshape(SIZE[::-1]), turns).copy()
        return np.asarray(cv2.resize(chance, picture.shape[1::-1]), np.float32)


def people_net() -> PeopleNet | None:
    """Return the network, or None without its weights. Raises InputError if they are not the published ones."""
    file = cache_folder("weights", "STABILIZE_WEIGHTS") / f"{NAME}.pth"  # every run asks: `weights` is slow to import
    try:
        changed_ns = file.stat().st_mtime_ns
    except OSError:
        return None
    return _load_verified(file, changed_ns)


@lru_cache(maxsize=1)
def _load_verified(file: Path, changed_ns: int) -> PeopleNet:
    from stabilize.nets.weights import read
    from stabilize.nets.weights.checkpoints import checkpoint

    model = read(NAME)
    difference = checkpoint(NAME).difference(model)
    if difference is not None:  # OpenCV does not validate untrusted models
        advice = f"remove it, or run `stabilize weights fetch {NAME}`"
        raise InputError(f"{file}: not the published file ({difference}): {advice}")
    return PeopleNet(model)

"""Read a mask that was saved from an image editor."""

from __future__ import annotations

import io
from pathlib import Path

import av
import numpy as np
from numpy.typing import NDArray

from stabilize.errors import InputError, file_errors
from stabilize.files import read_bytes
from stabilize.files.images import DECODE_OPTIONS, PICTURE_BYTES_MAX


def read_mask_image(file: Path) -> NDArray[np.bool_]:
    """Return the selected pixels (h, w): the opaque ones of an image with alpha, otherwise the bright ones.

    Raises InputError.
    """
    with file_errors():
        data = read_bytes(file, PICTURE_BYTES_MAX, "mask image")
    try:
        with av.open(io.BytesIO(data), "r", options=DECODE_OPTIONS) as container:
            rgba = next(container.decode(video=0)).to_ndarray(format="rgba")
    except (av.FFmpegError, ValueError, IndexError, StopIteration) as error:
        raise InputError(f"{file}: cannot be read as a mask image; save it as PNG") from error
    alpha = rgba[..., 3]
    return np.asarray(alpha > 0 if alpha.min() == 0 else rgba[..., :3].max(axis=2) > 127)

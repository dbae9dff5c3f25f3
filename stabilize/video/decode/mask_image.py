"""Read a mask that was saved from an image editor, or any other single image."""

from __future__ import annotations

import io
import warnings
from contextlib import suppress
from pathlib import Path

import av
import numpy as np
from numpy.typing import NDArray

from stabilize.core import UInt8
from stabilize.errors import InputError, file_errors
from stabilize.files import read_bytes
from stabilize.files.image_decoding import DECODE_OPTIONS, PICTURE_BYTES_MAX


def read_mask_image(file: Path) -> NDArray[np.bool_]:
    """Return the selected pixels (h, w): the opaque ones of an image with alpha, otherwise the bright ones.

    Raises InputError.
    """
    if (pages := _page_count(file)) > 2:  # a second one may be a thumbnail
        raise InputError(f"{file}: has {pages} pages; for one mask per frame, save them as numbered images or a video")
    rgba = read_image(file, "rgba", "mask image", "cannot be read as a mask image; save it as PNG")
    alpha = rgba[..., 3]
    return np.asarray(alpha > 0 if alpha.min() == 0 else rgba[..., :3].max(axis=2) > 127)


def _page_count(file: Path) -> int:
    """Return the number of images in a TIFF stack or an animated PNG; 1 for any other file."""
    from PIL import Image

    with suppress(OSError, ValueError, TypeError, EOFError, SyntaxError, Image.DecompressionBombError):
        if file.is_file():
            with warnings.catch_warnings(action="ignore"), Image.open(file, formats=("TIFF", "PNG")) as image:
                return int(getattr(image, "n_frames", 1))
    return 1


def read_image(file: Path, pix_fmt: str, what: str, failure: str) -> UInt8:
    """Decode an image to an array (h, w, channels) in a packed pixel format of 8 bits.

    Raises InputError. Its message calls the file `what`, and says `failure` if the file cannot be decoded.
    """
    with file_errors():
        data = read_bytes(file, PICTURE_BYTES_MAX, what)
    try:
        with av.open(io.BytesIO(data), "r", options=DECODE_OPTIONS) as container:
            container.streams.video[0].codec_context.options = dict(DECODE_OPTIONS)  # for the limit of the size
            return np.asarray(next(container.decode(video=0)).to_ndarray(format=pix_fmt), np.uint8)
    except (av.FFmpegError, ValueError, IndexError, StopIteration, OSError) as error:
        raise InputError(f"{file}: {failure}") from error

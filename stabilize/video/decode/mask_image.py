"""Read a mask that was saved from an image editor, or any other single image."""

import io
import warnings
from contextlib import suppress
from pathlib import Path
from typing import Any

import av
import numpy as np
from numpy.typing import NDArray

from stabilize.core import UInt8
from stabilize.errors import InputError, file_errors
from stabilize.files import read_bytes
from stabilize.files.image_decoding import DECODE_OPTIONS, PICTURE_BYTES_MAX
from stabilize.video.decode.mask_labels import LOSSY_SUFFIXES, SELECTED_LEVEL, may_hold_labels, read_labels


def read_mask_image(file: Path) -> NDArray[np.bool_]:
    """Return the selected pixels (h, w): the opaque ones of an image with alpha, its labels, or else the bright ones.

    Raises InputError.
    """
    if (pages := _page_count(file)) > 2:  # a second one may be a thumbnail
        raise InputError(f"{file}: has {pages} pages; for one mask per frame, save them as numbered images or a video")
    frame = _decode(file, "mask image", "cannot be read as a mask image; save it as PNG")
    rgba = frame.to_ndarray(format="rgba")
    if not (alpha := rgba[..., 3]).all():
        return np.asarray(alpha > 0)
    if file.suffix.lower() not in LOSSY_SUFFIXES and may_hold_labels(frame) and not read_labels(frame).all():
        return np.asarray(read_labels(frame) != 0)
    return np.asarray(rgba[..., :3].max(axis=2) >= SELECTED_LEVEL)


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
    return np.asarray(_decode(file, what, failure).to_ndarray(format=pix_fmt), np.uint8)


def _decode(file: Path, what: str, failure: str) -> Any:
    with file_errors():
        data = read_bytes(file, PICTURE_BYTES_MAX, what)
    try:
        with av.open(io.BytesIO(data), "r", options=DECODE_OPTIONS) as container:
            container.streams.video[0].codec_context.options = {"max_pixels": DECODE_OPTIONS["max_pixels"]}
            return next(container.decode(video=0))
    except (av.FFmpegError, ValueError, IndexError, StopIteration, OSError) as error:
        raise InputError(f"{file}: {failure}") from error

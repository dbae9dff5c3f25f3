"""Let the public functions take arrays for `ignore` and `track_region`.

Settings hold only text, so the masks become temporary images for the duration of the call. Every stage then treats them
like masks from a file.
"""

import inspect
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import wraps
from pathlib import Path
from typing import Any, cast

import cv2
import numpy as np

from stabilize.core import UInt8
from stabilize.errors import UsageError, file_errors
from stabilize.files import write_bytes
from stabilize.files.frame_arrays import describe_array, to_numpy
from stabilize.files.leftovers import temporary_folder
from stabilize.video.decode.mask_labels import SELECTED_LEVEL

KEYWORDS = ("ignore", "track_region")


def takes_mask_arrays[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Decorate a function or a generator that accepts the options `ignore` and `track_region`."""

    @wraps(function)
    def call(*args: Any, **options: Any) -> Any:
        with _masks_as_files(options) as converted:
            return function(*args, **converted)

    @wraps(function)
    def generate(*args: Any, **options: Any) -> Iterator[Any]:
        with _masks_as_files(options) as converted:
            yield from cast(Iterator[Any], function(*args, **converted))

    return cast(Callable[P, T], generate if inspect.isgeneratorfunction(function) else call)


@contextmanager
def _masks_as_files(options: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the options with a temporary file or folder in the place of each array."""
    arrays = {name: options[name] for name in KEYWORDS if _holds_masks(options.get(name))}
    with ExitStack() as stack:
        if arrays:
            with file_errors():
                folder = stack.enter_context(temporary_folder())
            options = options | {name: _write_masks(masks, folder / name) for name, masks in arrays.items()}
        yield options


def _holds_masks(value: Any) -> bool:
    """Return whether a value is an array or a tensor, or a list of them."""
    first = value[0] if isinstance(value, list | tuple) and value else value
    return getattr(first, "ndim", 0) > 0


def _write_masks(masks: Any, place: Path) -> Path:
    """Write one mask (h, w) as an image, or n masks as a folder of images, and return the path."""
    name = place.name
    if getattr(masks, "ndim", None) in (1, 2):
        image = _to_levels(masks, name)
        if image.ndim == 3:  # a single mask has no soft edge, and its probabilities must not pass for labels
            image = np.asarray(255 * (image[..., 0] >= SELECTED_LEVEL), np.uint8)
        return _write_image(image, place.with_suffix(".png"))
    if len(masks) < 2:
        raise UsageError(f"{name} has {len(masks)} masks: give one for every frame, or a single array of shape (h, w)")
    place.mkdir()
    for index, mask in enumerate(masks):
        _write_image(_to_levels(mask, f"{name}[{index}]"), place / f"{index:08d}.png")
    return place


def _to_levels(mask: Any, where: str) -> UInt8:
    """Return a mask as an image, gray (h, w) or with alpha (h, w, 4). Raises UsageError."""
    values = to_numpy(mask).squeeze()
    if values.ndim != 2 or min(values.shape) <= 4 or values.dtype.kind not in "biuf":  # 3 or 4 would be channels
        raise UsageError(f"{where} is {describe_array(mask)}: give masks of shape (n, h, w), or one of shape (h, w)")
    if values.dtype == np.uint8:
        return values
    if values.dtype.kind != "f":
        return np.asarray(255 * (values != 0), np.uint8)
    if not 0 <= values.min() <= values.max() <= 1:
        raise UsageError(f"{where} has values outside 0 to 1: give probabilities, or compare logits with a threshold")
    levels = np.rint(255 * values.astype(np.float32)).astype(np.uint8)
    return np.dstack([levels] * 4)  # with alpha, low probabilities cannot be taken for labels


def _write_image(levels: UInt8, file: Path) -> Path:
    with file_errors():
        write_bytes(file, cv2.imencode(".png", levels)[1].tobytes())
    return file

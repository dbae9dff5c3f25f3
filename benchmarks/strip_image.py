"""Draw the README's image of a borrowed strip, in the frame of a default run that borrows most."""

from pathlib import Path

import av
import cv2
import numpy as np

import stabilize

from .footage import write_phone_clip
from .hold_image import GAP_PX, PANEL_PX, QUALITY
from .labels import draw_label

OWN_LEVEL_MIN = 192  # The mask is 255 where the output shows its own frame, and 128 in a strip.
MARK_BGR = 255, 0, 255


def decoded(video: Path, pixel_format: str) -> np.ndarray:
    """Return all frames of a video."""
    with av.open(str(video)) as container:
        return np.array([frame.to_ndarray(format=pixel_format) for frame in container.decode(video=0)])


def strip_image(folder: Path) -> bytes:
    """Return a WebP image of an output frame, with its strip marked and as it is."""
    output, mask = folder / "steady.mkv", folder / "mask.mkv"
    stabilize.stabilize_video(write_phone_clip(folder), output, mask=mask, codec="ffv1")
    is_borrowed = decoded(mask, "gray") < OWN_LEVEL_MIN
    index = is_borrowed.sum(axis=(1, 2)).argmax()
    frame = decoded(output, "bgr24")[index]
    marked = np.where(is_borrowed[index, ..., None], np.array(MARK_BGR, np.uint8), frame)
    left, right = (cv2.resize(image, PANEL_PX, interpolation=cv2.INTER_AREA) for image in (marked, frame))
    draw_label(left, "Outside its own frame")
    draw_label(right, "Output")
    image = np.hstack([left, np.full_like(left[:, :GAP_PX], 255), right])
    return cv2.imencode(".webp", image, [cv2.IMWRITE_WEBP_QUALITY, QUALITY])[1].tobytes()

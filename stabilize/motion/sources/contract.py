"""What a motion source declares, takes and gives."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Literal

import cv2
import numpy as np

from stabilize.core import Float32
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.sources.picture import Picture
from stabilize.settings import Device

type Pixels = Literal["gray", "rgb"]


@dataclass(frozen=True, slots=True)
class Needs:
    """The input that a motion source requires."""

    pixels: Pixels = "gray"
    """"rgb" to receive `Picture.rgb` in addition to the greyscale image."""
    long_side_px: int | None = None
    """Long side of the analysed images in pixels; None uses the value in the settings."""
    batch: int = 1
    """Number of consecutive frame pairs per call. The first and the last batch of a video may be smaller.

    Dense flow gives the same motion at any batch size. `PointMatches` of a batch start from new corners in each frame.
    """


@dataclass(frozen=True, slots=True)
class PicturePair:
    """Two consecutive frames and the points to track between them."""

    prev: Picture
    """The earlier frame."""
    next: Picture
    """The later frame."""
    points: Float32
    """(k, 2) pixel coordinates (x, y) in `prev`."""
    parameters: MotionParameters = field(default=PARAMETERS, repr=False)
    """The thresholds of the analysis, which the built-in methods read."""
    is_aligned: bool = False
    """Whether the camera's motion has been removed, so that the points move by a few pixels at most."""
    expected_shift: tuple[float, float] = (0.0, 0.0)
    """The shift (x, y) in pixels that the preceding pairs suggest. It decides between equally good matches."""


@dataclass(frozen=True, slots=True)
class PointMatches:
    """The positions of the tracked points in the later frame."""

    points: Float32
    """(k, 2) pixel coordinates (x, y) in `PicturePair.next`."""
    weight: Float32
    """(k,) confidence from 0 (not found) to 1."""
    error_px: Float32 | None = None
    """(k,) standard error of each position in pixels. With None, it is derived from the weight and the texture."""
    ambiguity_px: float = 0.0
    """RMS error in pixels that all matches share because others fit as well, as on a repetitive pattern."""


@dataclass(frozen=True, slots=True)
class DenseField:
    """Dense optical flow from the earlier frame to the later one, at any resolution."""

    flow: Float32
    """(h, w, 2) displacement in pixels of the analysed images."""
    confidence: Float32
    """(h, w) confidence from 0 (unusable) to 1, for example from a forward-backward check."""


type Follow = Callable[[Sequence[PicturePair]], Sequence[PointMatches | DenseField]]


@dataclass(frozen=True, slots=True)
class MotionSource:
    """An optical flow or feature tracking method."""

    open: Callable[[Device], Follow]
    """Called once per video with the device, for example to load weights.

    It returns a function that maps a sequence of `PicturePair` to one `PointMatches` or `DenseField` each.
    """
    needs: Needs = field(default_factory=Needs)
    """The input that the method requires."""
    check: Callable[[Device], None] = lambda _: None
    """A quick check that raises `UsageError` if a library or the weights are missing."""
    further: tuple[MotionSource, ...] = ()
    """Fallback methods for pairs on which this one finds few matches. They are used if they are installed."""


def at_points(answer: PointMatches | DenseField, pair: PicturePair) -> PointMatches:
    """The matches of the points of a pair: a dense field is read there, bilinearly. What would lie outside the next
    picture has no weight.
    """
    if isinstance(answer, PointMatches):
        return answer
    there = (pair.points + read_field(answer.flow, pair)).astype(np.float32)
    # Flow that is interpolated with a doubtful sample is doubtful too.
    confidence = np.asarray(cv2.erode(np.asarray(answer.confidence, np.float32), np.ones((3, 3), np.uint8)), np.float32)
    weight = read_field(confidence, pair).reshape(-1).clip(0, 1)
    height, width = pair.next.gray.shape
    inside = ((there >= 0) & (there <= (width - 1, height - 1))).all(axis=1)
    return PointMatches(there, np.where(inside, weight, 0).astype(np.float32))


def read_field(values: Float32, pair: PicturePair) -> Float32:
    """Values (h, w, ...) over the whole previous picture, at the points of the pair: (k, ...)."""
    if not len(pair.points):
        return np.zeros((0, *values.shape[2:]), np.float32)
    height, width = pair.prev.gray.shape
    scale = np.array([values.shape[1] / width, values.shape[0] / height])
    at = ((pair.points + 0.5) * scale - 0.5).astype(np.float32).reshape(-1, 1, 2)
    found = cv2.remap(values, at, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return np.asarray(found, np.float32).reshape(-1, *values.shape[2:])

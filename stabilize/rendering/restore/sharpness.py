"""Measure the sharpness of source frames, and choose the neighbours from which a frame can get detail."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float
from stabilize.rendering.fill.layers import ramp
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.restore.parameters import DeblurParameters
from stabilize.video.decode.downscale import downscale_plane
from stabilize.video.frame import Frame

WORKING_PX = 640  # frames are compared after downscaling by the integer factor that brings their long side nearest
SMOOTHING_PX = 0.7  # sigma of the filter that keeps noise out of the gradients
NOISE_ENERGY = 0.05  # added to squared gradients, in squared levels
NOISE_VARIANCE = 25.0  # added to the variance of the luma


@dataclass(frozen=True, slots=True)
class Reduced:
    """What is kept of each source frame."""

    luma: Frame
    """Its luma alone, at the working size."""
    sharpness: Float
    """(4,) the logarithm of its gradient energy along y, x and both diagonals, over its variance, so that a
    change of light cancels."""


@dataclass(frozen=True, slots=True)
class Neighbour:
    """A frame that is sharper than the one that is being rendered."""

    source: SourceFrame
    steps: int
    """Its distance in frames; negative if it is earlier."""
    lead: float
    """By how much its `Reduced.sharpness` is higher, in the direction in which that is most."""
    strength: float
    """How far it is used, up to 1."""


def reduce_frame(source: SourceFrame) -> Reduced:
    """Downscale a frame's luma to the working size, and measure its sharpness."""
    frame = source.frame
    factor = max(1, round(max(frame.size) / WORKING_PX))
    size = max(1, frame.size[0] // factor), max(1, frame.size[1] // factor)
    plane = frame.planes[0] if factor == 1 else downscale_plane(frame.planes[0], size)
    luma = Frame(frame.pts, replace(frame.layout, planes=frame.layout.planes[:1]), (plane,))
    if min(size) < 2:
        return Reduced(luma, np.zeros(4))
    image = cv2.GaussianBlur(plane.astype(np.float32), (3, 3), SMOOTHING_PX)
    pairs = (
        (image[1:], image[:-1]),
        (image[:, 1:], image[:, :-1]),
        (image[1:, 1:], image[:-1, :-1]),
        (image[1:, :-1], image[:-1, 1:]),
    )
    level = frame.layout.max_value / 255
    energy = np.array([cv2.norm(one, other, cv2.NORM_L2SQR) / one.size for one, other in pairs]) / level**2
    variance = (cv2.meanStdDev(plane)[1].item() / level) ** 2
    return Reduced(luma, np.log((energy + NOISE_ENERGY) / (variance + NOISE_VARIANCE)))


def choose_neighbours(
    frames: Sequence[SourceFrame], position: int, rate_factor: float, parameters: DeblurParameters
) -> list[Neighbour]:
    """Return the best of some consecutive frames on each side of `position`, if it is sharper than the frame there.

    Motion blur has a direction, and soon passes. So a lead in all directions alike counts only as far as both sides
    have it; otherwise the focus is changing.
    """
    sharpness = np.array([source.cached(reduce_frame).sharpness for source in frames])
    leads = sharpness - sharpness[position]
    lead, isotropic_lead = leads.max(axis=1), leads.min(axis=1).clip(0)
    shared_lead = min(isotropic_lead[: position + 1].max(), isotropic_lead[position:].max())
    steps = np.array([source.index for source in frames]) - frames[position].index
    distance = np.abs(steps) / rate_factor
    merit = (
        lead * (1 - parameters.distance_discount * (distance - 1).clip(0, parameters.reach_frames))
        - parameters.distance_cost * distance
        - parameters.focus_factor * (isotropic_lead - shared_lead).clip(0)
    )
    strength = ramp(merit, *parameters.frame_ramp) * ramp(merit / max(merit.max(), 1e-6), *parameters.rival_ramp)
    best = [side[merit[side].argmax()] for side in map(np.flatnonzero, (steps < 0, steps > 0)) if len(side)]
    return [Neighbour(frames[k], int(steps[k]), float(lead[k]), float(strength[k])) for k in best if strength[k] > 0]

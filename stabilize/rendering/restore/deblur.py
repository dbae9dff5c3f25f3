"""Reduce motion blur: deconvolve each frame, then transfer detail to those that lie between two sharp frames.

Deconvolution (`deconvolution.py`) needs no sharp frame, but only removes blur that the measured motion explains. The
transfer needs no blur kernel, so it also repairs a jolt within one exposure (Matsushita et al. 2006, section 5).

For the transfer, two sharp frames are warped to the output by the path, then towards each other by dense flow, each in
proportion to its distance in time, so that moving objects land where they were in the blurred frame. They are not
aligned with the blurred frame itself, because long blur misleads the flow. It only validates the result: the sharp
frames are used where they agree with each other, where the blurred frame matches them at a coarser scale, and where it
has less detail.
"""

from __future__ import annotations

from collections.abc import Sequence

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.geometry.flow import warp_by_flow
from stabilize.rendering.compose import Composed, Composer
from stabilize.rendering.fill.layers import Placement, locate_nodes, node_grid, ramp, resample_nodes
from stabilize.rendering.frames.luma import add_to_plane, downscaled_luma, warped_luma
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.restore.burst import align_burst, displace_map, luma_flow
from stabilize.rendering.restore.deconvolution import DeconvolutionParameters, blur_correction
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.tiles import warp_and_blend
from stabilize.video.frame import Frame

DECONVOLUTION = DeconvolutionParameters()
BURST_REACH_FRAMES = 3  # the frames on each side that are deconvolved together with a frame
BURST_MIN_PX = 32  # the shortest side of an image that is deconvolved
STILL_FRACTION = 0.002  # of the long side; less camera motion per frame leaves no visible blur
# Both distances are those at 30 fps.
REACH_FRAMES = 4  # the greatest distance to a sharp frame, in both directions
NEAR_FRAMES = 4.0  # a frame that is this much further away must have e times the gradient energy to be preferred
BLURRED_RATIO = 0.8  # a frame is deblurred only below this fraction of the gradient energy of both sharp frames
NOISE_LEVELS = 4.0  # the contrast that is attributed to noise
NOISE_ENERGY = 0.5  # the gradient energy of noise, in squared levels per pixel
COARSE_FRACTION = 0.01  # sigma, as a fraction of the long side, at which a blurred image looks much like a sharp one
FINE_PX = 2.0  # sigma at which ghosts of thin objects are visible
# Each pair holds the ratios at which the sharp frames get weight 0 and weight 1. They trade detail against ghosting.
DISAGREEMENT_RAMP = 1.0, 0.5  # their difference over their contrast, both at the fine scale
MISMATCH_RAMP = 0.6, 0.3  # difference from the blurred frame over contrast, at the coarse scale; less misses long blur
SHARPNESS_RAMP = 1.1, 1.4  # their gradients over those of the blurred frame
EDGE = np.ones((5, 5), np.uint8)  # the nodes over which they fade out at the edge of any of the frames


def with_deblurring(
    composer: Composer, frames: int, rate_factor: float = 1.0, *, parameters: DeconvolutionParameters = DECONVOLUTION
) -> Composer:
    """Wrap a composer so that blurred frames get detail from their neighbours.

    `frames` is the length of the timeline, and `rate_factor` its number of frames in 1/30 s (`geometry.frame_rate`).
    """
    reach = round(REACH_FRAMES * rate_factor)
    energies = np.zeros(frames, np.float32)  # by index; 0: not measured yet

    def energy(source: SourceFrame) -> float:
        if not energies[source.index]:
            energies[source.index] = _energy(source.frame)
        return float(energies[source.index])

    def deblur(composed: Composed) -> None:
        window, out = composed.window, composed.out
        blurred = downscaled_luma(out)  # before deconvolution, which would make the transfer look unnecessary
        _deconvolve(composed, blurred.shape, parameters)
        first = max(0, window.position - reach)
        near = window.frames[first : window.position + reach + 1]
        trio = find_sharp_neighbours([energy(source) for source in near], window.position - first, rate_factor)
        if trio is not None:
            fields = [(near[k], composed.path.field(near[k].index, composed.slot.time_s)) for k in trio]
            before, own, after = (locate_nodes(source, field, node_grid(out.size)) for source, field in fields)
            # Interpolate by frame count: timestamps are often uneven although the capture times are not.
            _sharpen(
                own, (before, after), (trio[1] - trio[0]) / (trio[2] - trio[0]), out, composed.warp, blurred=blurred
            )

    return composer.then(deblur, reach)


def _deconvolve(composed: Composed, shape: tuple[int, int], parameters: DeconvolutionParameters) -> None:
    """Remove the blur that the image motion explains from an output's luma, in place, working at (rows, cols)."""
    window, out = composed.window, composed.out
    position = min(window.position, BURST_REACH_FRAMES)
    near = window.frames[window.position - position : window.position + BURST_REACH_FRAMES + 1]
    fields = [composed.path.field(source.index, composed.slot.time_s) for source in near]
    adjacent_px = [resample_nodes(field.source_px, (3, 3)) for field in fields[max(0, position - 1) : position + 2]]
    step_px = np.linalg.norm(np.diff(adjacent_px, axis=0), axis=-1).max(initial=0)
    if step_px < STILL_FRACTION * max(window.centre.frame.size) or min(shape) < BURST_MIN_PX:
        return
    burst = align_burst([source.frame for source in near], fields, position, shape)
    correction = blur_correction(burst, parameters)
    if correction is not None:
        change = cv2.resize(correction * (out.layout.max_value / 255), out.size, interpolation=cv2.INTER_CUBIC)
        add_to_plane(out.planes[0], np.asarray(change, np.float32), out.layout)


def _energy(frame: Frame) -> float:
    """Return the mean squared gradient of the luma, plus a noise floor that keeps it above 0."""
    luma = downscaled_luma(frame)
    return float(sum(np.square(np.diff(luma, axis=axis)).mean() for axis in (0, 1))) + NOISE_ENERGY


def find_sharp_neighbours(
    energies: Sequence[float], position: int, rate_factor: float = 1.0
) -> tuple[int, int, int] | None:
    """Return the indices of the sharpest near frame before `position`, of that frame, and of the sharpest after it.

    Sharpness is gradient energy. The result is None if one side has no frame, or if the frame itself has about as much
    detail.
    """
    if not 0 < position < len(energies) - 1:
        return None
    preferred = [energy * np.exp(-abs(k - position) / NEAR_FRAMES / rate_factor) for k, energy in enumerate(energies)]
    before = int(np.argmax(preferred[:position]))
    after = position + 1 + int(np.argmax(preferred[position + 1 :]))
    blurred = energies[position] < BLURRED_RATIO * min(energies[before], energies[after])
    return (before, position, after) if blurred else None


def _sharpen(
    own: Placement, sides: tuple[Placement, Placement], fraction: float, out: Frame, warp: Warp, *, blurred: Float32
) -> None:
    """Blend two sharp frames into the output of a frame that lies at `fraction` of the way between them.

    They are validated against `blurred`, the downscaled luma of that output.
    """
    images = [warped_luma(side.source.frame, side.source_px, out, warp) for side in sides]
    flow = luma_flow(*images)
    flows = flow * np.float32(-fraction), flow * np.float32(1 - fraction)
    warped = [warp_by_flow(image, flow) for image, flow in zip(images, flows, strict=True)]
    weight = cv2.resize(_weight(blurred, *warped), own.seen.shape[::-1], interpolation=cv2.INTER_AREA)
    for one in (own, *sides):
        weight = weight * cv2.blur(cv2.erode(one.seen, EDGE), EDGE.shape)
    half_weight = np.asarray(weight / 2, np.float32)  # of each; the second covers some of the first
    for side, flow, opacity in zip(sides, flows, (half_weight / (1 - half_weight), half_weight), strict=True):
        warp_and_blend(side.source.frame, _displace_nodes(side, flow), opacity, out, warp)


def _displace_nodes(side: Placement, flow: Float32) -> Float32:
    """Return the source positions (rows, cols, 2) of the nodes after a frame is warped by a flow."""
    rows, cols = side.seen.shape
    nodes = cv2.resize(flow, (cols, rows), interpolation=cv2.INTER_AREA) * np.float32(cols / flow.shape[1])
    return displace_map(side.source_px, nodes)


def _weight(own: Float32, before: Float32, after: Float32) -> Float32:
    """Return the blending weight (rows, cols) of the mean of two sharp images, from 0 to 1."""
    coarse_px = COARSE_FRACTION * max(own.shape)
    sharp = (before + after) / 2
    disagreement = np.sqrt(_gaussian_blur((before - after) ** 2, FINE_PX)) / _contrast(sharp, FINE_PX)
    mismatch = np.abs(_gaussian_blur(sharp - own, coarse_px)) / _contrast(sharp, 1.5 * coarse_px)
    sharpness_gain = np.sqrt(_local_energy(sharp, coarse_px) / _local_energy(own, coarse_px))
    return _gaussian_blur(
        ramp(disagreement, *DISAGREEMENT_RAMP) * ramp(mismatch, *MISMATCH_RAMP) * ramp(sharpness_gain, *SHARPNESS_RAMP),
        FINE_PX,
    )


def _contrast(image: Float | Float32, sigma: float) -> Float32:
    """Return the local standard deviation around each pixel, plus a noise floor."""
    variance = _gaussian_blur(image**2, sigma) - _gaussian_blur(image, sigma) ** 2
    return np.asarray(np.sqrt(variance.clip(0)) + NOISE_LEVELS, np.float32)


def _gaussian_blur(values: Float | Float32, sigma: float) -> Float32:
    return np.asarray(cv2.GaussianBlur(values, (0, 0), sigma), np.float32)


def _local_energy(image: Float | Float32, sigma: float) -> Float32:
    """Return the local gradient energy around each pixel, plus a noise floor."""
    across, down = (cv2.Sobel(image, cv2.CV_32F, *axis, scale=1 / 8) for axis in ((1, 0), (0, 1)))
    return np.asarray(_gaussian_blur(across**2 + down**2, sigma) + NOISE_ENERGY, np.float32)

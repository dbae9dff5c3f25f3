"""The depth-aware correction: show each frame as seen from the camera's smoothed trajectory.

The *bob* is the fast part of the camera's translation, such as the rise and fall with each step of a walk.

A camera with focal length `f` that is offset by `t` sees a point `p` of inverse depth `r` displaced by
`r (p t_z - f t_xy)`. The mesh and the path already remove this displacement as if the point had some inverse depth
`r0`, so only the difference `r - r0`, the *relative inverse depth*, is needed. It is the slope of a regression of each
track's measured acceleration on the acceleration that the bob predicts. Where the two do not correlate, the slope is 0
and nothing changes: in a flat scene, for a camera that only rotates or zooms, and for a wrong trajectory.
"""

import logging
from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.fusion.depth.parameters import (
    BobParameters,
    ParallaxParameters,
)
from stabilize.fusion.depth.refinement.flow import Complex64
from stabilize.fusion.depth.refinement.tracks import FRAMES_MIN, NodeTracks
from stabilize.fusion.depth.structure.trajectory import Trajectory
from stabilize.geometry import banded
from stabilize.geometry.grid import node_points
from stabilize.geometry.parameters import PX
from stabilize.geometry.smoothing import gaussian_mean, in_frames, running_maximum

logger = logging.getLogger(__name__)

CYCLES_PER_FRAME_MIN = 1e-3  # lower bound of the low-pass filter's cut-off, which keeps its equations solvable
WEIGHT_EPSILON = 1e-3  # added to a sum of weights before dividing by it


@dataclass(frozen=True, slots=True)
class Bob:
    """The fast part of the camera's translation in n frames, in camera axes and in units of the scene's mean depth."""

    offset: Float
    """(n, 3) from the smoothed trajectory to the camera."""
    acceleration: Float
    """(n, 3) second difference of the offset."""
    amount: Float
    """(n,) from 0 to 1: how much of it is removed."""
    focal: float
    """Focal length, in units of half the frame's long side."""

    def part(self, frames: slice) -> Bob:
        """Return the bob of a range of frames."""
        return Bob(self.offset[frames], self.acceleration[frames], self.amount[frames], self.focal)


def extract_bob(trajectory: Trajectory, shot: slice, interval_s: float, parameters: BobParameters | None = None) -> Bob:
    """Return the bob of a shot with at least three frames, and decide how much of it to remove."""
    parameters = parameters or BobParameters()
    count = shot.stop - shot.start
    offset, amount = np.zeros((count, 3)), np.zeros(count)
    for segment in trajectory.segments:  # each has its own scale
        is_in_shot = shot.start <= segment.start and segment.stop - FRAMES_MIN < shot.stop  # no segment spans a cut
        is_long_enough = segment.stop - segment.start >= FRAMES_MIN
        if not (is_in_shot and is_long_enough):
            continue
        frames = slice(segment.start - shot.start, segment.stop - shot.start)
        offset[frames], amount[frames] = _segment_bob(trajectory, segment, interval_s, parameters)
        if frames.start > 0:
            amount[frames.start] = 0  # the offset may jump where a new scale starts
    offset = gaussian_mean(offset, parameters.denoise_sigma_frames)
    acceleration = np.pad(np.diff(offset, 2, axis=0), ((1, 1), (0, 0)))
    # Rotate both from world axes to camera axes.
    offset, acceleration = np.einsum("nij,kni->knj", trajectory.R_world_cam[shot], [offset, acceleration])
    # A running minimum before the smoothing lets the correction fade out before an unreliable frame is reached.
    fade_sigma = in_frames(parameters.fade_sigma_s, interval_s)
    lowest = -running_maximum(-amount, 2 * round(2 * fade_sigma) + 1)
    return Bob(offset, acceleration, gaussian_mean(lowest, fade_sigma), trajectory.focal)


def _segment_bob(
    trajectory: Trajectory, segment: slice, interval_s: float, parameters: BobParameters
) -> tuple[Float, Float]:
    """Return the bob (n, 3) of a segment of the trajectory in world axes, and the fraction (n,) of it to remove.

    It is removed where the translation is reliable and the camera travels.
    """
    sigma = in_frames(parameters.travel_sigma_s, interval_s)
    position, confidence = trajectory.position[segment], trajectory.confidence[segment]
    mean_inverse_depth = gaussian_mean(trajectory.inverse_depth[segment, None], sigma)
    offset = mean_inverse_depth * (position - low_pass(position, interval_s, parameters))
    straightness = _straightness(position, sigma)
    amount = np.interp(confidence, parameters.confidence_range, (0, 1))
    amount *= np.interp(straightness, parameters.straightness_range, (0, 1))
    if logger.isEnabledFor(logging.INFO):
        logger.info(
            "frames %d-%d: parallax correction at %.0f %% strength, from a confidence of %.2f (full at %g) "
            "and a straightness of %.2f (full at %g)",
            segment.start,
            segment.stop - 1,
            100 * amount.mean(),
            confidence.mean(),
            parameters.confidence_range[1],
            straightness.mean(),
            parameters.straightness_range[1],
        )
    return offset, amount


def _straightness(position: Float, sigma: float) -> Float:
    """Return the net distance divided by the path length (n,), within `sigma` frames of each position (n, 3).

    It is near 1 for a walk. An object that is waved in front of a distant wall can be mistaken for a camera that moves
    back and forth, but then the straightness is low.
    """
    velocity = np.gradient(position, axis=0)
    length = gaussian_mean(np.linalg.norm(velocity, axis=1), sigma)
    return np.asarray(np.linalg.norm(gaussian_mean(velocity, sigma), axis=1) / np.maximum(length, 1e-12))


def low_pass(signal: Float, interval_s: float, parameters: BobParameters | None = None) -> Float:
    """Low-pass filter a signal (n, ...), n >= 3, with a gain of 0.5 at `cut_off_hz`.

    This is a Whittaker smoother: it solves `(I + stiffness D^T D) result = signal`, where D is the second difference. A
    constant velocity passes unchanged, also at both ends.
    """
    parameters = parameters or BobParameters()
    cycles_per_frame = np.clip(parameters.cut_off_hz * interval_s, CYCLES_PER_FRAME_MIN, 0.5)
    stiffness = (2 * np.sin(np.pi * cycles_per_frame)) ** -4
    count = len(signal)
    band = np.zeros((3, count))
    banded.add_penalty(band, np.zeros(count), (1, -2, 1), np.full(count - 2, stiffness), np.zeros(count - 2))
    band[0] += 1
    return banded.solve(banded.factorise(band), signal.reshape(count, -1).T).T.reshape(signal.shape)


def slow_bending(
    wobble: Float, extent: tuple[float, float], interval_s: float, parameters: BobParameters | None = None
) -> Float:
    """Return the low-frequency part of a wobble (n, rows, cols, 2) that no homography explains.

    In a scene with depth, this part corrects the parallax of slow sideways motion. The mesh is too coarse to follow
    depth edges, so it mostly bends straight lines. `extent` is half the frame's width and height, in units.
    """
    x, y = node_points(wobble.shape[1:3], extent).T
    one, zero = np.ones_like(x), np.zeros_like(x)
    # These eight displacement fields (dx, dy) span the homographies near the identity.
    affine = [field for term in (one, x, y) for field in ((term, zero), (zero, term))]
    perspective = [(x * x, x * y), (x * y, y * y)]
    basis = np.array([np.column_stack(field).ravel() for field in (*affine, *perspective)])
    flat = wobble.reshape(len(wobble), -1)
    bending = flat - flat @ np.linalg.pinv(basis) @ basis
    return low_pass(bending, interval_s, parameters).reshape(wobble.shape)


def parallax_correction(
    tracks: NodeTracks, bob: Bob, interval_s: float, parameters: ParallaxParameters | None = None
) -> Complex64:
    """Return the displacement x + iy (n, rows, cols) that the bob causes at each node, which is to be subtracted."""
    parameters = parameters or ParallaxParameters()
    predicted_acceleration = _image_motion(bob.acceleration, bob.focal, tracks.nodes)
    decay = np.exp(-1 / in_frames(parameters.track_s, interval_s))
    covariance, variance = _regression_moments(tracks, predicted_acceleration / PX, decay, parameters)
    inverse_depth = _edge_preserving_slope(covariance, variance, parameters)
    displacement = _image_motion(bob.offset, bob.focal, tracks.nodes)
    return np.asarray(bob.amount.astype(np.float32)[:, None, None] * inverse_depth * displacement, np.complex64)


def _image_motion(translation: Float, focal: float, nodes: Complex64) -> Complex64:
    """Return how far (n, rows, cols) points of inverse depth 1 move when the camera is translated by (n, 3)."""
    x, y, z = translation.astype(np.float32).T[..., None, None]
    return np.asarray(nodes * z - focal * (x + 1j * y), np.complex64)


def _regression_moments(
    tracks: NodeTracks, predicted_px: Complex64, decay: float, parameters: ParallaxParameters
) -> tuple[Float32, Float32]:
    """Regress the measured acceleration a on the predicted acceleration u along each track, both in pixels.

    The weight of other frames falls by the factor `decay` per frame. The regression has an intercept, which absorbs the
    steady acceleration of an approaching object.

    Returns:
        The covariance of a and u, and the variance of u, each (n, rows, cols). Their ratio is the slope. Both are
            scaled down where the fit is poor.
    """
    a, u = tracks.acceleration / PX, predicted_px
    weight = tracks.weight / (1 + np.abs(tracks.acceleration / parameters.outlier_acceleration) ** 2)
    terms = np.ones_like(weight), (a * u.conj()).real, np.abs(u) ** 2, np.abs(a) ** 2, a.real, a.imag, u.real, u.imag
    sums = tracks.summed(weight[..., None] * np.stack(terms, axis=-1), decay)
    # Weighted sums of 1, of the dot products a.u, u.u and a.a, and of the components of a and u.
    total, au, uu, aa, ax, ay, ux, uy = np.moveaxis(sums, -1, 0)
    total = total + WEIGHT_EPSILON
    covariance = au - (ax * ux + ay * uy) / total
    variance = np.maximum(uu - (ux**2 + uy**2) / total, 0)
    measured_variance = aa - (ax**2 + ay**2) / total
    explained = covariance**2 / (variance + parameters.ridge / PX**2)
    unexplained = (measured_variance - explained) / total
    trust = 1 / (1 + np.maximum(unexplained, 0) / (parameters.noise / PX) ** 2)
    return trust * covariance, trust * variance


def _edge_preserving_slope(covariance: Float32, variance: Float32, parameters: ParallaxParameters) -> Float32:
    """Return the slopes `covariance / variance` (n, rows, cols), smoothed within each surface so that it stays rigid.

    Each Jacobi iteration averages a node's own data with the slopes of its four neighbours. A neighbour with a very
    different slope lies across a depth edge, and gets little weight.
    """
    stiffness = parameters.layer_weight * variance.mean(axis=(1, 2), keepdims=True)
    variance = variance + np.float32(parameters.ridge / PX**2)
    slope = _blur_frames(covariance) / _blur_frames(variance)
    for _ in range(parameters.layer_iterations):
        numerator, denominator = covariance.copy(), variance.copy()
        for first, second in ((np.s_[:, 1:], np.s_[:, :-1]), (np.s_[:, :, 1:], np.s_[:, :, :-1])):
            coupling = stiffness / (1 + ((slope[first] - slope[second]) / parameters.layer_step) ** 2)
            for node, neighbour in ((first, second), (second, first)):
                numerator[node] += coupling * slope[neighbour]
                denominator[node] += coupling
        slope = numerator / denominator
    return slope


def _blur_frames(values: Float32) -> Float32:
    """Blur each grid of (n, rows, cols) slightly, for the initial estimate of the slopes."""
    return np.array([cv2.GaussianBlur(frame, (0, 0), 0.8) for frame in values], np.float32)

"""The depth-aware correction: show each frame from a point of the smoothed trajectory.

A camera that is off that trajectory by `t` sees a point `p` of inverse depth `r` displaced by `-r (f t_xy - p t_z)`.
The mesh and the path have already removed this for some depth at each point, so what is needed is the inverse depth
*relative* to that. It is the slope of each track's measured acceleration against the one that the trajectory predicts.
Where the two do not correlate, the slope is 0 and nothing changes: in a flat scene, for a camera that only rotates or
zooms, and for a wrong trajectory.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float, Float32
from stabilize.fusion.depth.refinement.flow import PX, Complex64
from stabilize.fusion.depth.refinement.tracks import FRAMES_MIN, NodeTracks
from stabilize.fusion.depth.structure.trajectory import Trajectory
from stabilize.geometry import banded
from stabilize.geometry.grid import node_positions
from stabilize.geometry.smoothing import gaussian_mean, in_frames, running_maximum

# Chosen on the tuning clips of docs/benchmarks/depth.md.
CUT_OFF_HZ = 1.3  # the bob of a walk is faster. A lower one also removes sway, which bends lines at depth edges more
JITTER_FRAMES = 0.6  # standard deviation that removes the noise of the trajectory; the dense correction does the rest
TRACK_S = 0.2  # time constant of the regression along a track: longer ones blur the depth edges
FADE_S = 0.15  # standard deviation with which the correction sets in
TRAVEL_S = 0.7  # standard deviation of the camera's mean velocity, and of the scene's mean depth, which sets the unit
CONFIDENCE_RANGE = 0.1, 0.4  # of the trajectory; the regression checks it again
BOB_RANGE = 0.3 * PX, 0.6 * PX  # RMS at the mean depth: a smaller bob is invisible, and its depth mostly noise
STRAIGHTNESS_RANGE = 0.7, 0.85  # walks have more than 0.9
ACCELERATION_MAX = 2 * PX  # per frame squared; larger ones are mostly mismatches
NOISE = 0.3 * PX  # of an acceleration; where more is left unexplained, the object moves by itself
PRIOR = (0.015 * PX) ** 2  # weight of a slope of 0, as the square of a predicted acceleration
LAYER_WEIGHT, LAYER_STEP = 1.0, 0.12  # of the smoothness within a depth layer, and the step in slope that ends a layer
LAYER_ITERATIONS = 20
TINY = 1e-3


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

    def part(self, frames: slice) -> Bob:
        """Return the same for some of the frames."""
        return Bob(self.offset[frames], self.acceleration[frames], self.amount[frames], self.focal)


def bob_of(trajectory: Trajectory, shot: slice, interval_s: float) -> Bob:
    """Split the trajectory of a shot with at least three frames."""
    offset, amount = np.zeros((shot.stop - shot.start, 3)), np.zeros(shot.stop - shot.start)
    fade, slow = in_frames(FADE_S, interval_s), in_frames(TRAVEL_S, interval_s)
    for segment in trajectory.segments:
        if not shot.start <= segment.start <= segment.stop - FRAMES_MIN < shot.stop:
            continue
        frames, position = slice(segment.start - shot.start, segment.stop - shot.start), trajectory.position[segment]
        scale = gaussian_mean(trajectory.inverse_depth[segment, None], slow)
        offset[frames] = scale * (position - low_pass(position, interval_s))
        amount[frames] = np.interp(trajectory.confidence[segment], CONFIDENCE_RANGE, (0, 1))
        amount[frames] *= np.interp(_straightness(position, slow), STRAIGHTNESS_RANGE, (0, 1))
        size = np.sqrt(gaussian_mean(np.sum(offset[frames, :2] ** 2, axis=1), slow))
        amount[frames] *= np.interp(trajectory.focal * size, BOB_RANGE, (0, 1))
        amount[frames.start] *= not frames.start  # the offset may jump where the scale restarts
    offset = gaussian_mean(offset, JITTER_FRAMES)
    acceleration = np.pad(np.diff(offset, 2, axis=0), ((1, 1), (0, 0)))
    offset, acceleration = np.einsum("nij,kni->knj", trajectory.R_world_cam[shot], [offset, acceleration])
    amount = gaussian_mean(-running_maximum(-amount, 2 * round(2 * fade) + 1), fade)
    return Bob(offset, acceleration, amount, trajectory.focal)


def _straightness(position: Float, sigma: float) -> Float:
    """Return the distance over the path's length (n,) around each position (n, 3).

    A hand that waves an object before a distant wall looks like a camera that moves back and forth. It does not travel.
    """
    velocity = np.gradient(position, axis=0)
    length = gaussian_mean(np.linalg.norm(velocity, axis=1), sigma)
    return np.asarray(np.linalg.norm(gaussian_mean(velocity, sigma), axis=1) / np.maximum(length, 1e-12))


def low_pass(signal: Float, interval_s: float) -> Float:
    """Return what is slower than CUT_OFF_HZ in a signal (n, ...), n >= 3. A steady motion passes, up to both ends."""
    stiffness = (2 * np.sin(np.pi * np.clip(CUT_OFF_HZ * interval_s, TINY, 0.5))) ** -4
    inner = np.ones(len(signal) - 2)
    band = np.zeros((3, len(signal)))  # of D'D for the second difference D
    band[0], band[1, :-1], band[2, :-2] = np.convolve(inner, (1, 4, 1)), np.convolve(inner, (-2, -2)), inner
    band *= stiffness
    band[0] += 1
    return banded.solve(banded.factorise(band), signal.reshape(len(signal), -1).T).T.reshape(signal.shape)


def slow_bending(wobble: Float, extent: tuple[float, float], interval_s: float) -> Float:
    """Return the part of a mesh's wobble (n, rows, cols, 2) that is slow and no homography.

    In a scene with depth this is the mesh's blurred attempt to undo the sway, and most of its distortion.
    """
    x, y = node_positions(wobble.shape[1], wobble.shape[2], extent).reshape(-1, 2).T
    one, zero = np.ones_like(x), np.zeros_like(x)
    affine = [pair for term in (one, x, y) for pair in ((term, zero), (zero, term))]
    basis = np.array([np.column_stack(pair).ravel() for pair in (*affine, (x * x, x * y), (x * y, y * y))])
    flat = wobble.reshape(len(wobble), -1)
    return low_pass(flat - flat @ np.linalg.pinv(basis) @ basis, interval_s).reshape(wobble.shape)


def parallax_correction(tracks: NodeTracks, bob: Bob, interval_s: float) -> Complex64:
    """Return the correction (n, rows, cols) that removes the bob from the tracks."""
    predicted, displacement = (_image_motion(one, bob.focal, tracks.nodes) for one in (bob.acceleration, bob.offset))
    slope = _layered(*_regression(tracks, predicted / PX, np.exp(-1 / in_frames(TRACK_S, interval_s))))
    return np.asarray(bob.amount.astype(np.float32)[:, None, None] * slope * displacement, np.complex64)


def _image_motion(translation: Float, focal: float, nodes: Complex64) -> Complex64:
    """How far (n, rows, cols) points of inverse depth 1 move when the camera moves by translations (n, 3)."""
    x, y, z = translation.astype(np.float32).T[..., None, None]
    return np.asarray(nodes * z - focal * (x + 1j * y), np.complex64)


def _regression(tracks: NodeTracks, predicted_px: Complex64, decay: float) -> tuple[Float32, Float32]:
    """Return covariance and variance (n, rows, cols) of the prediction along each track; their ratio is the slope.

    Both are small where the fit is poor. The intercept takes the steady acceleration of an approaching object.
    """
    a, u = tracks.acceleration / PX, predicted_px
    weight = tracks.weight / (1 + np.abs(tracks.acceleration / ACCELERATION_MAX) ** 2)
    terms = np.ones_like(weight), (a * u.conj()).real, np.abs(u) ** 2, np.abs(a) ** 2, a.real, a.imag, u.real, u.imag
    sums = tracks.summed(weight[..., None] * np.stack(terms, axis=-1), decay)
    total, au, uu, aa, ax, ay, ux, uy = np.moveaxis(sums, -1, 0)
    total = total + TINY
    covariance = au - (ax * ux + ay * uy) / total
    variance = np.maximum(uu - (ux**2 + uy**2) / total, 0)
    unexplained = (aa - (ax**2 + ay**2) / total - covariance**2 / (variance + PRIOR / PX**2)) / total
    trust = 1 / (1 + np.maximum(unexplained, 0) / (NOISE / PX) ** 2)
    return trust * covariance, trust * variance


def _layered(covariance: Float32, variance: Float32) -> Float32:
    """Return slopes (n, rows, cols) that are smooth within each depth layer, so that it keeps its shape."""
    stiffness = LAYER_WEIGHT * variance.mean(axis=(1, 2), keepdims=True)
    variance = variance + np.float32(PRIOR / PX**2)
    slope = _blurred(covariance) / _blurred(variance)
    for _ in range(LAYER_ITERATIONS):
        above, below = covariance.copy(), variance.copy()
        for first, second in ((np.s_[:, 1:], np.s_[:, :-1]), (np.s_[:, :, 1:], np.s_[:, :, :-1])):
            link = stiffness / (1 + ((slope[first] - slope[second]) / LAYER_STEP) ** 2)
            for own, other in ((first, second), (second, first)):
                above[own] += link * slope[other]
                below[own] += link
        slope = above / below
    return slope


def _blurred(values: Float32) -> Float32:
    return np.array([cv2.GaussianBlur(one, (0, 0), 0.8) for one in values], np.float32)

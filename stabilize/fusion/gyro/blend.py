"""The motion of each frame pair from both image and log, weighted by their uncertainties.

The image measures the whole motion of a mesh node, with noise. The log measures only its rotation, but the rest is
parallax, which changes slowly. So the log tells how the motion *changes* from pair to pair. The speed x of a node
minimises

    sum |x_i - image_i|^2 / error_i^2  +  sum trust_i |(x_i - x_i-1) - (log_i - log_i-1)|^2 / variance_i,

which is a Kalman smoother written as a tridiagonal system. The variance is measured where the image is reliable, so a
log that predicts badly, for one frame or throughout, yields to the image there.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from stabilize.core import Float, Motion
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.uncertainty import PX, node_support
from stabilize.geometry import banded
from stabilize.geometry.grid import node_positions, sample
from stabilize.geometry.smoothing import gaussian_mean, in_frames, running_median
from stabilize.geometry.visual_motion import moved_points, picture_motion

PARALLAX_S = 0.7  # after which the parallax of the last measured pair is forgotten
REACH = 5.0  # times that, beyond which pairs do not affect each other noticeably
VARIANCE_SIGMA_S = 0.5  # over which the log's prediction error is averaged
PREDICTION_UNITS = 0.15 * PX  # its least standard deviation, and that where the image tells nothing
PREDICTION_WEIGHT = 0.01  # of that value as a prior, against 1 for reliable images throughout
RELIABLE_UNITS = 0.3 * PX  # error of the image up to which it shows how well the log predicts
BELIEVED_UNITS = 1.5 * PX  # and that at which it is as likely as the log to be the cause of an outlier
OUTLIER_PAIRS, OUTLIER_SIGMAS = 5, 3.0  # whose median is the usual parallax; prediction errors from it to an outlier
JUMP_SIGMAS = 4.0  # of the image's noise, beyond which a single miss is held against the log
DURATIONS = 0.5, 4.0  # usual intervals, within which the parallax of a pair grows with its duration
BRIDGE = 1e-3  # precision, in 1 / units^2, that keeps the system regular where neither source tells anything


@dataclass(frozen=True, slots=True)
class PairFields:
    """The displacement of k nodes in m pairs of frames that are free of the rolling shutter that the log tells."""

    image: Float
    """(m, k, 2) units."""
    log: Float
    """(m, k, 2) units, by rotation alone."""
    support: Float
    """(m, k) of the image motion: `node_support`."""
    duration: Float
    """(m,) between the captures of both frames, in usual intervals; 0 for a duplicate."""

    def mean(self, values: Float) -> Float:
        """Return the mean (m,) of values (m, k) over the nodes, by their support; of the first m pairs."""
        weight = self.support[: len(values)] ** 2
        return np.asarray(np.sum(values * weight, axis=1) / np.sum(weight, axis=1))


def pair_fields(motion: Motion, rotation: RotationFields, pairs: slice) -> PairFields:
    """Return the motion of some pairs by both sources."""
    extent = motion.geometry.half_extent
    nodes = node_positions(*motion.mesh_shape, extent).reshape(-1, 2)
    image = picture_motion(motion, pairs, nodes) - nodes
    shutter = rotation.shutter(slice(pairs.start, pairs.stop + 1))
    if shutter.any():
        arrived, after = moved_points(motion, pairs, nodes + shutter[:-1].reshape(image.shape)), shutter[1:]
        image = arrived - sample(after, arrived - sample(after, arrived, extent), extent) - nodes
    log, capture_s = rotation.displacement(pairs).reshape(image.shape), rotation.camera.capture_s
    step_s = np.ones(len(log)) if capture_s is None else np.diff(capture_s[pairs.start : pairs.stop + 1])
    duration = step_s / np.median(step_s[step_s > 0]) if step_s.any() else step_s
    return PairFields(image, log, node_support(motion, pairs), np.where(step_s > 0, duration.clip(*DURATIONS), 0))


def reach(interval_s: float) -> int:
    """Return how many pairs before and after a pair its fused motion depends on."""
    return round(REACH * in_frames(PARALLAX_S, interval_s)) + OUTLIER_PAIRS


def blended(fields: PairFields, error: Float, trust: Float, interval_s: float) -> Float:
    """Return the fused displacements (m, k, 2) of consecutive pairs of one shot.

    `error` (m,) is that of the image motion, and `trust` (m,), 0 to 1, that in the log.
    """
    fused = np.where(np.isfinite(error)[:, None, None], fields.image, 0.0)  # of duplicates, which have no speed
    new = fields.duration > 0
    if new.any():
        time = fields.duration[new]
        image, log = (moved[new] / time[:, None, None] for moved in (fields.image, fields.log))
        speeds = PairFields(image, log, fields.support[new], np.ones(len(time)))
        fused[new] = _smoothed(speeds, error[new] / time, trust[new], interval_s) * time[:, None, None]
    return fused


def _smoothed(fields: PairFields, error: Float, trust: Float, interval_s: float) -> Float:
    """Solve the system for pairs of equal duration."""
    both = np.minimum(trust[1:], trust[:-1])
    variance, error = _variances(fields, error, both, interval_s)
    precision = (fields.support / error[:, None]).T ** 2
    stiffness = both / variance + BRIDGE
    anchor = trust / np.append(variance, variance[-1:] if len(variance) else 1.0)
    anchor = anchor / max(in_frames(PARALLAX_S, interval_s), 1.0) ** 2
    after = np.broadcast_to(np.append(stiffness, 0), precision.shape)
    diagonal = precision + anchor + after + np.append(0, stiffness) + BRIDGE**2
    log = fields.log.transpose(2, 1, 0)
    pull = np.pad(both / variance * np.diff(log), ((0, 0), (0, 0), (1, 1)))
    right = precision * fields.image.transpose(2, 1, 0) + anchor * log - np.diff(pull)
    factor = banded.factorise(np.array([diagonal.ravel(), -after.ravel()]))
    return banded.solve(factor, np.ascontiguousarray(right).reshape(2, -1)).reshape(log.shape).transpose(2, 1, 0)


def _variances(fields: PairFields, error: Float, trust: Float, interval_s: float) -> tuple[Float, Float]:
    """Return the variance (m-1,) of the log's prediction of each change, and the image's error (m,) with outliers.

    A pair whose parallax jumps is an outlier of the log or of its clock, unless the image is very uncertain.
    """
    parallax = fields.image - fields.log
    missed = fields.mean(np.sum(np.diff(parallax, axis=0) ** 2, axis=-1)) / 2
    noise = error[1:] ** 2 + error[:-1] ** 2
    missed, jump = np.maximum(missed - noise, 0), np.maximum(missed - JUMP_SIGMAS**2 * noise, 0)
    reliable = 1 / (1 + (error / RELIABLE_UNITS) ** 4)
    weight = np.minimum(reliable[1:], reliable[:-1])
    believed = 1 / (1 + (error / BELIEVED_UNITS) ** 4)
    sigma = in_frames(VARIANCE_SIGMA_S, interval_s)
    logarithm = np.log1p(missed / PREDICTION_UNITS**2)  # a geometric mean, which outliers hardly move
    total = gaussian_mean(weight * trust, sigma) + PREDICTION_WEIGHT
    usual = PREDICTION_UNITS**2 * np.exp(gaussian_mean(weight * trust * logarithm, sigma) / total)
    variance = np.maximum(usual, np.minimum(believed[1:], believed[:-1]) * jump)
    measured = np.flatnonzero(np.isfinite(error))
    outlier = np.zeros(len(error))
    if len(measured):
        shift = np.column_stack([fields.mean(parallax[..., axis])[measured] for axis in range(2)])
        outlier[measured] = sum((one - running_median(one, OUTLIER_PAIRS, "symmetric")) ** 2 for one in shift.T)
    outlier = np.maximum(outlier - OUTLIER_SIGMAS**2 * np.append(usual, usual[-1:] if len(usual) else 0), 0)
    return variance, np.sqrt(error**2 + (1 - believed) * outlier)

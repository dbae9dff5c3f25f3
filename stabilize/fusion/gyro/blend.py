"""Combine the visual motion of each frame pair with a gyro log's, weighted by their uncertainties.

The image measures the whole motion of a mesh node, with noise. The log measures only the part that rotation causes.
The rest is parallax, which changes slowly, so the log predicts how the motion *changes* from pair to pair. The velocity
x of a node minimises the sum over the pairs t of

      (support_t / error_t)^2 |x_t - image_t|^2
    + min(trust_t, trust_t+1) / variance_t |(x_t+1 - x_t) - (log_t+1 - log_t)|^2
    + trust_t / (variance_t memory^2) |x_t - log_t|^2.

This is a Kalman smoother written as a tridiagonal system. The last term lets the parallax decay within `memory` frames
where the image measures nothing. The variance of the log's prediction is measured where the image is reliable, so a log
that predicts badly, for one frame or throughout, gets less weight there.

A pair's visual motion is *reliable* if its error is small enough to measure that variance (`reliable_error`). It is
*credible*, a weaker condition, if a sudden disagreement is more likely the log's fault (`credible_error`).
A *precision* is an inverse variance. In names, `log` is the gyro log, not a logarithm.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16, Motion
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.uncertainty import DEFAULT_UNCERTAINTY, UncertaintyParameters, node_support
from stabilize.geometry import banded
from stabilize.geometry.grid import node_points, sample
from stabilize.geometry.parameters import PX
from stabilize.geometry.smoothing import gaussian_mean, in_frames, running_median
from stabilize.geometry.visual_motion import apply_homographies, mesh_nodes, nodes_in_next_frame

# Pairs that are further apart than this multiple of `parallax_memory_s` have no noticeable effect on each other.
REACH_MEMORIES = 5.0
DURATION_RANGE = 0.5, 4.0  # Bounds on a pair's duration in typical frame intervals, which guard against bad timestamps.
REGULARISATION = 1e-3  # A precision in 1 / units^2 that keeps the system solvable where neither source measures.
# What the weights of a pair depend on. All are velocities, averaged over the nodes.
PAIR_SUMMARY = np.dtype(
    [
        ("error", np.float64),  # of the image
        ("trust", np.float64),
        ("image_speed", np.float64),
        ("log_speed", np.float64),
        ("parallax", np.float64, (2,)),
        ("prediction_error", np.float64),  # squared and per axis, of the log's change since the previous pair
    ]
)


@dataclass(frozen=True)
class BlendParameters:
    """The weights of image and log. Lengths are in units. The values were chosen on real recordings."""

    parallax_memory_s: float = 0.7
    """The time within which the parallax of the last measured pair is forgotten."""
    variance_sigma_s: float = 0.5
    """Standard deviation of the window in which the log's prediction error is averaged."""
    prediction_error_min: float = 0.15 * PX
    """The smallest standard error of the log's prediction. It is also assumed where the image cannot check the log."""
    prediction_prior_weight: float = 0.01
    """The weight of that assumption. A window full of reliable images has a weight of 1."""
    reliable_error: float = 0.3 * PX
    """The error of the image up to which it can show how well the log predicts."""
    credible_error: float = 1.5 * PX
    """The error of the image at which image and log are equally likely to have caused an outlier."""
    outlier_window_pairs: int = 5
    """The number of pairs whose median is the typical parallax."""
    outlier_sigmas: float = 3.0
    """A parallax is an outlier beyond this many prediction errors from the typical one."""
    spike_sigmas: float = 4.0
    """A single wrong prediction counts against the log beyond this many standard errors of the image."""
    relative_error_min: float = 0.05
    """Where the image cannot check the log: its smallest error as a fraction of its speed, from lens and timing."""
    shown_fraction_min: float = 0.5
    """An unreliable image that shows less of the logged motion has tracked noise or blur, which stand still."""


DEFAULT_BLEND = BlendParameters()


@dataclass(frozen=True, slots=True)
class PairFields:
    """The displacement of k nodes in m frame pairs by both sources, after the log's rolling shutter is removed."""

    image: Float
    """(m, k, 2) displacement that the image shows, in units."""
    log: Float
    """(m, k, 2) displacement that the log's rotation and lens shift predict, in units."""
    support: Float
    """(m, k) how closely matches surround each node, from near 0 to 1."""
    duration: Float
    """(m,) time between the captures of both frames, in typical frame intervals; 0 for a duplicate frame."""

    def mean(self, values: Float) -> Float:
        """Average values (j, k) of the first j pairs over the nodes, weighted by their squared support."""
        weight = self.support[: len(values)] ** 2
        return np.asarray(np.sum(values * weight, axis=1) / np.sum(weight, axis=1))

    def rms(self, vectors: Float) -> Float:
        """Return the RMS length (j,) of vectors (j, k, 2), weighted as in `mean`."""
        return np.sqrt(self.mean(np.sum(vectors**2, axis=-1)))


def pair_fields(
    motion: Motion, rotation: RotationFields, pairs: slice, uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY
) -> PairFields:
    """Return the displacement of the mesh nodes in a range of pairs, by the image and by the log."""
    image = _image_displacement(motion, rotation, pairs)
    log = rotation.displacement(pairs).reshape(image.shape)
    capture_s = rotation.camera.capture_s
    duration_s = np.ones(len(log)) if capture_s is None else np.diff(capture_s[pairs.start : pairs.stop + 1])
    is_distinct = duration_s > 0
    typical_s = np.median(duration_s[is_distinct]) if is_distinct.any() else 1.0
    duration = np.where(is_distinct, (duration_s / typical_s).clip(*DURATION_RANGE), 0)
    return PairFields(image, log, node_support(motion, pairs, uncertainty), duration)


def _image_displacement(motion: Motion, rotation: RotationFields, pairs: slice) -> Float:
    """Return the displacement (m, k, 2) of the nodes that the image would show with a global shutter."""
    if not motion.measured.any():  # With a log alone the image has no weight, so its shutter does not matter.
        nodes = mesh_nodes(motion)
        return nodes_in_next_frame(motion, pairs, nodes) - nodes
    shutter = rotation.shutter(slice(pairs.start, pairs.stop + 1))
    return without_shutter(motion.H_next_prev[pairs], motion.mesh[pairs], shutter, motion.geometry.half_extent)


def without_shutter(H_next_prev: Float, mesh: Float16, shutter: Float, extent: tuple[float, float]) -> Float:
    """Return the displacement (m, k, 2) of the nodes in m pairs, less the frames' `shutter` (m+1, rows, cols, 2)."""
    nodes = node_points(mesh.shape[1:3], extent)
    if not shutter.any():
        return np.asarray(apply_homographies(H_next_prev, nodes) + mesh.reshape(-1, len(nodes), 2) - nodes)
    in_previous = nodes + shutter[:-1].reshape(-1, len(nodes), 2)
    in_next = apply_homographies(H_next_prev, in_previous) + sample(mesh, in_previous, extent)
    # Two fixed-point iterations invert the next frame's rolling shutter.
    first_guess = in_next - sample(shutter[1:], in_next, extent)
    return in_next - sample(shutter[1:], first_guess, extent) - nodes


def influence_pairs(interval_s: float, parameters: BlendParameters = DEFAULT_BLEND) -> int:
    """Return how many pairs before and after a pair its blended motion depends on."""
    memory_frames = in_frames(parameters.parallax_memory_s, interval_s)
    return round(REACH_MEMORIES * memory_frames) + parameters.outlier_window_pairs


def blend_sources(
    fields: PairFields, error: Float, trust: Float, interval_s: float, parameters: BlendParameters = DEFAULT_BLEND
) -> Float:
    """Combine image and log for m consecutive pairs of one shot.

    Args:
        fields: The displacements by both sources.
        error: (m,) standard error of the visual motion, in units; infinite where it was not measured.
        trust: (m,) weight of the log, from 0 to 1.
        interval_s: The typical time between frames.
        parameters: The weights of both sources.

    Returns:
        The displacements (m, k, 2) in units.
    """
    # A duplicate frame has no velocity, so it stays out of the smoother and keeps what the image shows.
    displacement = np.where(np.isfinite(error)[:, None, None], fields.image, 0.0)
    distinct = fields.duration > 0
    if distinct.any():
        duration = fields.duration[distinct]
        velocities = _distinct_velocities(fields)
        velocity = _smooth_velocities(velocities, error[distinct] / duration, trust[distinct], interval_s, parameters)
        displacement[distinct] = velocity * duration[:, None, None]
    return displacement


def log_weight(
    fields: PairFields, error: Float, trust: Float, interval_s: float, parameters: BlendParameters = DEFAULT_BLEND
) -> Float:
    """Return the log's fraction (m,) of the precision of each pair, for the arguments of `blend_sources`.

    The smoother's result for a node is a weighted mean of the image's measurement and of the log's predictions from
    the neighbouring pairs. This is the weight of those predictions, averaged over the nodes.
    """
    weight, distinct = np.zeros(len(error)), fields.duration > 0
    if distinct.any():
        velocity_error = error[distinct] / fields.duration[distinct]
        image_weight, change_weight, decay_weight = _term_weights(
            _distinct_velocities(fields), velocity_error, trust[distinct], interval_s, parameters
        )
        prediction_weight = np.append(0, change_weight) + np.append(change_weight, 0) + decay_weight
        weight[distinct] = np.mean(prediction_weight / (prediction_weight + image_weight + REGULARISATION), axis=0)
    return weight


def _distinct_velocities(fields: PairFields) -> PairFields:
    """Divide the displacements by their durations, and leave out the pairs that have no duration."""
    distinct = fields.duration > 0
    duration = fields.duration[distinct, None, None]
    image_velocity, log_velocity = fields.image[distinct] / duration, fields.log[distinct] / duration
    return PairFields(image_velocity, log_velocity, fields.support[distinct], np.ones(len(duration)))


def _term_weights(
    fields: PairFields, error: Float, trust: Float, interval_s: float, parameters: BlendParameters
) -> tuple[Float, Float, Float]:
    """Return the weights of the image (k, m), of the log's changes (m-1,) and of the decay of parallax (m,)."""
    error, change_weight, decay_weight = term_weights(summarise_pairs(fields, error, trust), interval_s, parameters)
    return (fields.support / error[:, None]).T ** 2, change_weight, decay_weight


def summarise_pairs(
    fields: PairFields, error: Float, trust: Float, before: PairFields | None = None
) -> NDArray[np.void]:
    """Return the `PAIR_SUMMARY` (m,) of some velocities. `before` is the pair that precedes them."""
    summary, parallax = np.zeros(len(error), PAIR_SUMMARY), fields.image - fields.log
    summary["error"], summary["trust"] = error, trust
    summary["image_speed"], summary["log_speed"] = fields.rms(fields.image), fields.rms(fields.log)
    for axis in range(2):
        summary["parallax"][:, axis] = fields.mean(parallax[..., axis])
    summary["prediction_error"][1:] = fields.mean(np.sum(np.diff(parallax, axis=0) ** 2, axis=-1)) / 2
    if before is not None:
        change = parallax[:1] - (before.image - before.log)
        summary["prediction_error"][:1] = before.mean(np.sum(change**2, axis=-1)) / 2
    return summary


def term_weights(pairs: NDArray[np.void], interval_s: float, parameters: BlendParameters) -> tuple[Float, Float, Float]:
    """Return the image's error (m,), and the weights of the log's changes (m-1,) and of the decay of parallax (m,)."""
    trust = pairs["trust"]
    change_trust = np.minimum(trust[1:], trust[:-1])
    typical_variance, variance = _prediction_variance(pairs, change_trust, interval_s, parameters)
    missed = trust * _missed_motion(pairs, parameters)
    error = np.hypot(_inflate_outlier_errors(pairs, typical_variance, parameters), missed)
    log_precision = trust / _repeat_last(variance, if_empty=1.0)
    memory_frames = max(in_frames(parameters.parallax_memory_s, interval_s), 1.0)
    return error, change_trust / variance, log_precision / memory_frames**2


def _smooth_velocities(
    fields: PairFields, error: Float, trust: Float, interval_s: float, parameters: BlendParameters
) -> Float:
    """Minimise the sum in the module's docstring. Return the velocities (m, k, 2)."""
    image_weight, change_weight, decay_weight = _term_weights(fields, error, trust, interval_s, parameters)

    # The normal equations of all nodes are stacked into one tridiagonal system, with no coupling between nodes.
    coupling = change_weight + REGULARISATION
    to_next = np.broadcast_to(np.append(coupling, 0), image_weight.shape)
    to_previous = np.append(0, coupling)
    diagonal = image_weight + decay_weight + to_next + to_previous + REGULARISATION**2
    factor = banded.factorise(np.array([diagonal.ravel(), -to_next.ravel()]))

    image, log = fields.image.transpose(2, 1, 0), fields.log.transpose(2, 1, 0)  # axes: x or y, node, pair
    weighted_change = np.pad(change_weight * np.diff(log), ((0, 0), (0, 0), (1, 1)))
    right_side = image_weight * image + decay_weight * log - np.diff(weighted_change)
    velocity = banded.solve(factor, np.ascontiguousarray(right_side).reshape(2, -1))
    return velocity.reshape(log.shape).transpose(2, 1, 0)


def _prediction_variance(
    pairs: NDArray[np.void], change_trust: Float, interval_s: float, parameters: BlendParameters
) -> tuple[Float, Float]:
    """Return the variance (m-1,) with which the log predicts each change: its typical value, and that with spikes.

    A spike is a single prediction that a credible image contradicts, as after a glitch of the sensor or its clock.
    """
    error, squared_prediction_error = pairs["error"], pairs["prediction_error"][1:]
    image_variance = error[1:] ** 2 + error[:-1] ** 2
    beyond_noise = np.maximum(squared_prediction_error - image_variance, 0)

    # The typical variance is a geometric mean, which spikes hardly move.
    reliability = _soft_below(error, parameters.reliable_error)
    weight = np.minimum(reliability[1:], reliability[:-1]) * change_trust
    sigma_frames = in_frames(parameters.variance_sigma_s, interval_s)
    variance_min = parameters.prediction_error_min**2
    logarithm = np.log1p(beyond_noise / variance_min)
    total_weight = gaussian_mean(weight, sigma_frames) + parameters.prediction_prior_weight
    typical = variance_min * np.exp(gaussian_mean(weight * logarithm, sigma_frames) / total_weight)
    speed_variance = (1 - reliability) * (parameters.relative_error_min * pairs["log_speed"]) ** 2
    typical = np.maximum(typical, (speed_variance[1:] + speed_variance[:-1]) / 2)

    spike = np.maximum(squared_prediction_error - parameters.spike_sigmas**2 * image_variance, 0)
    credibility = _soft_below(error, parameters.credible_error)
    return typical, np.maximum(typical, np.minimum(credibility[1:], credibility[:-1]) * spike)


def _inflate_outlier_errors(pairs: NDArray[np.void], typical_variance: Float, parameters: BlendParameters) -> Float:
    """Return the image's error (m,), raised where the parallax jumps and the image is too uncertain to be believed."""
    error = pairs["error"]
    measured = np.flatnonzero(np.isfinite(error))
    squared_deviation = np.zeros(len(error))
    if len(measured):
        for axis in range(2):
            mean_parallax = pairs["parallax"][measured, axis]
            typical_parallax = running_median(mean_parallax, parameters.outlier_window_pairs, "symmetric")
            squared_deviation[measured] += (mean_parallax - typical_parallax) ** 2
    tolerated = parameters.outlier_sigmas**2 * _repeat_last(typical_variance, if_empty=0.0)
    excess = np.maximum(squared_deviation - tolerated, 0)
    credibility = _soft_below(error, parameters.credible_error)
    return np.asarray(np.sqrt(error**2 + (1 - credibility) * excess))


def _missed_motion(pairs: NDArray[np.void], parameters: BlendParameters) -> Float:
    """Return the logged motion (m,) that an unreliable image fails to show. It adds to the image's error."""
    shortfall = np.maximum(pairs["log_speed"] - pairs["image_speed"] / parameters.shown_fraction_min, 0)
    return np.asarray((1 - _soft_below(pairs["error"], parameters.reliable_error)) * shortfall)


def _soft_below(values: Float, threshold: float) -> Float:
    """Return 1 for values far below the threshold, 0.5 at it, and 0 far above it."""
    return 1 / (1 + (values / threshold) ** 4)


def _repeat_last(per_change: Float, *, if_empty: float) -> Float:
    """Extend values (m-1,) of the changes between pairs to one value (m,) for each pair."""
    return np.append(per_change, per_change[-1] if len(per_change) else if_empty)

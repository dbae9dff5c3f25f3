"""The objective of the default solver, and the quadratic that stands in for it during one round.

The *correction* is the crop's distance from the whole frame. It and the output's velocity, acceleration and jerk each
have a *local energy*: their squared length, averaged over time, plus the square of a floor below which nobody sees
them. The objective is the sum over all frames of

    sum of weight * log(local energy) / 2  -  price * scale of the crop

so every halving of a motion is worth the same crop. Sway can be halved again and again, which gives a hold or an even
pan. A deliberate move cannot, and stays. The floor of the correction grows with the camera's shake, so footage without
shake is left alone. Two plain squares are added: of the correction, which keeps a small pan from being removed like
sway, and of the changes of the crop's scale. `Energy.power` tilts a logarithm towards large motion.

The logarithms are concave, so their tangents bound them from above. Minimising the resulting weighted squares
therefore lowers the objective: this is iteratively reweighted least squares. See docs/internals/method.md.

A *placement* (n, 4) is the crop's scale, roll, x and y in each frame. Lengths are in units of half the long side.

The term of the third derivative (`jerk`) hardly changes the means of a benchmark, but without it a pan during a walk
speeds up with each stride. The crop's scale is smoothed by itself, because smoothing the total magnification would pass
every error of the measured zoom to the crop.
"""

from itertools import combinations_with_replacement

import numpy as np

from stabilize.core import Float
from stabilize.geometry.crop import IDENTITY
from stabilize.geometry.similarity import to_complex
from stabilize.geometry.smoothing import in_frames, mirrored_mean
from stabilize.geometry.turn import steps_between_views
from stabilize.path.crop_solver.inputs import SolverInput, steps_to_stabilise
from stabilize.path.crop_solver.shake_level import squared_shake
from stabilize.settings.keyframes import values_at

SCALE, ROLL, X, Y = COMPONENTS = range(4)
CORRECTION, VELOCITY, ACCELERATION, JERK = ORDERS = range(4)
# Largest curvature that a term may have. Differences at high frame rates would otherwise exhaust double precision.
# A lower limit weakens the default smoothing at 240 fps; with a higher one, rounding stalls long smoothing times there.
CURVATURE_MAX = 4e17
# Slower video, such as a time-lapse, is solved as if it had this interval. Its shake is as fast as its frames allow.
INTERVAL_MAX_S = 0.1
CERTAINTY_MIN = 0.04  # keeps the price finite where the motion is unknown


class Objective:
    """The objective for n consecutive frames of a shot.

    Its methods exchange lists with one array for each of `ORDERS`. The array of order k has n - k rows.
    """

    def __init__(self, data: SolverInput, frames: slice, requested: Float) -> None:
        """`requested` (n,) is the size of the correction that the settings ask for, as to frame a subject."""
        parameters = data.parameters.objective
        self._data, self._parameters = data, parameters
        self._interval_s = min(data.interval_s, INTERVAL_MAX_S)
        self._steps = steps_to_stabilise(data, frames)
        self._lens = data.camera.lens and data.camera.lens[frames]
        self._smoothness_s = values_at(data.config.smoothness_s, data.time_s[frames])
        self._spans_s, self._taps = _finite_differences(data.intervals[frames][: len(self._steps)] * self._interval_s)
        # The crop follows only the slow zoom of a leaning operator. Errors of single steps would become breathing, and
        # a walk would be slowed down. A faster zoom stays in the output, where it hides other motion.
        zoom_speed = self._mean(np.log(np.abs(self._steps[:, 0])) / self._spans_s[0][:, 0], parameters.medium_sigma_s)
        self._followed_zoom_speed = zoom_speed / (1 + (zoom_speed / parameters.leaning_speed) ** 4)
        kept_zoom_speed = parameters.radius * (zoom_speed - self._followed_zoom_speed)
        if data.room.is_scale_fixed:  # The slow zoom then stays, but it is no reason to give up a hold.
            self._followed_zoom_speed *= 0
        # These factors convert the squared components of each order into squared distances.
        self._metric = np.ones((len(ORDERS), len(COMPONENTS)))
        self._metric[[CORRECTION, ACCELERATION, JERK], SCALE] = parameters.crop_radius**2
        self._metric[VELOCITY, SCALE] = self._metric[VELOCITY:, ROLL] = parameters.radius**2
        if data.levels_horizon:  # The roll, and the crop that it needs, are then requested, and no sign of shake.
            self._metric[CORRECTION, :X] = 0

        camera_velocity = self.camera_motion(np.tile(IDENTITY, (len(requested), 1)))[:, ROLL:] / self._spans_s[0]
        shake = squared_shake(camera_velocity, self._interval_s, parameters)
        if data.followed_shift is not None:
            followed_shift = data.followed_shift[frames.start : frames.stop - 1]
            if data.config.steady == "subject":  # The user wants it removed, even if it is a deliberate move.
                shake += (np.append(np.linalg.norm(followed_shift, axis=1), 0) / self._interval_s) ** 2
            else:  # A subject's own motion justifies no more crop than the camera's shake does.
                scene_velocity = camera_velocity - followed_shift[:, 1:] / self._spans_s[0]
                shake = np.minimum(shake, squared_shake(scene_velocity, self._interval_s, parameters))
        expected_size = self._justified_correction(shake) + self._mean(requested, parameters.long_sigma_s)
        # Shake in x and y justifies no tilt, which viewers see against every vertical line. The shake of a single
        # axis is about half of that of all three.
        expected_roll = self._justified_correction(squared_shake(camera_velocity[:, :1], self._interval_s, parameters))
        expected = np.where(np.equal(COMPONENTS, ROLL), 2 * expected_roll[:, None], expected_size[:, None])
        self._fidelity = parameters.fidelity / (parameters.drift + expected) ** 2
        self._raised_floors = expected_size, kept_zoom_speed, 0, 0
        self.price = self._crop_price(frames, parameters.drift + expected_size)
        """(n,) cost of losing the whole width in each frame."""

    def camera_motion(self, placement: Float) -> Float:
        """Return the changes (n-1, 4) of a placement that would keep the output still, linearised at that placement."""
        centre, roll = to_complex(placement)[:, 1], placement[:, ROLL]
        steps = self._steps if self._lens is None else steps_between_views(self._steps, centre, self._lens)
        rotation_scale, shift = steps.T
        pan = np.diff(centre) - shift - (rotation_scale - 1) * centre[:-1]
        # The input's axes shake in roll, and so would the direction of a pan that is even along them.
        roll_shake = roll - self._mean(roll, self._parameters.long_sigma_s)
        shift = np.diff(centre) - pan * np.exp(-1j * roll_shake[1:])
        return np.column_stack([np.zeros(len(shift)), np.angle(rotation_scale), shift.real, shift.imag])

    def residuals(self, placement: Float, camera_motion: Float) -> list[Float]:
        """Return the correction, and the output's velocity, acceleration and jerk, each with four components."""
        velocity = (np.diff(placement, axis=0) - camera_motion) / self._spans_s[0]
        acceleration = np.diff(velocity, axis=0) / self._spans_s[1]
        jerk = np.diff(acceleration, axis=0) / self._spans_s[2]
        velocity[:, SCALE] -= self._followed_zoom_speed * _midpoints(placement[:, SCALE])
        return [placement - IDENTITY, velocity, acceleration, jerk]

    def weights(self, residuals: list[Float] | None) -> list[Float]:
        """Return the weights of the squared residuals: the slopes of the logarithms at the given residuals.

        The first round has none, and assumes light shake everywhere.
        """
        parameters = self._parameters
        weights: list[Float] = [np.zeros(taps.shape[1]) for taps in self._taps]
        terms = (
            (CORRECTION, parameters.correction, parameters.long_sigma_s),
            (VELOCITY, parameters.velocity, parameters.short_sigma_s),
            (ACCELERATION, parameters.acceleration, parameters.medium_sigma_s),
            (ACCELERATION, parameters.acceleration, parameters.long_sigma_s),
            (JERK, parameters.jerk, parameters.medium_sigma_s),
        )
        for order, term, sigma_s in terms:
            # A derivative counts by the distance that it covers within the smoothing time.
            time_factor = _midpoints(self._smoothness_s, order) ** (2 * order)
            if residuals is None:
                energy = np.full_like(time_factor, (parameters.initial_shake / parameters.initial_time**order) ** 2)
            else:
                energy = self._mean(time_factor * (residuals[order] ** 2 @ self._metric[order]), sigma_s)
            energy += term.floor**2 + self._raised_floors[order] ** 2
            weights[order] += term.weight * time_factor * self._mean(energy ** (term.power - 1), sigma_s)
        # At the crop limit a lower price has no effect, so a longer time also favours even motion over rest.
        weights[ACCELERATION] *= np.sqrt(self._smoothness_s[1:-1])
        weights = [weight[:, None] for weight in weights]
        weights[CORRECTION] = weights[CORRECTION] + self._fidelity
        if self._data.config.tripod or self._data.target is not None:  # Even a move without shake may be unwanted.
            weights[CORRECTION] *= 0
        if self._data.config.tripod:
            weights[VELOCITY] *= parameters.tripod_speed_weight
        return weights

    def quadratic(self, placement: Float, residuals: list[Float], weights: list[Float]) -> tuple[Float, Float]:
        """Return the lower band (13, 4 n) of the weighted objective's Hessian, and its gradient (n, 4)."""
        parameters, size = self._parameters, len(COMPONENTS)
        band, gradient = np.zeros((*placement.shape, size * JERK + 1)), np.zeros_like(placement)
        gradient[:, SCALE] = -self.price

        def add_squares(order: int, residual: Float, weight: Float | float, metric: Float) -> None:
            taps, count = self._taps[order], len(residual)
            weight = np.minimum(weight, CURVATURE_MAX / np.sum(taps**2, axis=0)[:, None]) * metric
            for first, tap in enumerate(taps):
                gradient[first : first + count] += tap[:, None] * weight * residual
            for first, second in combinations_with_replacement(range(order + 1), 2):
                band[first : first + count, :, size * (second - first)] += (taps[first] * taps[second])[
                    :, None
                ] * weight

        for order in ORDERS:
            add_squares(order, residuals[order], weights[order], self._metric[order])
        scale_only, is_static = np.eye(size)[SCALE], self._data.config.zoom == "static"
        if self._data.room.is_scale_fixed:
            add_squares(CORRECTION, residuals[CORRECTION], np.inf, scale_only)
        zoom_weight = parameters.zoom * parameters.zoom_time_s**2
        crop_velocity = np.diff(placement, axis=0) / self._spans_s[0]
        add_squares(VELOCITY, crop_velocity, np.inf if is_static else zoom_weight, scale_only)
        add_squares(ACCELERATION, residuals[ACCELERATION], zoom_weight, scale_only)
        return band.reshape(placement.size, -1).T, gradient

    def _justified_correction(self, shake: Float) -> Float:
        """Convert the squared speed (n,) of the camera's shake into the size (n,) of a correction."""
        return self._parameters.shake_time_s * np.sqrt(
            self._mean(shake * self._smoothness_s, self._parameters.long_sigma_s)
        )

    def _crop_price(self, frames: slice, correction: Float) -> Float:
        """Return the price (n,). It is higher where the motion is uncertain compared with the correction (n,)."""
        data, parameters = self._data, self._parameters
        price = parameters.crop_price / np.sqrt(self._smoothness_s)
        if data.error is None:
            return price
        relative_error = (
            data.error[frames.start : frames.stop - 1] / parameters.uncertain_error_ratio / _midpoints(correction)
        )
        certainty = np.maximum(1 / (1 + relative_error**2), CERTAINTY_MIN)
        return price / self._mean(_midpoints(np.pad(certainty, 1, "edge")), parameters.medium_sigma_s)

    def _mean(self, values: Float, sigma_s: float) -> Float:
        return mirrored_mean(values, in_frames(sigma_s, self._interval_s))


def _finite_differences(intervals_s: Float) -> tuple[list[Float], list[Float]]:
    """Describe the derivatives of n samples that are `intervals_s` (n-1,) apart.

    Returns:
        spans_s: For each order k, the times (n-k-1, 1) between the values of that derivative.
        taps: For each order k, the coefficients (k+1, n-k) of the consecutive samples that give each value.
    """
    spans_s = [_midpoints(intervals_s, order)[:, None] for order in range(JERK)]
    taps = [np.ones((1, len(intervals_s) + 1))]
    for span_s in spans_s:
        later, earlier = np.pad(taps[-1][:, 1:], ((1, 0), (0, 0))), np.pad(taps[-1][:, :-1], ((0, 1), (0, 0)))
        taps.append((later - earlier) / span_s.T)
    return spans_s, taps


def _midpoints(values: Float, times: int = 1) -> Float:
    """Average neighbouring values (n,) some number of times, which gives n - times values."""
    for _ in range(times):
        values = (values[1:] + values[:-1]) / 2
    return values

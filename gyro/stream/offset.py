"""Follow the time offset between a video and its log from frame to frame, with a Bayesian filter on a grid of offsets.

This is the causal form of `estimate.capture`. The offset may creep, as with a drifting clock or a changing exposure
time, or jump by whole frame intervals, when the camera drops a frame that its timestamps do not show.
"""

from typing import NamedTuple

import numpy as np

from stabilize.gyro.arrays import Float

STEP_S, REACH = 0.0015, 56  # of the grid, and its number of steps to each side
GRID_S: Float = np.linspace(-REACH * STEP_S, REACH * STEP_S, 2 * REACH + 1)
PRIOR_STD_S = 0.008
REFERENCE_INTERVAL_S = 1 / 30  # for which the following probabilities hold, and the noise is stated
CREEPS = ((0.06, STEP_S), (0.02, 0.005))  # the probability and the standard deviation of a change in one frame
JUMP_PROBABILITY, JUMP_INTERVALS, JUMP_STD_S = 0.002, (-2, -1, 1, 2), 0.003
PEAK_STEPS = 5  # to each side of the most probable offset, over which the estimate is averaged
RECENTRING_STEPS = 8
PARALLAX_S = 0.05  # time constant of the part of a residual that is taken for parallax
NOISE_MEMORY_S = 1.0
DRIFT_PRIOR_S, DRIFT_MEMORY_S = 60.0, 600.0  # the known drift counts like so many seconds; the longest average
SETTLING_S = 2.0  # in which a change corrects the first estimate, and is no drift


class Comparison(NamedTuple):
    """A pair's motion by the image and by the log. Energies are squared pixels of its quick part."""

    shown_energy: float
    unexplained_energy: float
    """At the offset that was expected before this pair."""
    residual: Float
    """(3,) the whole motion that the log does not explain."""


class OffsetFilter:
    """The probability of each offset around the current estimate."""

    def __init__(self, offset_s: float, drift: float) -> None:
        self.drift = drift
        """By which the log's clock runs faster than the video's."""
        self._centre_s, self._estimate_s = offset_s, 0.0  # of the grid, and from there
        self._probability = _bell(GRID_S, PRIOR_STD_S)
        self._parallax: Float | None = None  # (offsets + 1, 3) slow part of each residual, and of the image's motion
        self._log_noise = 0.0  # mean logarithm of the best residual's energy, in multiples of the image's noise
        self._measured_s = 0.0

    @property
    def offset_s(self) -> float:
        """The log's time minus the frame's."""
        return self._centre_s + self._estimate_s

    @property
    def candidates_s(self) -> Float:
        """The offsets for which `compare` needs the log's prediction."""
        return self._centre_s + GRID_S

    def advance(self, interval_s: float) -> None:
        """Let the time until the next frame pass."""
        self._centre_s += self.drift * interval_s

    def interrupt(self) -> None:
        """Note that a pair could not be compared, so that the parallax is no longer known."""
        self._parallax = None

    def compare(self, shown: Float, predicted: Float, noise: float, interval_s: float) -> Comparison | None:
        """Update the offset by a pair's motion in the image (3,) and in the log (offsets, 3).

        `noise` is the energy up to which a residual says nothing. Returns None for the first pair in a row.
        """
        residual = np.vstack([shown - predicted, shown])
        if self._parallax is None:
            self._parallax = residual
            return None
        quick = residual - self._parallax
        self._parallax = self._parallax - np.expm1(-interval_s / PARALLAX_S) * quick
        energy = np.sum(quick**2, axis=1)
        shown_energy, energy, expected = float(energy[-1]), energy[:-1], int(self._probability.argmax())
        frames = min(interval_s / REFERENCE_INTERVAL_S, 1.0)

        # A calm video cannot correct the estimate, so it must not loosen it either.
        information = frames * shown_energy / (shown_energy + noise)
        moved = np.convolve(self._probability, _transitions(interval_s, information), "same")
        scale = noise * np.exp(self._log_noise)
        posterior = moved * (1 + energy / scale) ** (-2 * frames) + 1e-300  # Student's distribution
        self._probability = posterior / posterior.sum()
        best = int(self._probability.argmax())
        self._log_noise += (np.log1p(energy[best] / noise) - self._log_noise) * min(interval_s / NOISE_MEMORY_S, 1)
        comparison = Comparison(shown_energy, float(energy[expected]), residual[best])
        self._estimate(best, interval_s)
        return comparison

    def _estimate(self, best: int, interval_s: float) -> None:
        peak = slice(max(best - PEAK_STEPS, 0), best + PEAK_STEPS + 1)
        estimate_s = float(np.average(GRID_S[peak], weights=self._probability[peak]))
        change_s, self._estimate_s = estimate_s - self._estimate_s, estimate_s
        self._measured_s += interval_s
        if self._measured_s > SETTLING_S and abs(change_s) < PEAK_STEPS * STEP_S:
            self.drift += change_s / min(DRIFT_PRIOR_S + self._measured_s, DRIFT_MEMORY_S)
        if abs(steps := best - REACH) >= RECENTRING_STEPS and self._parallax is not None:
            source = np.arange(len(GRID_S)) + steps
            inside = source.clip(0, len(GRID_S) - 1)
            self._probability = self._probability[inside] * (source == inside)
            self._parallax = self._parallax[np.append(inside, -1)]
            self._centre_s, self._estimate_s = self._centre_s + steps * STEP_S, estimate_s - steps * STEP_S


def _bell(distance_s: Float, std_s: float) -> Float:
    return np.asarray(np.exp(-0.5 * (distance_s / std_s) ** 2) * STEP_S / (np.sqrt(2 * np.pi) * std_s))


_CREEP = np.sum([probability * _bell(GRID_S, std_s) for probability, std_s in CREEPS], axis=0)


def _transitions(interval_s: float, scale: float) -> Float:
    """Return the probability of each change of the offset, whose usual values are multiplied by `scale`."""
    jumps = _bell(GRID_S - interval_s * np.array(JUMP_INTERVALS)[:, None], JUMP_STD_S).mean(axis=0)
    probability = scale * (_CREEP + JUMP_PROBABILITY * jumps)
    probability[REACH] += 1 - probability.sum()
    return np.asarray(probability)

"""Estimate the lens of a shot from the pairs so far. This is `fusion.lens_fit`, with exponential filters."""

import numpy as np

from stabilize.core import Float
from stabilize.core.view_lens import ViewLens
from stabilize.fusion.lens_fit import ROW_SIZE, LensFit, LensFitParameters, as_pinhole
from stabilize.geometry.turn import view_lens


class RunningLens:
    """The lens of the latest pair. It is that of a plain shift until the sway has shown another."""

    def __init__(
        self, mesh_shape: tuple[int, int], extent: tuple[float, float], parameters: LensFitParameters, is_pinhole: bool
    ) -> None:
        self._fit, self._parameters, self._is_pinhole = LensFit(mesh_shape, extent, parameters), parameters, is_pinhole
        self._first_mean, self._fast_mean, self._slow_mean = np.zeros((3, ROW_SIZE))
        self._moments, self._weight = np.zeros((ROW_SIZE, ROW_SIZE)), 0.0
        self._mean_error, self._age_s, self._since_fit_s = 0.0, 0.0, np.inf
        self._estimate, self._values = np.zeros((2, 2))
        self._response = self._fit.response(self._estimate)
        self.lens = self._as_lens()
        """The current lens, as that of one frame."""

    def add(self, step: Float, local: Float, interval_s: float) -> None:
        """Take the evidence of a measured pair: its nearest similarity (4,), and the rest (k, 2) of its motion."""
        parameters = self._parameters
        self._age_s += interval_s
        self._since_fit_s += interval_s

        def gain(time_s: float) -> float:
            return min(interval_s / min(time_s, self._age_s), 1.0)

        row = self._fit.rows(step[None, 2:], local[None])[0] / (30 * interval_s)
        # The means start from rest, so that the first move of a shot already counts as sway.
        fast_gain, slow_gain = np.minimum(interval_s / np.array(parameters.band_s), 1)
        self._first_mean += fast_gain * (row - self._first_mean)
        self._fast_mean += fast_gain * (self._first_mean - self._fast_mean)  # One filter would let vibration through.
        self._slow_mean += slow_gain * (self._fast_mean - self._slow_mean)
        sway = self._fast_mean - self._slow_mean
        error = float(np.sum((sway[2:] - sway[:2] @ self._response) ** 2)) + parameters.noise**2
        self._mean_error += gain(parameters.band_s[1]) * (error - self._mean_error)
        weight, memory_gain = 1 / (error + self._mean_error), gain(parameters.memory_s)
        self._moments += memory_gain * (weight * np.outer(sway, sway) - self._moments)
        self._weight += memory_gain * (weight - self._weight)

        if self._since_fit_s >= parameters.settling_s / 2:
            duration_s, self._since_fit_s = min(self._age_s, parameters.memory_s), 0.0
            self._estimate = self._fit.estimate(self._moments / self._weight, duration_s, None, self._estimate)
            self._response = self._fit.response(self._estimate)
        self._values += min(interval_s / parameters.settling_s, 1.0) * (self._estimate - self._values)
        self.lens = self._as_lens()

    def _as_lens(self) -> ViewLens:
        values = self._values[None].copy()
        return view_lens(as_pinhole(values) if self._is_pinhole else values, self._fit.nodes)

"""The predicted vibration, and upper bounds of the vibration and the shake that an output really has.

The path cancels the tracked motion, so that motion cannot show its own errors. The bounds add the random walk to which
the standard errors of the steps accumulate, and an allowance for what those omit. Under parallax, the layers of the
scene shake differently and a viewer may follow any of them, so the shake's bound includes that difference.
"""

from math import hypot, sqrt
from typing import NamedTuple

import numpy as np

from stabilize.path.cadence import Cadence, without_stutter
from stabilize.path.measure import (
    SolvedPath,
    in_output,
    measured_steps,
    output_half_long_side,
    path_intervals,
    shake_in_runs,
)
from stabilize.path.residual import Residual
from stabilize.path.shake import PERCENT_PER_UNIT, SHAKE_SIGMA_S, rms
from stabilize.reporting.tracking import Tracking
from stabilize.reporting.vibration import HIGH_HZ, LONG_SIDE_PX, LOW_HZ, vibration_px

RANDOM_WALK_VARIANCE = 0.234  # of a random walk with unit steps about its Gaussian mean, per frame of sigma
# The margins of the bounds were chosen on 15 real clips, against the values that `metrics` measures.
STANDARD_ERRORS = 2.0
UNMODELLED_VIBRATION_PX, UNMODELLED_SHAKE_PERCENT = 0.3, 0.02


class Prediction(NamedTuple):
    """The fields of `Evidence` with these names."""

    vibration_before_px: float
    vibration_after_px: float
    vibration_bound_px: float
    shake_bound_percent: float


def predict(
    runs: list[slice], path: SolvedPath, residual: Residual | None, tracking: Tracking, cadence: Cadence | None = None
) -> Prediction:
    """Predict the result over at least one range of pairs. The stutter of a `cadence` is left out of the output."""
    reliable = tracked = measured_steps(path, residual)
    if residual is not None and residual.visual_steps is not None and tracking.visual is not None:
        # The path smooths over rough pairs, so its own steps would hide the vibration that remains there.
        is_usable = np.isfinite(residual.visual_steps) & tracking.visual[:, None]
        tracked = np.where(is_usable, residual.visual_steps, reliable)
    intervals = path_intervals(path)
    output_steps = without_stutter(tracked[1], runs, intervals, cadence)
    vibration = vibration_px(runs, path, output_steps, path.margin, is_retimed=cadence is not None)
    shake = in_output(shake_in_runs(runs, path, without_stutter(reliable[1], runs, intervals, cadence)), path)
    vibration_error, shake_error = _random_walk(runs, path, tracking)
    layers_percent = hypot(shake.shift_percent, _local_shake_percent(runs, path, residual))
    return Prediction(
        vibration_before_px=vibration_px(runs, path, tracked[0]),
        vibration_after_px=vibration,
        vibration_bound_px=vibration + STANDARD_ERRORS * vibration_error + UNMODELLED_VIBRATION_PX,
        shake_bound_percent=layers_percent + STANDARD_ERRORS * shake_error + UNMODELLED_SHAKE_PERCENT,
    )


def _local_shake_percent(runs: list[slice], path: SolvedPath, residual: Residual | None) -> float:
    if residual is None or residual.local_shake is None:
        return 0.0
    local_units = rms(np.concatenate([residual.local_shake[run] for run in runs]))
    return PERCENT_PER_UNIT * local_units / output_half_long_side(path)


def _random_walk(runs: list[slice], path: SolvedPath, tracking: Tracking) -> tuple[float, float]:
    """Return the vibration in px and the shake in % that independent errors of the steps leave in the output."""
    error = 0.0 if tracking.error is None else rms(np.concatenate([tracking.error[run] for run in runs]))
    variance_per_s = (error / output_half_long_side(path)) ** 2 / path.timeline.interval_s
    # The one-sided spectral density of a random walk is variance_per_s / (2 pi^2 f^2).
    in_band = variance_per_s / (2 * np.pi**2) * (1 / LOW_HZ - 1 / HIGH_HZ)
    about_mean = variance_per_s * RANDOM_WALK_VARIANCE * SHAKE_SIGMA_S
    return LONG_SIDE_PX / 2 * sqrt(in_band), PERCENT_PER_UNIT * sqrt(about_mean)

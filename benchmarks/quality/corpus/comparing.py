"""Compare two sets of scores clip by clip: mean changes, their confidence intervals, and the limits of the gate."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

import numpy as np
from scipy.stats import t as student_t

from .scores import Scores

type Results = Mapping[str, Scores]
"""By clip."""
WORST_CLIPS = 5
CORPUS_CLIPS = 65


@dataclass(frozen=True, slots=True)
class Metric:
    """How the changes of a metric are expressed and limited. A *loss* is a change that is positive if it is worse."""

    floor: float | None
    """For a metric that should be low: an invisible amount, added before the ratio is taken. The loss is that ratio's
    logarithm. None for a fraction that should be high, whose loss is its decrease."""
    mean_loss_max: float = np.inf
    """Limit on the mean over `CORPUS_CLIPS` clips. It grows for fewer clips as the noise of their mean does."""
    clip_loss_max: float = np.inf
    """Limit for one clip, at which the damage is visible."""

    def loss(self, before: float, after: float) -> float:
        """Return the loss of one clip; NaN if either value was not measured."""
        return before - after if self.floor is None else float(np.log((after + self.floor) / (before + self.floor)))

    def describe(self, loss: float) -> str:
        """Express a loss as the ratio or the difference of the values."""
        return f"{-loss:+.3f}" if self.floor is None else f"{np.exp(loss):.3f}"


METRICS = {
    "shake": Metric(0.3, 0.02, np.log(2)),
    "roll": Metric(0.05, 0.04, np.log(3)),
    "acceleration": Metric(0.05, 0.015, np.log(1.5)),
    "worst_jerk": Metric(0.3, 0.04, np.log(3)),
    "withheld_acceleration": Metric(0.05, 0.015, np.log(1.5)),
    "withheld_jerk": Metric(0.3, 0.04, np.log(3)),
    "acceleration_rms": Metric(0.05, 0.015, np.log(1.5)),
    "pinhole": Metric(0.1, 0.03, np.log(2)),
    "line_bend": Metric(0.02, 0.04, np.log(3)),
    "travel": Metric(1.5, 0.02, np.log(2)),
    "added_zoom": Metric(0.2, 0.06, np.log(4)),
    "added_tilt": Metric(0.3, 0.05, np.log(3)),
    "zoom_speed": Metric(0.2, 0.04, np.log(3)),
    "swim": Metric(0.05, 0.04, np.log(2)),
    "curvature": Metric(0.05, 0.04, np.log(3)),
    "rest": Metric(None, 0.012, 0.5),
    "cropping_ratio": Metric(None, 0.005, 0.15),
    "tracked": Metric(None, 0.005, 0.1),
    "cpu_s": Metric(0.001),
}


def losses_by_metric(before: Results, after: Results) -> Iterator[tuple[str, dict[str, float]]]:
    """Yield each metric with its losses by clip, for the clips of `after` on which it was measured before."""
    for name, metric in METRICS.items():
        clips = [clip for clip in after if np.isfinite(before[clip].get(name, np.nan))]
        if clips:
            yield name, {clip: metric.loss(before[clip][name], after[clip][name]) for clip in clips}


def mean_and_margin(losses: list[float]) -> tuple[float, float]:
    """Return the mean, and half the width of its 95 % confidence interval by Student's t."""
    count = len(losses)
    if count < 2:
        return losses[0] if losses else np.nan, np.nan
    return float(np.mean(losses)), float(student_t.ppf(0.975, count - 1) * np.std(losses, ddof=1) / np.sqrt(count))


def comparison_table(before: Results, after: Results) -> str:
    """Return a table of the mean changes, with the worst clips of each metric."""
    lines = [f"{f'{len(after)} runs':22}{'change':>7}  {'95 % interval':18}worst clips"]
    for name, losses in losses_by_metric(before, after):
        describe = METRICS[name].describe
        mean, margin = mean_and_margin([loss for loss in losses.values() if np.isfinite(loss)])
        interval = " to ".join(sorted([describe(mean - margin), describe(mean + margin)], key=float))
        ranked = sorted(losses, key=lambda clip: -np.nan_to_num(losses[clip], nan=np.inf))
        worst = ", ".join(f"{clip} {describe(losses[clip])}" for clip in ranked[:WORST_CLIPS])
        lines.append(f"{name:22}{describe(mean):>7}  {interval:18}{worst}")
    return "\n".join(lines)


def regressions(before: Results, after: Results) -> Iterator[str]:
    """Yield a line for each mean and each clip that exceeds its limit, or can no longer be measured."""
    for name, losses in losses_by_metric(before, after):
        metric = METRICS[name]
        mean, limit = float(np.mean(list(losses.values()))), metric.mean_loss_max * np.sqrt(CORPUS_CLIPS / len(losses))
        if mean > limit:
            yield f"{name}: the mean change is {metric.describe(mean)}, and the limit is {metric.describe(limit)}"
        for clip, loss in losses.items():
            if not loss <= metric.clip_loss_max:
                yield f"{name}: {clip} went from {before[clip][name]:.3f} to {after[clip][name]:.3f}"

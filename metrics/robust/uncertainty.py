"""The uncertainty of the camera's scores, from fits to halves of the cells. A score that it swamps has no value."""

from dataclasses import replace

import numpy as np

from stabilize.metrics.model import Score
from stabilize.notes.note import remark

COVERAGE_FACTOR = 2.5  # turns a standard error into an uncertainty of about 95 %, for so few halves
STABILITY_UNCERTAINTY_MAX = 0.2
# These scores need an uncertainty below their value, or else below this one, which is 0.5 px at a long side of 640.
SMALL_UNCERTAINTY = {"vibration": 1.5, "shake": 0.08, "swim": 0.5}
INPUT_SWAMPED_NOTE = remark("input_swamped", "the parts of the input's frames have too little motion in common")
OUTPUT_SWAMPED_NOTE = remark("output_swamped", "the parts of the output's frames have too little motion in common")


def with_uncertainty(scores: list[Score], of_halves: list[list[Score]]) -> list[Score]:
    """Add uncertainties to scores, given those of several halves of the cells.

    A half deviates from the whole as much as the whole does from the true value. Its larger noise also raises its
    shake, so the deviation covers that bias too.
    """
    results = []
    for score in scores:
        # The time of a jerk gets none, because a half may find another jerk to be the worst.
        others = [one for half in of_halves for one in half if one.name == score.name and one.unit != "s"]
        of_output = _uncertainty(score.value, [one.value for one in others])
        of_input = _uncertainty(score.input, [one.input for one in others])
        results.append(_withhold_if_swamped(replace(score, uncertainty=of_output, input_uncertainty=of_input)))
    return results


def _uncertainty(value: float | None, of_halves: list[float | None]) -> float | None:
    deviations = [other - value for other in of_halves if other is not None and value is not None]
    return COVERAGE_FACTOR * float(np.sqrt(np.mean(np.square(deviations)))) if deviations else None


def _withhold_if_swamped(score: Score) -> Score:
    if _is_swamped(score.name, score.input, score.input_uncertainty):
        score = replace(score, input=None, input_uncertainty=None, note=score.note or INPUT_SWAMPED_NOTE)
    if _is_swamped(score.name, score.value, score.uncertainty):
        score = replace(score, value=None, uncertainty=None, note=OUTPUT_SWAMPED_NOTE)
    return score


def _is_swamped(name: str, value: float | None, uncertainty: float | None) -> bool:
    if value is None or uncertainty is None:
        return False
    if name == "stability":
        return uncertainty > STABILITY_UNCERTAINTY_MAX
    return uncertainty > max(value, SMALL_UNCERTAINTY.get(name, np.inf))

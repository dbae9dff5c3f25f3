"""The one-line summary of a measurement."""

from __future__ import annotations

from stabilize.metrics.model import Judgement, Score
from stabilize.text.gain import STEADIER_RATIO_MIN, gain_text

STILL_SHAKE = 0.1  # % of the long side: a camera on a tripod
STILL_ROLL_DEG = 0.05
SHAKE_SEEN = 0.08  # % of the long side, or half a pixel at 640 px; the ratio counts a smaller residual shake as this
BREATHING_SEEN = 0.5  # %, more than the input's
EMPTY_SEEN = 0.005  # fraction of the frame
ALIGNED_MIN = 0.1  # fraction of the frames; with fewer, the videos are not known to match
UNMEASURED = "shake could not be measured (that needs one continuous second of trackable motion)"
NO_ROLL = Score("roll", 0.0, "deg", "lower", 0.0)  # the roll of a subject is not measured


def verdict(judgement: Judgement) -> str:
    """Summarise a result, for example "4.1x steadier, cropping ratio 0.82". Empty for the published modes."""
    if judgement.mode != "robust":
        return ""
    if judgement.projection != "flat":
        return _sphere_steadiness(judgement["rotational_shake"])
    if "visible" in judgement and judgement["visible"].failures > (1 - ALIGNED_MIN) * judgement["visible"].total:
        return "not compared with the input, because too few frames could be aligned with it"
    steadiness = _steadiness(_headline_shake(judgement), judgement["roll"])
    if "subject" in judgement and judgement["subject_shake"].value is not None:
        steadiness = f"subject {_steadiness(judgement['subject_shake'])}, background {steadiness}"
    return "; ".join([*_added_jerk(judgement), ", ".join([steadiness, *_losses(judgement)])])


def _headline_shake(judgement: Judgement) -> Score:
    """Return the shake without pans, unless the output sways more than the crop's magnification of a pan explains."""
    whole, area = judgement["shake"], judgement["visible_min"].value if "visible_min" in judgement else None
    adds_sway = area and whole.value and whole.input and whole.value * area**0.5 > STEADIER_RATIO_MIN * whole.input
    return whole if adds_sway or "shake_without_pans" not in judgement else judgement["shake_without_pans"]


def _added_jerk(judgement: Judgement) -> list[str]:
    if "added_jerk_time" not in judgement:
        return []
    percent, t_s = judgement["added_jerk"].value or 0, judgement["added_jerk_time"].value
    return [f"a jerk of {percent:.2f} % of the long side at {t_s:.2f} s that the input does not have"]


def _steadiness(shake: Score, roll: Score = NO_ROLL) -> str:
    if shake.value is None or roll.value is None:
        return UNMEASURED
    is_still = shake.value < STILL_SHAKE and roll.value < STILL_ROLL_DEG
    if shake.input is None or roll.input is None:
        name = "shake without pans" if shake.name == "shake_without_pans" else "residual shake"
        return f"{name} {shake.value:.2f} % of the long side"
    if shake.input < STILL_SHAKE and roll.input < STILL_ROLL_DEG:
        return "already steady" if is_still else "shaky although the input was steady"
    if shake.input < STILL_SHAKE:  # It only rolls.
        return gain_text(roll.input, roll.value)
    gain = gain_text(shake.input, shake.value, SHAKE_SEEN)
    return f"{gain} (uncertain)" if (shake.uncertainty or 0) > max(shake.value, SHAKE_SEEN) else gain


def _sphere_steadiness(shake: Score) -> str:
    if shake.value is None:
        return UNMEASURED
    if shake.input is None:
        return f"rotational shake {shake.value:.3f} degrees"
    change = "already steady" if max(shake.value, shake.input) < STILL_ROLL_DEG else gain_text(shake.input, shake.value)
    return f"{change}, rotational shake from {shake.input:.3f} to {shake.value:.3f} degrees"


def _losses(judgement: Judgement) -> list[str]:
    """Describe the cost of stabilising, which is only known if the input was given."""
    values = {score.name: score.value for score in judgement.scores}
    inputs = {score.name: score.input for score in judgement.scores}
    found = []
    if (visible := values.get("visible")) is not None:
        found.append(f"cropping ratio {visible:.2f}")
    if (black := values.get("black_max") or 0) > EMPTY_SEEN:
        found.append(f"black borders on up to {100 * black:.{1 if black < 0.1 else 0}f} % of the frame")
    breathing = (values.get("breathing") or 0) - (inputs.get("breathing") or 0)
    if judgement.ref and breathing > BREATHING_SEEN:
        found.append(f"zoom varies by {breathing:.1f} % more than in the input")
    return found

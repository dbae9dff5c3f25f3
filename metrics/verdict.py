"""The one-line summary of a measurement."""

from __future__ import annotations

from stabilize.metrics.model import Judgement, Score

STILL_SHAKE = 0.1  # % of the long side: a camera on a tripod
STILL_ROLL_DEG = 0.05
RATIO_SEEN = 1.05  # a smaller change of the shake is not visible
RATIO_MAX = 100.0  # a larger ratio only means that the output is still
RATIO_CLEAR = 2.0  # a gain that every viewer sees
VIBRATION_SEEN_PX = 1.0  # at a long side of 1920 px
BREATHING_SEEN = 0.5  # %, more than the input's
EMPTY_SEEN = 0.005  # fraction of the frame
SOFT = 0.85  # of the input's sharpness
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
    steadiness = _steadiness(judgement["shake"], judgement["roll"]) + _vibration_gain(judgement)
    if "subject" in judgement and judgement["subject_shake"].value is not None:
        steadiness = f"subject {_steadiness(judgement['subject_shake'])}, background {steadiness}"
    return "; ".join([*_added_jerk(judgement), ", ".join([steadiness, *_losses(judgement)])])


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
        return "as steady as a tripod" if is_still else f"residual shake {shake.value:.2f} % of the long side"
    if shake.input < STILL_SHAKE and roll.input < STILL_ROLL_DEG:
        return "already steady" if is_still else "shaky although the input was steady"
    return _improvement(roll if shake.input < STILL_SHAKE else shake)  # a camera may only roll


def _vibration_gain(judgement: Judgement) -> str:
    """Add the gain in vibration if the shake hides it. In a pan, most of the shake is the pan's start and stop."""
    if "vibration" not in judgement:
        return ""
    shake, vibration = judgement["shake"], judgement["vibration"]
    if shake.value is None or vibration.value is None or (shake.input or 0) < STILL_SHAKE:
        return ""
    is_hidden = (vibration.input or 0) > VIBRATION_SEEN_PX and _gain(shake) < RATIO_CLEAR <= _gain(vibration)
    return f" counting pans and slow sway ({_factor(_gain(vibration))} less vibration)" if is_hidden else ""


def _sphere_steadiness(shake: Score) -> str:
    if shake.value is None:
        return UNMEASURED
    if shake.input is None:
        return f"rotational shake {shake.value:.3f} degrees"
    change = "already steady" if max(shake.value, shake.input) < STILL_ROLL_DEG else _improvement(shake)
    return f"{change}, rotational shake from {shake.input:.3f} to {shake.value:.3f} degrees"


def _gain(score: Score) -> float:
    """Return the input's value divided by the output's."""
    return float(score.input or 0) / max(float(score.value or 0), 1e-6)


def _factor(ratio: float) -> str:
    return f"more than {RATIO_MAX:.0f}x" if ratio > RATIO_MAX else f"{ratio:.{1 if ratio < 10 else 0}f}x"


def _improvement(score: Score) -> str:
    ratio = _gain(score)
    if ratio > RATIO_SEEN:
        return f"{_factor(ratio)} steadier"
    return "shakier than the input" if ratio < 1 / RATIO_SEEN else "no steadier than the input"


def _losses(judgement: Judgement) -> list[str]:
    """Describe the cost of stabilising, which is only known if the input was given."""
    values = {score.name: score.value for score in judgement.scores}
    inputs = {score.name: score.input for score in judgement.scores}
    found = []
    if (visible := values.get("visible")) is not None:
        found.append(f"cropping ratio {visible:.2f}")
    if (empty := values.get("empty_max")) is not None and empty > EMPTY_SEEN:
        found.append(f"black or filled borders on up to {100 * empty:.{1 if empty < 0.1 else 0}f} % of the frame")
    breathing = (values.get("breathing") or 0) - (inputs.get("breathing") or 0)
    if judgement.ref and breathing > BREATHING_SEEN:
        found.append(f"zoom varies by {breathing:.1f} % more than in the input")
    if (sharpness := values.get("sharpness")) is not None and sharpness < SOFT:
        found.append("softer than the input")
    return found

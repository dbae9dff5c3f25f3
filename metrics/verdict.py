"""The one-line summary of a measurement."""

from stabilize.metrics.model import Judgement, Score
from stabilize.notes.gain import NO_ROLL, NOT_MEASURABLE, UNKNOWN, Change, headline_text, rotation_text

BREATHING_SEEN = 0.5  # %, more than the input's
EMPTY_SEEN = 0.005  # fraction of the frame


def verdict(judgement: Judgement) -> str:
    """Summarise a result, as in "vibration 6.1x lower, shake 3.2x lower, cropping ratio 0.82".

    It is empty for the published modes.
    """
    if judgement.mode != "robust":
        return ""
    if judgement.projection != "flat":
        return _sphere_steadiness(judgement["rotational_shake"])
    scores, has_input = (judgement["vibration"], judgement["shake"]), judgement.ref is not None
    steadiness = _reductions(judgement) if has_input else _amounts(*scores)
    missing = (score for score in scores if score.value is None or (has_input and score.input is None))
    reasons = dict.fromkeys(score.note or "the motion of the input could not be measured" for score in missing)
    return "; ".join([*_added_jerk(judgement), ", ".join([steadiness, *_losses(judgement)]), *reasons])


def _added_jerk(judgement: Judgement) -> list[str]:
    if "added_jerk_time" not in judgement:
        return []
    percent, t_s = judgement["added_jerk"].value or 0, judgement["added_jerk_time"].value
    return [f"a jerk of {percent:.2f} % of the long side at {t_s:.2f} s that the input does not have"]


def _reductions(judgement: Judgement) -> str:
    def change(name: str, default: Change = UNKNOWN) -> Change:
        return Change(judgement[name].input, judgement[name].value) if name in judgement else default

    return headline_text(change("vibration"), change("shake"), change("roll", NO_ROLL), change("shake_without_pans"))


def _amounts(*scores: Score) -> str:
    """Describe a video that has no input to compare it with."""
    return ", ".join(
        f"{score.name} {NOT_MEASURABLE}" if score.value is None else f"{score.name} {score.value:.2f} {score.unit}"
        for score in scores
    )


def _sphere_steadiness(shake: Score) -> str:
    if shake.value is None:
        return f"rotational shake {NOT_MEASURABLE}; {shake.note}"
    if shake.input is None:
        return f"rotational shake {shake.value:.3f} degrees"
    return f"{rotation_text(Change(shake.input, shake.value))}, from {shake.input:.3f} to {shake.value:.3f} degrees"


def border_remarks(black: float) -> list[str]:
    """Describe the largest fraction of a frame that is black border, if it can be seen."""
    return [f"black borders on up to {100 * black:.{1 if black < 0.1 else 0}f} % of the frame"] * (black > EMPTY_SEEN)


def _losses(judgement: Judgement) -> list[str]:
    """Describe the cost of stabilising, which is only known if the input was given."""
    values = {score.name: score.value for score in judgement.scores}
    inputs = {score.name: score.input for score in judgement.scores}
    found = []
    if (visible := values.get("visible")) is not None:
        found.append(f"cropping ratio {visible:.2f}")
    elif "visible" in values:
        found.append(f"cropping ratio {NOT_MEASURABLE}, because {judgement['visible'].note}")
    found += border_remarks(values.get("black_max") or 0)
    breathing = (values.get("breathing") or 0) - (inputs.get("breathing") or 0)
    if judgement.ref and breathing > BREATHING_SEEN:
        found.append(f"zoom varies by {breathing:.1f} % more than in the input")
    return found

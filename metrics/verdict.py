"""A judgement in one sentence, for people who do not read tables."""

from __future__ import annotations

from metrics.model import Judgement, Score

STILL_SHAKE = 0.1  # % of the long side: a camera on a tripod
STILL_ROLL_DEG = 0.05
RATIO_SEEN = 1.05  # of two shakes, below which nobody sees a difference
BREATHING_SEEN = 0.5  # %, more than the input's
EMPTY_SEEN = 0.005  # share of the picture
SOFT = 0.85  # of the input's sharpness
NO_ROLL = Score("roll", 0.0, "deg", "lower", 0.0)  # a person who leans is no camera that rolls


def verdict(judgement: Judgement) -> str:
    """What a viewer will notice, for example "4.1x steadier, 82 % of the picture kept"; "" for published programs."""
    if judgement.mode != "robust":
        return ""
    picture = _steadiness(judgement["shake"], judgement["roll"])
    if "subject" in judgement and judgement["subject_shake"].value is not None:
        picture = f"subject {_steadiness(judgement['subject_shake'])}, background {picture}"
    return ", ".join([picture, *_losses(judgement)])


def _steadiness(shake: Score, roll: Score = NO_ROLL) -> str:
    if shake.value is None or roll.value is None:
        return "its steadiness cannot be judged (that takes over a second of unbroken motion)"
    is_still = shake.value < STILL_SHAKE and roll.value < STILL_ROLL_DEG
    if shake.input is None or roll.input is None:
        return "as still as on a tripod" if is_still else f"shakes by {shake.value:.2g} % of the picture"
    if shake.input < STILL_SHAKE and roll.input < STILL_ROLL_DEG:
        return "was steady already" if is_still else "was steady, and shakes now"
    score = roll if shake.input < STILL_SHAKE else shake  # of a camera that only rolls
    ratio = float(score.input or 0) / max(float(score.value or 0), 1e-6)
    if ratio > RATIO_SEEN:
        return f"{min(ratio, 100):.{1 if ratio < 10 else 0}f}x steadier"
    return "shakier than its input" if ratio < 1 / RATIO_SEEN else "no steadier than its input"


def _losses(judgement: Judgement) -> list[str]:
    """What it costs; nothing is known of that without the input."""
    values = {score.name: score.value for score in judgement.scores}
    inputs = {score.name: score.input for score in judgement.scores}
    found = []
    if (visible := values.get("visible")) is not None:
        found.append(f"{100 * visible:.0f} % of the picture kept")
    if (empty := values.get("empty_max")) is not None and empty > EMPTY_SEEN:
        found.append(f"up to {100 * empty:.0f} % beyond the input")
    breathing = (values.get("breathing") or 0) - (inputs.get("breathing") or 0)
    if judgement.ref and breathing > BREATHING_SEEN:
        found.append(f"the zoom varies by {breathing:.1f} % more")
    if (sharpness := values.get("sharpness")) is not None and sharpness < SOFT:
        found.append("softer")
    return found

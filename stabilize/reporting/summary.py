"""A run in one sentence: how much steadier the video is, what that cost, and which option would help."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from stabilize.path.measure import Evidence
    from stabilize.reporting.report import Report

STEADY_SHIFT_PERCENT, STEADY_ROLL_DEG = 0.1, 0.05  # shake of a camera on a tripod, as `metrics` measures it
STEADIER_RATIO_MIN = 1.05  # below, nobody sees a difference
STEADIER_RATIO_MAX = 100.0  # above, the ratio says no more than that the output stands still
BREATHING_PERCENT = 0.5  # zoom that varies by less is not seen
DRIFT_PERCENT_S = 2.0  # nor is zoom that is slower for half of the time
AT_LIMIT_MIN = 0.5  # share of the frames at the crop limit, from which a larger crop is worth a word
NOTHING_CROPPED_MIN = 0.999  # share of the picture that is kept
SUPPORT_MIN = 0.2  # share of the picture by which motion is told, below which a path says nothing of its own steadiness
UNMEASURED_MIN = 0.5  # share of the pairs without motion, from which there is nothing to say of shake
MAX_CROP_FACTOR, MAX_CROP_LEAST, MAX_CROP_MOST = 1.5, 0.1, 0.6  # of the next crop limit to try


def verdict(figures: Report | Evidence, frames: int) -> str:
    """What a viewer of `frames` frames will see, for example "6.1x steadier, 88 % of the picture kept, zoom steady"."""
    facts = [_steadiness(figures, frames), _kept(figures)]
    if figures.border != "crop":
        facts.append(f"{_percent(figures.filled)} filled on average, {_percent(figures.most_filled)} at most")
    elif not _was_steady(figures):
        facts.append(_zoom(figures.crop_breathing, figures.crop_speed))
    return "; ".join([", ".join(facts), *_advice(figures)])


def _kept(figures: Report | Evidence) -> str:
    """With any border but "crop" only the correction of a lens takes some of the picture."""
    if figures.border != "crop" and figures.crop_kept > NOTHING_CROPPED_MIN:
        return "nothing cropped"
    return f"{100 * figures.crop_kept:.0f} % of the picture kept"


def _percent(share: float) -> str:
    return f"{100 * share:.{1 if share < 0.1 else 0}f} %"


def _was_steady(figures: Report | Evidence) -> bool:
    before = figures.shake_before
    return before.shift_percent < STEADY_SHIFT_PERCENT and before.roll_deg < STEADY_ROLL_DEG


def _steadiness(figures: Report | Evidence, frames: int) -> str:
    unmeasured = figures.unmeasured / max(frames - 1, 1)
    if unmeasured >= UNMEASURED_MIN:
        return f"no motion could be measured in {100 * unmeasured:.0f} % of the frames"
    if figures.support < SUPPORT_MIN:
        return "too little background to say how steady it is"
    if _was_steady(figures):
        return "was steady already"
    if figures.subject_before and figures.subject_after and figures.subject_before.shift_percent > STEADY_SHIFT_PERCENT:
        ratio = figures.subject_before.shift_percent / max(figures.subject_after.shift_percent, 1e-9)
        return f"the subject {_steadier(ratio)}, the background {_steadier(_steadier_ratio(figures))}"
    return _steadier(_steadier_ratio(figures))


def _steadier(ratio: float) -> str:
    if ratio < STEADIER_RATIO_MIN:
        return "hardly steadier" if ratio > 1 / STEADIER_RATIO_MIN else "shakier than it was"
    if ratio > STEADIER_RATIO_MAX:
        return f"more than {STEADIER_RATIO_MAX:.0f}x steadier"
    return f"{ratio:.{1 if ratio < 10 else 0}f}x steadier"


def _steadier_ratio(figures: Report | Evidence) -> float:
    """Shake of the input over that of the output; of the roll, where the camera only rolled."""
    before, after = figures.shake_before, figures.shake_after
    if before.shift_percent >= STEADY_SHIFT_PERCENT:
        return before.shift_percent / max(after.shift_percent, 1e-9)
    return before.roll_deg / max(after.roll_deg, 1e-9)


def _zoom(breathing: float, speed: float) -> str:
    if breathing < BREATHING_PERCENT and speed < DRIFT_PERCENT_S:
        return "zoom steady"
    how = f"drifts by {speed:.1f} % a second" if breathing < BREATHING_PERCENT else f"varies by {breathing:.1f} %"
    return f"zoom {how} (--zoom static keeps it constant)"


def larger_max_crop(limit: float) -> float:
    """The crop limit to try after this one."""
    return round(min(max(MAX_CROP_FACTOR * limit, MAX_CROP_LEAST), MAX_CROP_MOST), 2)


def _advice(figures: Report | Evidence) -> list[str]:
    """The crop limit to try next, where most of the frames are at the present one."""
    limit, share = figures.crop_limit, figures.at_crop_limit
    if _was_steady(figures) or share < AT_LIMIT_MIN or limit >= MAX_CROP_MOST:
        return []
    where = "all frames" if share > 0.995 else f"{100 * share:.0f} % of the frames"
    reached = f"the crop limit of {100 * limit:.0f} % of the width is reached in {where}"
    return [f"{reached}: --max-crop {larger_max_crop(limit):.2g} would be steadier"]

"""The next crop limit to try, and the remark in a summary that the present one was reached."""

from typing import TYPE_CHECKING

from stabilize.notes.gain import STEADY_ROTATION_DEG, STEADY_SHAKE_PERCENT
from stabilize.notes.motion import tracking_unreliable
from stabilize.notes.note import kind_of
from stabilize.notes.path import MAX_CROP_MOST

if TYPE_CHECKING:
    from stabilize.path.measure import Shake
    from stabilize.reporting.evidence import Evidence
    from stabilize.reporting.report import Report

AT_LIMIT_FRAMES = 0.5  # fraction of the frames at the crop limit from which more room is suggested
MAX_CROP_FACTOR, MAX_CROP_LEAST = 1.5, 0.1  # of the next crop limit to try
NEARLY_STEADY_FACTOR = 2.0  # below this multiple of a tripod's shake, a larger crop gained at most 0.1 % on real clips


def larger_max_crop(limit: float) -> float:
    """Return the next larger crop limit to try, as a fraction of the width."""
    return round(min(max(MAX_CROP_FACTOR * limit, MAX_CROP_LEAST), MAX_CROP_MOST), 2)


def crop_limit_summary(figures: Report | Evidence) -> list[str]:
    """Say so if most frames are at the crop limit, and shake is left. A note tells whether more room would help."""
    limit, share = figures.crop_limit, figures.at_crop_limit
    if tracking_unreliable(figures.shake_unknown) or figures.shake_unknown == "ambiguous":  # more room cannot fix that
        return []
    is_steady = not figures.shake_unknown and _is_steady(figures.shake_after, NEARLY_STEADY_FACTOR)
    if is_steady or share < AT_LIMIT_FRAMES or limit >= MAX_CROP_MOST:
        return []
    if any(kind_of(note) == "view_not_locked" for note in figures.notes):  # It names the limit that is needed.
        return []
    where = "all frames" if share > 0.995 else f"{100 * share:.0f} % of the frames"
    return [f"the crop limit of {100 * limit:.2g} % of the width was reached in {where}"]


def _is_steady(shake: Shake, factor: float) -> bool:
    return shake.shift_percent < factor * STEADY_SHAKE_PERCENT and shake.roll_deg < factor * STEADY_ROTATION_DEG

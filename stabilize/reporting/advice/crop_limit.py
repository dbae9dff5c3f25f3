"""Suggest a larger crop limit, in a note or in the summary of a run."""

from __future__ import annotations

from typing import TYPE_CHECKING

from stabilize.notes.gain import STEADY_ROTATION_DEG, STEADY_SHAKE_PERCENT
from stabilize.notes.messages import Message, Option
from stabilize.notes.motion import tracking_unreliable
from stabilize.notes.note import kind_of
from stabilize.notes.path import FULL_FRAME, MAX_CROP_MOST

if TYPE_CHECKING:
    from stabilize.path.measure import Shake
    from stabilize.reporting.evidence import Evidence
    from stabilize.reporting.report import Report
    from stabilize.settings import PathConfig

AT_LIMIT_FRAMES = 0.5  # fraction of the frames at the crop limit from which more room is suggested
MAX_CROP_FACTOR, MAX_CROP_LEAST = 1.5, 0.1  # of the next crop limit to try
NEARLY_STEADY_FACTOR = 2.0  # below this multiple of a tripod's shake, a larger crop gained at most 0.1 % on real clips


def larger_max_crop(limit: float) -> float:
    """Return the next larger crop limit to try, as a fraction of the width."""
    return round(min(max(MAX_CROP_FACTOR * limit, MAX_CROP_LEAST), MAX_CROP_MOST), 2)


def more_room(config: PathConfig) -> str:
    """Return the options that give a path more room."""
    limit = config.max_crop
    if isinstance(limit, float) and larger_max_crop(limit) > limit:
        return Message(Option("--max-crop", f"{larger_max_crop(limit):g}"), " or ", FULL_FRAME)
    return FULL_FRAME


def crop_limit_summary(figures: Report | Evidence) -> list[str]:
    """Suggest a larger crop limit if most frames are at the current one, and enough shake is left to gain from it."""
    limit, share = figures.crop_limit, figures.at_crop_limit
    if tracking_unreliable(figures.shake_unknown) or figures.shake_unknown == "ambiguous":  # more room cannot fix that
        return []
    is_steady = not figures.shake_unknown and _is_steady(figures.shake_after, NEARLY_STEADY_FACTOR)
    if is_steady or share < AT_LIMIT_FRAMES or limit >= MAX_CROP_MOST:
        return []
    kinds = {kind_of(note) for note in figures.notes}
    if "view_not_locked" in kinds:  # it has better advice
        return []
    where = "all frames" if share > 0.995 else f"{100 * share:.0f} % of the frames"
    reached = f"the crop limit of {100 * limit:.2g} % of the width was reached in {where}"
    if kinds & {"still_shakes", "crop_limit_binds"}:  # They name the options.
        return [reached]
    return [
        Message(f"{reached}: try ", Option("--max-crop", f"{larger_max_crop(limit):.2g}"), " for a steadier result")
    ]


def _is_steady(shake: Shake, factor: float) -> bool:
    return shake.shift_percent < factor * STEADY_SHAKE_PERCENT and shake.roll_deg < factor * STEADY_ROTATION_DEG

"""The start of a run's summary: the predicted reductions of vibration and shake, or lower bounds of them."""

from typing import TYPE_CHECKING

from stabilize.notes.gain import (
    ALREADY_STEADY,
    STEADIER_RATIO_MIN,
    UNKNOWN,
    Change,
    headline_text,
    reduction_text,
    rotation_text,
    stays_steady,
)
from stabilize.notes.motion import UNMEASURABLE

if TYPE_CHECKING:
    from stabilize.reporting.evidence import Evidence
    from stabilize.reporting.report import Report

BOUND_RATIO_MAX = 1.3  # a prediction is stated only if its upper bound exceeds it by less than this factor
SUBJECT_GAIN_MIN = 1.5  # a subject that gains less was not steadied on purpose
RESOLVED_PERCENT = 0.08  # without a bound, a smaller residual shake is mostly the tracking errors that it omits


def headline(figures: Report | Evidence) -> str:
    """Return a text such as "vibration 6.1x lower, shake 3.2x lower (predicted)", or why there is no such result."""
    if figures.shake_unknown:
        return UNMEASURABLE[figures.shake_unknown]
    vibration = Change(figures.vibration_before_px or 0, figures.vibration_after_px or 0)
    shake = Change(figures.shake_before.shift_percent, figures.shake_after.shift_percent)
    roll = Change(figures.shake_before.roll_deg, figures.shake_after.roll_deg)
    if figures.projection is not None:
        text = rotation_text(Change(figures.shake_before.sphere_deg, figures.shake_after.sphere_deg))
    elif stays_steady(vibration, shake, roll):  # by the predictions, because the bounds are mostly their margins here
        text = ALREADY_STEADY
    elif figures.vibration_before_px is None:  # a path saved by an earlier version
        text = f"shake {reduction_text(shake, RESOLVED_PERCENT)}"
    else:
        text = headline_text(vibration_change(figures), shake_change(figures), roll, without_pans_change(figures))
    if text != ALREADY_STEADY and figures.subject_before and figures.subject_after:
        subject = Change(figures.subject_before.shift_percent, figures.subject_after.shift_percent)
        if figures.subject_before.shift_percent > SUBJECT_GAIN_MIN * figures.subject_after.shift_percent:
            text = f"subject's shake {reduction_text(subject, RESOLVED_PERCENT)}, background's {text}"
    return text if text == ALREADY_STEADY else f"{text} (predicted)"


def vibration_change(figures: Report | Evidence) -> Change:
    """Return the two values of the vibration that the headline compares, in px at a long side of 1920."""
    return _change(figures.vibration_before_px, figures.vibration_after_px, figures.vibration_bound_px)


def shake_change(figures: Report | Evidence) -> Change:
    """Return the two values of the shake that the headline compares, in % of the long side."""
    return _change(figures.shake_before.shift_percent, figures.shake_after.shift_percent, figures.shake_bound_percent)


def without_pans_change(figures: Report | Evidence) -> Change:
    """Return the two values of the shake apart from pans, in % of the long side."""
    before, after = figures.without_pans_before, figures.without_pans_after
    return UNKNOWN if before is None or after is None else Change(before.shift_percent, after.shift_percent)


def _change(before: float | None, after: float | None, bound: float | None) -> Change:
    if before is None or after is None or bound is None:
        return Change(before, after)
    # A predicted increase is stated as it is, because a bound would hide it.
    is_uncertain = bound > BOUND_RATIO_MAX * after and after < STEADIER_RATIO_MIN * before
    return Change(before, bound, is_bound=True) if is_uncertain else Change(before, after)

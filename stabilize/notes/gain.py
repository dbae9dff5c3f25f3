"""The headline that `run`, `batch`, `metrics` and `score` share: how much lower vibration and shake are."""

import math
from typing import NamedTuple

STEADIER_RATIO_MIN = 1.05  # a smaller change of the shake is not visible
STEADIER_RATIO_MAX = 100.0  # a larger ratio only means that the output is still
STEADY_VIBRATION_PX, STEADY_SHAKE_PERCENT = 1.0, 0.1  # a camera on a tripod has less
VIBRATION_RESOLUTION_PX, SHAKE_RESOLUTION_PERCENT = 0.1, 0.01  # smaller values are tracking noise
STEADY_ROTATION_DEG, ROTATION_RESOLUTION_DEG = 0.05, 0.001
PAN_MAGNIFICATION_MAX = 1.5  # a crop magnifies a kept pan, and so its shake, by up to this factor
BESIDE_PANS_FRACTION_MAX = 0.5  # of the output's shake, if pans are to account for it
VIBRATION_GAIN_MIN = 2.0  # by which a visible vibration must be lower, for an output to count as stabilised
PANS_KEPT = "pans kept"
ALREADY_STEADY = "already steady"
UNCHANGED = "unchanged"
NOT_MEASURABLE = "not measurable"


class Change(NamedTuple):
    """A quantity in an input and in its output. None means that it could not be measured."""

    before: float | None
    after: float | None
    is_bound: bool = False
    """Whether `after` is only an upper bound."""

    def stays_below(self, limit: float) -> bool:
        """Return whether both values are known and lower than a limit."""
        return self.before is not None and self.after is not None and max(self.before, self.after) < limit


NO_ROLL, UNKNOWN = Change(0.0, 0.0), Change(None, None)


def stays_steady(vibration_px: Change, shake_percent: Change, roll_deg: Change = NO_ROLL) -> bool:
    """Return whether both the input and the output are as steady as a camera on a tripod."""
    limits = (vibration_px, STEADY_VIBRATION_PX), (shake_percent, STEADY_SHAKE_PERCENT), (roll_deg, STEADY_ROTATION_DEG)
    return all(change.stays_below(limit) for change, limit in limits)


def keeps_pans(vibration_px: Change, shake_percent: Change, without_pans: Change) -> bool:
    """Return whether the shake is no lower only because the output keeps the start and stop of pans."""
    if vibration_px.before is None or vibration_px.after is None:
        return False
    if vibration_px.after > max(vibration_px.before / VIBRATION_GAIN_MIN, STEADY_VIBRATION_PX):
        return False  # The output has failed, whatever its slow motion is.
    before, after, is_bound = shake_percent
    if before is None or after is None or is_bound or without_pans.before is None or without_pans.after is None:
        return False
    is_similar = before / STEADIER_RATIO_MIN < after < PAN_MAGNIFICATION_MAX * before
    adds_shake = without_pans.after > max(STEADIER_RATIO_MIN * without_pans.before, STEADY_SHAKE_PERCENT)
    return is_similar and without_pans.after < BESIDE_PANS_FRACTION_MAX * after and not adds_shake


def headline_text(
    vibration_px: Change, shake_percent: Change, roll_deg: Change = NO_ROLL, without_pans: Change = UNKNOWN
) -> str:
    """Compare an output with its input, as in "vibration 6.1x lower, shake 3.2x lower".

    Args:
        vibration_px: RMS image displacement from 1 to 12 Hz, in pixels at a long side of 1920.
        shake_percent: RMS distance of the camera path from its smoothed version, in % of the long side.
        roll_deg: The same for the roll angle. A slow roll is in neither ratio, but its video is not "already steady".
        without_pans: The shake apart from the start and stop of pans. If it `keeps_pans`, the text says "pans kept".
    """
    if stays_steady(vibration_px, shake_percent, roll_deg):
        return ALREADY_STEADY
    vibration = reduction_text(vibration_px, VIBRATION_RESOLUTION_PX)
    shake = reduction_text(shake_percent, SHAKE_RESOLUTION_PERCENT)
    if keeps_pans(vibration_px, shake_percent, without_pans):
        # The crop may explain an increase, but so may sway that was added during a pan.
        return f"vibration {vibration}, shake {shake} with {PANS_KEPT}"
    if vibration == shake == NOT_MEASURABLE:
        return f"vibration and shake {NOT_MEASURABLE}"
    return f"vibration {vibration}, shake {shake}"


def rotation_text(shake_deg: Change) -> str:
    """Return the headline of 360-degree video, as in "rotational shake 8.0x lower"."""
    if shake_deg.stays_below(STEADY_ROTATION_DEG):
        return ALREADY_STEADY
    return f"rotational shake {reduction_text(shake_deg, ROTATION_RESOLUTION_DEG)}"


def reduction_text(change: Change, resolution: float) -> str:
    """Describe a change as "6.1x lower", "at least 20x lower", "unchanged", "1.3x higher" or "not measurable".

    A value below the `resolution` counts as that much, which makes the ratio a lower bound.
    """
    if change.before is None or change.after is None:
        return NOT_MEASURABLE
    smaller, larger = sorted((change.before, change.after))
    ratio, is_lower = larger / max(smaller, resolution), change.after < change.before
    shown = min(ratio, STEADIER_RATIO_MAX)
    bound = "at least " if change.is_bound or shown < ratio or smaller < resolution else ""
    decimals = 1 if shown < 9.95 else 0
    if bound:  # Rounding up would make it false.
        shown = math.floor(round(shown * 10**decimals, 6)) / 10**decimals
    is_visible = shown >= STEADIER_RATIO_MIN  # after the rounding, because "at least 1.0x" says nothing
    if change.is_bound and not (is_visible and is_lower):
        return "not clearly lower"
    if not is_visible:
        return UNCHANGED
    return f"{bound}{shown:.{decimals}f}x {'lower' if is_lower else 'higher'}"

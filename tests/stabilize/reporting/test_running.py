"""The evidence of consecutive segments is combined by their lengths."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.path.measure import Shake
from stabilize.reporting.evidence import Evidence
from stabilize.reporting.prediction import Prediction
from stabilize.reporting.running import SHAKES, RunningEvidence
from stabilize.reporting.tracking import Tracking


def segment(level, ratio=0.8, unknown=None):
    values = dict.fromkeys(SHAKES, Shake(level, level / 2)) | dict.fromkeys(Prediction._fields, level)
    crop = {"crop_kept": ratio, "least_crop_kept": ratio, "crop_breathing": 0, "crop_limit": 0.2, "at_crop_limit": 0}
    known = Evidence(0, False, **crop, **values, shake_fraction=1.0, zoom_range=(ratio**-0.5,) * 2)
    return replace(known, shake_unknown=unknown, shake_fraction=0.0) if unknown else known


def combine(*segments):
    running = RunningEvidence()
    for one, frames in segments:
        # Half of such a segment is at fault, which leaves it no run to measure.
        faults = {name: 0.5 * (one.shake_unknown == name) for name in ("untracked", "ambiguous")}
        reason = "interrupted" if any(faults.values()) else one.shake_unknown
        running.add(replace(one, shake_unknown=reason), Tracking(np.ones(frames - 1, bool), **faults), frames)
    return running.total()


def test_the_crop_is_a_mean_of_all_frames_and_the_shake_an_rms_of_the_measured_ones():
    total = combine((segment(1, 1.0), 300), (segment(5, 0.64), 100), (segment(99, 0.81, "untracked"), 100))
    assert total.crop_kept == pytest.approx(0.89) and total.zoom_range == pytest.approx((1, 1.25))
    assert total.vibration_after_px == total.shake_before.shift_percent == pytest.approx(7**0.5)
    assert total.shake_before.roll_deg == pytest.approx(7**0.5 / 2) and total.shake_fraction == 0.8
    assert combine() is None


@pytest.mark.parametrize(
    ("reason", "frames", "with_fewer"),
    [
        ("untracked", 100, "interrupted"),
        ("interrupted", 51, None),
        ("imprecise", 50, None),
        ("doubtful", 20, None),
        ("ambiguous", 20, None),
    ],
)
def test_too_many_unmeasured_frames_leave_no_gain(reason, frames, with_fewer):
    def with_unknown(count):
        return combine((segment(1, unknown=reason), count), *[(segment(1), 1)] * (100 - count))

    assert with_unknown(frames - 1).shake_unknown == with_fewer
    assert with_unknown(frames).shake_unknown == reason and with_unknown(frames).vibration_after_px is None
    assert with_unknown(frames).shake_before == Shake(1, 0.5)

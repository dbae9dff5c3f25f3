"""The verdict of a run, from synthetic evidence."""

import re
from dataclasses import replace
from typing import Any

import pytest

from stabilize.path.measure import Shake
from stabilize.reporting.summary import evidence_rows, verdict
from tests.stabilize.cli.summary_evidence import EVIDENCE

FRAMES = 301


def of(**changes: Any) -> str:
    return verdict(replace(EVIDENCE, **changes))


def test_a_steadied_clip() -> None:
    assert of() == "vibration 9.0x lower, shake 6.1x lower (predicted), cropping ratio 0.88, constant zoom"


@pytest.mark.parametrize(
    "after, text",
    [
        (0.0, "at least 38x lower"),
        (0.06, "at least 38x lower"),
        (0.1, "30x lower"),
        (0.2, "15x lower"),
        (2.5, "1.2x lower"),
        (2.91, "unchanged"),
        (3.2, "unchanged"),
        (3.21, "1.1x higher"),
    ],
)
def test_how_much_steadier(after: float, text: str) -> None:
    summary = of(shake_after=Shake(after, 0.1), shake_bound_percent=max(after, 0.08))
    assert summary == f"vibration 9.0x lower, shake {text} (predicted), cropping ratio 0.88, constant zoom"


def test_a_path_of_an_earlier_version_has_only_its_shake() -> None:
    summary = of(vibration_before_px=None, vibration_after_px=None, shake_after=Shake(0.079, 0.1))
    assert summary.startswith("shake at least 38x lower")


@pytest.mark.parametrize("bound_px, ratio", [(2.1, 9.0), (6.0, 3.0)])
def test_a_ratio_is_that_of_two_printed_numbers(bound_px: float, ratio: float) -> None:
    evidence = replace(EVIDENCE, vibration_bound_px=bound_px)
    row = dict(evidence_rows(evidence, "", FRAMES, 1))["predicted vibration"]
    after, before = map(float, re.findall(r"\d+\.\d+", row))
    assert before / after == ratio and f"{ratio}x" in verdict(evidence)


def test_a_wide_bound_claims_neither_a_reduction_nor_an_increase() -> None:
    assert "x" not in of(vibration_bound_px=30.0).split(",")[0]


def test_a_subject_has_a_row_and_is_in_the_summary_if_it_was_steadied() -> None:
    subject, _, background = of(subject_before=Shake(4, 0), subject_after=Shake(1, 0)).partition(", background's ")
    assert "subject's shake 4.0x lower" in subject and background == of()
    evidence = replace(EVIDENCE, subject_before=Shake(4, 0), subject_after=Shake(3.5, 0))
    assert verdict(evidence) == of() and "subject shake" in dict(evidence_rows(evidence, "", FRAMES, 1))


def test_a_camera_that_only_rolls_is_judged_by_its_vibration() -> None:
    assert "9.0x lower, shake unchanged" in of(shake_before=Shake(0.09, 2.0), shake_after=Shake(0.09, 0.5))


def test_hardly_any_shake() -> None:
    tripod = {"shake_before": Shake(0.09, 0.04), "shake_after": Shake(0, 0)}
    tripod |= {"vibration_before_px": 0.9, "vibration_after_px": 0.1, "vibration_bound_px": 2.0}
    assert of(**tripod) == "already steady, cropping ratio 0.88"
    assert of(**tripod, crop_breathing=0.9, at_crop_limit=1.0) == of(**tripod)  # nothing to win by any option
    assert "already" not in of(**tripod | {"shake_before": Shake(0.11, 0.0)})
    assert "already" not in of(**tripod | {"shake_before": Shake(0.0, 0.06)})
    assert "already" not in of(**tripod | {"vibration_before_px": 1.1})


def test_a_full_frame() -> None:
    full = {"border": "fill", "crop_kept": 1.0, "crop_breathing": 0.0, "filled": 0.021, "most_filled": 0.31}
    expected = "vibration 9.0x lower, shake 6.1x lower (predicted), no crop, 2.1 % filled on average, 31 % at most"
    assert of(**full) == expected
    assert of(**full | {"crop_kept": 0.92}) == expected.replace("no crop", "cropping ratio 0.92")


def test_a_zoom_that_changes_has_its_range_and_a_remedy_if_that_is_visible() -> None:
    assert of(zoom_range=(1.04, 1.19), crop_breathing=0.49).endswith(", zoom 104 to 119 %")
    assert of(zoom_range=(1.038, 1.043)).endswith(", zoom 103.8 to 104.3 %")
    for visible in ({"crop_breathing": 1.21}, {"crop_speed": 2.6}):
        assert of(zoom_range=(1.04, 1.19), **visible).endswith("119 % (--zoom static keeps it constant)")


def test_a_steady_input_that_comes_out_shaky_is_not_called_steady() -> None:
    assert "shake 10x higher" in of(shake_before=Shake(0.05, 0.01), vibration_before_px=0.5, vibration_after_px=0.5)


@pytest.mark.parametrize(
    "limit, share, text",
    [
        (0.2, 0.61, "20 % of the width was reached in 61 % of the frames"),
        (0.5, 1.0, "50 % of the width was reached in all frames"),
        (0.004, 1.0, "0.4 % of the width was reached in all frames"),
        (0.0, 1.0, "0 % of the width was reached in all frames"),
    ],
)
def test_the_summary_names_a_crop_limit_that_binds(limit: float, share: float, text: str) -> None:
    assert of(crop_limit=limit, at_crop_limit=share).endswith(f"constant zoom; the crop limit of {text}")


def test_no_remark_where_few_frames_are_at_the_limit_or_it_is_the_largest() -> None:
    assert "crop limit" not in of(at_crop_limit=0.49) + of(crop_limit=0.6, at_crop_limit=1.0)


@pytest.mark.parametrize(
    "gyro_fraction, source",
    [
        (0.0, "interpolated"),
        (1.0, "taken from the gyro log"),
        (0.6, "taken from the gyro log where it was used, otherwise interpolated"),
    ],
)
def test_untracked_frames_name_the_source_of_their_motion(gyro_fraction: float, source: str) -> None:
    evidence = replace(EVIDENCE, unmeasured=7, gyro_used=gyro_fraction > 0, gyro_fraction=gyro_fraction)
    assert dict(evidence_rows(evidence, "", FRAMES, 1))["frames"] == f"301, 7 not tracked (motion {source})"

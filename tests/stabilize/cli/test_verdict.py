"""The verdict of a run, from synthetic evidence."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from stabilize.path.measure import Evidence, Shake
from stabilize.reporting.summary import verdict

FRAMES = 301
EVIDENCE = Evidence(
    unmeasured=0,
    gyro_used=False,
    crop_kept=0.883,
    least_crop_kept=0.7,
    shake_before=Shake(3.05, 0.5),
    shake_after=Shake(0.5, 0.1),
    crop_breathing=0.2,
    crop_limit=0.2,
    at_crop_limit=0.1,
)


def of(**changes: Any) -> str:
    return verdict(replace(EVIDENCE, **changes), FRAMES)


def test_a_steadied_clip() -> None:
    assert of() == "6.1x steadier, 88 % of the picture kept, zoom steady"


@pytest.mark.parametrize(
    "after, text",
    [
        (0.0, "more than 100x steadier"),
        (0.0304, "more than 100x steadier"),
        (0.0306, "100x steadier"),
        (0.2, "15x steadier"),
        (2.5, "1.2x steadier"),
        (2.91, "hardly steadier"),
        (3.2, "hardly steadier"),
        (3.21, "shakier than it was"),
    ],
)
def test_how_much_steadier(after: float, text: str) -> None:
    assert of(shake_after=Shake(after, 0.1)) == f"{text}, 88 % of the picture kept, zoom steady"


def test_a_camera_that_only_rolls_is_judged_by_its_roll() -> None:
    assert of(shake_before=Shake(0.09, 2.0), shake_after=Shake(0.09, 0.5)).startswith("4.0x steadier")


def test_hardly_any_shake() -> None:
    tripod = {"shake_before": Shake(0.09, 0.04), "shake_after": Shake(0, 0)}
    assert of(**tripod) == "was steady already, 88 % of the picture kept"
    assert of(**tripod, crop_breathing=0.9, at_crop_limit=1.0) == of(**tripod)  # nothing to win by any option
    assert "already" not in of(shake_before=Shake(0.11, 0.0)) + of(shake_before=Shake(0.0, 0.06))


def test_a_full_frame() -> None:
    full = {"border": "fill", "crop_kept": 1.0, "crop_breathing": 0.0, "filled": 0.021, "most_filled": 0.31}
    expected = "6.1x steadier, nothing cropped, 2.1 % filled on average, 31 % at most"
    assert of(**full) == expected
    assert of(**full | {"crop_kept": 0.92}) == expected.replace("nothing cropped", "92 % of the picture kept")


def test_a_crop_that_breathes() -> None:
    assert of(crop_breathing=1.21).endswith(", zoom varies by 1.2 % (--zoom static keeps it constant)")
    assert of(crop_breathing=0.49).endswith(", zoom steady")
    assert of(crop_speed=2.6).endswith(", zoom drifts by 2.6 % a second (--zoom static keeps it constant)")


@pytest.mark.parametrize(
    "limit, share, text",
    [
        (
            0.2,
            0.61,
            "20 % of the width is reached in 61 % of the frames: --max-crop 0.3 would be steadier",
        ),
        (0.5, 1.0, "50 % of the width is reached in all frames: --max-crop 0.6 would be steadier"),
        (0.0, 1.0, "0 % of the width is reached in all frames: --max-crop 0.1 would be steadier"),
    ],
)
def test_the_crop_limit_to_try_next(limit: float, share: float, text: str) -> None:
    assert of(crop_limit=limit, at_crop_limit=share).endswith(f"zoom steady; the crop limit of {text}")


def test_no_advice_where_few_frames_are_at_the_limit_or_it_is_the_largest() -> None:
    assert "--max-crop" not in of(at_crop_limit=0.49) + of(crop_limit=0.6, at_crop_limit=1.0)


def test_a_clip_without_motion() -> None:
    dark = {"shake_before": Shake(0, 0), "shake_after": Shake(0, 0), "crop_kept": 1.0}
    expected = "no motion could be measured in 90 % of the frames, 100 % of the picture kept"
    assert of(unmeasured=270, **dark) == expected
    assert of(unmeasured=149).startswith("6.1x steadier")


def test_where_hardly_any_background_shows_no_ratio_is_claimed() -> None:
    """A hand before a plain wall: the judge, whose motion is measured apart, saw 1.2x where the path said 95x."""
    assert of(support=0.13) == "too little background to say how steady it is, 88 % of the picture kept, zoom steady"

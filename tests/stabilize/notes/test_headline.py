"""The ratios of the headline, and when they are only bounds."""

import pytest

from stabilize.notes.gain import ALREADY_STEADY, NOT_MEASURABLE, PANS_KEPT, Change, headline_text, reduction_text


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (Change(6.1, 1.0), "6.1x lower"),
        (Change(9.97, 1.0), "10x lower"),
        (Change(1.0, 1.04), "unchanged"),
        (Change(0.0, 0.09), "unchanged"),
        (Change(1.0, 1.3), "1.3x higher"),
        (Change(2.0, 0.0), "at least 20x lower"),
        (Change(0.0, 2.0), "at least 20x higher"),
        (Change(500.0, 1.0), "at least 100x lower"),
        (Change(4.0, 1.0, is_bound=True), "at least 4.0x lower"),
        (Change(1.0, 2.0, is_bound=True), "not clearly lower"),
        (Change(1.84, 1.71, is_bound=True), "not clearly lower"),
        (Change(1.9, 1.71, is_bound=True), "at least 1.1x lower"),
        (Change(15.6, 1, True), "at least 15x lower"),
        (Change(None, 1.0), NOT_MEASURABLE),
    ],
)
def test_a_ratio_has_its_direction_and_its_kind_of_bound(change, expected):
    assert reduction_text(change, resolution=0.1) == expected


def test_a_video_is_already_steady_only_if_all_four_values_are_small():
    assert headline_text(Change(0.5, 0.4), Change(0.05, 0.04)) == ALREADY_STEADY
    assert "4.0x lower" in headline_text(Change(2.0, 0.5), Change(0.05, 0.05))
    assert "4.0x higher" in headline_text(Change(0.5, 0.5), Change(0.05, 0.2))
    assert NOT_MEASURABLE in headline_text(Change(0.5, None), Change(0.05, 0.05))


@pytest.mark.parametrize(
    "shake, without_pans, is_pan",
    [
        (Change(2.0, 2.0), Change(0.5, 0.1), True),
        (Change(4.47, 4.40), Change(0.5, 0.1), True),
        (Change(2.0, 2.4), Change(0.5, 0.1), True),  # magnified by the crop
        (Change(2.0, 2.0), Change(2.0, 2.0), False),  # there is no pan
        (Change(2.0, 2.0), Change(0.2, 0.6), False),  # shake was added beside the pan
        (Change(2.0, 4.0), Change(0.5, 0.1), False),
        (Change(2.0, 1.0), Change(0.5, 0.1), False),
        (Change(2.0, 2.0, is_bound=True), Change(2.0, 0.1), False),
        (Change(2.0, 2.0), Change(None, None), False),
    ],
)
def test_kept_pans_are_named_beside_the_change_of_shake_only_where_they_explain_it(shake, without_pans, is_pan):
    text = headline_text(Change(9.0, 1.0), shake, without_pans=without_pans)
    assert (PANS_KEPT in text) == is_pan
    assert f"shake {reduction_text(shake, 0.01)}" in text


def test_pans_do_not_excuse_an_output_that_still_vibrates():
    assert PANS_KEPT not in headline_text(Change(23.0, 22.7), Change(2.0, 2.0), without_pans=Change(0.5, 0.5))

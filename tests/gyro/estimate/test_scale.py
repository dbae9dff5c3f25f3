"""The unit of a log that does not state it, by the video: the scale is one more unknown."""

import math
from dataclasses import replace

import numpy as np
import pytest

from stabilize.gyro.estimate import match_logs, synchronize
from stabilize.gyro.estimate.problem import SyncSettings
from stabilize.gyro.estimate.scale import in_other_unit
from stabilize.gyro.readers import Candidate
from tests.gyro.estimate import simulate
from tests.gyro.estimate.simulate import Scene

SCENE = Scene(motion="walk", duration_s=4.0, translate=False, features=30, seed=3)
UNITS = {
    "rad/s": 1.0,
    "deg/s": math.pi / 180,
    "70 mdeg/s": math.radians(0.07),
    "2000/32768 deg/s": math.radians(2000 / 32768),
}


def possible(guess: float) -> tuple[tuple[str, float], ...]:
    return tuple((name, scale / guess) for name, scale in UNITS.items())


@pytest.mark.slow
@pytest.mark.parametrize("unit", ["70 mdeg/s", pytest.param("rad/s", marks=pytest.mark.slow)])
def test_the_unit_is_found_among_those_that_are_possible(unit: str) -> None:
    """Two of them differ by 15 %, less than the focal length is known."""
    log = simulate.log(SCENE)
    guessed = replace(
        log, gyro_rad_s=log.gyro_rad_s * UNITS["deg/s"] / UNITS[unit], possible_units=possible(UNITS["deg/s"])
    )
    match, _ = match_logs([Candidate(guessed)], lambda: simulate.tracks(SCENE))
    assert match is not None and match.sync.accepted
    np.testing.assert_allclose(match.log.gyro_rad_s, log.gyro_rad_s, rtol=1e-9)
    assert any(f"they are in {unit}" in note for note in match.log.notes)


def test_a_wrong_unit_is_told_by_how_fast_the_picture_turns() -> None:
    log, tracks = simulate.log(SCENE), simulate.tracks(SCENE)
    wrong = replace(log, gyro_rad_s=np.radians(log.gyro_rad_s))
    assert in_other_unit(tracks, log, SyncSettings()) is None
    mended = in_other_unit(tracks, wrong, SyncSettings())
    assert mended is not None
    np.testing.assert_allclose(mended.gyro_rad_s, log.gyro_rad_s, rtol=1e-9)


def test_a_trace_of_the_motion_does_not_change_the_unit() -> None:
    """Matches on a fence that is fixed to the camera are dragged along by the scene, here by 1/57 of its motion."""
    tracks = simulate.tracks(SCENE)
    dragged = replace(tracks, next_px=tracks.prev_px + np.radians(tracks.next_px - tracks.prev_px))
    assert in_other_unit(dragged, simulate.log(SCENE), SyncSettings()) is None


@pytest.mark.slow
def test_a_wrong_unit_is_mended_and_said() -> None:
    log = simulate.log(SCENE)
    wrong = replace(log, gyro_rad_s=np.radians(log.gyro_rad_s))
    match, notes = match_logs([Candidate(wrong)], lambda: simulate.tracks(SCENE))
    assert match is not None and match.sync.accepted and match.sync.offset_s == pytest.approx(SCENE.offset_s, abs=0.005)
    np.testing.assert_allclose(match.log.gyro_rad_s, log.gyro_rad_s, rtol=1e-9)
    assert any("unit" in note and "57.3" in note for note in notes)


@pytest.mark.slow
def test_the_scale_is_estimated_where_it_is_free() -> None:
    log = simulate.log(SCENE)
    off = replace(log, gyro_rad_s=log.gyro_rad_s / 1.1)
    result = synchronize(simulate.tracks(SCENE), off, SyncSettings(scale_rel_std=0.25))
    assert result.accepted and result.rate_scale == pytest.approx(1.1, rel=0.03)

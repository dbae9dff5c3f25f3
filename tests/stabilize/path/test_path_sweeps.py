"""A moment that no crop can follow costs nothing around it: the view there is as steady as without the moment."""

from fractions import Fraction

import numpy as np
import pytest
from scipy.ndimage import gaussian_filter1d

from stabilize.core import Timeline
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.measure import shake
from stabilize.path.whip_pans import between_whip_pans
from stabilize.settings import PathConfig
from tests.stabilize.path.shaking_camera import camera_of

FRAMES, FPS, MOMENT = 150, 30, 15
HAND = gaussian_filter1d(np.random.default_rng(4).normal(0, 0.05, (FRAMES, 2)), 2, axis=0)  # units
ALONG = np.linspace(0, 1, MOMENT)
UNSEEN = 1e-4, 6e-3  # units: acceleration of .03 px and a slow drift of 2 px in a picture that is 640 px wide


def moved(first: int, way: np.ndarray) -> np.ndarray:
    """Where a sweep (k,) that begins at a frame has taken the camera (n,); after it, the camera stays there."""
    return np.concatenate([np.zeros(first), way, np.full(FRAMES - first - len(way), way[-1])])


SWEEPS = {
    "lowered at the end": (FRAMES - MOMENT, moved(FRAMES - MOMENT, 1.7 * ALONG**2)),
    "lifted at the start": (0, moved(0, 1.7 * (1 - (1 - ALONG) ** 2))),
    "whip pan": (70, moved(70, 2 * (1 - np.cos(np.pi * ALONG)))),
}


def steadiness(down: np.ndarray, around: np.ndarray) -> tuple[float, float]:
    """RMS acceleration and distance from the mean of what the output shows of the world, for some frames, if the camera
    also moves `down` (n,). The sweep itself is taken out again: what is left is the hand, and what the crop does.
    """
    place = HAND + np.outer(down, [0, 1])
    step = np.column_stack([np.ones(FRAMES - 1), np.zeros(FRAMES - 1), place[:-1] - place[1:]])
    shown = HAND + solve_path(camera_of(step), PathConfig()).crop_pose[:, 2:]
    stretches = np.split(np.arange(FRAMES), np.flatnonzero(np.diff(around)) + 1)
    parts = [shown[part] for part in stretches if around[part[0]]]
    accelerations = np.concatenate([np.diff(part, 2, axis=0) for part in parts])
    slow = np.concatenate([part - part.mean(axis=0) for part in parts])
    return float(np.sqrt(np.mean(accelerations**2))), float(np.sqrt(np.mean(slow**2)))


@pytest.mark.slow
@pytest.mark.parametrize("name", SWEEPS)
def test_a_sweep_costs_nothing_half_a_second_away(name):
    first, down = SWEEPS[name]
    frame = np.arange(FRAMES)
    around = (frame < first - FPS // 2) | (frame > first + MOMENT + FPS // 2)
    before, after = steadiness(np.zeros(FRAMES), around), steadiness(down, around)
    assert after[0] < max(1.25 * before[0], UNSEEN[0])
    assert after[1] < before[1] + UNSEEN[1]


@pytest.mark.slow
def test_a_report_does_not_take_a_sweep_for_shake():
    """Or a run would call a clip hardly steadier because the phone was lowered at its end."""

    def shakes(down):
        place = HAND + np.outer(down, [0, 1])
        step = np.column_stack([np.ones(FRAMES - 1), np.zeros(FRAMES - 1), place[:-1] - place[1:]])
        return [one.shift_percent for one in shake(solve_path(camera_of(step), PathConfig()))]

    (before, after), (still_before, _) = (shakes(down) for down in (SWEEPS["whip pan"][1], np.zeros(FRAMES)))
    assert before == pytest.approx(still_before, rel=0.25) and before > 3 * after


CALM_HAND = 0.4 * HAND


def steps_of(place: np.ndarray) -> np.ndarray:
    return np.column_stack([np.ones(len(place) - 1), np.zeros(len(place) - 1), place[:-1] - place[1:]])


@pytest.mark.slow
@pytest.mark.parametrize(("way", "power", "order"), [(0.6, 2, 1), (1.5, 1, 1), (0.75, 1, -1)])
def test_a_run_out_leaves_the_crop_as_if_the_shot_ended_before_it(way, power, order):
    """At speeds below those of a sweep, and between them; in reverse order, the camera is raised at the start."""
    place = CALM_HAND + np.outer(moved(FRAMES - MOMENT, way * ALONG**power), [0, 1])
    whole, trimmed = (
        solve_path(camera_of(steps_of(part[::order])), PathConfig()).crop_pose[::order][: 3 * FPS]
        for part in (place, place[: FRAMES - MOMENT - 3])
    )
    assert np.abs(whole[:, 0] - trimmed[:, 0]).max() < 0.015
    assert np.std(whole[:, 2:] - trimmed[:, 2:], axis=0).max() < UNSEEN[1] / 2


def test_a_repeated_timestamp_hides_no_frames_from_the_summary():
    pts = 1000 * np.arange(FRAMES)
    pts[70] = pts[69] + 1
    shot = slice(0, FRAMES)
    assert between_whip_pans(np.full(FRAMES - 1, 0.01 + 0j), shot, Timeline(pts, Fraction(1, 1000 * FPS))) == [shot]


PANS = {
    "throughout": np.arange(FRAMES) * 0.04,
    "for the last two seconds": moved(FRAMES - 60, np.linspace(0, 2, 60)),
    "in the middle": moved(60, 0.6 * ALONG),
    "a bump": moved(FRAMES - 8, np.array([0.2, 0.4, 0.2, 0])),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", PANS)
@pytest.mark.ci_cases("for the last two seconds", "a bump")
def test_a_shot_with_a_pan_is_stabilised_to_its_end(name):
    place = CALM_HAND + np.outer(PANS[name], [1, 0])
    shown = place + solve_path(camera_of(steps_of(place)), PathConfig()).crop_pose[:, 2:]
    before, after = (np.diff(path[-MOMENT:], 2, axis=0).std(axis=0) for path in (place, shown))
    assert (after < 0.05 * before).all()


@pytest.mark.slow
def test_a_sweep_ends_with_its_shot():
    step = steps_of(np.concatenate([HAND + np.outer(SWEEPS["lowered at the end"][1], [0, 1]), HAND]))
    step[FRAMES - 1] = 1, 0, 0, 0  # the cut
    both = solve_path(camera_of(step, shots=(slice(0, FRAMES), slice(FRAMES, 2 * FRAMES))), PathConfig())
    alone = solve_path(camera_of(step[FRAMES:]), PathConfig())
    np.testing.assert_allclose(both.crop_pose[FRAMES:], alone.crop_pose, atol=1e-6)

"""Videos are found in the logs that belong to them, by motion, and where that says too little by their clocks."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.gyro.estimate import Place, VideoTurns, choose_places, find_places, video_turns
from stabilize.gyro.log import GyroLog
from tests.gyro.estimate import simulate
from tests.gyro.estimate.simulate import Scene

SCENES = [Scene("walk", 6.0, features=40, seed=1), Scene("hand", 6.0, features=40, seed=2, movers=0.2)]
STRANGER = Scene("hand", 6.0, features=40, seed=9)
MOUNT = Rotation.from_euler("xyz", [90, 0, 180], degrees=True)


@pytest.fixture(scope="module")
def videos() -> list[VideoTurns]:
    return [turns for scene in [*SCENES, STRANGER] if (turns := video_turns(simulate.tracks(scene), 6.0))]


def _log(*scenes: Scene) -> GyroLog:
    """One log through several clips."""
    rate = np.concatenate([simulate.log(scene, pad_s=1).gyro_rad_s for scene in scenes])
    return GyroLog("simulated", "simulated", np.arange(len(rate)) / scenes[0].rate_hz, MOUNT.apply(rate))


@pytest.mark.slow
def test_each_video_is_found_in_its_log_and_a_stranger_in_none(videos: list[VideoTurns]) -> None:
    logs = [_log(Scene("walk", 20.0, seed=5)), _log(Scene("hand", 9.0, seed=6), *SCENES)]
    found = [[place for n, log in enumerate(logs) for place in find_places(video, log, n)] for video in videos]
    first, second, stranger = choose_places(videos, found)
    assert first and second
    assert (first.log, second.log) == (1, 1) and first.certain and second.certain
    assert first.offset_s == pytest.approx(11 + 1, abs=0.02)  # after the first scene and its own margin
    assert second.offset_s == pytest.approx(11 + 8 + 1, abs=0.02)
    assert stranger is None or not stranger.certain


def _video(duration_s: float) -> VideoTurns:
    return VideoTurns(np.zeros(1), np.zeros((1, 3)), 1 / 30, duration_s, recorded_s=0.0)


def _place(correlation: float, clock_error_s: float, log: int = 0) -> Place:
    return Place(log, 0.0, correlation, clock=("day", 20_000), clock_error_s=clock_error_s)


@pytest.mark.parametrize("states_end", [False, True])
def test_a_clock_that_others_agree_on_decides_where_motion_does_not(states_end: bool) -> None:
    """Two videos agree that the clocks differ by an hour; a third fits two logs about as well, and only one by the
    clock. A camera that states the end of a recording is as good."""
    videos = [_video(duration_s) for duration_s in (10.0, 60.0, 200.0)]
    stated = [video.duration_s if states_end else 0.0 for video in videos]
    found = [
        [_place(0.99, 3600.4 - stated[0])],
        [_place(0.98, 3599.8 - stated[1])],
        [_place(0.85, 900.0 - stated[2], log=1), _place(0.84, 3601.0 - stated[2], log=2)],
    ]
    assert [(place.log, place.certain) for place in choose_places(videos, found) if place] == [
        (0, True),
        (0, True),
        (2, True),
    ]
    alone = choose_places(videos[2:], found[2:])[0]
    assert alone and not alone.certain


def test_a_place_against_the_clock_of_the_day_is_not_certain() -> None:
    videos = [_video(10.0)] * 3
    found = [[_place(0.99, 3600.4)], [_place(0.98, 3599.8)], [_place(0.97, 50.0, log=1)]]
    assert [place.certain for place in choose_places(videos, found) if place] == [True, True, False]

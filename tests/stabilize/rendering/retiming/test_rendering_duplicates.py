"""Frames that a conversion to a higher rate has repeated."""

from collections.abc import Sequence
from itertools import pairwise
from types import SimpleNamespace

import numpy as np
import pytest

from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.retiming.duplicates import drop_duplicates, path_time_between
from tests.stabilize.rendering.rendering_scene import picture


def _pan(numbers: Sequence[int]) -> list[SourceFrame]:
    """Those pictures of a pan, one a second, each with an encoder's noise."""
    frames, rng = [picture((4.0 * number, 0)) for number in numbers], np.random.default_rng(0)
    for frame in frames:
        frame.planes[0][:] += rng.integers(0, 3, frame.planes[0].shape, np.uint8)
    return [SourceFrame(i, float(i), frame) for i, frame in enumerate(frames)]


@pytest.mark.slow_after_first
@pytest.mark.parametrize("filmed, stored", [(24, 30), (25, 30), (15, 30), (24, 60), (15, 60), (30, 30)])
def test_frames_are_as_far_apart_as_they_were_filmed(filmed: int, stored: int) -> None:
    numbers = [i * filmed // stored for i in range(45)]
    inner = [one for one in drop_duplicates(_pan(numbers), [slice(0, 45)]) if 6 <= one.index <= 38]
    assert (np.diff([numbers[one.index] for one in inner]) == 1).all()
    assert np.diff([one.time_s for one in inner]) == pytest.approx(stored / filmed)


def test_a_still_stands_for_as_long_as_it_did() -> None:
    frames = _pan([0, 1, 2, *[3] * 10, 4, 5, 6])
    assert [one.time_s for one in drop_duplicates(frames, [slice(0, 16)])] == list(range(16))


def test_shots_begin_and_end_when_they_did() -> None:
    left = drop_duplicates(_pan([i // 2 for i in range(16)]), [slice(0, 8), slice(8, 16)])
    times_s = {one.index: one.time_s for one in left}
    assert [times_s[i] for i in (0, 7, 8, 15)] == [0, 7, 8, 15] and 3 not in times_s


def test_a_small_thing_that_moves_while_the_camera_stops_is_new() -> None:
    frames = _pan([0, 1, 2, 2, 3, 4])
    frames[3].frame.planes[0][20:23, 20:23] = 255
    assert len(list(drop_duplicates(frames, [slice(0, 6)]))) == 6


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "numbers, tolerance",
    [
        ([i - (i in (5, 9, 20, 21)) - (i == 21) for i in range(28)], 1e-6),
        ([i - (i > 7) - (i > 21) for i in range(30)], 0.1),
    ],
    ids=["lost", "inserted"],
)
def test_the_view_moves_evenly_along_a_path_that_stops_at_duplicates(numbers: list[int], tolerance: float) -> None:
    def position(time_s: float) -> float:
        return np.interp(time_s, range(len(numbers)), numbers)

    def field(source: int, time_s: float) -> SimpleNamespace:
        return SimpleNamespace(source_px=np.full((2, 2, 2), 4 * (position(time_s) - numbers[source])))

    frames = drop_duplicates(_pan(numbers), [slice(0, len(numbers))], SimpleNamespace(field=field))
    for earlier, later in pairwise(frames):
        times_s = np.linspace(earlier.time_s, later.time_s, 4)
        positions = [position(path_time_between(earlier, later, time_s)) for time_s in times_s]
        assert positions[0] == pytest.approx(numbers[earlier.index])
        assert np.diff(positions) / np.diff(times_s) == pytest.approx(1, abs=tolerance)


def test_a_moving_object_shows_that_a_frame_was_lost() -> None:
    frames = _pan([0, 1, 2, 3, 3, 5, 6, 7])
    for source in frames:
        luma = source.frame.planes[0]
        luma[: len(luma) // 2] = frames[0].frame.planes[0][: len(luma) // 2]
    assert [one.time_s for one in drop_duplicates(frames, [slice(0, 8)])] == [0, 1, 2, 3, 5, 6, 7]

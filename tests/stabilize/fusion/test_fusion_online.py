"""Online fusion, against known motion and against the offline route."""

import gc
import tracemalloc
from fractions import Fraction
from itertools import islice

import numpy as np
import pytest

from stabilize.config import Config, with_settings
from stabilize.core import FrameGeometry, MotionModel, PairStatus
from stabilize.core.capture_time import CaptureTimeParameters
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.fusion.online.clock import FrameClock
from stabilize.fusion.online.wobble import frame_wobble
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.stream import MotionStream
from stabilize.path.online.solver import OnlineSolver
from stabilize.pipeline import solve
from stabilize.pipeline.online import OnlinePath, motion_outlooks, stream_settings
from tests.short_clips import small_pictures
from tests.stabilize.fusion.shifting_camera import COLS, FRAMES, GEOMETRY, ROWS, log, motion, shake

SETTINGS = stream_settings(GEOMETRY, Fraction(1, 30), Config())


def streamed(visual, rotation=None, look_ahead=0):
    """Return the shift (n-1, 2) into each frame when it was due, and the wobble of all frames."""
    fields = None if rotation is None else rotation_fields(rotation, (ROWS, COLS))
    due = [(one.step[one.position, 2:], one.wobble) for one in motion_outlooks(visual, fields, SETTINGS, look_ahead)]
    shift, wobble = map(np.array, zip(*due, strict=True))
    return shift[1:], wobble


def darken(visual, pairs):
    visual.status[pairs], visual.model[pairs] = PairStatus.DARK, MotionModel.NONE


def test_a_reliable_image_overrules_the_log_and_a_dark_one_follows_it():
    rng = np.random.default_rng(0)
    turned, other = shake(rng), shake(rng, 0.005)
    other[30:] = 0
    visual = motion(turned + other)
    darken(visual, slice(45, 75))
    np.testing.assert_allclose(streamed(visual, log(turned))[0], turned + other, atol=0.05 / 320)


def test_the_filter_ends_like_the_offline_smoother():
    """For the last pair, both know the same. Only their estimates of the earlier pairs' weights differ."""
    rng = np.random.default_rng(1)
    turned, noise = shake(rng), rng.normal(0, 0.003, (FRAMES - 1, 2))
    visual, rotation = motion(turned + 0.01 + noise, coverage=0.04), log(turned)
    offline = camera_path(visual, Config().fuse, rotation_fields(rotation, (ROWS, COLS))).step[-1, 2:]
    online = streamed(visual, rotation)[0]
    assert np.abs(online[-1] - offline).max() < 0.15 * noise.std()
    assert np.diff(online - turned, axis=0)[10:].std() < 0.6 * np.diff(noise, axis=0).std()


@pytest.mark.parametrize("look_ahead", [0, 10])
def test_a_pan_goes_on_through_a_gap(look_ahead):
    visual = motion(np.full((40, 2), 0.01))
    darken(visual, slice(20, 25))
    np.testing.assert_allclose(streamed(visual, look_ahead=look_ahead)[0], 0.01, atol=1e-6)


def test_with_enough_look_ahead_the_wobble_is_the_offline_one():
    rng, visual = np.random.default_rng(2), motion(np.zeros((FRAMES - 1, 2)))
    # Only a whole video has the homography part smoothed for longer, so this wave has none.
    wave = np.cos(4 * np.pi * (np.arange(ROWS) + 0.5) / ROWS)[:, None, None]
    visual.mesh[:] = np.diff(wave * rng.normal(0, 0.003, (FRAMES, 1, 1, 2)), axis=0)
    offline, online = camera_path(visual, Config().fuse).wobble[30:60], streamed(visual, look_ahead=30)[1][30:60]
    assert np.std(online - offline, dtype=float) < 0.1 * np.std(offline, dtype=float)


def test_the_newest_frame_loses_most_of_its_wobble_and_none_of_its_parallax():
    jitter, parallax = np.zeros((24, 4, 2)), 0.002 * np.arange(24)[:, None, None] * np.ones((4, 2))
    jitter[-1] = 0.01
    assert frame_wobble(jitter, 23, 0.3, 1 / 30).min() > 0.007
    assert np.abs(frame_wobble(parallax, 23, 0.3, 1 / 30)).max() < 1e-9


def test_the_clock_ignores_rounding_and_believes_only_the_gaps_that_the_image_shows():
    def intervals(ticks, shifts):
        clock = FrameClock(Fraction(1, 1000), CaptureTimeParameters())
        return 60 * np.array([clock.add(int(tick), complex(shift)) for tick, shift in zip(ticks, shifts, strict=True)])

    ticks, shifts = np.diff(np.rint(np.arange(62) * 1000 / 60)), np.full(61, 0.02)
    np.testing.assert_allclose(intervals(ticks, shifts)[30:], 1, atol=0.005)
    ticks[-1] = 33
    assert intervals(ticks, shifts)[-1] == pytest.approx(1, abs=0.05)
    assert intervals(ticks, np.append(shifts[:-1], 0.04))[-1] == pytest.approx(2, rel=0.1)

    # Uneven timestamps of evenly captured frames, in a shaky pan
    rng = np.random.default_rng(0)
    ticks = np.diff(np.rint(np.arange(200) * 1000 / 60 + rng.uniform(-4, 4, 200)))
    estimated = intervals(ticks, 0.02 + 0.004 * np.sin(np.arange(199) / 4))
    assert estimated[30:].std() < 0.3 * (ticks * 60 / 1000).std()


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [2, 3, 8])
def test_a_file_gets_the_warps_of_live_video_around_a_flash_and_a_cut(look_ahead):
    geometry, time_base = FrameGeometry(240, 136), Fraction(1, 30)
    frames = [*small_pictures("walk", 30, (240, 136)), *small_pictures("handheld", 12, (240, 136))]
    grays = [np.ascontiguousarray(frame[..., 1]) for frame in frames]
    grays[12] = np.random.default_rng(0).integers(200, 256, grays[0].shape, np.uint8)
    config, wait = (
        with_settings(Config(), ["path.solver=online", f"path.look_ahead={look_ahead}"]),
        min(look_ahead - 1, 2),
    )

    stream, path = (
        MotionStream(geometry, time_base, config.motion, look_ahead_max=wait),
        OnlinePath(geometry, time_base, config),
    )
    live, final_counts = [], []
    for index, gray in enumerate(grays):
        path.announce(index)
        final = stream.push((index, gray))
        final_counts.append(len(final))
        for frame in final:
            path.add(frame)
        live += [path.next().pose] if index >= look_ahead - 1 else []
    live += [path.next().pose for _ in range(look_ahead - 1)]
    assert set(final_counts[:12] + final_counts[17:30]) == {1} and final_counts[12] == final_counts[30] == 0

    whole = estimate_motion(enumerate(grays), geometry, time_base, config.motion, look_ahead_max=wait)
    assert [shot.start for shot in whole.shots] == [0, 30]
    np.testing.assert_allclose(solve(whole, config).crop_pose, live, atol=1e-6)


@pytest.mark.slow
def test_memory_stays_flat():
    visual = motion(np.random.default_rng(3).normal(0, 0.01, (1300, 2)))
    solver, outlooks = OnlineSolver(GEOMETRY, Config().path), motion_outlooks(visual, None, SETTINGS, 10)

    def held_after(count):
        for outlook in islice(outlooks, count):
            solver.decide(outlook, 0.0)
        gc.collect()
        return tracemalloc.get_traced_memory()[0]

    tracemalloc.start()
    try:
        early, late = held_after(300), held_after(900)
    finally:
        tracemalloc.stop()
    assert late - early < 30_000

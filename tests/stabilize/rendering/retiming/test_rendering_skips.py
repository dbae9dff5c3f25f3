"""A cadence of skipped frames is found in the camera's motion, reported, and undone by retiming."""

from dataclasses import replace
from fractions import Fraction
from itertools import pairwise
from types import SimpleNamespace

import numpy as np
import pytest

from stabilize.core import Subject, Timeline
from stabilize.geometry.parameters import SkipParameters
from stabilize.geometry.skipped_frames import skipped_pairs
from stabilize.pipeline.route import solve_motion
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.retiming.duplicates import path_time_between
from stabilize.rendering.retiming.skips import at_capture_times, skip_offsets_s
from stabilize.settings import RenderConfig
from stabilize.settings.config import Config
from tests.stabilize.fusion.shifting_camera import motion

PX, INDEX = 1 / 320, np.arange(200)
KEPT = INDEX * 6 // 5  # the frames that remain from 30 fps at 25 fps
SHOTS = (slice(0, len(INDEX)),)


def swaying_pan(numbers):
    return (3 * numbers + 10j * np.sin(numbers / 4)) * PX


def find(position, pts=INDEX):
    return skipped_pairs(position, Timeline(pts, Fraction(1, 25)), SHOTS, SkipParameters())


@pytest.mark.parametrize("ratio", [30 / 24, 30 / 25, 29.97 / 25])
def test_every_skip_is_found_unless_the_timestamps_show_it(ratio):
    numbers = (INDEX * ratio + 0.1).astype(np.int64)
    np.testing.assert_array_equal(find(swaying_pan(numbers)), np.diff(numbers) == 2)
    assert not find(swaying_pan(numbers), numbers).any()


@pytest.mark.parametrize("period", [4, 5])
def test_vibration_and_duplicates_are_not_skips(period):
    for pan_px in 0, 2, 4:
        assert not find((pan_px * INDEX + 3 * np.sin((INDEX + 0.5) * 2 * np.pi / period)) * PX).any()
    for numbers in INDEX - INDEX // period, INDEX - (INDEX % period == 1):
        assert not find(swaying_pan(numbers)).any()


@pytest.mark.parametrize("view", [1.2 * INDEX, KEPT], ids=["even path", "path that jumps"])
def test_the_scene_and_the_view_move_evenly(view):
    poses = [np.column_stack([np.ones(len(INDEX)), 4 * PX * position]) for position in (KEPT, view)]
    path = SimpleNamespace(poses=lambda: poses, timeline=Timeline(INDEX, Fraction(1)), shots=SHOTS)
    sources = (SourceFrame(index, float(index), None) for index in INDEX)
    frames = list(at_capture_times(sources, skip_offsets_s(path, SkipParameters())))
    assert (frames[0].time_s, frames[-1].time_s) == (0, INDEX[-1])
    for earlier, later in pairwise(frames):
        times_s = np.linspace(earlier.time_s, later.time_s, 4)
        shown = np.interp([path_time_between(earlier, later, time_s) for time_s in times_s], INDEX, view)
        assert np.diff(shown) / np.diff(times_s) == pytest.approx(1.2, rel=0.08)
        assert (KEPT[later.index] - KEPT[earlier.index]) / np.ptp(times_s) == pytest.approx(1.2, rel=0.08)


@pytest.mark.slow
def test_a_note_appears_only_if_a_second_layer_jumps():
    def has_note(solution):
        return any(note.kind == "skips_stutter" for note in solution.evidence.notes)

    pan = motion(np.outer(np.diff(KEPT[:61]), (4 * PX, 0)))
    subject = Subject(np.tile([1.0, 0, 0, 0], (60, 1)), np.zeros((61, 2)), np.full(61, 0.03), np.ones(60))
    alone, followed = (solve_motion(one, Config()) for one in (pan, replace(pan, subject=subject)))
    assert has_note(followed) and not has_note(alone) and not has_note(followed.as_rendered(RenderConfig(fps=30)))

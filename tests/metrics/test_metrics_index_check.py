"""Frames that pair by index need no search for a timing, and all others still get one."""

from contextlib import closing

import numpy as np
import pytest

from stabilize.metrics.inputs import matching
from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.model import Timing
from stabilize.metrics.video import probe
from tests.metrics import scenes

pytestmark = pytest.mark.slow
SEARCHED = "searched"


def take(seed):
    """A static view with sensor noise."""
    noise = np.random.default_rng(seed).normal(0, 6, (24, *scenes.SMALL[::-1]))
    return list((scenes.small_view(np.eye(3)) + noise).clip(0, 255).astype(np.uint8))


FRAMES = take(0)


@pytest.fixture
def quick_timing(tmp_path, monkeypatch):
    monkeypatch.setattr(matching, "_search_timing", lambda *_: SEARCHED)

    def find(frames, fps=30, stamps=None):
        out = scenes.write(tmp_path / "out.mkv", (frame[8:-8, 12:-12].copy() for frame in frames), fps, stamps=stamps)
        ref = scenes.write(tmp_path / "in.mkv", FRAMES)
        with closing(Footage(probe(out))) as output, closing(Footage(probe(ref))) as source:
            return matching.find_timing(output, source)

    return find


@pytest.mark.parametrize("count", [24, 16])
def test_an_ordinary_output_needs_no_search(count, quick_timing):
    assert quick_timing(FRAMES[:count]) == Timing()


@pytest.mark.parametrize(
    "frames",
    [FRAMES[:1] + FRAMES[:-1], FRAMES[5:], FRAMES[::2], FRAMES[:13] + FRAMES[16:], take(1)],
    ids=["delay", "trim", "speed", "part missing", "take"],
)
def test_other_timings_and_takes_are_searched(frames, quick_timing):
    assert quick_timing(frames) == SEARCHED


@pytest.mark.parametrize("first, end", [(0, 23), (2, 22)])
def test_a_relabelled_output_may_lack_frames_at_its_ends(first, end, quick_timing):
    timing = quick_timing(FRAMES[first:end], fps=20)
    assert timing.by_index and timing.offset_s == pytest.approx(first / 30)


def test_a_frame_dropped_after_the_last_probe_is_not_paired_by_index(quick_timing):
    kept = [*range(22), 23]
    assert quick_timing([FRAMES[index] for index in kept], stamps=kept) == SEARCHED

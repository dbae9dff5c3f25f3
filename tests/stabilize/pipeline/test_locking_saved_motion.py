"""A view is locked only on a motion that was measured against key frames, because any other drifts."""

import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.errors import UsageError
from stabilize.storage.motion_file import load_motion
from tests.released.clip import write_clip
from tests.released.saved import SAVED

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def clip(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_clip("clip.mp4", frames=8)


@pytest.mark.parametrize("lock", [["--lock-at", "0"], ["--tripod"]], ids=["lock-at", "tripod"])
def test_commands_refuse_to_lock_a_chained_motion_and_their_remedy_works(lock, capsys):
    commands = [
        ["solve", "motion.npz", "-o", "path.npz"],
        ["render", "clip.mp4", "--motion", "motion.npz", "-o", "out.mp4"],
        ["handover", "clip.mp4", "--motion", "motion.npz", "-o", "out.csv"],
    ]
    assert run(["analyze", "clip.mp4", "-o", "motion.npz", "-q"]) == 0
    for command in commands:
        assert run([*command, *lock, "-q"]) == 2 and "--tripod" in capsys.readouterr().err
    assert run(["analyze", "clip.mp4", "-o", "motion.npz", "--tripod", "-y", "-q"]) == 0
    assert [run([*command, *lock, "-q"]) for command in commands] == [0, 0, 0]


@pytest.mark.parametrize("lock", [{"lock_at": 0}, {"tripod": True}], ids=["lock_at", "tripod"])
def test_the_function_refuses_it_too(lock):
    with pytest.raises(UsageError, match="tripod"):
        stabilize.solve(stabilize.analyse("clip.mp4"), **lock)


def test_a_motion_of_an_earlier_release_may_have_had_key_frames():
    motion, _ = load_motion(SAVED / "329e90d/small_analysis.npz")
    assert motion.has_key_frames is None
    assert len(stabilize.solve(motion, tripod=True).timeline) == len(motion.timeline)

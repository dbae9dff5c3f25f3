"""The time and the memory that a batch reports are those of each clip's own work."""

import json

import pytest

from stabilize import Config, find_jobs
from stabilize.batches import worker
from stabilize.cli.boundary import run
from stabilize.runtime.progress import RESUME
from tests.stabilize.video import clipmaker


@pytest.mark.slow
def test_a_clip_has_its_own_peak_memory_and_uses_no_cache(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("STABILIZE_MOTIONS", str(tmp_path / "cache"))
    words = ["batch", str(clipmaker.write(tmp_path / "a.mp4", frames=4)), "-o", str(tmp_path / "out")]
    held_by_parent = b"x" * 400_000_000
    assert run(words) == 0
    record = json.loads((tmp_path / "out" / "stabilize-batch.jsonl").read_text().splitlines()[-1])
    assert 20e6 < record["peak_memory_bytes"] < len(held_by_parent) and not record["resumed"]
    assert f"{record['peak_memory_bytes'] / 1e6:.0f} MB" in capsys.readouterr().out
    assert not (tmp_path / "cache").exists()
    assert run(words) == 0 and " MB" not in capsys.readouterr().out


@pytest.mark.parametrize(("stage", "resumed"), [("analyse", False), (RESUME + "analyse", True)])
def test_a_resumed_clip_is_marked(tmp_path, monkeypatch, stage, resumed):
    monkeypatch.setattr(worker, "send_event", lambda _: None)
    monkeypatch.setattr(worker, "_stabilize", lambda _, progress: progress(stage, 1, 2))
    (job,) = find_jobs([clipmaker.write(tmp_path / "a.mp4", frames=2)], tmp_path / "out", Config())
    assert worker._run_job(job).resumed == resumed

"""Batches, scores, trainings and motions that earlier versions wrote open whole. README.md says how they were made."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

import stabilize
from stabilize.batches.ledger import open_ledger
from stabilize.batches.page import page
from stabilize.cli.boundary import run
from stabilize.config import Config
from stabilize.metrics.dataset import state
from stabilize.storage.motion_file import load_motion
from tests.released.saved import SAVED, saved

WEIGHTS = saved("*/pwc-small.pth")
MOTIONS = [
    *saved("078603c/subject_schema3.npz"),
    *saved("0b6750e/walk_motion.npz"),
    *saved("5eb91fd/walk_motion.npz"),
    *saved("ec619e2/walk_motion.npz"),
    *saved("50b9f34/walk_motion.npz"),
    *saved("e3f5380/walk_motion.npz"),
    *saved("ee8d662/walk_motion.npz"),
    *saved("a7096bb/walk_motion.npz"),
    *saved("*/*_analysis.npz"),
]


@pytest.fixture(params=saved("*/batch"))
def batch(request, tmp_path, monkeypatch):
    """A copy of a batch's folder, as the working directory."""
    monkeypatch.chdir(shutil.copytree(request.param, tmp_path / "batch"))


def jobs():
    return stabilize.find_jobs([Path("a.mp4"), Path("b.mp4"), Path("broken.mp4")], Path("out"), Config())


@pytest.mark.usefixtures("batch")
def test_a_ledger_keeps_the_last_record_of_every_clip():
    lines = map(json.loads, Path("out/stabilize-batch.jsonl").read_text().splitlines())
    stored = {record["target"]: record for record in lines}
    with open_ledger(Path("out")) as ledger:
        records = ledger.records()
        assert [ledger.may_replace(job) for job in jobs()] == [True, True, False]
        assert [ledger.is_done(job, stored[job.target.name]["key"]) for job in jobs()] == [True, True, False]
    assert [record["target"] for record in records] == list(stored)
    assert all(record.items() >= stored[record["target"]].items() for record in records)
    shown = page(records, Path("out"))
    assert all(record["verdict"] in shown for record in records) and "not a readable video file" in shown


@pytest.mark.usefixtures("batch")
def test_tuned_settings_apply_to_their_clip_alone():
    plain, tuned, _ = (job.config for job in jobs())
    assert plain == Config()
    path = tuned.path
    assert (path.max_crop, path.smoothness_s, path.zoom) == (0.1, ((0, 0.5), (1, 2)), "static")
    assert (path.strength.roll, path.horizon_deg, tuned.render.interpolation) == (0.5, None, "bilinear")


@pytest.mark.slow
@pytest.mark.usefixtures("batch")
def test_a_batch_continues_in_its_folder_without_overwrite():
    assert run(["batch", "b.mp4", "-o", "out", "--encoder-preset", "ultrafast", "-q"]) == 0
    with open_ledger(Path("out")) as ledger:
        records = {record["target"]: record for record in ledger.records()}
    assert {name: record["status"] for name, record in records.items()} == {
        "a.mp4": "done",
        "b.mp4": "done",
        "broken.mp4": "failed",
    }
    assert records["b.mp4"]["report"]["crop_limit"] == 0.1


@pytest.mark.parametrize("file", saved("*/*batch/scores/finished/*.json"))
def test_the_scores_of_a_clip_are_read_whole(file):
    assert state.load(file.parent, file.stem).items() >= json.loads(file.read_text()).items()


@pytest.mark.slow
@pytest.mark.usefixtures("batch", "score_in_process")
def test_scoring_continues_in_its_folder_without_overwrite():
    finished = {file: file.read_bytes() for file in Path("scores/finished").iterdir()}
    before = Path("scores/robust_clips.csv").read_text().splitlines()
    assert run(["score", "manifest.csv", "-o", "scores", "-j", "1", "-q"]) == 0
    after = Path("scores/robust_clips.csv").read_text().splitlines()
    assert [line.split(",")[:3] for line in after] == [line.split(",")[:3] for line in before]
    assert {file: file.read_bytes() for file in finished} == finished


@pytest.mark.parametrize("file", WEIGHTS)
def test_trained_weights_fill_their_network(file):
    torch = pytest.importorskip("torch")
    from stabilize.nets.flow.pwc_small import PwcSmall
    from stabilize.training.checkpoint_file import read_snapshot

    stored, snapshot, network = torch.load(file, weights_only=True), read_snapshot(file, "pwc-small"), PwcSmall()
    network.load_state_dict(snapshot.weights)
    torch.testing.assert_close(dict(network.state_dict()), dict(stored["state_dict"]), rtol=0, atol=0)
    torch.testing.assert_close(snapshot.optimiser["state"], stored["training"]["optimiser"]["state"], rtol=0, atol=0)
    assert len(snapshot.log) == len(stored["training"]["log"]) > 0


@pytest.mark.slow
@pytest.mark.parametrize("file", WEIGHTS)
def test_a_training_resumes(file, tmp_path):
    pytest.importorskip("torch")
    from stabilize.training.checkpoint_file import read_history

    copy = shutil.copy(file, tmp_path / file.name)
    assert run(["train", "flow", "-o", str(copy), "--resume", "--steps", "3", "-q"]) == 0
    before, after = read_history(file)[1], read_history(copy)[1]
    assert after[: len(before)] == before and len(after) > len(before)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("file", MOTIONS)
def test_a_motion_keeps_every_stored_array(file):
    motion, source = load_motion(file)
    owners = {"matches": motion.matches, "subject": motion.subject}
    with np.load(file) as stored:
        header = json.loads(bytes(stored["header"]))
        np.testing.assert_array_equal(motion.timeline.pts, stored["pts"])
        for name in set(stored) - {"header", "pts"}:
            owner, _, field = name.partition("_")
            if len(stored[name]):
                found = getattr(owners[owner], field) if owner in owners else getattr(motion, name)
                np.testing.assert_array_equal(found, stored[name], name)
    assert source.sha256 == header["source"]["sha256"]
    assert motion.has_key_frames == header.get("has_key_frames")


def test_a_motion_of_schema_3_is_solved_with_its_subject():
    motion, _ = load_motion(SAVED / "078603c" / "subject_schema3.npz")
    assert motion.subject.share.mean() > 0.3 and motion.subject.cover is None
    path = stabilize.solve(motion)
    assert len(path.timeline) == len(motion.timeline) and np.isfinite(path.crop_pose).all()

"""The files of each release since 0.3.0 open whole, and the work continues. README.md says how they were made."""

import json
import os
import shutil
from dataclasses import asdict, replace
from pathlib import Path

import numpy as np
import pytest

import stabilize
from stabilize.batches.ledger import open_ledger
from stabilize.batches.page import page
from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.storage.motion_file import load_motion
from stabilize.storage.path_file import load_path
from stabilize.video.decode.reader import read_frames
from tests.released.saved import SAVED, saved
from tests.released.snapshot import CLIPS, keys
from tests.short_clips import SMALL, TWO_SECONDS, write_small

RELEASES = ("5eb91fd", "ec619e2", "50b9f34", "0eb8903", "e3f5380", "329e90d", "ee8d662", "a7096bb")
PUBLISHED = ("0eb8903", "329e90d")  # these two have another set of files
PARTIAL = ("28773f6",)  # with only the formats that changed
TUNED = [release for release in RELEASES if release not in PUBLISHED]  # with tuned settings, and a path of walk.mp4
VIDEOS = {"bars_path": "bars.mp4", "sphere_path": "sphere.mp4", "ois_path": "phone.mp4", "dark_path": "dark.mp4"}
PATHS = [file for release in RELEASES for file in saved(f"{release}/*_path.npz")]
FIRST = SAVED / RELEASES[0]  # only this one has trained weights


@pytest.fixture(params=RELEASES + PARTIAL)
def folder(request):
    return SAVED / request.param


def header_of(file):
    with np.load(file) as stored:
        return json.loads(bytes(stored["header"]))


def as_json(value):
    return json.loads(json.dumps(value))


def loaded_array(path, evidence, name):
    """What a loaded path has for an array of its file."""
    if name == "holds_s":
        return np.reshape(evidence.holds_s, (-1, 2))
    if field := {"covered_radius": "radius", "invented_budget": "budget"}.get(name):
        return getattr(path.coverage, field)
    found = getattr(path if hasattr(path, name) else path.camera, name)
    return 0 if found is None else found


@pytest.mark.slow_after_first
@pytest.mark.parametrize("file", [*PATHS, *(file for one in TUNED for file in saved(f"{one}/path_*.npz"))])
def test_a_path_keeps_every_stored_value(file):
    path, evidence, source = load_path(file)
    header = header_of(file)
    with np.load(file) as stored:
        np.testing.assert_array_equal(path.timeline.pts, stored["pts"])
        np.testing.assert_array_equal([shot.stop for shot in path.shots], stored["shot_stops"])
        # `edge_crop` is derived from the rest. Up to 0.9.0, that of a similarity path left out the wobble.
        unbent = path
        if header["kind"] == "similarity":
            unbent = replace(path, camera=replace(path.camera, wobble=np.zeros_like(path.camera.wobble)))
        np.testing.assert_allclose(unbent.edge_crop, stored["edge_crop"], atol=1e-6)
        for name in set(stored) - {"header", "pts", "shot_stops", "edge_crop"}:
            np.testing.assert_array_equal(loaded_array(path, evidence, name), stored[name], name)
    notes = [note.record() for note in evidence.notes] if header["schema"] > 5 else evidence.notes
    if sync := header["evidence"].get("gyro_sync"):
        sync.setdefault("start_s", None)  # since schema 8
        sync.setdefault("is_assumed", False)
    assert (
        as_json(asdict(evidence) | {"notes": notes, "holds_s": ()}).items()  # the holds are in an array
        >= (header["evidence"] | {"notes": header["notes"]}).items()
    )
    assert as_json(asdict(path.geometry)).items() >= header["geometry"].items()
    assert (str(path.timeline.time_base), source.sha256) == (header["time_base"], header["source"]["sha256"])
    facts = header[header["kind"]]
    if header["kind"] == "sphere":
        assert path.is_levelled == facts["is_levelled"]
        return
    assert getattr(path, "max_borrow", 0) == facts.get("max_borrow", 0)
    if "max_fill" in facts:
        assert path.coverage.max_fill == facts["max_fill"]
    assert (path.border, list(path.margin)) == (facts.get("border", "crop"), facts.get("margin", [0, 0]))
    assert (path.correction and path.correction.focal) == (facts["correction"] and facts["correction"]["focal"])


@pytest.mark.slow_after_first
@pytest.mark.parametrize("file", PATHS)
def test_a_path_renders_its_video(file, tmp_path):
    video = file.parent / VIDEOS.get(file.stem, "small.mp4")
    timing = {"high_path": ["--end", "0.3"], "hyperlapse_path": ["--hyperlapse", "2"]}.get(file.stem, [])
    assert run(["render", str(video), "--path", str(file), "-o", str(tmp_path / "out.mp4"), *timing, "-q"]) == 0
    with np.load(file) as stored:
        assert len(list(read_frames(tmp_path / "out.mp4"))) == len(stored["pts"])


@pytest.mark.slow
def test_a_motion_with_bars_is_solved_and_rendered_inside_them(folder, tmp_path):
    motion, _ = load_motion(folder / "bars_analysis.npz")
    rim_px = 2 if folder.name in PARTIAL else 4  # of the image beside the lower bar
    assert motion.geometry.bars.sides == (0, 20, 0, 20 + rim_px) and motion.geometry.bars.rim == (0, 0, 0, rim_px)
    path = stabilize.solve(motion)
    before, after = stabilize.shake(path)
    assert after.shift_percent < 0.1 * before.shift_percent
    stabilize.render(folder / "bars.mp4", path, tmp_path / "out.mp4")
    luma = np.array([frame.planes[0] for frame in read_frames(tmp_path / "out.mp4")])
    assert luma.shape == (24, 130, 160) and luma[:, :16].max() < 32 < luma[:, 24:100].mean()


@pytest.mark.parametrize("file", saved("*/sphere_analysis.npz"))
def test_the_motion_of_a_sphere_is_solved_as_a_sphere(file):
    before, after = stabilize.shake(stabilize.solve(load_motion(file)[0]))
    shake_deg = 2.4 if file.parent.name in PUBLISHED else 2.0  # these have another clip
    assert before.sphere_deg == pytest.approx(shake_deg, rel=0.1) and after.sphere_deg < 0.1 * before.sphere_deg


@pytest.mark.slow
@pytest.mark.parametrize("folder", RELEASES, indirect=True)
def test_a_lens_profile_gives_the_lens_of_its_path(folder, tmp_path):
    target = tmp_path / "path.npz"
    facts = header_of(folder / "lens_path.npz")["similarity"]["correction"]
    assert run(["analyse", str(folder / "small.mp4"), "-o", str(tmp_path / "motion.npz"), "-q"]) == 0
    lens = ["--lens", str(folder / "lens.json"), "--lens-correction", str(facts["share"])]
    assert run(["solve", str(tmp_path / "motion.npz"), "-o", str(target), *lens, "-q"]) == 0
    assert header_of(target)["similarity"]["correction"]["lens"] == facts["lens"]


@pytest.fixture
def batch(folder, tmp_path, monkeypatch):
    """The jobs of a copy of the batch, which is the working directory."""
    monkeypatch.chdir(shutil.copytree(folder / "one_batch", tmp_path / "batch"))
    return stabilize.find_jobs([Path("a.mp4"), Path("broken.mp4")], Path("out"), Config())


def test_a_ledger_keeps_the_last_record_of_every_clip(batch):
    lines = map(json.loads, Path("out/stabilize-batch.jsonl").read_text().splitlines())
    stored = {record["target"]: record for record in lines}
    with open_ledger(Path("out")) as ledger:
        records = ledger.records()
        assert [ledger.may_replace(job) for job in batch] == [True, False]
        assert [ledger.is_done(job, stored[job.target.name]["key"]) for job in batch] == [True, False]
    assert [record["target"] for record in records] == list(stored)
    assert all(record.items() >= stored[record["target"]].items() for record in records)
    shown = page(records, Path("out"))
    assert stored["a.mp4"]["verdict"] in shown and stored["broken.mp4"]["error"] in shown


@pytest.mark.parametrize("folder", TUNED, indirect=True)
def test_tuned_settings_apply_to_their_clip_alone(batch):
    tuned = ["path.max_crop=0.1", "path.smoothness_s=[[0, 0.5], [0.5, 2]]", "motion.ignore=0,0,20%,10%"]
    assert [job.config for job in batch] == [with_settings(Config(), tuned), Config()]


@pytest.mark.slow
@pytest.mark.usefixtures("batch")
@pytest.mark.parametrize("folder", TUNED, indirect=True)
@pytest.mark.ci_cases("5eb91fd")
def test_a_batch_continues_with_its_tuned_settings_without_overwrite():
    assert run(["batch", "a.mp4", "-o", "out", "-q"]) == 0
    with open_ledger(Path("out")) as ledger:
        records = {record["target"]: record for record in ledger.records()}
    assert {name: record["status"] for name, record in records.items()} == {"a.mp4": "done", "broken.mp4": "failed"}
    assert records["a.mp4"]["report"]["crop_limit"] == 0.1


@pytest.mark.slow
@pytest.mark.usefixtures("batch", "cached_sift", "score_in_process")
@pytest.mark.parametrize("folder", [*RELEASES, *PARTIAL, "7e37de3"], indirect=True)
@pytest.mark.ci_cases("5eb91fd", "329e90d", "28773f6")
def test_scoring_continues_and_its_tables_keep_their_columns_and_keys():
    modes = sorted(file.stem for file in Path("scores").glob("*.json"))

    def layout():
        tables = {file.name: file.read_text().partition("\n")[0].split(",") for file in Path("scores").glob("*.csv")}
        columns = {(name, column) for name, header in tables.items() for column in header}
        documents = {mode: json.loads(Path(f"scores/{mode}.json").read_text()) for mode in modes}
        return columns | {*keys(documents)}

    before, files = layout(), {*Path("scores").glob("*.*")}
    finished = {file: file.read_bytes() for file in Path("scores/finished").iterdir()}
    for file in files:
        os.utime(file, (0, 0))
    assert run(["score", "manifest.csv", "-o", "scores", "--mode", ",".join(modes), "-j", "1", "-q"]) == 0
    assert all(file.stat().st_mtime > 0 for file in files) and layout() >= before
    assert {file: file.read_bytes() for file in finished} == finished


@pytest.mark.slow_after_first
def test_the_json_for_editors_keeps_its_keys_and_conventions(folder, tmp_path):
    target = ["-o", str(tmp_path / "handover.json")]
    part = [] if folder.name in PUBLISHED else ["--end", "0.2"]
    assert run(["handover", str(folder / "small.mp4"), *part, *target, "-q"]) == 0
    stored, today = (json.loads((one / "handover.json").read_text()) for one in (folder, tmp_path))
    assert {*keys(today)} >= {*keys(stored)}
    rows = zip(stored.pop("frames"), today["frames"], strict=True)
    assert (today | {"video": "small.mp4"}).items() >= stored.items()
    # The stabilised path may improve; the clock and the motion of the input are facts of the clip.
    tolerances = {"frame": 0, "shot": 0, "time_s": 1e-6, "camera_x_px": 1, "camera_y_px": 1, "camera_roll_deg": 0.3}
    for old, new in rows:
        assert all(abs(new[name] - old[name]) <= tolerance for name, tolerance in tolerances.items()), old["frame"]


@pytest.mark.slow
@pytest.mark.parametrize("folder", RELEASES, indirect=True)
def test_a_trajectory_keeps_its_columns_and_conventions(folder, tmp_path):
    assert run(["handover", str(folder / "small.mp4"), "-o", str(tmp_path / "camera.tum"), "-q"]) == 0
    stored, today = np.loadtxt(folder / "camera.tum"), np.loadtxt(tmp_path / "camera.tum")
    assert today.shape == stored.shape
    np.testing.assert_allclose(today[:, 0], stored[:, 0], atol=1e-6)
    # The estimate may improve, but another order of the quaternion, other axes or the inverse pose would not fit.
    assert np.linalg.norm(today[:, 4:] - stored[:, 4:]) < 0.5 * np.linalg.norm(stored[:, 4:7])


@pytest.mark.slow
@pytest.mark.parametrize("interrupted", saved("*/resume"))
@pytest.mark.ci_cases("329e90d/resume", "5eb91fd/resume")
def test_the_checkpoints_of_an_interrupted_run_are_redone_with_a_note(interrupted, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(interrupted, tmp_path / "resume"))
    config = with_settings(Config(), ["encode.crf=30"])
    resumed, fresh = (stabilize.stabilize_video("slow.mp4", name, config) for name in ("out.mp4", "fresh.mp4"))
    assert [note.severity for note in resumed.notes if note not in fresh.notes] == ["note"]
    assert sorted(file.name for file in Path().iterdir()) == ["fresh.mp4", "out.mp4", "slow.mp4"]
    for one, other in zip(read_frames("out.mp4"), read_frames("fresh.mp4"), strict=True):
        np.testing.assert_array_equal(one.planes[0], other.planes[0])


def test_trained_weights_are_read_whole():
    torch = pytest.importorskip("torch")
    from stabilize.training.checkpoint_file import read_snapshot

    stored = torch.load(FIRST / "dvs.pth", weights_only=True)
    snapshot = read_snapshot(FIRST / "dvs.pth", stored["training"]["network"])
    torch.testing.assert_close(dict(snapshot.weights), dict(stored["state_dict"]), rtol=0, atol=0)
    torch.testing.assert_close(snapshot.optimiser["state"], stored["training"]["optimiser"]["state"], rtol=0, atol=0)
    assert [asdict(entry) for entry in snapshot.log] == stored["training"]["log"]
    assert snapshot.options == stored["training"]["options"]


@pytest.mark.slow
def test_trained_weights_are_imported_and_used(tmp_path, monkeypatch, capsys):
    pytest.importorskip("torch")
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    assert run(["weights", "import", "dvs", str(FIRST / "dvs.pth")]) == 0
    capsys.readouterr()
    log = ["--gyro", str(CLIPS / "walk.csv"), "--solver", "dvs-gyro", "--end", "2"]
    clip = write_small("walk", tmp_path / "walk.mp4", TWO_SECONDS, SMALL)
    assert run(["run", str(clip), "-o", str(tmp_path / "out.mp4"), *log, "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["weights"] == ["dvs"]

"""Lists as spreadsheets save them, files that settings name, a full disk, and a lost scheduler."""

import csv
import subprocess
import sys
from concurrent.futures import Future
from pathlib import Path

import pytest

from stabilize.batches.jobs import LEDGER, Job, find_jobs
from stabilize.batches.logs import list_of_logs
from stabilize.batches.workers import _with_absolute_paths
from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.errors import UsageError
from stabilize.fusion.sync.folder import FoundLog
from stabilize.gyro.export import gcsv_text
from stabilize.gyro.readers import read_log
from tests.stabilize.cli.result import ROOT
from tests.stabilize.video import clipmaker
from tests.stabilize.video.disk import full_beyond


@pytest.mark.parametrize(("yes", "no"), [("TRUE", "FALSE"), ("True", "False"), ("WAHR", "FALSCH")])
def test_booleans_of_spreadsheets_are_read(yes, no, tmp_path):
    (tmp_path / "list.csv").write_text(f"source;path.tripod;motion.mesh\na.mp4;{yes};{no}\n")
    (job,) = find_jobs([tmp_path / "list.csv"], tmp_path / "out", Config())
    assert job.config == with_settings(Config(), ["path.tripod=true", "motion.mesh=false"])


def test_other_columns_are_ignored_with_one_note(tmp_path, capsys):
    listing = tmp_path / "list.csv"
    listing.write_text("No.,Source,Remarks,path.smoothness_s\n1,a.mp4,too dark,2\n2,b.mp4,x=1,\n")
    assert [job.config.path.smoothness_s for job in find_jobs([listing], tmp_path / "out", Config())] == [
        2,
        Config().path.smoothness_s,
    ]
    assert run(["batch", str(listing), "-o", str(tmp_path / "out")]) == 7  # the clips are missing
    assert capsys.readouterr().err.count(f"note: {listing}: ignored columns: no., remarks") == 1


@pytest.mark.parametrize("last, clips", [("Total", 1), ("Summe: 3.5 min", 1), ("b.mp4", 2), ("take", 2), ("in/b", 2)])
def test_a_summary_row_is_skipped_with_a_note(last, clips, tmp_path):
    (tmp_path / "take.mp4").touch()
    (tmp_path / "list.csv").write_text(f"source,seconds\na.mp4,12\n{last},12\n")
    notes = []
    assert len(find_jobs([tmp_path / "list.csv"], tmp_path / "out", Config(), note=notes.append)) == clips
    assert sum(note.kind == "list_summary_skipped" and "line 3" in note for note in notes) == 2 - clips
    assert all(note.startswith(str(tmp_path)) and note.severity == "note" for note in notes)


def test_a_setting_written_in_words_is_not_ignored(tmp_path):
    (tmp_path / "list.csv").write_text("Source,Path.Smoothness S\na.mp4,2\n")
    with pytest.raises(UsageError, match=r"did you mean path\.smoothness_s"):
        find_jobs([tmp_path / "list.csv"], tmp_path / "out", Config())


@pytest.mark.parametrize("name", ["=1+1.mp4", "+a.mp4", "-a.mp4", "@a.mp4", " =a.mp4", "a;=1+1.mp4", 'a,"b".mp4'])
def test_a_written_list_has_no_formula_and_names_the_same_files(name, tmp_path):
    video, log = tmp_path / name, tmp_path / "=log.csv"
    text = list_of_logs([video], [FoundLog(log, 0.0, True)], tmp_path)
    for delimiter in ",;":
        cells = [cell.strip() for row in csv.reader(text.splitlines(), delimiter=delimiter) for cell in row]
        assert not any(cell.startswith(tuple("=+-@")) for cell in cells)
    (tmp_path / "list.csv").write_text(text)
    (job,) = find_jobs([tmp_path / "list.csv"], tmp_path / "out", Config())
    assert (job.source, job.gyro) == (video, log)


@pytest.mark.parametrize(("lens", "line"), [("=1+1", "lensprofile,./=1+1"), ("runcam/a b", "lensprofile,runcam/a b")])
def test_the_lens_profile_of_an_exported_log_is_no_formula(lens, line, tmp_path):
    rows = "".join(f"{10 * i},{0.1 * (i % 7)},{0.05 * (i % 5)},0.02\n" for i in range(200))
    (tmp_path / "a.gcsv").write_text(f"GYROFLOW IMU LOG\nversion,1.3\nlensprofile,{lens}\nt,gx,gy,gz\n{rows}")
    assert line in gcsv_text(read_log(tmp_path / "a.gcsv")).splitlines()


def test_files_of_settings_reach_workers_and_count_as_input_of_a_clip(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("a.mp4", "lens.json"):
        Path(name).write_text("first")
    job = Job(Path("a.mp4"), Path("b.mp4"), with_settings(Config(), ["gyro.lens=lens.json", "motion.flow=net.onnx"]))
    sent, key = _with_absolute_paths(job).config, job.key()
    assert (sent.gyro.lens, sent.motion.flow) == (str(tmp_path / "lens.json"), str(tmp_path / "net.onnx"))
    Path("lens.json").write_text("second")
    assert job.key() != key


@pytest.mark.slow
def test_a_disk_without_room_for_the_ledger_is_an_output_error(tmp_path):
    command = [sys.executable, "-m", "stabilize", "batch", clipmaker.write(tmp_path / "a.mp4"), "-o", tmp_path / "out"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False, **full_beyond(50))
    assert done.returncode == 4 and f"{LEDGER}: cannot be written" in done.stderr and "resume" in done.stderr


@pytest.mark.slow
@pytest.mark.parametrize("when", ["waiting", "submitting"])
def test_a_run_that_loses_its_scheduler_ends_with_exit_code_8(when, tmp_path, monkeypatch, capsys):
    distributed = pytest.importorskip("distributed")

    class LostClient:
        status = "closed"

        def __init__(self, *_, **__):
            pass

        def __enter__(self):
            return self

        def __exit__(self, *_):
            pass

        def get_executor(self):
            return self

        def submit(self, *_):
            if when == "submitting":
                raise RuntimeError("IOLoop is closed")
            task = Future()
            task.cancel()
            task.set_running_or_notify_cancel()
            return task

    monkeypatch.setattr(distributed, "Client", LostClient)
    clip = clipmaker.write(tmp_path / "a.mp4")
    assert run(["run", str(clip), "--workers", "2", "--scheduler", "head", "-q"]) == 8
    assert "the connection to the scheduler was lost" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == [clip]


@pytest.mark.parametrize(
    ("column", "header"),
    [
        ("Smoothness", "path.smoothness_s"),
        ("smoothness_s", "path.smoothness_s"),
        ("max_crop", "path.max_crop"),
        ("--max-crop", "path.max_crop"),
        ("ouput", "output"),
        ("gryo", "gyro"),
    ],
)
def test_a_column_that_is_meant_as_a_setting_or_file_is_refused(column, header, tmp_path):
    (tmp_path / "list.csv").write_text(f"source,{column}\na.mp4,1\n")
    with pytest.raises(UsageError, match=f"list.csv: unknown column .* name it `{header}`"):
        find_jobs([tmp_path / "list.csv"], tmp_path / "out", Config())

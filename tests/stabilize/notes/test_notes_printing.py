"""Each note gets its own line, and its place and kind come from its data."""

import sys
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from stabilize import stabilize_video
from stabilize.batches.jobs import Job
from stabilize.batches.page import page
from stabilize.batches.run import Result
from stabilize.cli.batch import _show
from stabilize.cli.gyro_logs import sync_lines
from stabilize.cli.metrics import _ask_if_swapped
from stabilize.cli.summary import show_report, show_warnings
from stabilize.config import Config
from stabilize.fusion.sync.match import _classify_message
from stabilize.gyro.estimate import match as matching
from stabilize.gyro.readers import find_logs
from stabilize.metrics import Judgement
from stabilize.notes.gyro import log_passed_over, sync_adjusted
from stabilize.notes.note import Note, merge_notes, remark
from stabilize.notes.path import crop_limit_binds, still_shakes
from stabilize.pipeline.stages.sync import synchronise_motion
from stabilize.storage.motion_file import load_motion
from tests.released.saved import SAVED
from tests.short_clips import CLIPS

NOTES = (
    Note("crop_limit_binds", "note", "suggestion", "try"),
    Note("other", "note", "fact"),
    Note("other", "note", "loss", "act"),
    Note("other", "warning", "failure"),
)


@pytest.fixture(scope="module")
def result(tmp_path_factory):
    """The result of a batch's clip."""
    report = stabilize_video(SAVED / "28773f6" / "small.mp4", tmp_path_factory.mktemp("out") / "a.mp4")
    return Result(Job(Path("a.mp4"), Path("out/a.mp4"), Config()), "done", report=report)


@pytest.fixture(scope="module")
def match():
    motion, _ = load_motion(SAVED / "a7096bb" / "walk_motion.npz")
    return synchronise_motion(motion, log=CLIPS / "walk.csv").comparison.match


def test_a_summary_has_a_line_for_each_note_and_the_most_important_first(result, capsys):
    show_report(replace(result.report, notes=NOTES, warnings=merge_notes(NOTES)), quiet=False, as_json=False)
    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    assert lines[-4:] == ["warning failure", "note loss: act", "fact", "suggestion: try"]


def test_only_a_terminal_gets_wrapped_lines(capsys, monkeypatch):
    note = Note("other", "note", "a\nb is cropped", "raise --max-crop")
    monkeypatch.setenv("COLUMNS", "36")
    show_warnings([note])
    assert capsys.readouterr().err == "note: a\\nb is cropped: raise --max-crop\n"
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    show_warnings([note])
    assert capsys.readouterr().err == "note: a\\nb is cropped: raise\n        --max-crop\n"


@pytest.mark.slow
def test_the_same_words_about_a_refused_and_an_accepted_log_get_different_kinds(match, monkeypatch):
    candidate = next(find_logs(CLIPS / "walk.mp4"))
    syncs = (replace(match.sync, refusal=refusal) for refusal in ("it differs", None))
    monkeypatch.setattr(matching, "describe_recording", lambda *_: None)
    monkeypatch.setattr(matching, "_remedy", lambda *_: "")
    monkeypatch.setattr(matching, "match_recording", lambda _: replace(match, sync=next(syncs), notes=("same words",)))
    _, messages = matching.match_logs([candidate] * 2, lambda: match.tracks)
    kinds = [_classify_message(message).kind for message in messages[:2]]
    assert kinds == [log_passed_over("").kind, sync_adjusted("").kind]


def test_a_batch_gives_each_note_a_line_on_the_terminal_and_on_its_page(result, capsys, tmp_path):
    report = replace(result.report, notes=NOTES, warnings=merge_notes(NOTES))
    _show(replace(result, report=report), quiet=False, as_json=False)
    assert len(capsys.readouterr().err.splitlines()) == len(NOTES)
    record = {"status": "done", "target": "a.mp4", "verdict": "", "report": report.record()}
    assert "<br>failure<br>note: suggestion: try<br>note: fact<br>" in page([record], tmp_path)


@pytest.mark.parametrize(
    "note", [crop_limit_binds(), still_shakes([(0, 1)], "--max-crop 0.3")], ids=["note", "warning"]
)
def test_a_batch_names_the_same_remedy_as_a_run(result, note, capsys):
    report = replace(result.report, notes=(note,), warnings=merge_notes([note]), at_crop_limit=1.0)
    show_report(report, quiet=False, as_json=False)
    assert note.remedy in capsys.readouterr().out
    _show(replace(result, report=report), quiet=False, as_json=False)
    (line,) = capsys.readouterr().err.splitlines()
    assert note.remedy in line and str(result.job.source) in line


def test_a_quiet_batch_still_warns(result, capsys):
    note = still_shakes([(0, 1)], "--max-crop 0.3")
    _show(replace(result, report=replace(result.report, notes=(note,))), quiet=True, as_json=False)
    printed = capsys.readouterr()
    assert not printed.out and note.message in printed.err


@pytest.mark.slow
def test_gyro_sync_wraps_each_note(match, capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "20")
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert "note  one two\n             three\n     note  four" in "\n".join(
        sync_lines(match, ("one two three", "four"))
    )


def test_metrics_warns_by_the_kind_of_a_note_and_wraps_the_warning(capsys, monkeypatch):
    video = SimpleNamespace(path=Path("a.mp4"))
    found = Judgement("robust", video, video, ())
    monkeypatch.setenv("COLUMNS", "40")
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    _ask_if_swapped([replace(found, notes=(remark("swapped", "any words"),))])
    assert max(map(len, capsys.readouterr().err.splitlines())) <= 40

"""Each note gets its own line, and its place and kind come from its data."""

import sys
from dataclasses import replace

from stabilize.cli.summary import show_report, show_warnings
from stabilize.fusion.gyro.match import _classify_message
from stabilize.gyro.estimate import match as matching
from stabilize.notes.gyro import log_passed_over, sync_adjusted
from stabilize.notes.note import Note, merge_notes
from tests.released.records import SAVED
from tests.released.test_pickles import load

NOTES = (
    Note("crop_limit_binds", "note", "suggestion", "try"),
    Note("other", "note", "fact"),
    Note("other", "note", "loss", "act"),
    Note("other", "warning", "failure"),
)


def test_a_summary_has_a_line_for_each_note_and_the_most_important_first(capsys):
    report, _ = load(SAVED / "329e90d" / "pickles.zip", "Report")
    show_report(replace(report, notes=NOTES, warnings=merge_notes(NOTES)), quiet=False, as_json=False)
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


def test_the_same_words_about_a_refused_and_an_accepted_log_get_different_kinds(monkeypatch):
    (match, _), (candidate, _) = (load(SAVED / "329e90d" / "pickles.zip", name) for name in ("Match", "Candidate"))
    syncs = (replace(match.sync, refusal=refusal) for refusal in ("it differs", None))
    monkeypatch.setattr(matching, "describe_recording", lambda *_: None)
    monkeypatch.setattr(matching, "_remedy", lambda *_: "")
    monkeypatch.setattr(matching, "match_recording", lambda _: replace(match, sync=next(syncs), notes=("same words",)))
    _, messages = matching.match_logs([candidate] * 2, lambda: match.tracks)
    kinds = [_classify_message(message).kind for message in messages[:2]]
    assert kinds == [log_passed_over("").kind, sync_adjusted("").kind]

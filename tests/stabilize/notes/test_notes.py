"""Typed notes: they are strings, and their kinds are documented."""

import ast
import copy
import json
import pickle
import re
from pathlib import Path

import pytest

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import UNTYPED, Note, as_notes, merge_notes, notes_json, remark

ROOT = Path(__file__).parents[3]
LOST = Note("untracked", "warning", "lost", "add a log", [(1, 2.5)])
CHANGED = Note("audio", "note", "audio is re-encoded")


@pytest.mark.parametrize(
    "carried",
    [
        copy.deepcopy,
        lambda note: pickle.loads(pickle.dumps(note)),  # noqa: S301
        lambda note: Note(**json.loads(json.dumps(note.record()))),
    ],
)
def test_a_note_keeps_its_type_in_other_processes_and_in_files(carried):
    note = carried(LOST)
    assert (note, note.kind, note.remedy, note.ranges_s) == ("lost: add a log", "untracked", "add a log", ((1, 2.5),))


def test_notes_share_one_line_after_the_warnings_and_stay_apart_in_json():
    messages = [CHANGED, LOST, "note: from a plug-in", LOST]
    assert merge_notes(messages) == ("lost: add a log", "note: audio is re-encoded; from a plug-in")
    printed = json.loads(json.dumps(notes_json(messages)))
    assert printed["warnings"] == list(merge_notes(messages))
    assert [(note["kind"], note["severity"]) for note in printed["notes"]] == [
        ("audio", "note"),
        ("untracked", "warning"),
        (UNTYPED, "note"),
    ]
    assert as_notes(["plain"])[0].severity == "warning"


def test_a_remark_reads_as_its_text_and_becomes_a_note_of_a_run_with_all_its_parts():
    note = remark("gyro_adjusted", Message("give ", Option("--focal")), "a.csv")
    carried = pickle.loads(pickle.dumps(note))  # noqa: S301
    assert (carried, carried.kind, carried.label) == ("a.csv: give --focal", note.kind, "a.csv")
    (of_run,) = as_notes([carried])
    assert of_run.record() == Note(note.kind, "note", str(note)).record()
    assert any(isinstance(part, Option) for part in of_run.parts)


def test_the_docs_list_exactly_the_kinds_that_exist():
    calls = [
        node
        for file in (ROOT / "stabilize" / "notes").glob("*.py")
        for node in ast.walk(ast.parse(file.read_text(encoding="utf-8")))
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "Note"
    ]
    kinds = {call.args[0].value for call in calls if isinstance(call.args[0], ast.Constant)}
    gyro_source = "".join(file.read_text(encoding="utf-8") for file in (ROOT / "gyro").rglob("*.py"))
    kinds |= set(re.findall(r'remark\(\s*"(gyro_\w+)"', gyro_source))  # its other kinds do not reach a run
    table = (ROOT / "docs/reference/messages.md").read_text(encoding="utf-8").partition("## Kinds")[2]
    first_cells = " ".join(re.findall(r"^\| (`.+?) \|", table, re.MULTILINE))
    assert set(re.findall(r"`(\w+)`", first_cells)) == kinds | {UNTYPED}

"""Errors and notes name their options as data, so that each interface can spell them in its own way."""

import ast
import pickle
import re
from pathlib import Path

import pytest

from stabilize.errors import OutputError, UsageError, file_errors
from stabilize.files import WriteError
from stabilize.notes.messages import Message, Option, join_messages
from stabilize.notes.note import Note
from stabilize.settings.options.advice import keyword_advice, with_keywords

ROOT = Path(__file__).parents[2]
PACKAGES = ("stabilize", "gyro", "metrics")
EXEMPT = (
    # Only commands show these texts.
    "/cli/",
    "/cli.py",
    "stabilize/training/",
    "stabilize/nets/quantisation.py",
    "metrics/names.py",
    "metrics/tables.py",
    # These texts are about command lines, our own or those of other programs.
    "stabilize/kernels/status.py",
    "stabilize/nets/weights/checkpoints.py",
    "stabilize/tuning/advice.py",
    "stabilize/tuning/inactive.py",
    "stabilize/terminal/installing.py",
)
FLAG = re.compile(r"(?:^|\s|(?<!\w)\()--[a-z]")
SHELL_COMMAND = re.compile(r"`[^`]*`")


def plain_flags(node, in_message=False):
    """Yield the line of each string that has a flag among other words, or a bare flag inside an error or message."""
    called = getattr(node.func, "id", "") if isinstance(node, ast.Call) else ""
    is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    if is_docstring or called in ("Option", "about"):  # `about` holds the help of an option
        return
    if isinstance(node, ast.Constant | ast.JoinedStr):
        pieces = getattr(node, "values", [node])
        text = "".join(str(piece.value) if isinstance(piece, ast.Constant) else "{}" for piece in pieces)
        if "--" in text and FLAG.search(SHELL_COMMAND.sub("", text)) and (in_message or " " in text):
            yield node.lineno
        return
    for child in ast.iter_child_nodes(node):
        yield from plain_flags(child, in_message or called.endswith(("Error", "Message", "Note")))


@pytest.mark.slow
def test_no_message_of_the_library_names_a_flag_as_plain_text():
    found = []
    for file in sorted(file for package in PACKAGES for file in (ROOT / package).rglob("*.py")):
        name, source = file.relative_to(ROOT).as_posix(), file.read_text(encoding="utf-8")
        if "--" in source and not any(part in name for part in EXEMPT):
            found += [f"{name}:{line}" for line in plain_flags(ast.parse(source))]
    assert not found, "use Message and Option of stabilize.notes.messages in:\n" + "\n".join(found)


@pytest.mark.parametrize(
    "source, is_found",
    [
        ('raise UsageError(f"{path}: add --border fill")', True),
        ('ADVICE = "give a log (--gyro)"', True),
        ('Message("add ", "--deblur")', True),
        ('Message("add ", Option("--deblur", True))', False),
        ('raise UsageError(f"run `stabilize train {job} --int8`")', False),
    ],
)
def test_the_search_finds_plain_flags(source, is_found):
    assert any(plain_flags(ast.parse(source))) == is_found


def through_pickle(value):
    return pickle.loads(pickle.dumps(value))  # noqa: S301 - our own bytes


def test_options_survive_conversion_wrapping_and_pickling_and_file_names_stay():
    with pytest.raises(OutputError) as converted, file_errors():
        raise WriteError(Message("--crf 3.mp4 {0} %s: use ", Option("--border", "fill")))
    with pytest.raises(UsageError) as wrapped, keyword_advice():
        raise through_pickle(UsageError(Message("line 2: ", converted.value)))
    error = through_pickle(wrapped.value)
    assert str(error) == 'line 2: --crf 3.mp4 {0} %s: use border="fill"'
    assert Message(error) == "line 2: --crf 3.mp4 {0} %s: use --border fill"


def test_a_note_keeps_its_options_and_its_fields_are_plain_text():
    remedy = join_messages(" or ", [Option("--deblur", True), Option("--crf", 20)])
    note = through_pickle(Note("blur", "note", Message("blurred"), remedy))
    assert note == "note: blurred: --deblur or --crf 20"
    assert with_keywords(note) == "note: blurred: deblur=True or crf=20"
    assert type(note.text) is type(note.remedy) is str

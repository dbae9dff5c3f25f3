"""Messages name the page's controls, and controls that cannot work on a clip say why."""

import shutil
from contextlib import closing
from pathlib import Path

import pytest

from stabilize.config import Config
from stabilize.errors import UsageError
from stabilize.notes import path as notes
from stabilize.notes.messages import Message, Option
from stabilize.tuning import answers, form
from stabilize.tuning.advice import advice_text
from stabilize.tuning.clip import Clip
from stabilize.video.probe import probe
from tests.stabilize.jolted_clip import write_jolted


@pytest.mark.parametrize(
    "message, expected",
    [
        (
            Message("try ", Option("--max-crop", 0.25), " or ", Option("--full-frame", True)),
            "try “Maximum crop: 25 %” or “Full frame”",
        ),
        (Option("--zoom", "static"), "“Zoom mode: static”"),
        (
            notes.ignored_by_network("dvs-gyro", [Option("--smoothness")]),
            "“Path solver: dvs-gyro” ignores “Smoothness”: the network chooses the path itself",
        ),
        (Option("--solver", "least-squares"), "“Path solver: least-squares”"),
        (Option("--aspect", "9:16"), "“Aspect ratio: 9:16”"),
        (Option("--codec", "ffv1"), "“Video codec: ffv1”"),
        (Message(Option("--encoder-preset"), " and ", Option("--encoder")), "“Encoder preset” and “Video encoder”"),
    ],
)
def test_options_become_labels_with_their_values(message: str, expected: str) -> None:
    assert advice_text(message) == expected


@pytest.mark.parametrize(
    "message",
    [
        "`stabilize info --encoder auto` says why",
        Option("--active-area", "off"),
        "--crf 3 a.mp4",
        "my --zoom.mp4",
        "a--zoom b",
    ],
)
def test_commands_file_names_and_options_without_a_control_stay(message: str) -> None:
    assert advice_text(message) == message


def test_an_invalid_value_is_reported_with_the_label_of_its_control() -> None:
    with pytest.raises(UsageError) as raised:
        form.changed(Config(), {"path.max_crop": 7})
    assert advice_text(raised.value).startswith("“Maximum crop” must be a number")


def test_the_advice_to_select_a_subject_has_no_option_syntax() -> None:
    assert not {"-", "@"} & set(advice_text(notes.SELECT_SUBJECT))


def test_a_quality_replaces_the_bit_rate_of_the_command_line() -> None:
    config = form.changed(Config(), {"encode.bitrate": "8M"})
    encode = form.changed(config, {"encode.crf": 20, "encode.bitrate": None}).encode
    assert (encode.crf, encode.bitrate) == (20, None)


@pytest.mark.slow
@pytest.mark.parametrize("log", ["whole", "rates only", "constant", "turned off"])
def test_the_horizon_is_inactive_exactly_where_a_run_cannot_level_it(handheld: Path, tmp_path: Path, log: str) -> None:
    clip = Path(shutil.copy(handheld, tmp_path))
    rows = [line.split(",") for line in handheld.with_suffix(".csv").read_text().splitlines()]
    if log == "constant":
        rows[1:] = [[row[0], "0.1", "0.2", "0.3", *row[4:]] for row in rows[1:]]
    clip.with_suffix(".csv").write_text("\n".join(",".join(row[: 4 if log == "rates only" else None]) for row in rows))
    config = form.changed(Config(), {"gyro.use": "off"} if log == "turned off" else {})
    with closing(answers.Session(Clip(probe(clip), config, None), config, tmp_path / "out.mp4")) as session:
        assert session.clip.analysis.ended.wait(120)
        facts = answers.solve(session, {"settings": {"path.horizon_deg": 0}})
        kinds = {note.kind for note in session.clip.solved(facts["number"]).solution.evidence.notes}
    is_refused = bool(kinds & {"horizon_no_log", "horizon_no_gravity"})
    assert ("path.horizon_deg" in facts["inactive"]) == is_refused == (log != "whole")
    assert ("gyro.nudge_ms" in facts["inactive"]) == (log == "turned off")


@pytest.mark.slow
def test_the_page_learns_whether_a_path_borrows_and_where_the_control_is_inactive(tmp_path: Path) -> None:
    clip, config = write_jolted(tmp_path / "jolted.mkv"), form.changed(Config(), {"path.max_crop": 0.02})
    with closing(answers.Session(Clip(probe(clip), config, None), config, tmp_path / "out.mp4")) as session:
        assert session.clip.analysis.ended.wait(120)
        for settings, borrows, is_inactive in (
            ({}, True, False),
            ({"path.max_borrow": 0}, False, False),
            ({"path.border": "fill"}, False, True),
            ({"path.model": "similarity"}, False, True),
        ):
            facts = answers.solve(session, {"settings": settings})
            assert facts["output"]["borrows"] == ("borrowed" in facts["verdict"]) == borrows
            assert ("path.max_borrow" in facts["inactive"]) == is_inactive

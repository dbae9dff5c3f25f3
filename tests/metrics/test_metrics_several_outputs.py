"""Several outputs in one command: their table, their shared work, and those that fail."""

import json
from contextlib import closing, nullcontext
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pytest

from stabilize.cli.metrics import metrics_command
from stabilize.metrics.errors import MismatchError, VideoReadError
from stabilize.metrics.model import Judgement, Score
from stabilize.metrics.robust import tracking
from stabilize.metrics.spool import Spool
from stabilize.metrics.tables import comparison_table
from stabilize.metrics.video import VideoInfo
from stabilize.notes.note import remark
from tests.metrics import scenes

pytestmark = pytest.mark.usefixtures("cached_sift")


def result(name, value, of_input, *notes):
    out, ref = (VideoInfo(Path(file), (64, 48), 30, 90, 3.0, 0) for file in (name, "in.mp4"))
    return Judgement("robust", out, ref, (Score("vibration", value, "px", "lower", of_input, uncertainty=0.01),), notes)


def test_only_outputs_of_the_same_span_have_a_winner():
    cut = result("a.mp4", 1, 9, remark("span", "1 to 2 s"))
    assert not comparison_table([cut, result("b.mp4", 2, 9)]).best
    assert comparison_table([cut, result("b.mp4", 2, 9, remark("span", "1 to 2 s"))]).best == {(0, 1)}


def test_notes_name_their_file_and_give_its_own_input_values():
    table = comparison_table(
        [result("a.mp4", 1, 9, "shared", remark("other", "padded", "output")), result("b.mp4", 2, 7.25, "shared")]
    )
    assert table.notes[:2] == ("note: shared", "note: a.mp4: padded")
    assert table.notes[2].startswith("note: b.mp4: its input has vibration 7.25")


def test_a_note_that_all_outputs_have_names_them_too():
    notes = remark("other", "padded", "output"), remark("other", "damaged", "input")
    table = comparison_table([result("a.mp4", 1, 9, *notes), result("b.mp4", 2, 9, *notes)])
    assert table.notes == ("note: a.mp4, b.mp4: padded", "note: input: damaged")


def test_all_values_of_a_row_have_the_same_decimals():
    table = comparison_table([result("a.mp4", 1.234, 29.51), result("b.mp4", 12.34, 29.51)])
    assert table.rows[0][1:4] == ("1.23 ± 0.01", "12.34 ± 0.01", "29.51") and not table.notes


def test_an_input_is_fitted_again_only_for_other_frames(monkeypatch):
    monkeypatch.setattr(tracking, "_fit_whole_and_halves", fit := Mock(wraps=tracking._fit_whole_and_halves))
    with closing(Spool()) as cache:
        for end_s, x_px, fits in ((0.1, 0, 1), (0.1, 0, 1), (0.2, 0, 2), (0.1, 1, 3)):
            cells = np.array([[x_px, 0, 0, 0, 0]] * 4, np.float16)
            track = tracking.Track([0], cache=cache)
            track.add(end_s, tracking.Step((64, 48), cells, None, is_cut=False))
            track.fitted()
            assert fit.call_count == fits


def test_bad_files_do_not_stop_the_others_and_namesakes_get_distinct_labels(tmp_path, monkeypatch, capsys):
    folders = [tmp_path / "x", tmp_path / "y"]
    for folder in folders:
        folder.mkdir()
        scenes.write(folder / "b.mkv", [np.zeros((16, 16), np.uint8)])
    (folders[0] / "a.mp4").write_text("no video")
    judged = Mock(side_effect=[MismatchError("another take"), Judgement("dvs", result("b.mkv", 1, 9).out, None, ())])
    monkeypatch.setattr("stabilize.metrics.judging.measure_output", judged)
    monkeypatch.setattr("stabilize.metrics.progress.progress", progress := Mock(return_value=nullcontext()))
    with pytest.raises(VideoReadError, match=r"2 of 3 videos .*a\.mp4.*b\.mkv"):
        metrics_command(folders, no_ref=True, as_json=True)
    printed = capsys.readouterr()
    assert len(json.loads(printed.out)) == 1 and "a.mp4" in printed.err and "another take" in printed.err
    assert [call.args[0] for call in progress.call_args_list] == [f"measuring {Path(one, 'b.mkv')}" for one in "xy"]

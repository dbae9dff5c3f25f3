"""`score` finds renamed results, and claims only what its numbers show."""

import json
import pickle
from dataclasses import replace

import pytest

from stabilize.cli.score import _warn_of_violations
from stabilize.metrics.dataset.headline import reduction_table
from stabilize.metrics.dataset.layout import find_jobs
from stabilize.metrics.dataset.result_names import original_names
from stabilize.metrics.dataset.run import processes, score_dataset
from stabilize.metrics.dataset.summary import duel_table, paper_table, terminal_table
from stabilize.metrics.inputs.storage import storage_note
from stabilize.metrics.model import Judgement
from stabilize.metrics.protocols import ZOOMED_NOTE
from stabilize.metrics.video import VideoInfo
from stabilize.notes.gain import Change, headline_text
from stabilize.notes.note import notes_of_kind, remark
from tests.metrics.dataset.scored_jobs import OUTCOMES, added_notes, outcome


def with_note(one, note, kind="other"):
    return replace(one, judgement=one.judgement | {"says": [note], "note_kinds": [kind]})


@pytest.mark.parametrize("pattern", ["{}_stabilized.mp4", "DUT{}.avi", "out_{}.mp4_v1.mkv"])
@pytest.mark.parametrize("clips", [("1",), ("1", "10", "a", "a_2")])
def test_results_may_share_any_prefix_and_suffix(pattern, clips, tmp_path):
    for folder, name in (("input", "{}.mp4"), ("tool", pattern)):
        (tmp_path / folder).mkdir()
        for clip in clips:
            (tmp_path / folder / name.format(clip)).touch()
    for jobs in (find_jobs(tmp_path / "input", [tmp_path / "tool"]), find_jobs(tmp_path)):
        assert {job.clip: job.out.name for job in jobs} == {clip: pattern.format(clip) for clip in clips}


@pytest.mark.parametrize("results", [{"10", "20"}, {"walk"}, {"a_left", "a_right"}])
def test_chance_and_ambiguous_names_are_no_results(results):
    assert not original_names(results, {"1", "2", "a"})


def test_the_summaries_say_what_was_undone():
    stretched = with_note(OUTCOMES[3], str(storage_note("output", "stretch to 64x48")), "storage_undone")
    (note,) = added_notes([*OUTCOMES[:3], stretched])
    assert "64x48" in note and "1/2" in note


def test_renamed_results_are_found_in_a_folder_beside_the_inputs(tmp_path):
    (tmp_path / "m").mkdir()
    for name in ("a", "b", "m/a_stabilized", "m/b_stabilized"):
        (tmp_path / f"{name}.mp4").touch()
    assert {job.clip: job.out.stem for job in find_jobs(tmp_path)} == {"a": "a_stabilized", "b": "b_stabilized"}


def test_methods_with_different_spans_have_no_winner():
    assert not paper_table([*OUTCOMES[:2], *(with_note(one, "cut", "span") for one in OUTCOMES[2:])], "robust").best


def test_one_clip_has_no_significant_winner():
    assert not any(table(OUTCOMES[1::2], "robust").best for table in (terminal_table, paper_table))


def test_a_retimed_result_does_not_change_the_row_of_the_input():
    fast = with_note(outcome("z", "run", 0.5, 1.0), "fast", "retimed")
    fast.judgement["scores"]["shake"]["input"] = 5.0
    for scored in ([*OUTCOMES, fast], [fast, *OUTCOMES]):
        assert terminal_table(scored, "robust").rows[-1] == terminal_table(OUTCOMES, "robust").rows[-1]


def test_the_headline_divides_printed_means_over_the_same_clips():
    scored = []
    for before, after in ((10, 1), (14, 3), (90, None)):
        scores = {"vibration": {"input": before, "value": after}, "shake": {"input": 3, "value": 1}}
        scored.append(replace(OUTCOMES[0], judgement={"scores": scores | {"visible": {"value": 0.82}}}))
    table = reduction_table(scored)
    assert [float(cell) for cell in table.rows[0][1:]] == [12, 2, 3, 1]
    assert headline_text(Change(12, 2), Change(3, 1)) in table.notes[-1] and "0.82" in table.notes[-1]


def test_all_methods_share_one_warning_about_the_protocol(capsys):
    _warn_of_violations([with_note(one, str(ZOOMED_NOTE), "zoomed") for one in OUTCOMES])
    assert capsys.readouterr().err.count("\n") == 1


def test_a_missing_result_is_named_like_the_others_of_its_method(tmp_path):
    for name in ("input/a", "input/b", "m/a_stabilized"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / f"{name}.mp4").write_text("video")
    for jobs in (find_jobs(tmp_path), find_jobs(tmp_path / "input", [tmp_path / "m"])):
        (missing,) = score_dataset(jobs[1:], "robust", tmp_path, processes(1))
        assert f"looked for {tmp_path / 'm' / 'b_stabilized.mp4'}," in missing.error


@pytest.mark.parametrize(("black", "is_shown"), [(0.004, False), (0.25, True)])
def test_the_headline_gives_the_largest_visible_border_of_any_clip(black, is_shown):
    scored = [replace(OUTCOMES[0], judgement={"scores": {"black_max": {"value": one}}}) for one in (0, black, None)]
    headline = reduction_table(scored).notes[-1]
    assert ("black borders" in headline) == ("up to 25 %" in headline) == is_shown


def test_a_note_keeps_its_kind_in_pickles_and_stored_scores(tmp_path):
    notes = "some were skipped", remark("skipped", "any words")
    found = Judgement("robust", VideoInfo(tmp_path, (64, 48), 30, 9, 0.3, 0), None, (), notes)
    stored = json.dumps(pickle.loads(pickle.dumps(found)).as_dict())  # noqa: S301 (our own data)
    assert notes_of_kind(replace(OUTCOMES[0], judgement=json.loads(stored)).notes, "skipped") == ["any words"]


@pytest.mark.parametrize(("areas", "rate", "has_winner"), [((1e-5, 4e-5), "50 %", False), ((0, 0.01), "100 %", True)])
def test_a_difference_below_the_resolution_is_a_tie(areas, rate, has_winner):
    scored = []
    for one in OUTCOMES:
        score = one.judgement["scores"]["shake"] | {"value": areas[one.job.method == "b"], "unit": "share"}
        scored.append(replace(one, judgement={"scores": {"empty": score, "visible": score}}))
    assert duel_table(scored, ["empty"], "robust").rows == (("a", "b", "2", rate),)
    assert bool(paper_table(scored, "robust").best) == has_winner

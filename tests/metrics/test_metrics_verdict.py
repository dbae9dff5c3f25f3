"""The headline and the tables of given scores."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from stabilize.metrics.model import Judgement, Score
from stabilize.metrics.protocols import SCRIPT_NOTES, ZOOMED_NOTE
from stabilize.metrics.robust.uncertainty import INPUT_SWAMPED_NOTE, OUTPUT_SWAMPED_NOTE, with_uncertainty
from stabilize.metrics.scene_scores import _with_input_scores
from stabilize.metrics.tables import comparison_table, headline_table
from stabilize.metrics.verdict import verdict
from stabilize.metrics.video import VideoInfo
from stabilize.notes.gain import NOT_MEASURABLE


def judgement(**shakes: tuple[float, float]) -> Judgement:
    video = VideoInfo(Path("out.mp4"), (640, 360), 30, 150, 5.0, 0)
    scores = [Score(name, out, "%", "lower", before) for name, (out, before) in shakes.items()]
    return Judgement("robust", video, video, (*scores, Score("vibration", 1.44, "px", "lower", 8.76)))


def test_neither_a_subject_nor_a_pan_changes_the_verdict() -> None:
    classed = judgement(shake=(0.5, 1.0), subject=(0.4, 0.4), subject_shake=(1.0, 3.0), shake_without_pans=(0.1, 0.4))
    assert verdict(classed) == verdict(judgement(shake=(0.5, 1.0))) == "vibration 6.1x lower, shake 2.0x lower"
    assert "shake 1.6x higher" in verdict(judgement(shake=(8.0, 5.0), shake_without_pans=(0.1, 0.4)))


@pytest.mark.parametrize(("of_half", "expected"), [(0.24, "shake 4.0x lower"), (0.36, f"shake {NOT_MEASURABLE}")])
def test_a_residual_shake_below_its_uncertainty_gives_no_ratio(of_half, expected):
    found, half = judgement(shake=(0.2, 0.8)), judgement(shake=(of_half, 0.8))
    assert expected in verdict(replace(found, scores=with_uncertainty(found.scores, [half.scores])))


def test_an_input_that_was_measured_alone_keeps_the_reason_for_a_missing_score():
    found = judgement(shake=(0.2, 0.8))
    for note, reason in (("too foggy", "input: too foggy"), (OUTPUT_SWAMPED_NOTE, INPUT_SWAMPED_NOTE)):
        alone = replace(found, scores=(Score("shake", None, "%", "lower", None, note=note),))
        assert verdict(_with_input_scores(found, alone)).endswith(f"; {reason}")


def test_each_ratio_is_that_of_two_printed_numbers() -> None:
    found = judgement(shake=(0.149, 0.951))
    found = replace(found, scores=tuple(replace(one, uncertainty=0.1, input_uncertainty=1.0) for one in found.scores))
    printed = [float(row[2].split()[0]) / float(row[1].split()[0]) for row in headline_table([found]).rows]
    assert [*map(float, re.findall(r"([\d.]+)x", verdict(found)))] == pytest.approx(printed, abs=0.05)


@pytest.mark.parametrize("has_input", [True, False])
@pytest.mark.parametrize("count", [1, 2])
def test_a_missing_score_gives_its_reason_once(count, has_input) -> None:
    found = judgement(shake=(0.5, 1.0))
    missing = tuple(replace(score, value=None, note="too foggy") for score in found.scores[:count])
    found = replace(found, scores=missing + found.scores[count:], ref=found.ref if has_input else None)
    table = headline_table([found], explain=False)
    assert [row[1] for row in table.rows].count(NOT_MEASURABLE) == count and NOT_MEASURABLE in verdict(found)
    assert verdict(found).count("too foggy") == "".join(table.notes).count("too foggy") == 1


@pytest.mark.parametrize("mode", SCRIPT_NOTES)
@pytest.mark.parametrize("explain", [False, True])
def test_the_caveats_of_a_script_are_shown_only_on_request(mode, explain) -> None:
    found = replace(judgement(stability=(0.8, 0.5)), mode=mode, notes=("delayed", ZOOMED_NOTE, *SCRIPT_NOTES[mode]))
    table = headline_table([found], explain=explain)
    notes = "".join(table.notes)
    assert {bool(table.caption), *(note in notes for note in SCRIPT_NOTES[mode])} == {explain}
    assert "delayed" in notes and ZOOMED_NOTE not in notes


def test_videos_with_the_same_file_name_are_told_apart_by_their_folders() -> None:
    one = judgement(shake=(0.5, 1.0))
    ref = replace(one.out, path=Path("/data/clips/a.mp4"))
    files = ("results/klt/run/a.mp4", "results/dis/run/a.mp4", "results/b.mp4")
    table = comparison_table([replace(one, out=replace(ref, path=Path(file)), ref=ref) for file in files])
    assert [*map(Path, table.header[1:4])] == [Path("klt/run/a.mp4"), Path("dis/run/a.mp4"), Path("b.mp4")]


def test_a_comparison_has_the_scores_that_all_have() -> None:
    alone, both = judgement(shake=(0.5, 1.0)), judgement(shake=(0.5, 1.0), subject=(0.4, 0.4))
    for order in ([alone, both], [both, alone]):
        assert [row[0] for row in comparison_table(order).rows] == ["vibration ↓", "residual shake ↓"]

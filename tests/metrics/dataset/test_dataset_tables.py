"""The tables of `score` name their definitions, mark the best values and explain their dashes."""

import csv
import re
from dataclasses import replace

import pytest

from stabilize.metrics.dataset.caveats import INPUT_FIRST_NOTE
from stabilize.metrics.dataset.results import result_texts
from stabilize.metrics.dataset.run import Outcome
from stabilize.metrics.dataset.summary import terminal_table
from stabilize.metrics.judging import judge
from stabilize.metrics.model import VERSION
from stabilize.metrics.modes import MODES
from tests.metrics.dataset.scored_jobs import OUTCOMES, added_notes, outcome


@pytest.mark.parametrize("suffix, bold", [("md", r"\*\*(.+?)\*\*"), ("tex", r"\\textbf\{(.+?)\}")])
def test_the_best_method_is_bold_in_each_direction_and_the_input_never(suffix, bold):
    texts = result_texts(OUTCOMES, "robust")
    assert re.findall(bold, texts[f"robust_summary.{suffix}"]) == [
        "0.700",  # stability: b in walk
        *("0.100", "1.000"),  # shake: a in walk; b in run. Over both clips, neither difference is significant.
    ]
    per_clip = ["0.10", "1.00", "0.7000"]
    assert re.findall(bold, texts[f"robust.{suffix}"]) == [*per_clip, *per_clip]
    assert not any("*" in text for name, text in texts.items() if name.endswith(".csv"))


def test_the_terminal_marks_the_best_of_each_category_but_not_a_lone_method():
    table = terminal_table(OUTCOMES, "robust")
    marked = [table.rows[row][column] for row, column in sorted(table.best)]
    assert marked == ["1.000", "0.100", "0.700"]
    assert not terminal_table(OUTCOMES[:2], "robust").best


@pytest.mark.parametrize(
    ("gains", "uncertainty", "is_marked"),
    [
        ((0.02, 0.03, 0.025, 0.02), 0.005, True),
        ((0.02, 0.03, 0.025, 0.02), 0.05, False),
        ((0.3, 0, -0.02, 0), 0, False),
    ],
    ids=["consistent", "within the uncertainty", "one clip decides"],
)
def test_a_winner_needs_a_paired_comparison(gains, uncertainty, is_marked):
    scored = []
    for clip, (level, gain) in enumerate(zip((0.2, 0.4, 0.6, 0.8), gains, strict=True)):
        for method, stability in (("a", level), ("b", level + gain)):
            one = outcome(method, "", stability, 1.0)
            one.judgement["scores"]["stability"]["uncertainty"] = uncertainty
            scored.append(replace(one, job=replace(one.job, clip=str(clip))))
    assert terminal_table(scored, "robust").best == ({(1, 2)} if is_marked else set())


def test_a_note_says_when_a_formula_of_a_paper_prefers_the_input():
    assert INPUT_FIRST_NOTE in terminal_table(OUTCOMES, "dvs").notes
    assert INPUT_FIRST_NOTE not in terminal_table([outcome("a", "run", 0.995, 1.0)], "dvs").notes


def test_the_caption_warns_of_means_over_different_clips():
    failed = [*OUTCOMES[:3], Outcome(OUTCOMES[3].job, None, "broken")]
    assert "same clips" in terminal_table(failed, "robust").caption
    assert "same clips" not in terminal_table(OUTCOMES, "robust").caption


def test_the_summaries_count_clips_of_which_many_frames_were_not_measured():
    assert added_notes([*OUTCOMES[:3], outcome("b", "walk", 0.7, 0.3, failures=2)]) == []
    (note,) = added_notes([*OUTCOMES[:3], outcome("b", "walk", 0.7, 0.3, failures=3)])
    assert "b 1/2" in note and "a 0/2" not in note


def test_the_summaries_say_if_one_clip_decides_the_best_mean():
    def scored(**shakes):
        return [outcome(method, str(n), 0.9, one) for method, own in shakes.items() for n, one in enumerate(own)]

    assert added_notes(scored(a=(0.1, 0.1, 7.5), b=(0.9, 0.7, 7.0))) == []
    assert added_notes(scored(a=(0.5, 0.1, 0.1), b=(0.4,))) == []  # one clip in common shows nothing
    skewed = scored(a=(0.1, 0.1, 11.0), b=(0.9, 0.7, 7.0))
    (note,) = added_notes(skewed)
    assert "shake" in note and "a is better on 2 of 3 clips" in note
    unranked = [
        replace(one, judgement=one.judgement | {"says": ["any words"], "note_kinds": ["zoomed"]}) for one in skewed
    ]
    assert note not in terminal_table(unranked, "robust").notes


@pytest.mark.parametrize("mode", MODES)
def test_every_table_names_its_mode_and_version_and_has_its_own_label(mode):
    texts, named = result_texts(OUTCOMES, mode), f"mode {mode}, stabilize metrics version {VERSION}"
    latex = texts[f"{mode}.tex"] + texts[f"{mode}_summary.tex"]
    captions = dict(re.findall(r"\\caption\{(.*)\}\n\\label\{(.*)\}", latex))
    assert len(set(captions.values())) == latex.count(r"\begin{table}") == 5
    shown = *captions, texts[f"{mode}.md"], texts[f"{mode}_summary.md"], terminal_table(OUTCOMES, mode).caption
    assert all(named in text for text in shown)
    for text in (text for name, text in texts.items() if name.endswith(".csv")):
        assert {(row["mode"], row["metrics_version"]) for row in csv.DictReader(text.splitlines())} == {(mode, VERSION)}


@pytest.mark.slow
@pytest.mark.parametrize("mode, reason", [("robust", "too short"), ("nndvs", "too few frames")])
@pytest.mark.ci_cases("nndvs-too few frames")
def test_the_dashes_of_a_short_clip_have_a_reason(mode, reason, walk_before):
    found = [Outcome(OUTCOMES[0].job, judge(walk_before, walk_before, mode).as_dict())]
    texts = result_texts(found, mode)
    assert reason in " ".join(terminal_table(found, mode).notes)
    assert all(reason in texts[f"{mode}{name}"] for name in ("_summary.md", "_summary.tex", ".md", "_clips.csv"))

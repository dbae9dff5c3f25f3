"""How far `stabilize metrics` can be trusted: against ground truth, over encodings, and beside `run`'s prediction."""

import math
from pathlib import Path

import numpy as np

import stabilize
from stabilize.metrics import Judgement, judge
from stabilize.metrics.robust.judge import motion
from stabilize.metrics.robust.tracking import Track
from stabilize.reporting.headline import shake_change, vibration_change

from ..judge import LONG_SIDE
from ..study import TEXT, Results, Study, range_table, table
from .corpus.clips import cut_of
from .metrics_truth import CASES, write_case

# The parameters of the estimator and of the prediction were chosen on other clips.
_REAL_CLIPS = """
    airshow bedroom belfry bowling brickpath cat courtyard deer drawers dune dusk hallway hillpan housetour
    noticeboards robotrocks sculpture snowmobile sofa toydrone
    bigcat camcorder cutlery endoscope firetruck flamingos gig lawn palawan pothole roadside zoomout
"""
REAL_CLIPS, REAL_DURATION_S, CRFS = _REAL_CLIPS.split(), 5, (12, 18)
STABILITY_STEP, PREDICTION_FACTOR = 0.015, 1.3  # smaller differences count as agreement
TO_PX = {"vibration": LONG_SIDE / 1920, "shake": LONG_SIDE / 100}


def measure(name: str, folder: Path) -> object:
    """Measure a generated or a real clip."""
    return _against_truth(name, folder) if name in CASES else _over_encodings(name, folder)


def _against_truth(name: str, folder: Path) -> dict[str, list[float | None]]:
    """Return the true and the measured vibration, and then shake, of the input and the output, in px at 640."""
    source, output = folder / "input.mp4", folder / "output.mp4"
    true_steps = write_case(CASES[name], source, output)
    found, results = judge(output, source), {}
    for video, field, steps in zip(("input", "output"), ("input", "value"), true_steps, strict=True):
        true = motion(Track(list(found.frames["t_s"]), list(steps)), found.out.size)
        assert true is not None
        vibration, shake = ((value := getattr(found[key], field)) and value * TO_PX[key] for key in TO_PX)
        results[video] = [LONG_SIDE * true.vibration.rms(1, 12), vibration, LONG_SIDE * true.departure.shift, shake]
    return results


def _over_encodings(name: str, folder: Path) -> dict[str, object]:
    source, found = cut_of(name), []
    for crf in CRFS:
        output = folder / f"{crf}.mp4"
        report = stabilize.stabilize_video(source, output, end=REAL_DURATION_S, crf=crf, encoder_preset="veryfast")
        found.append(judge(output, source))
    return {
        "stability": [one["stability"].value for one in found],
        "uncertainty": [one["stability"].uncertainty for one in found],
        "predictions": _predictions(report, found[-1]),
    }


def _predictions(report: stabilize.Report, found: Judgement) -> list[tuple[float, bool]]:
    """Return each predicted reduction over the measured one, and whether it was given as a lower bound."""
    pairs = (vibration_change(report), found["vibration"]), (shake_change(report), found["shake"])
    return [
        (change.before / change.after * score.value / score.input, change.is_bound)
        for change, score in pairs
        if not report.shake_unknown and change.before and change.after and score.value and score.input
    ]


def truth_table(results: Results) -> str:
    """Summarise the errors on the generated clips, and name the clip with the largest one."""
    titles = (f"{video} {key}" for video in ("input", "output") for key in TO_PX)
    rows, largest = [], {}
    for name in filter(results.__contains__, CASES):
        pairs = np.array([results[name]["input"], results[name]["output"]], float).reshape(-1, 2)
        errors = pairs[:, 1] - pairs[:, 0]
        rows.append([*errors, pairs[0, 0], pairs[2, 0]])
        largest[name] = np.nan_to_num(np.abs(errors), nan=np.inf).max()
    columns = [*(f"error of {title}" for title in titles), "true input vibration", "true output vibration"]
    worst = max(largest, key=largest.__getitem__, default="none")
    return range_table({f"{title} (px)": 2 for title in columns}, rows) + f"\n\nThe least accurate case is *{worst}*."


def real_table(results: Results) -> str:
    """Count the real clips on which the scores repeat, and on which `run` predicted them."""
    clips = [results[name] for name in REAL_CLIPS if name in results]
    measured = [clip for clip in clips if None not in clip["stability"]]
    varying = [clip for clip in measured if np.ptp(clip["stability"]) > STABILITY_STEP]
    covered = [clip for clip in varying if np.ptp(clip["stability"]) <= max(clip["uncertainty"])]
    predictions = [clip["predictions"] for clip in clips if clip["predictions"]]
    right = [both for both in predictions if all(_is_right(*one) for one in both)]
    rows: list[list[str | float]] = [
        ["stability is measurable", len(measured), len(clips)],
        [f"it varies by at most {STABILITY_STEP}", len(measured) - len(varying), len(measured)],
        ["its uncertainty covers a larger variation", len(covered), len(varying)],
        [
            f"both ratios of `run` are within a factor of {PREDICTION_FACTOR}, or true bounds",
            len(right),
            len(predictions),
        ],
    ]
    return table({"result": TEXT, "clips": 0, "out of": 0}, rows)


def _is_right(relative: float, is_bound: bool) -> bool:
    return relative <= 1 if is_bound else abs(math.log(relative)) <= math.log(PREDICTION_FACTOR)


STUDY = Study([*CASES, *REAL_CLIPS], measure, {"metrics-truth": truth_table, "metrics-real": real_table})

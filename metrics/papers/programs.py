"""The published programs as modes: their figures under common names, and their quirks."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

import numpy as np

from stabilize.metrics.model import Judgement, Score, Series, finite
from stabilize.metrics.papers import figures
from stabilize.metrics.papers.alignment import TILES_SKIPPED_FRAMES, Alignments, align
from stabilize.metrics.papers.framing import protocol_notes, retained_area
from stabilize.metrics.papers.signal import LENGTH_MIN, Stability, accumulate, stability, stability_caveat
from stabilize.metrics.papers.swap import published_swap_notes
from stabilize.metrics.parallel import Work
from stabilize.metrics.protocols import SCRIPT_NOTES
from stabilize.metrics.video import FramePairs, Size, VideoInfo

DVS_SIZE = (640, 480)


@dataclass(frozen=True)
class Program:
    """One published program."""

    size: Size | None
    """Size that both videos are resized to; None: their own."""
    angle: str
    """Angle of its rotation stability: "scales" or "roll"."""
    tiles: bool
    """Whether it correlates tiles."""
    figures: Callable[[Alignments], tuple[list[Score], dict[str, Series]]]
    """Its scores from B, and values per frame."""
    notes: tuple[str, ...]
    """Description and quirks, for the report."""


def track_program(mode: str, pairs: FramePairs, work: Work) -> Alignments:
    """Match pairs of gray frames at their own size, as one of the `PROGRAMS` does."""
    return align(pairs, size=PROGRAMS[mode].size, tiles=PROGRAMS[mode].tiles, work=work)


def score_program(mode: str, alignments: Alignments, out: VideoInfo, ref: VideoInfo) -> Judgement:
    """Return the scores of one of the `PROGRAMS`. B maps input to output."""
    program = PROGRAMS[mode]
    scores, columns = program.figures(alignments)
    scores += stability_scores(
        stability(accumulate(alignments.T_next_prev), program.angle),
        stability(accumulate(alignments.T_in), program.angle),
        failures=alignments.failed_T,
        total=max(alignments.frames - 1, 0),
        caveat=stability_caveat(alignments.T_next_prev, program.size or out.size),
    )
    frames = {"t_s": np.array(alignments.t_s), **columns}
    sizes = program.size or out.size, program.size or ref.size
    swapped = published_swap_notes(alignments.measured_B, alignments.T_next_prev, alignments.T_in, *sizes)
    scores.append(share_score("visible", retained_area(alignments.measured_B, *sizes), alignments))
    violated = protocol_notes(mode, alignments.measured_B, alignments.black_borders, *sizes)
    return Judgement(mode, out, ref, tuple(scores), swapped + violated + sway_notes(scores) + program.notes, frames)


def stability_scores(
    of_out: Stability, of_in: Stability, *, failures: int, total: int, caveat: str = ""
) -> list[Score]:
    """Return the three stability scores, with the `caveat` as their note, or the reason why the script prints NaN."""
    reason = "undefined for a perfectly still camera (0/0); the original script prints NaN"
    if total < LENGTH_MIN:
        reason = f"too few frames: the spectrum needs {LENGTH_MIN + 1}"
    elif failures == total:
        reason = "no two consecutive frames could be matched"
    return [
        Score(name, value, "share", "higher", input_value, failures, total, caveat if value is not None else reason)
        for name, value, input_value in (
            ("stability", of_out.mean, of_in.mean),
            ("stability_translation", of_out.translation, of_in.translation),
            ("stability_rotation", of_out.rotation, of_in.rotation),
        )
    ]


def sway_notes(scores: Iterable[Score]) -> tuple[str, ...]:
    """Explain a stability that is lower than the input's, which need not mean that the output shakes more."""
    stability = next(score for score in scores if score.name == "stability")
    is_lower = stability.value is not None and stability.input is not None and stability.value < stability.input
    text = (
        "this stability rewards slow sway, so an output that has removed it can score below its input; "
        "the mode robust measures the shake itself"
    )
    return (text,) * is_lower


def share_score(name: str, value: float | None, alignments: Alignments, note: str = "") -> Score:
    """A figure of B. For the input against itself it is 1 by definition."""
    value = finite(value)
    note = note if value is not None else "no frame could be matched with the input"
    return Score(name, value, "share", "higher", 1.0, alignments.failed_B, alignments.frames, note)


def mean_and_min(values: Series) -> tuple[float | None, float | None]:
    """Mean and minimum, None for an empty array."""
    return (float(values.mean()), float(values.min())) if values.size else (None, None)


def _difrint(alignments: Alignments) -> tuple[list[Score], dict[str, Series]]:
    crop = np.array([figures.crop_scale(B) for B in alignments.B_out_in])
    return _difrint_scores(alignments, crop), {"cropping": crop}


def _difrint_v0(alignments: Alignments) -> tuple[list[Score], dict[str, Series]]:
    scale = np.array([figures.crop_v0(B) for B in alignments.B_out_in])
    # The program inverts its whole list at every frame and appends the new scale unchanged: exponents alternate.
    exponent = (-1.0) ** np.arange(len(scale))[::-1]
    crop = scale**exponent
    scores = _difrint_scores(alignments, crop[np.isfinite(crop)])
    corrected = 1 / scale[np.isfinite(scale)]
    mean, low = mean_and_min(corrected)
    scores += [
        share_score("cropping_intended", _at_most_1(mean), alignments, "1/sqrt(m00 m11) of every frame, as intended"),
        share_score("cropping_intended_min", _at_most_1(low), alignments),
    ]
    return scores, {"cropping": crop}


def _at_most_1(value: float | None) -> float | None:
    return None if value is None else min(value, 1.0)


def _difrint_scores(alignments: Alignments, crop: Series) -> list[Score]:
    mean, low = mean_and_min(crop)
    ratios = np.array([figures.eigen_ratio(B) for B in alignments.B_out_in])
    # numpy orders complex numbers by their real part, so a rotated frame can hide a worse one; kept as printed.
    distortion = float(np.abs(np.min(ratios))) if ratios.size else None
    return [
        share_score("cropping", _at_most_1(mean), alignments),
        share_score("cropping_min", _at_most_1(low), alignments),
        share_score("distortion", distortion, alignments),
    ]


def _dvs(alignments: Alignments) -> tuple[list[Score], dict[str, Series]]:
    ratios = np.abs(np.array([figures.eigen_ratio(B) for B in alignments.B_out_in]))
    kept = ratios[(ratios >= 0.5) & (ratios <= 1)]
    views = np.array([figures.field_of_view(B, DVS_SIZE) for B in alignments.measured_B]).reshape(-1, 2)
    width, height = (figures.without_lowest(list(views[:, axis])) for axis in (0, 1))
    mean, low = mean_and_min(kept)
    scores = [share_score("distortion", mean, alignments), share_score("distortion_min", low, alignments)]
    scores += _dvs_views(alignments, width, height)
    tiles = alignments.tiles
    mean_tile, low_tile = (tiles.total / tiles.count, tiles.lowest) if tiles.count else (None, None)
    for name, value in (("correlation", mean_tile), ("correlation_min", low_tile)):
        scores.append(share_score(name, value, alignments))
        if 0 < tiles.frames <= TILES_SKIPPED_FRAMES:
            note = f"too few frames: the DVS script skips the first {TILES_SKIPPED_FRAMES}"
            scores[-1] = replace(scores[-1], note=note)
    return scores, {"eigen_ratio": ratios}


def _dvs_views(alignments: Alignments, width: Series, height: Series) -> list[Score]:
    if not (width.size and height.size):
        note = "too few frames: the DVS script discards the five lowest values"
        names = "field_of_view", "field_of_view_min"
        return [replace(share_score(name, None, alignments), note=note) for name in names]
    return [
        share_score("field_of_view", float(width.mean() + height.mean()) / 2, alignments),
        share_score("field_of_view_min", float(min(width.min(), height.min())), alignments),
    ]


PROGRAMS = {
    "difrint-v0": Program(None, "scales", False, _difrint_v0, SCRIPT_NOTES["difrint-v0"]),
    "difrint": Program(None, "roll", False, _difrint, SCRIPT_NOTES["difrint"]),
    "dvs": Program(DVS_SIZE, "scales", True, _dvs, SCRIPT_NOTES["dvs"]),
}

"""The mode `robust`: from one pass over the frames to scores."""

from dataclasses import replace
from itertools import repeat

import numpy as np

from stabilize.metrics.model import Judgement, Score
from stabilize.metrics.parallel import Work
from stabilize.metrics.robust import path
from stabilize.metrics.robust.camera_scores import REPORT_LONG_SIDE_PX, Motion, camera_motions, camera_scores, motion
from stabilize.metrics.robust.detail_scores import detail_scores
from stabilize.metrics.robust.finish import finish_notes
from stabilize.metrics.robust.layers import SUPPORT_MIN, competing_ranges, layer_notes
from stabilize.metrics.robust.measure import Measured, Overlays, measure
from stabilize.metrics.robust.overlap_scores import overlap_scores
from stabilize.metrics.robust.tracking import Track
from stabilize.metrics.robust.uncertainty import with_uncertainty
from stabilize.metrics.swap import swap_notes
from stabilize.metrics.video import FramePairs, VideoInfo
from stabilize.notes.note import UNTYPED, remark

__all__ = ["judge_robust", "motion", "score_robust"]

FILLED_MIN = 0.02  # mean fraction of the output outside its input frame; less may be the error of a mesh warp
STABILITY_RESOLUTION = 0.015  # a smaller effect of the timestamps gets no note


def judge_robust(
    pairs: FramePairs,
    out: VideoInfo,
    ref: VideoInfo | None,
    overlays: Overlays = (None, None),
    work: Work | None = None,
    *,
    untracked: Overlays = (None, None),
    main_only: bool = False,
) -> Judgement:
    """Score the output alone, or against its input if `ref` is given. `pairs` are at analysis size.

    `main_only` leaves out rest, travel, mean zoom speed, the subject, wobble, ITF, sharpness and its pulse.
    It changes no value.
    """
    measured = measure(pairs, out, ref, overlays, work, untracked=untracked, main_only=main_only)
    return score_robust(measured, out, ref, main_only=main_only)


def score_robust(measured: Measured, out: VideoInfo, ref: VideoInfo | None, *, main_only: bool = False) -> Judgement:
    """Compute all scores from the results of `measure`. `ref` is None for an output alone."""
    out_motion, ref_motion = camera_motions(measured, out, ref)
    ref_halves = measured.ref.halves or repeat(measured.ref)  # empty without an input
    halves = (Measured(*tracks, measured.overlap) for tracks in zip(measured.out.halves, ref_halves, strict=False))
    of_halves = [camera_scores(half, camera_motions(half, out, ref), out, ref) for half in halves]
    scores = with_uncertainty(camera_scores(measured, (out_motion, ref_motion), out, ref), of_halves)
    details = Judgement("robust", out, ref, ()) if main_only else detail_scores(measured, out, ref)
    scores += details.scores
    if ref is not None:
        scores += (score for score in overlap_scores(measured.overlap) if not main_only or score.name != "sharpness")
    scores.sort(key=lambda score: score.name == "swim")  # last, so that the released scores keep their positions
    extra = dict(details.extra)
    for name, known in (("out", out_motion), ("in", ref_motion)):
        if known is not None:
            spectrum = known.vibration.spectrum() * REPORT_LONG_SIDE_PX
            extra |= {f"hz_{name}": known.vibration.windows.hz, f"spectrum_{name}": spectrum}
    notes = (
        _swap_notes(scores)
        + _filled_notes(scores)
        + _notes(measured, out_motion, out)
        + finish_notes(measured.overlap.finishes)
    )
    notes += details.notes
    notes += layer_notes({"output": _unsupported(measured.out), "input": _unsupported(measured.ref)})
    columns = {"t_s": np.array(measured.out.t_s)} | details.frames
    return Judgement("robust", out, ref, tuple(scores), notes, columns, extra)


def _swap_notes(scores: list[Score]) -> tuple[str, ...]:
    by_name = {score.name: score for score in scores}
    if "visible" not in by_name:
        return ()
    # Both are the area that the videos share: as a fraction of the input, and of the output.
    of_input, of_output = by_name["visible"].value or 0, 1 - (by_name["empty"].value or 0)
    shake = by_name["shake" if by_name["shake"].value is not None else "worst_jerk"]  # a short clip has only jerk
    return swap_notes(of_input / of_output if of_output else None, shake.value, shake.input)


def _filled_notes(scores: list[Score]) -> tuple[str, ...]:
    """Explain the cropping ratio of a video with filled borders, which looks uncropped."""
    values = {score.name: score.value or 0 for score in scores}
    if values.get("empty", 0) < FILLED_MIN or values["black_max"] > values["empty"] / 2:
        return ()
    percent = 100 * values["empty"]
    return (f"{percent:.0f} % of the output lies outside its input frame; the cropping ratio leaves out such a border",)


def _unsupported(track: Track) -> list[tuple[float, float]]:
    return competing_ranges(np.array(track.t_s), np.array(track.support) < SUPPORT_MIN)


def _notes(measured: Measured, out_motion: Motion | None, out: VideoInfo) -> tuple[str, ...]:
    notes: list[str] = []
    if out_motion is not None and out_motion.vibration.windows.short:
        seconds = 1 / out_motion.vibration.windows.hz[1]
        notes.append(
            f"the longest tracked part is shorter than {path.WINDOW_S:g} s: stability was measured in windows of "
            f"{seconds:.2f} s, at a lower frequency resolution"
        )
    if out_motion is not None:
        t_s = measured.out.t_s
        even = motion(replace(measured.out, t_s=list(np.linspace(t_s[0], t_s[-1], len(t_s)))), out.size, measured.ref)
        stability = even.vibration.stability() if even else 0
        if stability > out_motion.vibration.stability() + STABILITY_RESOLUTION:
            notes.append(f"the timestamps are uneven: with evenly spaced ones, stability would be {stability:.2f}")
    if 0 < out.fps < 2 * path.TOP_HZ - 0.1:
        notes.append(f"at {out.fps:.3g} fps, vibration above {out.fps / 2:.3g} Hz cannot be measured")
    for name, track in (("output", measured.out), ("input", measured.ref)):
        if track.failures:
            notes.append(
                remark(
                    UNTYPED, f"motion of {track.failures} of {len(track.step)} frame pairs could not be measured", name
                )
            )
    if measured.overlap.unmatched:
        notes.append(
            f"{measured.overlap.unmatched} of {len(measured.overlap.visible)} output frames had no input frame with a "
            "matching timestamp"
        )
    unaligned = measured.overlap.failures - measured.overlap.unmatched
    if unaligned:
        notes.append(
            f"{unaligned} of {len(measured.overlap.visible)} output frames could not be aligned with the input"
        )
    return tuple(notes)

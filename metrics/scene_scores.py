"""Give the modes `robust` and `flow` the part of each video that shows the scene, and all frames of the input."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import astuple, replace
from functools import partial
from itertools import takewhile

import numpy as np

from stabilize.metrics.compat.accumulated_flow import judge_flow
from stabilize.metrics.footage import Footage
from stabilize.metrics.model import Judgement, Score, Timing
from stabilize.metrics.notes import kind_of
from stabilize.metrics.parallel import Work
from stabilize.metrics.robust.regions import Region, output_region, own_region
from stabilize.metrics.robust.selection import Selection
from stabilize.metrics.robust.uncertainty import INPUT_SWAMPED_NOTE
from stabilize.metrics.scene import Bars, Mask
from stabilize.metrics.video import (
    FramePairs,
    GrayFrame,
    VideoInfo,
    pairing_tolerance_s,
)

LOWER_RATE_MAX = 0.99  # of the input's frame rate; an output below it skips input frames
JOINT_SCORES = frozenset({"shake_without_pans"})  # the input's value depends on the output by definition
SceneJudge = Callable[[FramePairs, Footage, Footage | None, Timing, Work], Judgement]


def judge_scene(
    pairs: FramePairs,
    output: Footage,
    source: Footage | None,
    timing: Timing,
    work: Work,
    *,
    selection: Selection | None,
    main_only: bool = False,
) -> Judgement:
    """Compute the scores of the mode `robust` from pairs of whole frames at analysis size."""
    from stabilize.metrics.robust.judge import judge_robust

    after, before = _regions(output, source, timing)
    pairs = ((_active_area(out, after.bars), ref and _active_area(ref, before.bars)) for out, ref in pairs)
    overlays = after.overlays, before.overlays
    untracked = _untracked(selection, output, after), _untracked(selection, source, before)
    out_info, ref_info = _inside(output, after.bars), _inside(source, before.bars) if source else None
    out_info = replace(out_info, fps=ref_info.fps) if ref_info and timing.by_index else out_info
    found = judge_robust(pairs, out_info, ref_info, overlays, work, untracked=untracked, main_only=main_only)
    if source and timing.speed == 1 and not timing.by_index and 0 < output.info.fps < LOWER_RATE_MAX * source.info.fps:
        judge = partial(judge_scene, selection=selection, main_only=main_only)
        found = _with_input_scores(found, _judge_input(judge, source, output.info, timing, work))
    bars = {"bars_out": np.array(astuple(after.bars)), "bars_in": np.array(astuple(before.bars))} if source else {}
    return replace(found, notes=found.notes + before.notes("input") + after.notes("output"), extra=found.extra | bars)


def judge_scene_flow(
    pairs: FramePairs, output: Footage, source: Footage | None, timing: Timing, work: Work
) -> Judgement:
    """Compute the accumulated flow inside the black bars, per frame interval of the input."""
    after, before = (replace(region, overlays=None) for region in _regions(output, source, timing))
    pairs = ((_active_area(out, after.bars), ref and _active_area(ref, before.bars)) for out, ref in pairs)
    rate_ratio = 1.0
    if source and source.info.fps and output.info.fps and not timing.by_index:
        rate_ratio = output.info.fps / (timing.speed * source.info.fps)
    if source is None or LOWER_RATE_MAX <= rate_ratio <= 1 / LOWER_RATE_MAX:
        found = judge_flow(pairs, output.info, source.info if source else None, work)
    else:  # the pairs skip or repeat input frames
        found = judge_flow(((out, None) for out, _ in pairs), output.info, source.info, work, rate_ratio)
        alone = _judge_input(judge_scene_flow, source, output.info, timing, work)
        found = _with_input_scores(found, alone)
        if len(input_s := alone.frames["t_s"]):
            shown_s = timing.offset_s + timing.speed * found.frames["t_s"]
            found.frames["flow_in_percent"] = np.interp(shown_s, input_s, alone.frames["flow_out_percent"])
    return replace(found, notes=found.notes + before.notes("input") + after.notes("output"))


def _regions(output: Footage, source: Footage | None, timing: Timing) -> tuple[Region, Region]:
    """Return the measured regions of the output and of the input."""
    if source is None:
        return own_region(output), Region(Bars(), None)
    return output_region(output, source, timing), own_region(source)


def _judge_input(judge: SceneJudge, source: Footage, out: VideoInfo, timing: Timing, work: Work) -> Judgement:
    """Measure the input alone over the time span of an output, including the frames that a lower rate skips."""
    start_s = timing.offset_s - pairing_tolerance_s(source.info)
    end_s = timing.offset_s + timing.speed * ((out.duration_s or math.inf) + 0.5 / out.fps)
    frames = takewhile(lambda frame: frame.t_s < end_s, source.frames(keep=False))
    return judge(((frame, None) for frame in frames if frame.t_s >= start_s), source, None, Timing(), work)


def _with_input_scores(found: Judgement, of_input: Judgement) -> Judgement:
    """Return a judgement with the input's values from a measurement of the input alone."""
    own = {score.name: score for score in of_input.scores if score.name not in JOINT_SCORES}
    scores = (_with_input(score, own[score.name]) if score.name in own else score for score in found.scores)
    return replace(found, scores=tuple(scores))


def _with_input(score: Score, alone: Score) -> Score:
    """Replace the input's value of a score, and the reason why it has none."""
    note = "" if kind_of(score.note) == "input_swamped" else score.note
    if alone.value is None and alone.note and score.value is not None:
        is_swamped = kind_of(alone.note) == "output_swamped"  # a video that is measured alone counts as an output
        note = INPUT_SWAMPED_NOTE if is_swamped else f"input: {alone.note}"
    return replace(score, input=alone.value, input_uncertainty=alone.uncertainty, note=note)


def _untracked(selection: Selection | None, video: Footage | None, region: Region) -> Mask | None:
    return selection.untracked(video.info.size, region) if selection and video else None


def _active_area(frame: GrayFrame, bars: Bars) -> GrayFrame:
    return replace(frame, gray=bars.remove(frame.gray))


def _inside(video: Footage, bars: Bars) -> VideoInfo:
    return replace(video.info, size=bars.inner_size(video.info.size))

"""Give the modes `robust` and `flow` the part of each video that shows the scene, and all frames of the input."""

import math
from dataclasses import astuple, dataclass, replace
from itertools import takewhile

import numpy as np

from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.paired import Paired
from stabilize.metrics.inputs.scene import Bars, Mask
from stabilize.metrics.model import Judgement, Score, Series, Timing
from stabilize.metrics.papers.accumulated_flow import flow_ratio, score_flow, track_flow
from stabilize.metrics.parallel import Work
from stabilize.metrics.robust.judge import score_robust
from stabilize.metrics.robust.measure import Measured, measure
from stabilize.metrics.robust.regions import Region, output_region, own_region
from stabilize.metrics.robust.selection import Selection
from stabilize.metrics.robust.uncertainty import INPUT_SWAMPED_NOTE
from stabilize.metrics.video import (
    FramePairs,
    GrayFrame,
    VideoInfo,
    pairing_tolerance_s,
)
from stabilize.notes.note import kind_of

LOWER_RATE_MAX = 0.99  # of the input's frame rate; an output below it skips input frames
JOINT_SCORES = frozenset({"shake_without_pans"})  # the input's value depends on the output by definition


@dataclass(frozen=True)
class SceneTracks[Tracks]:
    """What a mode has tracked in the part of each video that shows the scene."""

    tracks: Tracks
    of_output: Region
    of_input: Region
    input_alone: Judgement | None = None
    """The scores of all input frames, if the pairs skip or repeat some."""

    @property
    def notes(self) -> tuple[str, ...]:
        """What was excluded."""
        return self.of_input.notes("input") + self.of_output.notes("output")


def track_scene(paired: Paired, work: Work) -> SceneTracks[Measured]:
    """Make the pass of the mode `robust` over pairs of whole frames at analysis size."""
    output, source, timing = paired.output, paired.source, paired.timing
    after, before = _regions(output, source, timing)
    untracked = _untracked(paired.selection, output, after), _untracked(paired.selection, source, before)
    pairs, infos = _active_areas(paired.pairs, after, before), _inner_infos(paired, after, before)
    overlays = after.overlays, before.overlays
    measured = measure(pairs, *infos, overlays, work, untracked=untracked, main_only=paired.main_only)
    if source and timing.speed == 1 and not timing.by_index and 0 < output.info.fps < LOWER_RATE_MAX * source.info.fps:
        alone = _input_alone(paired)
        return SceneTracks(measured, after, before, score_scene(track_scene(alone, work), alone))
    return SceneTracks(measured, after, before)


def score_scene(scene: SceneTracks[Measured], paired: Paired) -> Judgement:
    """Compute the scores of the mode `robust`."""
    after, before = scene.of_output, scene.of_input
    found = score_robust(scene.tracks, *_inner_infos(paired, after, before), main_only=paired.main_only)
    if scene.input_alone is not None:
        found = _with_input_scores(found, scene.input_alone)
    bars = {"bars_out": np.array(astuple(after.bars)), "bars_in": np.array(astuple(before.bars))}
    return replace(found, notes=found.notes + scene.notes, extra=found.extra | (bars if paired.source else {}))


def track_scene_flow(paired: Paired, work: Work) -> SceneTracks[Series]:
    """Measure the optical flow inside the black bars."""
    after, before = (replace(region, overlays=None) for region in _regions(paired.output, paired.source, paired.timing))
    pairs = _active_areas(paired.pairs, after, before)
    if _rate_ratio(paired) == 1:
        return SceneTracks(track_flow(pairs, work), after, before)
    rows, alone = track_flow(((out, None) for out, _ in pairs), work), _input_alone(paired)
    return SceneTracks(rows, after, before, score_scene_flow(track_scene_flow(alone, work), alone))


def score_scene_flow(scene: SceneTracks[Series], paired: Paired) -> Judgement:
    """Compute the accumulated flow per frame interval of the input, and its ratio to the input's."""
    source, timing = paired.source, paired.timing
    found = score_flow(scene.tracks, paired.output.info, source.info if source else None, _rate_ratio(paired))
    if (alone := scene.input_alone) is not None:
        found = _with_input_scores(found, alone)
        if len(input_s := alone.frames["t_s"]):
            shown_s = timing.offset_s + timing.speed * found.frames["t_s"]
            found.frames["flow_in_percent"] = np.interp(shown_s, input_s, alone.frames["flow_out_percent"])
    ratio = (flow_ratio(found["accumulated_flow"]),) if source else ()
    return replace(found, scores=found.scores + ratio, notes=found.notes + scene.notes)


def _rate_ratio(paired: Paired) -> float:
    """Return the number of output frames per input frame; exactly 1 unless the pairs skip or repeat input frames."""
    output, source, timing = paired.output, paired.source, paired.timing
    if not (source and source.info.fps and output.info.fps) or timing.by_index:
        return 1.0
    ratio = output.info.fps / (timing.speed * source.info.fps)
    return 1.0 if LOWER_RATE_MAX <= ratio <= 1 / LOWER_RATE_MAX else ratio


def _regions(output: Footage, source: Footage | None, timing: Timing) -> tuple[Region, Region]:
    """Return the measured regions of the output and of the input."""
    if source is None:
        return own_region(output), Region(Bars(), None)
    return output_region(output, source, timing), own_region(source)


def _input_alone(paired: Paired) -> Paired:
    """Return the input as a video of its own, over the output's time span, with the frames that a lower rate skips."""
    source, out, timing = paired.source, paired.output.info, paired.timing
    assert source is not None
    start_s = timing.offset_s - pairing_tolerance_s(source.info)
    end_s = timing.offset_s + timing.speed * ((out.duration_s or math.inf) + 0.5 / out.fps)
    frames = takewhile(lambda frame: frame.t_s < end_s, source.frames(keep=False))
    pairs = ((frame, None) for frame in frames if frame.t_s >= start_s)
    return Paired(source, None, source.info, None, pairs, Timing(), paired.selection, paired.main_only)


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


def _active_areas(pairs: FramePairs, of_output: Region, of_input: Region) -> FramePairs:
    def inside(frame: GrayFrame, region: Region) -> GrayFrame:
        return replace(frame, gray=region.bars.remove(frame.gray))

    return ((inside(out, of_output), ref and inside(ref, of_input)) for out, ref in pairs)


def _inner_infos(paired: Paired, of_output: Region, of_input: Region) -> tuple[VideoInfo, VideoInfo | None]:
    """Describe both videos without their bars. Frames that are paired by index have the input's rate."""
    out = replace(paired.output.info, size=of_output.bars.inner_size(paired.output.info.size))
    if paired.source is None:
        return out, None
    ref = replace(paired.source.info, size=of_input.bars.inner_size(paired.source.info.size))
    return replace(out, fps=ref.fps) if paired.timing.by_index else out, ref

"""The route of one measurement: `measure_output` opens the videos, pairs their frames, tracks, scores and reports.

What several outputs or modes have in common is kept by an `OpenVideos`, which the steps read through.
"""

import logging
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from stabilize.metrics.inputs.footage import Footage, index_shift
from stabilize.metrics.inputs.matching import find_timing
from stabilize.metrics.inputs.notes import damage_notes, timing_notes
from stabilize.metrics.inputs.paired import Paired
from stabilize.metrics.inputs.pairing import CommonFrames, pair_by_index, span_notes
from stabilize.metrics.inputs.storage import refuse_comparison_video, storage_notes
from stabilize.metrics.model import Judgement, Timing
from stabilize.metrics.modes import MODE_TABLE, SPHERE_MODE, Mode
from stabilize.metrics.names import FLAT_SPHERE_NOTE
from stabilize.metrics.open_videos import Opened, OpenVideos
from stabilize.metrics.papers.sift import BYTES_PER_PIXEL
from stabilize.metrics.parallel import Work, working
from stabilize.metrics.progress import Tick
from stabilize.metrics.robust.selection import Selection
from stabilize.metrics.sphere.projection import check_seam, sphere_hint
from stabilize.metrics.video import FramePair, FramePairs, VideoInfo, mismatches, with_frame_count
from stabilize.notes.note import remark
from stabilize.runtime.resources import total_memory_bytes

logger = logging.getLogger("stabilize.metrics")

MEMORY_FRACTION_MAX = 0.5  # of the machine's, for the SIFT pyramids of all threads


@dataclass(frozen=True)
class MeasureRequest:
    """What is to be measured. `judging.Session` describes the fields."""

    out: Path
    mode_name: str
    threads: int
    selection: Selection | None = None
    is_sphere: bool | None = None
    main_only: bool = False

    @property
    def mode(self) -> Mode[Any]:
        """The definitions that apply."""
        return SPHERE_MODE if self.is_sphere else MODE_TABLE[self.mode_name]


def measure_output(request: MeasureRequest, videos: OpenVideos, tick: Tick | None = None) -> Judgement:
    """Measure one output in one mode. Raises like `judge`."""
    logger.info(
        "measuring %s in mode %s; input for comparison: %s", request.out, request.mode_name, videos.ref or "none"
    )
    opened = videos.open_output(request.out)
    with working(_thread_count(request, opened), videos.of_input, opened.of_output) as work:
        paired = pair_frames(request, opened, videos, work, tick)
        tracks = request.mode.track(paired, work)
        scored = request.mode.score(tracks, paired)
    return report(request, opened, paired, scored)


def pair_frames(request: MeasureRequest, opened: Opened, videos: OpenVideos, work: Work, tick: Tick | None) -> Paired:
    """Find which input frame each output frame shows. Raises `MismatchError` if they show different footage."""
    mode, output, source = request.mode, opened.output, opened.source
    if source is None:
        if request.is_sphere:
            check_seam(output)
        alone = _counted(((frame, None) for frame in videos.frames(output, mode)), tick)
        return Paired(
            mode.footage(output), None, output.info, None, alone, Timing(), request.selection, request.main_only
        )

    if not mode.is_script and not request.is_sphere:
        list(work.map(lambda one: one.small.scene, (output, source)))  # decodes both videos at the same time
        refuse_comparison_video(output.small, source.small)
    timing = videos.timing(lambda: find_timing(output.small, source.small, work))
    pairing = "; ".join(timing_notes(timing, output.info, source.info))
    logger.info("pairing output and input frames: %s", pairing or "no time offset or change of speed was found")
    frames = videos.frames(output, mode), videos.frames(source, mode, keep=videos.has_several_outputs)
    by_time = CommonFrames(*frames, source.info, timing)
    pairs = pair_by_index(*frames, index_shift(timing, source.info)) if timing.by_index else by_time
    return Paired(
        mode.footage(output),
        mode.footage(source),
        output.info,
        source.info,
        _counted(pairs, tick),
        timing,
        request.selection,
        request.main_only,
        lambda: span_notes(output.info, source.info, timing) + by_time.notes,
    )


def report(request: MeasureRequest, opened: Opened, paired: Paired, scored: Judgement) -> Judgement:
    """Complete the scores with the properties of the videos, and with the notes on how those were read."""
    mode, output, source = request.mode, opened.output, opened.source
    if source is not None:
        scored = _with_input(scored, paired)
    elif mode.is_script:
        scores = tuple(replace(score, input=None) for score in scored.scores if score.name.startswith("stability"))
        scored = Judgement(scored.mode, output.info, None, scores, scored.notes)
    notes = scored.notes + damage_notes(paired.output, "output")
    if not mode.is_script:
        notes += storage_notes(output, "output") + (storage_notes(source, "input") if source else ())
    is_flat_robust = mode is MODE_TABLE["robust"]
    if request.is_sphere is None and any(video.info.projection for video in (output, source) if video):
        notes += (FLAT_SPHERE_NOTE,)
    elif is_flat_robust:
        notes += sphere_hint(paired.output, paired.source)
    if mode.is_timed and (clock := (source or output).info).images:
        text = f"the images were taken to have {clock.fps:.3g} fps, on which shake and stability depend"
        notes += (remark("assumed_rate", text),)
    if request.selection and request.mode_name == "robust":
        notes += (request.selection.note,)
    return replace(scored, out=with_frame_count(output.info), notes=notes)


def _with_input(scored: Judgement, paired: Paired) -> Judgement:
    """Add the input and its timing, and say how the two videos differ."""
    out, ref, timing = paired.out, paired.ref, paired.timing
    assert ref is not None and paired.source is not None
    notes = timing_notes(timing, out, ref) + paired.span_notes() + scored.notes
    if timing.by_index:
        ref = with_frame_count(ref)
        out = replace(with_frame_count(out), fps=ref.fps, duration_s=ref.duration_s)
    decoded = _as_decoded(out, paired.output), _as_decoded(ref, paired.source)
    notes += mismatches(*decoded, compare_lengths=timing.by_index or timing == Timing())
    return replace(scored, ref=with_frame_count(ref), notes=notes + damage_notes(paired.source, "input"), timing=timing)


def _as_decoded(info: VideoInfo, footage: Footage) -> VideoInfo:
    """Correct the length that a container states, which includes the packets that yield no frame."""
    frames = footage.decoded_length()
    if frames is None or not info.frames:
        return info
    return replace(info, frames=frames, duration_s=info.duration_s * frames / info.frames)


def _thread_count(request: MeasureRequest, opened: Opened) -> int:
    """Limit the threads of the modes that detect SIFT features at full size: each needs 0.5 GB at 1080p."""
    if not request.mode.has_full_size_features:
        return request.threads
    pixels = max(video.info.size[0] * video.info.size[1] for video in (opened.output, opened.source) if video)
    return max(1, min(request.threads, int(MEMORY_FRACTION_MAX * total_memory_bytes() / (BYTES_PER_PIXEL * pixels))))


def _counted(pairs: FramePairs, tick: Tick | None) -> Iterator[FramePair]:
    for number, pair in enumerate(pairs, 1):
        yield pair
        if tick is not None:
            tick(number)

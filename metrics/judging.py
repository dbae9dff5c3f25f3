"""`judge`: measure one stabilised video, with or without its input."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import astuple, dataclass, field, replace
from pathlib import Path

import numpy as np

from metrics.errors import UsageError
from metrics.matching import WORK_LONG_SIDE_PX, Footage, find_timing, retimed
from metrics.model import Judgement, Timing
from metrics.progress import Tick
from metrics.robust.regions import output_region, own_region
from metrics.scene import Bars
from metrics.video import (
    FramePairs,
    GrayFrame,
    ReadLog,
    VideoInfo,
    ahead,
    mismatches,
    pair_by_time,
    pairing_tolerance_s,
    probe,
    read_gray,
    unchanged,
    with_frame_count,
    working_size,
)

MODES = ("robust", "dvs", "difrint", "difrint-v0", "nndvs")
"""The metric definitions: `robust` (the default), and reproductions of the evaluation scripts of published papers."""


@dataclass(frozen=True)
class _Source:
    info: VideoInfo
    name: str
    log: ReadLog = field(default_factory=ReadLog)

    def frames(self, bars: Bars | None) -> Iterator[GrayFrame]:
        """Yield the frames at analysis size without `bars`; for None, whole frames at their own size."""
        if bars is None:  # with an explicit size, because some files change their frame size midway
            return ahead(read_gray(self.info.path, self.info.size, self.log))
        frames = read_gray(self.info.path, working_size(self.info.size, WORK_LONG_SIDE_PX), self.log)
        return ahead(replace(frame, gray=bars.remove(frame.gray)) for frame in frames)

    def inside(self, bars: Bars) -> VideoInfo:
        return replace(self.info, size=bars.inner_size(self.info.size))

    def damage(self) -> tuple[str, ...]:
        notes = []
        if self.log.damaged:
            notes.append(f"{self.name}: {self.log.damaged} damaged packets were skipped")
        if self.log.untimed:
            notes.append(f"{self.name}: {self.log.untimed} frames with missing or invalid timestamps were skipped")
        return tuple(notes)


def judge(out: str | Path, ref: str | Path | None = None, mode: str = "robust", tick: Tick | None = None) -> Judgement:
    """Measure the quality of a stabilised video.

    Frames are paired by timestamp. If the output was trimmed, or plays at another constant speed, the matching part of
    the input is found first. The mode `robust` excludes black bars and static overlays.

    Args:
        out: Path of the stabilised video.
        ref: Path of the video that it was made from. Without it, only the metrics of motion are measured.
        mode: The metric definitions, one of `MODES`. Only "robust" works without `ref`.
        tick: Called after each frame with the number of frames measured so far.

    Returns:
        All metrics by key. The main keys of `robust` are "stability", "distortion", "visible" (the cropping ratio),
        "shake" (the residual shake) and "worst_jerk".

    Raises:
        VideoReadError: A video cannot be read, or it changed during the measurement.
        MismatchError: `out` was not made from `ref`.
        MetricsError: The mode is unknown or needs `ref`. This is also the base class of the other errors.

    Example:
        ```python
        import metrics

        result = metrics.judge("walk_stabilized.mp4", "walk.mp4")
        print(result["stability"].value, result["stability"].input)
        ```
    """
    check_mode(mode, ref is not None)
    paths = Path(out), Path(ref) if ref is not None else None
    with unchanged(*paths):
        return _judged(*paths, mode, tick)


def check_mode(mode: str, with_ref: bool) -> None:
    """Raise `UsageError` for an unknown mode, and for a mode that needs the input if there is none."""
    if mode not in MODES:
        raise UsageError(f"unknown mode {mode!r}; choose from {', '.join(MODES)}")
    if not with_ref and mode != "robust":
        raise UsageError(f"mode {mode} needs the input video: pass it with --ref")


def _judged(out: Path, ref: Path | None, mode: str, tick: Tick | None) -> Judgement:
    output = _Source(probe(out), "output")
    if ref is None:
        judgement = _robust_alone(output, tick)
        return replace(judgement, out=with_frame_count(output.info), notes=judgement.notes + output.damage())
    source = _Source(probe(ref), "input")
    footage = Footage(output.info), Footage(source.info)
    timing = find_timing(*footage)
    if mode == "robust":
        judgement = _robust(output, source, footage, timing, tick)
    else:
        judgement = _published(mode, _counted(_pairs(output, source, timing), tick), output.info, source.info)
    notes = _timing_notes(timing, output.info, source.info) + judgement.notes
    notes += mismatches(output.info, source.info, compare_lengths=timing == Timing())
    notes += source.damage() + output.damage()
    out_info, ref_info = with_frame_count(output.info), with_frame_count(source.info)
    return replace(judgement, out=out_info, ref=ref_info, notes=notes, timing=timing)


def _robust_alone(output: _Source, tick: Tick | None) -> Judgement:
    from metrics.robust.judge import judge_robust

    region = own_region(Footage(output.info))
    alone: FramePairs = ((frame, None) for frame in output.frames(region.bars))
    judgement = judge_robust(_counted(alone, tick), output.inside(region.bars), None, (region.overlays, None))
    return replace(judgement, notes=judgement.notes + region.notes("output"))


def _robust(
    output: _Source, source: _Source, footage: tuple[Footage, Footage], timing: Timing, tick: Tick | None
) -> Judgement:
    from metrics.robust.judge import judge_robust

    after, before = output_region(*footage, timing), own_region(footage[1])
    pairs = _counted(_pairs(output, source, timing, (after.bars, before.bars)), tick)
    overlays = after.overlays, before.overlays
    found = judge_robust(pairs, output.inside(after.bars), source.inside(before.bars), overlays)
    bars = {"bars_out": np.array(astuple(after.bars)), "bars_in": np.array(astuple(before.bars))}
    return replace(found, notes=found.notes + before.notes("input") + after.notes("output"), extra=found.extra | bars)


def _published(mode: str, pairs: FramePairs, out: VideoInfo, ref: VideoInfo) -> Judgement:
    if mode == "nndvs":
        from metrics.compat.nndvs import judge_nndvs

        return judge_nndvs(pairs, out, ref)
    from metrics.compat.programs import judge_program

    return judge_program(mode, pairs, out, ref)


def _pairs(
    output: _Source, source: _Source, timing: Timing, bars: tuple[Bars | None, Bars | None] = (None, None)
) -> FramePairs:
    """Pair the frames of both videos, on the output's clock."""
    tolerance_s = pairing_tolerance_s(source.info) / timing.speed
    frames = output.frames(bars[0])
    if timing.offset_s < 0:  # the input is the trimmed one
        first_s, last_s = (timing.output_time(t_s) - tolerance_s for t_s in (0.0, source.info.duration_s))
        frames = (frame for frame in frames if first_s <= frame.t_s <= last_s)
    return pair_by_time(frames, retimed(source.frames(bars[1]), timing), tolerance_s)


def _timing_notes(timing: Timing, out: VideoInfo, ref: VideoInfo) -> tuple[str, ...]:
    if timing.speed != 1:
        return (f"{out.path.name} plays at {timing.speed:.3g}x speed; the input was measured at that speed too",)
    if timing.offset_s == 0:
        return ()
    part, whole = (out, ref) if timing.offset_s > 0 else (ref, out)
    start_s = abs(timing.offset_s)
    times = f"{start_s:.2f} to {start_s + part.duration_s:.2f} s"
    return (f"{part.path.name} shows {times} of {whole.path.name}; only that part was compared",)


def _counted(pairs: FramePairs, tick: Tick | None) -> Iterator[tuple[GrayFrame, GrayFrame | None]]:
    for number, pair in enumerate(pairs, 1):
        yield pair
        if tick is not None:
            tick(number)

"""`judge`: measure a stabilised video, with or without its input. `Session` measures several of one input."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from dataclasses import astuple, replace
from pathlib import Path

import numpy as np

from localfiles.resources import total_memory_bytes, usable_cores
from metrics.compat.sift import BYTES_PER_PIXEL
from metrics.errors import UsageError
from metrics.footage import Footage, retimed
from metrics.matching import find_timing
from metrics.model import SKIPPED, Judgement, Timing
from metrics.parallel import Work, working
from metrics.progress import Tick
from metrics.robust.regions import output_region, own_region
from metrics.robust.series import load_scipy
from metrics.scene import Bars
from metrics.spool import Spool
from metrics.video import (
    FramePair,
    FramePairs,
    GrayFrame,
    VideoInfo,
    mismatches,
    pair_by_time,
    pairing_tolerance_s,
    probe,
    unchanged,
    with_frame_count,
)

MODES = ("robust", "dvs", "difrint", "difrint-v0", "nndvs")
"""The metric definitions: `robust` (the default), and reproductions of the evaluation scripts of published papers."""
MEMORY_FRACTION_MAX = 0.5  # of the machine's, for the SIFT pyramids of all threads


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
    with closing(Session(None if ref is None else Path(ref), mode)) as session:
        return session.judge(Path(out), tick)


class Session:
    """Measures outputs of one input in turn, with the results of `judge`. Close it after use.

    If there are several `outputs`, the input's frames and features are kept for the next one. The results do not depend
    on `threads`, which defaults to one per core.
    """

    def __init__(self, ref: Path | None, mode: str, outputs: int = 1, threads: int | None = None) -> None:
        check_mode(mode, ref is not None)
        self.ref, self.mode, self.threads = ref, mode, threads or usable_cores()
        self.is_shared = outputs > 1
        self.of_input = Spool(enabled=self.is_shared)
        self._source: Footage | None = None

    def judge(self, out: Path, tick: Tick | None = None) -> Judgement:
        """Measure one output. After an error, the others can still be measured."""
        with unchanged(out, self.ref):
            return _judged(out, self, tick)

    def footage(self, path: Path) -> Footage:
        """Return a video at the size that the mode measures."""
        return Footage(probe(path), full_size=self.mode != "robust")

    @property
    def source(self) -> Footage | None:
        """The input, opened on first use."""
        if self._source is None and self.ref is not None:
            self._source = self.footage(self.ref)
        return self._source

    def close(self) -> None:
        """Delete what was kept of the input."""
        self.of_input.close()
        if self._source is not None:
            self._source.close()


def check_mode(mode: str, with_ref: bool) -> None:
    """Raise `UsageError` for an unknown mode, and for a mode that needs the input if there is none."""
    if mode not in MODES:
        raise UsageError(f"unknown mode {mode!r}; choose from {', '.join(MODES)}")
    if not with_ref and mode != "robust":
        raise UsageError(f"mode {mode} needs the input video: pass it with --ref")


def _judged(out: Path, session: Session, tick: Tick | None) -> Judgement:
    with closing(session.footage(out)) as output:
        source = session.source
        with working(_threads(session, output), session.of_input) as work:
            if session.mode == "robust":
                work.start(load_scipy)  # while the first frames are being decoded
            found = (
                _robust_alone(output, work, tick) if source is None else _compared(output, source, session, work, tick)
            )
        return replace(found, out=with_frame_count(output.info), notes=found.notes + _damage(output, "output"))


def _threads(session: Session, output: Footage) -> int:
    """Limit the threads of the modes that detect SIFT features at full size: each needs 0.5 GB at 1080p."""
    if session.mode in ("robust", "dvs") or session.source is None:
        return session.threads
    pixels = max(video.info.size[0] * video.info.size[1] for video in (output, session.source))
    return max(1, min(session.threads, int(MEMORY_FRACTION_MAX * total_memory_bytes() / (BYTES_PER_PIXEL * pixels))))


def _robust_alone(output: Footage, work: Work, tick: Tick | None) -> Judgement:
    from metrics.robust.judge import judge_robust

    region = own_region(output)
    alone = ((_active_area(frame, region.bars), None) for frame in output.frames(keep=False))
    found = judge_robust(_counted(alone, tick), _inside(output, region.bars), None, (region.overlays, None), work)
    return replace(found, notes=found.notes + region.notes("output"))


def _compared(output: Footage, source: Footage, session: Session, work: Work, tick: Tick | None) -> Judgement:
    timing = find_timing(output.small, source.small, work)
    pairs = _counted(_pairs(output, source, timing, keep_input=session.is_shared), tick)
    if session.mode == "robust":
        found = _robust(pairs, output, source, timing, work)
    else:
        found = _published(session.mode, pairs, output.info, source.info, work)
    notes = _timing_notes(timing, output.info, source.info) + found.notes
    notes += mismatches(output.info, source.info, compare_lengths=timing == Timing()) + _damage(source, "input")
    return replace(found, ref=with_frame_count(source.info), notes=notes, timing=timing)


def _robust(pairs: FramePairs, output: Footage, source: Footage, timing: Timing, work: Work) -> Judgement:
    from metrics.robust.judge import judge_robust

    after, before = output_region(output, source, timing), own_region(source)
    pairs = ((_active_area(out, after.bars), ref and _active_area(ref, before.bars)) for out, ref in pairs)
    overlays = after.overlays, before.overlays
    found = judge_robust(pairs, _inside(output, after.bars), _inside(source, before.bars), overlays, work)
    bars = {"bars_out": np.array(astuple(after.bars)), "bars_in": np.array(astuple(before.bars))}
    return replace(found, notes=found.notes + before.notes("input") + after.notes("output"), extra=found.extra | bars)


def _published(mode: str, pairs: FramePairs, out: VideoInfo, ref: VideoInfo, work: Work) -> Judgement:
    if mode == "nndvs":
        from metrics.compat.nndvs import judge_nndvs

        return judge_nndvs(pairs, out, ref, work)
    from metrics.compat.programs import judge_program

    return judge_program(mode, pairs, out, ref, work)


def _pairs(output: Footage, source: Footage, timing: Timing, *, keep_input: bool) -> FramePairs:
    """Pair the frames of both videos, on the output's clock."""
    tolerance_s = pairing_tolerance_s(source.info) / timing.speed
    frames = output.frames(keep=False)
    if timing.offset_s < 0:  # the input is the trimmed one
        first_s, last_s = (timing.output_time(t_s) - tolerance_s for t_s in (0.0, source.info.duration_s))
        frames = (frame for frame in frames if first_s <= frame.t_s <= last_s)
    return pair_by_time(frames, retimed(source.frames(keep=keep_input), timing), tolerance_s)


def _active_area(frame: GrayFrame, bars: Bars) -> GrayFrame:
    return replace(frame, gray=bars.remove(frame.gray))


def _inside(video: Footage, bars: Bars) -> VideoInfo:
    return replace(video.info, size=bars.inner_size(video.info.size))


def _damage(video: Footage, name: str) -> tuple[str, ...]:
    notes = []
    if video.log.damaged:
        notes.append(f"{name}: {video.log.damaged} damaged packets {SKIPPED}")
    if video.log.untimed:
        notes.append(f"{name}: {video.log.untimed} frames with missing or invalid timestamps {SKIPPED}")
    return tuple(notes)


def _timing_notes(timing: Timing, out: VideoInfo, ref: VideoInfo) -> tuple[str, ...]:
    if timing.speed != 1:
        return (f"{out.path.name} plays at {timing.speed:.3g}x speed; the input was measured at that speed too",)
    if timing.offset_s == 0:
        return ()
    part, whole = (out, ref) if timing.offset_s > 0 else (ref, out)
    start_s = abs(timing.offset_s)
    times = f"{start_s:.2f} to {start_s + part.duration_s:.2f} s"
    return (f"{part.path.name} shows {times} of {whole.path.name}; only that part was compared",)


def _counted(pairs: FramePairs, tick: Tick | None) -> Iterator[FramePair]:
    for number, pair in enumerate(pairs, 1):
        yield pair
        if tick is not None:
            tick(number)

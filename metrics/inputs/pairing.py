"""The frames of an output with those of its input, over the time span that both videos cover."""

import math
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice

from stabilize.metrics.inputs.footage import index_shift, retimed
from stabilize.metrics.inputs.matching import LOST_FRAMES_MAX
from stabilize.metrics.model import Timing
from stabilize.metrics.video import FramePair, GrayFrame, VideoInfo, frame_times, pair_by_time, pairing_tolerance_s
from stabilize.notes.note import remark

OVERHANG_MAX_S = 0.1  # an output that outlasts its input by no more than this is measured whole


def pair_by_index(out: Iterator[GrayFrame], ref: Iterator[GrayFrame], shift: int = 0) -> Iterator[FramePair]:
    """Yield the frames of both videos in step, without the first `shift` of the input.

    Times advance as in the input, and count from the output's first frame.
    """
    start_s = None
    for frame, source in zip(out, islice(ref, shift, None), strict=False):
        start_s = source.t_s if start_s is None else start_s
        yield replace(frame, t_s=source.t_s - start_s), replace(source, t_s=source.t_s - start_s)


def span_notes(out: VideoInfo, ref: VideoInfo, timing: Timing) -> tuple[str, ...]:
    """State the span of the input that an output covers, if it lacks more than `LOST_FRAMES_MAX` frames at its ends."""
    if timing.speed != 1 and not timing.by_index:  # an estimated speed does not locate the last frame
        return ()
    out_s, ref_s = frame_times(out), frame_times(ref)
    if not (out_s.any() and ref_s.any() and out.fps and ref.fps):
        return ()
    if timing.by_index:
        covered_s, input_frames_per_frame = ref_s[index_shift(timing, ref) :][: len(out_s)], 1.0
    else:
        centres_s = timing.output_time(0.5 / ref.fps) + ref_s
        covered_s = ref_s[(centres_s >= 0) & (centres_s < out_s[-1] + 1 / out.fps)]
        input_frames_per_frame = max(1.0, ref.fps / out.fps)
    if not len(covered_s) or len(ref_s) - len(covered_s) <= LOST_FRAMES_MAX * input_frames_per_frame:
        return ()
    span = f"{covered_s[0]:.2f} to {covered_s[-1] + 1 / ref.fps:.2f} s"
    return (remark("span", f"it covers the input only from {span}; the other frames were skipped", "output"),)


class CommonFrames:
    """Yields the pairs of frames once, on the output's clock.

    The input ends where its frames do: the header of a truncated file still states the whole duration.
    """

    def __init__(self, out: Iterator[GrayFrame], ref: Iterator[GrayFrame], info: VideoInfo, timing: Timing) -> None:
        """Take the frames of both videos, the properties of the input, and how their clocks are related."""
        self._out, self._ref = out, retimed(ref, timing)
        self._tolerance_s = pairing_tolerance_s(info) / timing.speed
        self._start_s, self._end_s = max(0.0, timing.output_time(0.0)), math.inf  # of the input
        self._ends_early = False

    def __iter__(self) -> Iterator[FramePair]:
        frames = (frame for frame in self._out if frame.t_s >= self._start_s - self._tolerance_s)
        overhang: list[FramePair] = []
        for frame, source in pair_by_time(frames, self._input(), self._tolerance_s):
            if source is not None or frame.t_s < self._end_s:
                yield frame, source
            elif self._start_s or frame.t_s > self._end_s + OVERHANG_MAX_S:
                self._ends_early = True
                return
            else:
                overhang.append((frame, None))
        yield from overhang

    @property
    def notes(self) -> tuple[str, ...]:
        """Say which part of the output was measured, if not all of it. Valid after the last pair."""
        if not (self._start_s or self._ends_early):
            return ()
        end = f"{self._end_s:.2f} s" if self._ends_early else "the end"
        text = f"it covers the output only from {self._start_s:.2f} s to {end}; the other frames were skipped"
        return (remark("skipped", text, "input"),)

    def _input(self) -> Iterator[GrayFrame]:
        last_s = self._start_s
        for frame in self._ref:
            last_s = frame.t_s
            yield frame
        self._end_s = last_s

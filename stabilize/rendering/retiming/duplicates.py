"""Detect and drop duplicate frames, with which all motion would stutter in a retimed output. There are two kinds.

- One that *replaces* a lost frame is followed by a longer step. Its original keeps its time.
- One that was *inserted* by a conversion to a higher frame rate is not. Its original is placed at the middle of the
  time for which it was displayed. The frames around it share the added time, so that a cadence, as from 24 to 30 fps,
  is spaced evenly again.

The path stands still during a frozen duplicate (`fusion.duplicates`). The output skips that part of the path.
"""

from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from stabilize.core import Float32, StablePath
from stabilize.geometry.flow import dense_flow
from stabilize.geometry.subject import nearest_affine
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.window import Window, sliding_windows
from stabilize.rendering.retiming.scene_motion import FLOW_MIN_PX

REPEATS_MAX = 3  # as from 15 to 60 fps; an image that is displayed for longer is a still
SPREAD_FRAMES = 5  # an inserted duplicate slows this many intervals on each side, by 10 % if it is alone
PATCH_PX = 5  # the side of the patches of the overview over which differences are averaged
SAME_LEVELS = 6.0  # the most by which an encoder changes a repeated patch, in 8-bit levels; new frames differ by 20
SAME_RATIO = 0.15  # the same limit, as a fraction of the differences between the frames before and after
MOTION_FLOOR = 0.1  # the noise of the mean flow, in pixels of the overview


@dataclass(frozen=True, slots=True)
class _Distinct:
    """A frame that is no duplicate."""

    frame: SourceFrame
    """The frame, at its estimated capture time."""
    shown_s: tuple[float, float]
    """Its time in the input, and that of its last inserted duplicate; the same twice if it has none."""

    @property
    def has_inserted(self) -> bool:
        return self.shown_s[1] > self.shown_s[0]


def drop_duplicates(
    sources: Iterable[SourceFrame], shots: Sequence[slice], path: StablePath | None = None
) -> Iterator[SourceFrame]:
    """Yield the frames that are not duplicates, each at its estimated capture time. Both ends of a shot are kept."""
    ends = {end for shot in shots for end in (shot.start, shot.stop - 1)}
    # An anchor's time is final. It ends a shot, has inserted duplicates, or is SPREAD_FRAMES or more from any.
    anchor: _Distinct | None = None
    waiting: list[_Distinct] = []
    for run in _runs(sources, shots):
        for distinct in _distinct_frames(run, ends, path):
            waiting.append(distinct)
            is_anchor = anchor is None or distinct.has_inserted or distinct.frame.index in ends
            while waiting:
                count = SPREAD_FRAMES if anchor is not None and anchor.has_inserted else 1
                if len(waiting) < count + SPREAD_FRAMES:
                    if not is_anchor:
                        break
                    count = len(waiting)
                *between, following = waiting[:count]
                yield from (_retime(one.frame, anchor or following, following) for one in between)
                yield following.frame
                anchor, waiting = following, waiting[count:]
    yield from (one.frame for one in waiting)


def _distinct_frames(run: Sequence[Window], ends: Container[int], path: StablePath | None) -> list[_Distinct]:
    """Return what remains of a frame and its duplicates: the first, or all of them if they end a shot."""
    first, last = run[0].centre, run[-1].centre
    if len(run) == 1 or last.index in ends:
        return [_Distinct(window.centre, (window.centre.time_s, window.centre.time_s)) for window in run]
    is_frozen = path is not None and np.array_equal(_view_px(path, first, first), _view_px(path, first, last))
    original = replace(first, path_times_s=(first.time_s, last.time_s) if is_frozen else None)
    if _replaces_lost_frames(run, path if is_frozen else None):
        return [_Distinct(original, (first.time_s, first.time_s))]
    capture_s = first.time_s if first.index in ends else (first.time_s + last.time_s) / 2
    return [_Distinct(replace(original, time_s=capture_s), (first.time_s, last.time_s))]


def _retime(frame: SourceFrame, earlier: _Distinct, later: _Distinct) -> SourceFrame:
    """Return a frame between two anchors, with its times stretched to fill the gap that their duplicates leave."""
    if not (earlier.has_inserted or later.has_inserted):
        return frame
    shown_s = earlier.shown_s[1], later.shown_s[0]
    capture_s = float(np.interp(frame.time_s, shown_s, (earlier.frame.time_s, later.frame.time_s)))
    start_s = path_times_s(earlier.frame)[1] if earlier.has_inserted else shown_s[0]
    path_s = float(np.interp(frame.time_s, shown_s, (start_s, path_times_s(later.frame)[0])))
    return replace(frame, time_s=capture_s, path_times_s=frame.path_times_s or (path_s, path_s))


def path_times_s(frame: SourceFrame) -> tuple[float, float]:
    """Return the times on the path at which the output reaches and leaves a frame."""
    return frame.path_times_s or (frame.time_s, frame.time_s)


def path_time_between(earlier: SourceFrame, later: SourceFrame, capture_s: float) -> float:
    """Return the time on the path whose view the output has at a capture time between two frames."""
    if earlier.path_times_s is None and later.path_times_s is None:
        return capture_s
    leaves_s, arrives_s = path_times_s(earlier)[1], path_times_s(later)[0]
    return float(np.interp(capture_s, (earlier.time_s, later.time_s), (leaves_s, arrives_s)))


def _view_px(path: StablePath, source: SourceFrame, shown: SourceFrame) -> Float32:
    """Return where the output's nodes (rows, cols, 2) lie in one frame, at the time at which another is shown."""
    return path.field(source.index, shown.time_s).source_px


def _replaces_lost_frames(run: Sequence[Window], frozen_path: StablePath | None) -> bool:
    """Return whether the step after a frame's duplicates makes up for their time, compared with the steps beside it.

    Only the motion that the output would show unevenly counts: that within the scene, and that of a `frozen_path`.
    """
    before, after = run[0].frames[: run[0].position + 1][-2:], run[-1].frames[run[-1].position :][:3]
    if len(before) < 2 or len(after) < 3:
        return False
    steps_px = []
    for earlier, later in (before, after[:2], after[1:]):
        step_px = _scene_motion_px(earlier, later)
        if frozen_path is not None:
            view_shift = _view_px(frozen_path, earlier, later) - _view_px(frozen_path, earlier, earlier)
            step_px += float(np.linalg.norm(view_shift, axis=2).mean())
        steps_px.append(step_px)
    # The ratio is 1 after inserted duplicates, and the length of the run after lost frames.
    return steps_px[1] > (1 + len(run)) / 2 * max(steps_px[0], steps_px[2], MOTION_FLOOR * after[0].px_per_sample)


def _scene_motion_px(earlier: SourceFrame, later: SourceFrame) -> float:
    """Return the mean length of the flow between two frames, without its affine part, which holds the shake."""
    if min(earlier.overview.shape) < 2 * FLOW_MIN_PX:  # the flow is measured at half the size
        return 0.0
    flow = dense_flow(earlier.overview.astype(np.uint8), later.overview.astype(np.uint8), 1)
    edge = min(flow.shape[:2]) // 8  # the flow is wrong where the scene leaves the frame
    samples = flow[None, edge:-edge:PATCH_PX, edge:-edge:PATCH_PX].astype(np.float64)
    remainder = samples - nearest_affine(samples, np.ones_like(samples[..., :1]))
    return float(np.linalg.norm(remainder, axis=-1).mean()) * earlier.px_per_sample


def frames_needed(count: int) -> int:
    """Return how many input frames beside a part make `count` of its neighbours the same as in a whole pass."""
    return (count + 2 * SPREAD_FRAMES + 2) * (REPEATS_MAX + 1)  # to the next anchor, its duplicates and their window


def _runs(sources: Iterable[SourceFrame], shots: Sequence[slice]) -> Iterator[list[Window]]:
    """Yield the window of each frame together with those of its duplicates."""
    run: list[Window] = []
    for window in sliding_windows(sources, shots, REPEATS_MAX + 1, REPEATS_MAX):
        if run and not _is_duplicate(window):
            yield run
            run = []
        run.append(window)
    if run:
        yield run


def _is_duplicate(window: Window) -> bool:
    """Return whether a frame equals the previous one, although the video changes just before and after it."""
    frames, at = window.frames, window.position
    if at == 0 or (difference := _patch_difference(frames[at - 1], frames[at])) > SAME_LEVELS:
        return False
    sides = range(1, at), range(at + 1, len(frames))
    return all(
        any(SAME_RATIO * _patch_difference(frames[i - 1], frames[i]) > difference for i in side)
        for side in sides
        if side
    )


def _patch_difference(first: SourceFrame, second: SourceFrame) -> float:
    """Return the mean absolute difference of the patch that differs most, in 8-bit levels, so small objects count."""
    return float(np.max(cv2.blur(cv2.absdiff(first.overview, second.overview), (PATCH_PX, PATCH_PX))))

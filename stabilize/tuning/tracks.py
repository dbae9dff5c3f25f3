"""The tracks for the page's overlay, obtained by repeating the analysis up to the frames in view.

A `Motion` holds no tracks, so neither does the cache. The analysis is deterministic and restarts with every part
(`motion.parts`), so repeating one part gives the tracks that were used. Nothing runs until the page asks for them.
"""

import time
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from typing import Any

import numpy as np

from stabilize.core import FrameGeometry, Motion, Timeline
from stabilize.errors import file_errors
from stabilize.inspection.tracks import LAYER_COLOURS, LAYER_NAMES, FrameTracks, Layer, TrackRecorder
from stabilize.motion import parts
from stabilize.motion.observation import FrameMotion
from stabilize.pipeline.analysis import Analyser
from stabilize.tuning.analysis import Analysis
from stabilize.tuning.shown import DIGITS, frame_fractions
from stabilize.video.span import WHOLE

FRAMES_PER_ANSWER = 8
ANSWER_S = 0.25  # after this time a request returns its progress, and the page asks again
REPLAYS_MAX = 2  # so that stepping across the boundary of two parts repeats neither
HOMOGRAPHY_TOLERANCE = 1e-4  # in units; about 0.1 px of a 1080p frame


class TrackOverlay:
    """The tracks of the parts that were viewed last, in temporary files. Several threads may call it."""

    def __init__(self) -> None:
        self._replays: dict[tuple[int, int], _Replay] = {}  # by the numbers of analysis and part, latest last
        self._worker = ThreadPoolExecutor(1, "stabilize-tracks")  # a replay's generator stays in one thread

    def facts(self, analysis: Analysis, first: int) -> dict[str, Any]:
        """Return `frames`, the tracks of a few frames from `first` on; none if the analysis has not reached it.

        If they take longer than ANSWER_S, there is a `progress` from 0 to 1, and the next call continues the work.
        Raises like `pipeline.analysis.measure`.
        """
        with file_errors():
            return self._worker.submit(self._facts, analysis, first).result()

    def close(self) -> None:
        """Close the video and remove the temporary files."""
        self._worker.shutdown(cancel_futures=True)
        self._keep_latest(0)

    def _facts(self, analysis: Analysis, first: int) -> dict[str, Any]:
        known, deadline = analysis.known, time.monotonic() + ANSWER_S
        frames: list[dict[str, Any]] = []
        if known is None:
            return {"frames": frames}
        motion, pair_count = known.motion, len(known.motion.timeline) - 1
        for index in range(first, min(first + FRAMES_PER_ANSWER, pair_count)):
            next_pts = int(motion.timeline.pts[index + 1])
            replay = self._replay_of(analysis, motion.timeline, next_pts)
            try:
                progress = replay.advance(next_pts, deadline)
            except Exception:
                self._keep_latest(0)  # a generator that has failed would look like the end of the video
                raise
            if progress < 1:
                return {"frames": frames, "progress": progress}
            tracks = _track_rows(replay.recorder.tracks(motion, index), motion.geometry)
            frames.append({"tracks": tracks, "differs": known.is_whole and not replay.reproduces(motion, index)})
        if known.is_whole and first + len(frames) == pair_count:
            frames.append({"tracks": [], "differs": False})  # the last frame has no successor
        return {"frames": frames}

    def _replay_of(self, analysis: Analysis, timeline: Timeline, pts: int) -> _Replay:
        """Return the replay of the part that contains a frame, and start it if there is none."""
        part = 0 if analysis.config.motion.is_undivided else _part_number(timeline, pts)
        replay = self._replays.pop((analysis.number, part), None)
        if replay is None:
            self._keep_latest(REPLAYS_MAX - 1)
            analyser = Analyser(analysis.info, analysis.config, matches=False, observed=True)
            replay = _Replay(analyser, part, int(timeline.pts[0]))
        self._replays[analysis.number, part] = replay
        return replay

    def _keep_latest(self, count: int) -> None:
        while len(self._replays) > count:
            self._replays.pop(next(iter(self._replays))).close()


class _Replay:
    """The repeated analysis of one part. `first_pts` is the timestamp of the video's first frame."""

    def __init__(self, analyser: Analyser, part: int, first_pts: int) -> None:
        self.recorder = TrackRecorder(analyser.geometry)
        self._start_pts = self._reached_pts = parts.warm_up_pts(part, first_pts, analyser.info.video.time_base)
        self._homographies: dict[int, bytes] = {}  # by the timestamp of the pair's second frame
        self._frames = self._estimate(analyser, first_pts)

    def advance(self, pts: int, deadline: float) -> float:
        """Record up to a frame, or until a time of `time.monotonic`. Returns the fraction of the way that is done."""
        while self._reached_pts < pts and (frame := next(self._frames, None)) is not None:
            self.recorder.add(frame)
            self._reached_pts = frame.pts
            if frame.motion is not None:
                self._homographies[frame.pts] = frame.motion.H_next_prev.astype(np.float32).tobytes()
            if frame.pts < pts and time.monotonic() > deadline:
                return (frame.pts - self._start_pts) / (pts - self._start_pts)
        return 1.0

    def reproduces(self, motion: Motion, index: int) -> bool:
        """Return whether a pair got the same motion again. A damaged file may decode differently after a seek."""
        repeated = self._homographies.get(int(motion.timeline.pts[index + 1]))
        if repeated is None:
            return False
        difference = np.frombuffer(repeated, np.float32) - motion.H_next_prev[index].ravel()
        return bool(np.abs(difference).max() < HOMOGRAPHY_TOLERANCE)

    def close(self) -> None:
        self._frames.close()
        self.recorder.close()

    def _estimate(self, analyser: Analyser, first_pts: int) -> Generator[FrameMotion]:
        span = WHOLE if self._start_pts == first_pts else replace(analyser.info.span, start=self._start_pts)
        with analyser.open_reader(span) as images, closing(analyser.estimate(images, None, first_pts)) as frames:
            for _, frame in frames:
                yield frame


def layer_legend() -> list[dict[str, str]]:
    """Return the name and the CSS colour of each layer, in the order of their numbers."""
    return [{"name": LAYER_NAMES[layer], "colour": f"#{bytes(LAYER_COLOURS[layer]).hex()}"} for layer in sorted(Layer)]


def _part_number(timeline: Timeline, pts: int) -> int:
    """Return the part that measured a frame. A part whose warm-up lies in a gap belongs to the one before it."""
    tick_s = float(timeline.time_base)
    time_s = (timeline.pts[timeline.pts <= pts] - timeline.pts[0]) * tick_s
    own_part, warmed_part = time_s // parts.PART_S, (time_s + parts.WARM_UP_S) // parts.PART_S
    has_started = (warmed_part > own_part) & (warmed_part <= own_part[-1])
    return int(warmed_part[has_started].max(initial=0))


def _track_rows(tracks: FrameTracks | None, geometry: FrameGeometry) -> list[list[float]]:
    """Return (x, y, next x, next y, layer, is inlier) of each track, with positions as in `frame_fractions`."""
    if tracks is None:
        return []
    ends_px = (geometry.to_px(unit.astype(np.float64)) for unit in (tracks.prev_unit, tracks.next_unit))
    start, end = (frame_fractions(px, geometry) for px in ends_px)
    rows: list[list[float]] = np.column_stack([start, end, tracks.layer, tracks.is_inlier]).round(DIGITS).tolist()
    return rows

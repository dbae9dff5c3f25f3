"""The object that `--subject` names, tracked forwards and backwards from that frame to the ends of its shot.

The tracker runs after the camera's motion is final, so it knows the cuts and how the background moved. The frames
before the chosen one wait in temporary files (`frame_stack.py`); `box_track.py` does the tracking.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from stabilize.core import Float, FrameGeometry, Motion, PairMotion, PairStatus, UInt8
from stabilize.core.motion import shot_containing
from stabilize.errors import UsageError
from stabilize.geometry.smoothing import true_runs
from stabilize.motion.objects.box_track import BoxTrack, Fix
from stabilize.motion.objects.frame_stack import FrameStack
from stabilize.motion.observation import NOTHING, SubjectObservation
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.notes.messages import Message, Option
from stabilize.notes.motion import subject_after_end, subject_in_one_shot, subject_lost, subject_untrackable
from stabilize.settings import SubjectPoint

TIME_TOLERANCE_S = 1e-6  # of rounding, where the time is exactly that of a frame
REPORTED_S = 0.3  # shortest stretch without a measured step that the user is told of


class ObjectTracker:
    """Tracks what is at a point or in a box of a video of this geometry; only forwards without `backwards`.

    Raises UsageError if that lies outside the frame.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        point: SubjectPoint,
        backwards: bool = False,
        parameters: MotionParameters = PARAMETERS,
    ) -> None:
        self._parameters = parameters
        check_point(geometry, point)
        self._geometry, self._point = geometry, point
        self._earlier = FrameStack() if backwards else None
        self._track: BoxTrack | None = None
        self._has_begun = False
        self._time_s = 0.0
        self._T_px_unit = np.eye(3)

    def push(self, gray: UInt8, time_s: float, motion: PairMotion | None = None) -> SubjectObservation:
        """The object in the next frame, of any size, at a time since the first; `motion` is the camera's into it."""
        interval_s, self._time_s = time_s - self._time_s, time_s
        self._T_px_unit = FrameGeometry(gray.shape[1], gray.shape[0]).T_px_unit
        H_next_prev = None
        if motion is not None and motion.measured:
            H_next_prev = self._T_px_unit @ motion.H_next_prev @ np.linalg.inv(self._T_px_unit)
        if motion is not None and motion.status == PairStatus.CUT:
            self._track, self._earlier = None, self._earlier and FrameStack()
        if self._has_begun:
            return self._in_units(self._track.advance(gray, interval_s, H_next_prev)) if self._track else NOTHING
        into = np.append(interval_s, np.zeros(9) if H_next_prev is None else H_next_prev)
        if time_s < self._point.time_s - TIME_TOLERANCE_S:
            if self._earlier is not None:
                self._earlier.push(gray, into)
            return NOTHING
        self._has_begun, self._track = True, self._new_track(gray)
        first, earlier, self._earlier = self._in_units(self._track.fix), self._earlier, None
        return first if earlier is None else replace(first, backwards=self._backwards(gray, into, earlier))

    def _new_track(self, gray: UInt8) -> BoxTrack:
        thresholds = self._parameters.box_track
        scale, point = self._T_px_unit[0, 0], self._point
        centre = point_unit(self._geometry, point)
        at = centre * scale + self._T_px_unit[:2, 2]
        if point.size_px is None:
            side = max(thresholds.patch_units * scale, thresholds.patch_min_px)
            tracks = [
                BoxTrack(gray, at, np.full(2, growth * side), self._parameters) for growth in thresholds.patch_growths
            ]
            return next((track for track in tracks if track.is_distinct), tracks[0])
        corner = replace(point, x_px=point.x_px + point.size_px[0] / 2, y_px=point.y_px + point.size_px[1] / 2)
        size = 2 * scale * np.abs(point_unit(self._geometry, corner) - centre)
        return BoxTrack(
            gray, at, np.maximum(np.minimum(size, gray.shape[::-1]), thresholds.box_min_px), self._parameters
        )

    def _backwards(self, gray: UInt8, into: Float, earlier: FrameStack) -> Iterator[SubjectObservation]:
        """The object in the chosen frame and in those before it. `into` holds the interval and the camera's motion,
        zeros if not measured, that lead into a frame.
        """
        track = self._new_track(gray)
        later = track.fix
        for frame, into_frame in earlier.drain():
            H_next_prev = into[1:].reshape(3, 3)
            H_prev_next = np.asarray(np.linalg.inv(H_next_prev), np.float64) if H_next_prev.any() else None
            fix = track.advance(frame, into[0], H_prev_next)
            yield self._in_units(replace(later, step=-fix.step, weight=fix.weight))
            later, into = fix, into_frame

    def _in_units(self, fix: Fix) -> SubjectObservation:
        scale, (width, height) = self._T_px_unit[0, 0], self._geometry.half_extent
        fraction = fix.area / scale**2 / (4 * width * height)
        share = float(np.clip(fraction, self._parameters.box_track.area_min, 1)) if fix.area else 0.0
        centre = (fix.at - self._T_px_unit[:2, 2]) / scale
        return SubjectObservation(np.array([1.0, 0, *fix.step / scale]), centre, share, fix.weight)


def point_unit(geometry: FrameGeometry, point: SubjectPoint) -> Float:
    """Where a point (2,) of the picture as a player shows it is in the stored one, units."""
    return geometry.displayed_to_unit(np.array([point.x_px, point.y_px]))


def check_point(geometry: FrameGeometry, point: SubjectPoint) -> None:
    """Raises UsageError where the point lies outside the picture."""
    if (np.abs(point_unit(geometry, point)) > geometry.half_extent).any():
        shown = geometry.displayed_size
        remark = "" if point.size_px is None else " (the centre of the box)"
        place = Message(Option("--subject", f"{point.x_px:g},{point.y_px:g}"), remark)
        if point.x_px < shown[0] and point.y_px < shown[1] and geometry.bars:
            advice = Message("choose another point, or add ", Option("--active-area", "off"))
            raise UsageError(Message(place, " lies in a black bar: ", advice))
        raise UsageError(Message(place, f" lies outside the frame, which is {shown[0]:.0f}x{shown[1]:.0f}"))


def lost_notes(motion: Motion, point: SubjectPoint, backwards: bool = True) -> tuple[str, ...]:
    """Warnings that name the times at which the object was not tracked; without `backwards`, only later ones."""
    time_s, subject = motion.timeline.time_s, motion.subject
    chosen = int(np.searchsorted(time_s, point.time_s - TIME_TOLERANCE_S))
    if chosen == len(time_s):
        return (subject_after_end(point.time_s),)
    if subject is None or not subject.weight.any():
        return (subject_untrackable(point.time_s),)
    shot = shot_containing(motion.shots, chosen)
    shot = shot if backwards else slice(chosen, shot.stop)
    times, notes = time_s[shot], []
    doubtful = true_runs(subject.weight[shot.start : shot.stop - 1] == 0)
    gaps = [(times[run.start], times[run.stop]) for run in doubtful if times[run.stop] - times[run.start] > REPORTED_S]
    if gaps:
        notes.append(subject_lost(gaps))
    if len(motion.shots) > 1:
        notes.append(subject_in_one_shot(times[0], times[-1]))
    return tuple(notes)

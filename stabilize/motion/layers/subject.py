"""What is filmed: a part of the picture that moves apart from the background for a while, and stays in view.

Two motions are held against each other in every pair: the camera's, and that of a group of points which is followed
from frame to frame. Cells of the picture that move with the group gain belief, and take it along as the group moves.
The believed region is a candidate until `layers.candidate` confirms it; then it counts from where it first appeared.
Matches that stand still in the frame while the camera moves (text, dirt, the sensor's pattern) belong to neither.
Nor does the image on a screen: its outline stays in the scene, so following it would only move the scene.

The foreground of the camera fit is no guide to a subject: an empty corridor can have more of it than a shot that
follows a cat.
"""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32, PairMotion, PairStatus, Subject, Timeline, UInt8
from stabilize.geometry.grid import cells_of, sample
from stabilize.geometry.similarity import real_points
from stabilize.geometry.smoothing import (
    gaussian_mean,
    in_frames,
    running_maximum,
    running_sum,
    stretch_maximum,
)
from stabilize.geometry.subject import displacement_at
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.fitting.models import errors, robust_weight, similarity, weighted_median
from stabilize.motion.layers.candidate import Candidate, Sighting
from stabilize.motion.observation import NOTHING, FrameMotion, PairMatches, SubjectObservation
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.runtime import spool
from stabilize.runtime.interpolation import interpolate_columns


class SubjectFollower:
    """Adds to each frame what is followed in it."""

    def __init__(
        self,
        half_extent: tuple[float, float],
        time_base: Fraction,
        rotation: int | None = 0,
        parameters: MotionParameters = PARAMETERS,
    ) -> None:
        self._parameters = parameters
        rows, cols = mesh_shape(half_extent)
        self._cells = np.zeros((rows - 1, cols - 1))  # belief, 0 to 1, that each shows the subject
        self._region = np.zeros(self._cells.shape, bool)  # the cells of the candidate
        self._candidate = Candidate(parameters)
        self._lies_on_its_side = (rotation or 0) % 180 != 0
        self._time_base = float(time_base)
        self._pts: int | None = None
        self._half_extent = half_extent
        scale = np.array([cols - 1, rows - 1]) / 2 / half_extent
        self._T_cells_unit = np.array([[scale[0], 0, cols / 2 - 1], [0, scale[1], rows / 2 - 1], [0, 0, 1]])
        self._T_unit_cells = np.linalg.inv(self._T_cells_unit)
        y, x = np.mgrid[: rows - 1, : cols - 1].reshape(2, -1)
        self._places = self._T_unit_cells[:2] @ [x, y, np.ones(len(x))]  # (2, cells) units

    def push(self, frame: FrameMotion) -> FrameMotion:
        """The frame with what is followed; frames come in their order."""
        before, self._pts = self._pts, frame.pts
        motion, matches = frame.motion, frame.matches
        if before is None or motion is None:
            return frame
        if motion.status == PairStatus.CUT:
            self._cells[:], self._region[:] = 0, False
        if not motion.measured or matches is None:
            return replace(frame, followed=self._followed(NOTHING.step, 0.0))
        if frame.screen is not None:
            points = matches.prev_unit.astype(np.float64)
            on_screen = frame.screen[cells_of(points, frame.screen.shape, self._half_extent)]
            matches = replace(matches, weight=matches.weight * (1 - on_screen))
        followed = self._advance(motion, frame.row_term, matches, (frame.pts - before) * self._time_base)
        return replace(frame, followed=followed)

    def _advance(
        self, motion: PairMotion, row_term: Float | None, matches: PairMatches, interval_s: float
    ) -> SubjectObservation:
        """Learn from a pair."""
        thresholds = self._parameters.subject
        prev, next_ = matches.prev_unit.astype(np.float64), matches.next_unit.astype(np.float64)
        local = sample(motion.mesh[None], prev[None], self._half_extent)[0]  # parallax is no subject
        from_camera, moved = errors(motion.H_next_prev, prev, next_ - local), np.hypot(*(next_ - prev).T)
        weight = matches.weight * ~is_fixed_to_frame(moved, from_camera, self._parameters)
        if row_term is not None:  # nor is a vibration a part of its motion
            next_ -= sample(row_term[None], prev[None], self._half_extent)[0]
        if np.count_nonzero(weight) < thresholds.matches_min:
            return self._followed(NOTHING.step, 0.0)
        cell = np.ravel_multi_index(cells_of(prev, self._cells.shape, self._half_extent), self._cells.shape)
        # Small residuals get no weight: parallax is everywhere, and would outweigh a person.
        apart = 1 - 1 / (1 + (from_camera / thresholds.outlier_units) ** 4)
        inner = 1 - np.minimum(np.maximum(*np.abs(prev / self._half_extent).T), 1) ** 2
        belief = self._cells.ravel()[cell]
        group_weight = weight * (belief**3 + thresholds.initial_weight * apart * inner) + 1e-9
        H_group = _group_motion(prev, next_, group_weight, self._parameters)
        if not thresholds.zoom_range[0] < np.hypot(*H_group[:2, 0]) < thresholds.zoom_range[1]:
            return self._followed(NOTHING.step, 0.0)
        from_group = errors(H_group, prev, next_)
        self._learn(cell, _evidence(from_camera, from_group, self._parameters), weight, interval_s)
        size = self._cells.shape[::-1]
        H_cells = self._T_cells_unit @ H_group @ self._T_unit_cells
        self._cells = np.asarray(cv2.warpPerspective(self._cells, H_cells, size, flags=cv2.INTER_LINEAR), np.float64)
        belonging = weight * belief
        agreeing = belonging[from_group < thresholds.fit_scales_units[-1]].sum()
        trust = min(float(agreeing / max(belonging.sum(), 1.0)), 1.0)  # rounding may differ between the sums
        step = np.array([H_group[0, 0], H_group[1, 0], H_group[0, 2], H_group[1, 2]])
        before, self._region = self._region, _region(self._cells, self._parameters)
        if not (before & self._region).any():  # another candidate, or none: a frame without a share parts the two
            self._candidate = Candidate(self._parameters)
            return replace(NOTHING, step=step, weight=trust)
        follows = self._region.ravel()[cell] & (from_camera > thresholds.outlier_units) & (from_group < from_camera / 2)
        self._candidate.add(self._sighting(step, float(weight @ follows)), interval_s)
        return self._followed(step, trust)

    def _learn(self, cell: NDArray[np.intp], evidence: Float, weight: Float32, interval_s: float) -> None:
        """Move the belief of each cell by the mean evidence (k,), -1 to 1, of its matches."""
        thresholds = self._parameters.subject
        count = self._cells.size
        total = np.bincount(cell, weight, count)
        mean = (np.bincount(cell, weight * evidence, count) / np.maximum(total, 1e-9)).reshape(self._cells.shape)
        towards = np.where(mean > 0, 1 - self._cells, self._cells)
        self._cells += (1 - np.exp(-interval_s / thresholds.learn_s)) * mean * towards
        self._cells *= np.exp(-interval_s / thresholds.forget_s)

    def _sighting(self, step: Float, support: float) -> Sighting:
        belief = self._cells * self._region
        outline = _ramp(belief, self._parameters.subject.outline_range)
        heights = outline.sum(axis=1 if self._lies_on_its_side else 0)
        side = max(heights[0], heights[-1]) / heights.max()
        turn = complex(*step[:2])
        shift = (turn - 1) * complex(*self._centre(belief)) + complex(*step[2:])
        return Sighting(outline.mean(), side, support, shift, np.log(abs(turn)))

    def _centre(self, weight: Float) -> Float:
        """The weighted mean (2,) of the cells, units."""
        return np.asarray(self._places @ weight.ravel() / weight.sum())

    def _followed(self, step: Float, trust: float) -> SubjectObservation:
        thresholds = self._parameters.subject
        if self._candidate.rejected or not self._region.any():
            return replace(NOTHING, step=step, weight=trust)
        belief = self._cells * cv2.dilate(self._region.astype(np.uint8), np.ones((3, 3), np.uint8))
        belonging = _ramp(belief / max(belief.max(), thresholds.highest_belief_min), thresholds.membership_range)
        cover = np.rint(255 * _ramp(belief, thresholds.outline_range)).astype(np.uint8)
        area_min = thresholds.area_range[0] / 2  # an area of 0 would mark the end of this subject
        area = float(np.clip(belonging.mean(), area_min, self._candidate.area_max))
        centre = self._centre(belonging + 1e-3 * belief)
        return SubjectObservation(step, centre, area, trust, cover, self._candidate.confirmed)


def is_fixed_to_frame(moved: Float, from_camera: Float, parameters: MotionParameters) -> NDArray[np.bool_]:
    """Return which matches stand still while the camera moves, from their displacement and residual (k,) in units."""
    return ~((moved >= parameters.subject.fixed_units) | (from_camera <= 2 * moved))


def _region(belief: Float, parameters: MotionParameters) -> NDArray[np.bool_]:
    """Return the cells of the connected part with the most belief."""
    believed = belief > parameters.subject.candidate_belief
    count, labels = cv2.connectedComponents(believed.view(np.uint8), connectivity=4)
    if count <= 2:
        return believed
    return np.asarray(labels == 1 + np.bincount(np.asarray(labels, np.intp).ravel(), belief.ravel())[1:].argmax())


def _ramp(values: Float, ends: tuple[float, float]) -> Float:
    """0 below the first end, 1 above the second."""
    return np.interp(values, ends, (0, 1))


def _group_motion(prev: Float, next_: Float, weight: Float, parameters: MotionParameters) -> Float:
    """The similarity (3, 3) of the largest group among weighted matches."""
    thresholds = parameters.subject
    H = np.eye(3)
    H[:2, 2] = [weighted_median(axis, weight) for axis in (next_ - prev).T]
    for scale in thresholds.fit_scales_units:
        H = similarity(prev, next_, weight * robust_weight(errors(H, prev, next_), scale) + 1e-12)
    return H


def _evidence(from_camera: Float, from_group: Float, parameters: MotionParameters) -> Float:
    """For the group's motion and against the camera's, -1 to 1, by the distances of matches from both."""
    thresholds = parameters.subject
    camera, group = from_camera**2 + thresholds.noise_units**2, from_group**2 + thresholds.noise_units**2
    return (camera - group) / (camera + group)


def subject_of(
    followed: NDArray[np.void],
    covers: UInt8,
    timeline: Timeline,
    shots: list[slice],
    half_extent: tuple[float, float],
    *,
    parameters: MotionParameters = PARAMETERS,
) -> Subject | None:
    """Return the subject of a video, extended back to where it first appeared, and faded in and out.

    `followed` (n-1,) holds the fields of each pair's `SubjectObservation`, and `covers` its outline. Only stretches in
    which the subject is confirmed at some time count; without any, the result is None.
    """
    thresholds = parameters.subject
    frames = len(timeline)
    share, centre = np.zeros(frames), np.zeros((frames, 2))
    lead = round(in_frames(thresholds.detection_delay_s, timeline.interval_s)) + 1
    for shot in shots:
        one = followed[shot.start : shot.stop - 1]
        if not (one["confirmed"] & (one["share"] > 0)).any():
            continue
        is_subject = stretch_maximum(one["confirmed"].astype(np.float64), one["share"] > 0)
        known = np.flatnonzero(is_subject)
        found = is_subject * one["share"] * _ramp(one["share"], thresholds.area_range)
        sooner = running_maximum(np.append(found[:1], found), lead, before=0)
        share[shot] = gaussian_mean(sooner, in_frames(thresholds.fade_s, timeline.interval_s)).clip(0, 1)
        centre[shot] = interpolate_columns(np.arange(len(sooner)), known + 1, one["centre"][known])
    if not share.any():
        return None
    weight = followed["weight"] * (np.minimum(share[1:], share[:-1]) > 0)
    cover = spool.zeros((frames, *covers.shape[1:]), np.uint8)
    subject = Subject(followed["step"].copy(), centre, share, weight, cover)
    for shot in shots:
        if share[shot].any():
            way_cells = _way(subject, shot) / half_extent / 2 * covers.shape[:0:-1]
            _outline(cover[shot], covers[shot.start : shot.stop - 1], way_cells, lead, parameters)
    return subject


def subject_as_seen(followed: NDArray[np.void], covers: UInt8) -> Subject | None:
    """Like `subject_of`, but no frame depends on a later one: a subject counts from its confirmation on."""
    share = followed["share"] * followed["confirmed"]
    if not share.any():
        return None
    cover = spool.zeros((len(covers) + 1, *covers.shape[1:]), np.uint8)
    for part in spool.chunks(len(covers), cover, covers):
        cover[1:][part] = covers[part]
    centre, weight = np.vstack([np.zeros(2), followed["centre"]]), followed["weight"] * (share > 0)
    return Subject(followed["step"].copy(), centre, np.append(0, share).clip(0, 1), weight, cover)


def _way(subject: Subject, shot: slice) -> Float:
    """How far (n, 2) its middle has moved since the first frame of a shot, units."""
    pairs = slice(shot.start, shot.stop - 1)
    return real_points(running_sum(displacement_at(subject.step[pairs], subject.centre[pairs])))


def _outline(cover: UInt8, of_pairs: UInt8, way_cells: Float, lead: int, parameters: MotionParameters) -> None:
    """Fill the cover of a shot's n frames from that of its pairs. Where much more of the subject is known within `lead`
    frames, that is moved back along its way (n, 2).
    """
    area = np.concatenate([of_pairs[part].mean(axis=(1, 2)) for part in spool.chunks(len(of_pairs), of_pairs)])
    complete_area = parameters.subject.complete_outline_ratio * running_maximum(area, lead, before=0)
    whole = np.flatnonzero(area >= complete_area)  # always includes the last pair
    pair = whole[np.searchsorted(whole, np.arange(-1, len(area)))]
    back = way_cells - way_cells[pair + 1]
    for part in spool.chunks(len(cover), cover, of_pairs):
        cover[part] = of_pairs[pair[part]]
        for frame in part.start + np.flatnonzero(back[part].any(axis=1)):
            shift = np.column_stack([np.eye(2), back[frame]])
            cover[frame] = cv2.warpAffine(cover[frame], shift, cover.shape[:0:-1], borderMode=cv2.BORDER_REPLICATE)

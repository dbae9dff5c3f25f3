"""A path of similarities: a crop pose per frame, and the camera's wobble around it."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import get_args

import numpy as np

from stabilize.core import SHIFT_UNITS_MAX, CameraPath, Float, Float16, Float32, FrameGeometry, Timeline, WarpField
from stabilize.core.capture_time import CaptureTimeParameters
from stabilize.core.checks import check_array
from stabilize.geometry.crop import (
    CHUNK_FRAMES,
    border_points,
    edge_crop,
    edge_middles,
    fraction_outside,
    half_span,
    output_span,
    place,
)
from stabilize.geometry.grid import node_points, sample
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.similarity import (
    Complex,
    compose,
    inverse,
    nearest_similarity,
    poses_from_frame,
    to_complex,
    to_real,
)
from stabilize.geometry.smoothing import running_sum
from stabilize.geometry.warp import finite_points, nodes_for, output_nodes, warp_field
from stabilize.path.coverage import Coverage
from stabilize.path.neighbours import frames_around
from stabilize.path.whole_frame import warn_of_active_area
from stabilize.runtime import spool
from stabilize.settings import Border
from stabilize.settings.schema import brief
from stabilize.settings.values import MAX_BORROW_LIMIT

LOCKED_TOLERANCE = 1e-10  # of the zoom and roll between two frames of a locked view, which are zero but for rounding
OUTSIDE_TOLERANCE_UNITS = 1e-4  # by which rounding may put a plain crop outside its frame: 0.03 px of 640


def largest_margin(geometry: FrameGeometry) -> tuple[int, int]:
    """(x, y) px by which an output may be larger than the frame, at each side: it is at most twice the frame's size."""
    return geometry.width // 4 * 2, geometry.height // 4 * 2


def poses_along(step: Float) -> Complex:
    """Poses (n, 2), rotation and shift, along steps (n-1, 4); without zoom, which would scale all that follows."""
    steps = inverse(to_complex(step))
    turn = running_sum(np.angle(steps[:, 0]))
    shift = steps[:, 1] * np.exp(1j * turn[:-1])
    return np.stack([np.exp(1j * turn), running_sum(shift)], axis=1)


def with_wobble(camera: CameraPath, wobble: Float16) -> CameraPath:
    """Return the same motion with another wobble. The steps change too, since they connect rectified frames."""
    extent, step = camera.geometry.half_extent, camera.step.copy()
    nodes = node_points(camera.wobble.shape[1:3], extent)

    def change(frames: slice, points: Float) -> Float:
        return sample(wobble[frames], points, extent) - sample(camera.wobble[frames], points, extent)

    for pairs in spool.chunks(len(step), wobble, camera.wobble, size=CHUNK_FRAMES):
        end = place(nodes + change(pairs, nodes), step[pairs])
        step[pairs] = to_real(nearest_similarity(end - change(slice(pairs.start + 1, pairs.stop + 1), end), nodes)[0])
    return replace(camera, step=step, wobble=wobble)


@dataclass(frozen=True, slots=True)
class SimilarityPath:
    """The result of the default solver: one similarity transform per frame. It implements `SolvedPath`."""

    camera: CameraPath
    """The motion of the input camera."""
    crop_pose: Float
    """(n, 4) similarities (a, b, x, y) that place the output in each rectified frame, in the unit frame.

    `p_rectified = [[a, -b], [b, a]] p_output + (x, y)`, so the zoom is `1 / hypot(a, b)`. The pose is only a part of
    the warp: the camera's wobble, which includes the turn of the view, moves the edges by several pixels.
    """
    notes: tuple[str, ...] = ()
    """Messages for the user, such as which parts were not stabilised and why."""
    correction: LensCorrection | None = None
    """Lens correction between the rectified frames and the input frames, or None."""
    border: Border = "crop"
    """How areas outside the source frame are filled. With "crop", the output extends there only if it `borrows`."""
    margin: tuple[int, int] = (0, 0)
    """Pixels (x, y) by which the output extends beyond the frame on each side.

    Positive values need a border other than "crop". Negative values make it smaller, as when reframing to vertical.
    """
    smoothness_range_s: tuple[float, float] | None = None
    """Shortest and longest smoothing time, if the solver chose it. A path file has it in its evidence only."""
    coverage: Coverage | None = None
    """The corridor within which a filled border was solved, for plots. Rendering does not need it."""
    max_borrow: float = 0.0
    """The widest strip that a crop was allowed to take from neighbouring frames, as a fraction of the width or height.

    It is 0 for a plain crop, and every other border sets it to 0.
    """

    def __post_init__(self) -> None:
        check_array(self.crop_pose, "crop_pose", np.float64, (len(self.camera.timeline), 4))
        if self.coverage is not None and len(self.coverage.budget) != len(self.crop_pose):
            raise ValueError(f"coverage must have {len(self.crop_pose)} frames, or be None")
        if self.border not in get_args(Border):
            raise ValueError(f"border must be one of {', '.join(get_args(Border))}, not {brief(self.border)}")
        if not 0 <= self.max_borrow <= MAX_BORROW_LIMIT:
            raise ValueError(f"max_borrow must be from 0 to {MAX_BORROW_LIMIT:g}")
        if self.border != "crop":  # so that `replace(path, border=...)` works on a default path
            object.__setattr__(self, "max_borrow", 0.0)
        if not (np.abs(self.crop_pose) <= SHIFT_UNITS_MAX).all() or not self._scale.all():
            raise ValueError(f"crop_pose must be finite, have a scale above 0, and be within {SHIFT_UNITS_MAX:g} units")
        most = (0, 0) if self.border == "crop" else largest_margin(self.geometry)
        sides = self.geometry.width, self.geometry.height
        if not all(-side < 2 * px <= 2 * limit for px, side, limit in zip(self.margin, sides, most, strict=True)):
            raise ValueError(f"margin must leave a non-empty frame, and be at most {most} px with border {self.border}")

    @property
    def timeline(self) -> Timeline:
        return self.camera.timeline

    @property
    def geometry(self) -> FrameGeometry:
        return self.camera.geometry

    @property
    def capture_time(self) -> CaptureTimeParameters:
        """That of `camera`."""
        return self.camera.capture_time

    @property
    def shots(self) -> tuple[slice, ...]:
        return self.camera.shots

    @property
    def width_share(self) -> Float:
        """(n,) the reciprocal of the zoom: the fraction of the rectified frame's width that is shown."""
        return self._scale * self._corrected_share

    @property
    def crop(self) -> Float:
        """(n,) share of the width that is cropped, beyond what correcting the lens takes."""
        return 1 - self._scale

    @property
    def filled(self) -> Float:
        """(n,) fraction of the output's area that the warp takes from outside its own frame."""
        outline = border_points(output_span(self.geometry, self.margin))
        parts = spool.chunks(len(self.timeline), size=CHUNK_FRAMES)
        return np.concatenate([fraction_outside(self.source_points(part, outline), self.geometry) for part in parts])

    @property
    def borrows(self) -> bool:
        """Whether this is a crop that may take a strip from neighbouring frames, and whose warp leaves some frame.

        It reads the outline of every frame up to the first that does, so do not ask once per frame.
        """
        if self.max_borrow == 0:
            return False
        outline = border_points(output_span(self.geometry, self.margin), max(nodes_for(self.camera.wobble)))
        limit = half_span(self.geometry) + OUTSIDE_TOLERANCE_UNITS
        parts = spool.chunks(len(self.timeline), size=CHUNK_FRAMES)
        return any((np.abs(self.source_points(part, outline)) > limit).any() for part in parts)

    @property
    def edge_crop(self) -> Float:
        """(n, 4) fractions of the width or height that the warp crops at the left, right, top and bottom edge."""
        middles = edge_middles(self.geometry, self.margin)
        in_source = [self.source_points(part, middles) for part in spool.chunks(len(self.timeline))]
        return edge_crop(np.concatenate(in_source), self.geometry)

    @property
    def _scale(self) -> Float:
        return np.asarray(np.hypot(self.crop_pose[:, 0], self.crop_pose[:, 1]))

    @property
    def _corrected_share(self) -> float:
        """Share of the frame's width that its picture with the lens corrected shows."""
        return 1.0 if self.correction is None else self.correction.width_share(self.geometry)

    def resized(self, geometry: FrameGeometry) -> SimilarityPath:
        """The same path for the same frames in another size."""
        factor = geometry.height / self.geometry.height
        margin = round(self.margin[0] * factor), round(self.margin[1] * factor)
        return replace(self, camera=replace(self.camera, geometry=geometry), margin=margin)

    def without_zoom(self) -> SimilarityPath:
        """Return the path with the same centre and roll in every frame, at the scale of the input.

        It borrows nothing, because its border is much wider than a strip.
        """
        pose = self.crop_pose.copy()
        pose[:, :2] /= self._scale[:, None]
        return replace(self, crop_pose=pose, max_borrow=0.0)

    def at_input_scale(self) -> SimilarityPath | None:
        """Return the path of an output of whole pixels in which every locked view has exactly the scale of the input.

        The windows are trimmed to that size. The result is None unless a shot is both locked and cropped.
        """
        locked_scales = [self._locked_scale(shot) for shot in self.shots]
        is_cropped = any(scale is not None and scale < 1 for scale in locked_scales)
        if self.border != "crop" or self.correction is not None or not is_cropped:
            return None
        shots = list(zip(self.shots, locked_scales, strict=True))
        smallest_scale = min(self._scale[shot].min() if scale is None else scale for shot, scale in shots)
        frame_px = np.array([self.geometry.width, self.geometry.height])
        window_px = frame_px + 2 * np.array(self.margin)
        margin = np.maximum((smallest_scale * window_px - frame_px) // 2, 1 - frame_px // 2).astype(int)
        shrinkage = ((frame_px + 2 * margin) / window_px).max()  # other shots keep as much of their window as fits
        pose = self.crop_pose.copy()
        for shot, scale in shots:
            pose[shot, :2] /= shrinkage if scale is None else scale
        return replace(self, crop_pose=pose, margin=(int(margin[0]), int(margin[1])))

    def _locked_scale(self, shot: slice) -> float | None:
        """Return the scale of a shot's window if its view is locked, and otherwise None.

        Only a locked view has a closed form, in which the window follows the camera exactly, or only ever shifts. If
        the camera zooms, the scale is that in the frame where the window is upright, or else the smallest.
        """
        turn = to_complex(self.crop_pose[shot])[:, 0]
        camera_turn = to_complex(self.camera.step[shot.start : shot.stop - 1])[:, 0]
        follows_camera = np.allclose(turn[1:], camera_turn * turn[:-1], rtol=LOCKED_TOLERANCE, atol=0)
        follows_roll = np.allclose(turn[1:], camera_turn / np.abs(camera_turn) * turn[:-1], LOCKED_TOLERANCE, atol=0)
        only_shifts = turn[0].imag == 0 and (turn == turn[0]).all() and turn[0] != 1
        if not (follows_camera or follows_roll or only_shifts):
            return None
        upright = turn[turn.imag == 0]
        return float(np.abs(upright if len(upright) else turn).min())

    def poses(self) -> tuple[Complex, Complex]:
        """(n, 2) each: rotation and shift in units, added up over the frames, of the input and of the output."""
        before = poses_along(self.camera.step)
        return before * (1, self._corrected_share), compose(before, to_complex(self.crop_pose))

    def field(self, source: int, time_s: float) -> WarpField:
        """Where each pixel of the output at `time_s` comes from in frame `source`, any frame of the same shot.

        The output's pose is carried to frame `source` through the camera's steps; the wobble is that of frame `source`.
        Raises ValueError for a frame of another shot.
        """
        warn_of_active_area(self.geometry)
        pose, frame = self._pose(source, time_s), slice(source, source + 1)
        grid = self.geometry, self.margin, nodes_for(self.camera.wobble)
        rectified = place(output_nodes(*grid), to_real(pose[None]))
        field = warp_field(self._filmed(frame, rectified)[0], *grid)
        if source % spool.CHUNK_FRAMES == 0:
            spool.release(self.camera.wobble)
        return field

    def points_in_frames(self, sources: Sequence[int], time_s: float, fractions: Float32) -> Float:
        """Return where points (k, 2) of the output at a time lie (m, k, 2) in m frames of its shot, in pixels.

        The points are fractions of the output's width and height. For a few of them, this is much faster than `field`.
        """
        first = min(sources)
        turn, shift = poses_from_frame(to_complex(self.camera.step[first : max(sources)]), 0)[
            np.subtract(sources, first)
        ].T
        first_turn, first_shift = self._pose(first, time_s)
        poses = to_real(np.column_stack([turn * first_turn, turn * first_shift + shift]))
        extent = edge_middles(self.geometry, self.margin).max(axis=0)
        return self.geometry.to_px(self._filmed(list(sources), place((2 * fractions - 1) * extent, poses)))

    def source_points(self, frames: slice, points: Float) -> Float:
        """Where points (k, 2) of some output frames come from (m, k, 2) in their own source frames; units."""
        source = self._filmed(frames, place(points, self.crop_pose[frames]))
        spool.release(self.camera.wobble)
        return source

    def _filmed(self, frames: slice | list[int], rectified: Float) -> Float:
        """Where points (m, k, 2) of rectified frames are in the real ones."""
        points = rectified + sample(self.camera.wobble[frames], rectified, self.geometry.half_extent)
        return points if self.correction is None else finite_points(self.correction.to_frame(points))

    def _pose(self, source: int, time_s: float) -> Complex:
        """The pose (2,) of the output at a time in rectified frame `source`.

        Between two frames the output's path is linear, in the coordinates of any frame: the maps between frames are
        linear in the pose.
        """
        before, after, share = frames_around(self, source, time_s)
        pose = self._carry(before, source)
        if share > 0:
            pose = (1 - share) * pose + share * self._carry(after, source)
        return np.asarray(pose, np.complex128)

    def _carry(self, frame: int, source: int) -> Complex:
        """The crop pose (2,) of one frame in the coordinates of another."""
        # Python's own complex numbers are many times faster here than arrays of two elements.
        turn, shift = to_complex(self.crop_pose[frame : frame + 1])[0].tolist()
        for step_turn, step_shift in to_complex(self.camera.step[frame:source]).tolist():
            turn, shift = step_turn * turn, step_turn * shift + step_shift
        for step_turn, step_shift in to_complex(self.camera.step[source:frame])[::-1].tolist():
            turn, shift = turn / step_turn, (shift - step_shift) / step_turn
        return np.array([turn, shift])

"""The stage that estimates the camera's motion in each pair of consecutive frames, or says why there is none.

Its input is a `View` per frame: the frame's corners, and the matches from the previous frame. `fitting.pair` measures
each pair twice. The *direct fit* is the motion of the background, and the *acceleration fit* shows whether the direct
fit has slipped onto something else. From both, `fitting.smoother` estimates the *offset*, which is the true motion
minus the pair's reference motion. Later pairs improve that estimate, so each frame waits here for its offset.

See "The camera fit" in docs/internals/method.md.
"""

from collections import deque
from dataclasses import replace

import numpy as np

from stabilize.core import Float, FrameGeometry, PairMotion, PairStatus, is_plausible_motion
from stabilize.motion.fitting.field import FieldFitter
from stabilize.motion.fitting.key_frames import KeyFrames
from stabilize.motion.fitting.mesh import mesh_shape, unfold
from stabilize.motion.fitting.models import median
from stabilize.motion.fitting.pair import PairEstimator, TrackedPair
from stabilize.motion.fitting.smoother import HOMOGRAPHY_ENTRIES, OffsetSmoother
from stabilize.motion.layers.model import LayerModel
from stabilize.motion.observation import FrameMotion, still_motion, unmeasured
from stabilize.motion.observer import FitDetail
from stabilize.motion.parameters import MotionParameters
from stabilize.motion.tracking.frozen_noise import is_dark
from stabilize.motion.tracking.stored_matches import kept_matches, weighted_matches
from stabilize.motion.tracking.view import RIDER_MAX, View
from stabilize.settings import MotionConfig


class CameraEstimator:
    """Turns tracked views into frames with the camera's motion, in their order and `look_ahead` frames late.

    Args:
        geometry: Size and orientation of the frames.
        tick_s: The time base, in seconds per unit of the timestamps.
        config: Says whether to fit a mesh, and whether to measure against key frames (`reference`, for a tripod).
        parameters: The thresholds of the estimate.
        look_ahead: Number of later frames that each frame waits for.
        observed: Whether to add `FrameMotion.fit`.
    """

    def __init__(
        self,
        geometry: FrameGeometry,
        tick_s: float,
        config: MotionConfig,
        parameters: MotionParameters,
        look_ahead: int,
        *,
        observed: bool = False,
    ) -> None:
        self._observed = observed
        self._is_scene_given = config.track_region is not None or config.scene != "auto"
        self.look_ahead = look_ahead
        self._geometry = geometry
        self._tick_s = tick_s
        self._parameters = parameters
        self._mesh_shape = mesh_shape(geometry.half_extent)
        mesh_entries = 2 * self._mesh_shape[0] * self._mesh_shape[1]
        self._smoother = OffsetSmoother(HOMOGRAPHY_ENTRIES + mesh_entries)
        fitter = FieldFitter(geometry.half_extent, parameters, config.mesh)
        self._pair_estimator = PairEstimator(fitter, self._smoother, parameters)
        self._key_frames = KeyFrames(fitter) if config.reference else None
        self._layers: LayerModel | None = None  # None at the start of a shot
        self._previous_view: View | None = None
        self._recent_sharpness: deque[float] = deque(maxlen=parameters.camera.sharpness_frames)
        self._waiting: deque[FrameMotion] = deque()

    def push(self, view: View) -> list[FrameMotion]:
        """Add the next view, and return the frames whose motion is now final."""
        previous, self._previous_view = self._previous_view, view
        self._recent_sharpness.append(view.sharpness)
        frame = FrameMotion(
            view.pts,
            view.sharpness,
            None,
            texture=view.corners.texture,
            overlay=view.overlay,
            contrast=view.picture.deviation / 255,
            coherence=view.coherence,
        )
        if previous is not None:
            assert view.matches is not None
            stored = kept_matches(previous.corners, view.matches, self._geometry.half_extent, self._parameters)
            frame = self._estimate_pair(previous, view, replace(frame, matches=stored))
        self._waiting.append(frame)
        return [self._finalise_oldest()] if len(self._waiting) > self.look_ahead else []

    def finish(self) -> list[FrameMotion]:
        """Return the frames that are still waiting at the end of the video."""
        return [self._finalise_oldest() for _ in range(len(self._waiting))]

    def _estimate_pair(self, previous: View, view: View, frame: FrameMotion) -> FrameMotion:
        """Return `frame` with its preliminary motion from the `previous` view.

        Every pair except a duplicate frame adds one entry to the smoother, which `_finalise_oldest` removes.
        """
        assert view.matches is not None
        if view.is_cut:
            self._layers = None
            self._smoother.add(None, np.inf, np.inf)  # Without either fit, the filter restarts.
            motion = unmeasured(PairStatus.CUT, self._mesh_shape)
            return replace(frame, motion=motion)

        if self._layers is None:
            self._layers = LayerModel(previous.corners.grid, self._geometry, self._parameters)
        self._layers.follow(previous.corners.origin)
        if view.is_duplicate:
            return replace(frame, motion=still_motion(self._mesh_shape), is_duplicate=True)

        matches, cell = weighted_matches(previous.corners, view.matches, self._parameters)
        if view.assignment is not None:
            matches = replace(matches, weight=matches.weight * view.assignment.camera_weight[cell])
            self._layers.exclude(view.assignment.foreground)
            ambiguity = 0.0 if self._is_scene_given else view.assignment.ambiguity
            frame = replace(frame, ambiguity=ambiguity, rattle=view.assignment.rattle, screen=view.assignment.screen)
        interval_s = max(view.pts - previous.pts, 0) * self._tick_s
        scene_cells = _scene_cells(previous, view)
        pair = TrackedPair(matches, cell, self._layers, scene_cells, interval_s, view.matches.ambiguity_px)
        background = self._layers.background[cell]  # a copy: measuring the pair updates the layers
        measurement = self._pair_estimator.measure(pair)
        if self._observed:
            direct_fit = self._pair_estimator.direct_fit
            agreement = np.zeros(len(cell)) if direct_fit is None else direct_fit.agreement
            frame = replace(frame, fit=FitDetail(cell, background, agreement, previous.masks, view.assignment))
        if measurement is None:
            status = diagnose_failure(previous, view, median(self._recent_sharpness), self._parameters)
            return replace(frame, motion=unmeasured(status, self._mesh_shape))

        motion, row_term = measurement
        if self._key_frames is not None:
            # The motion only tells where to look for the key frame's points, so the unsmoothed offset is enough.
            motion = self._add_offset(motion, self._smoother.offset)
            if motion.measured:
                motion = self._key_frames.measure(previous, view, motion, self._layers.background)
        return replace(frame, motion=motion, row_term=row_term, H_background=self._pair_estimator.H_background)

    def _finalise_oldest(self) -> FrameMotion:
        """Remove the oldest waiting frame, and return it with the smoothed offset added to its motion."""
        frame = self._waiting.popleft()
        if frame.motion is None or frame.is_duplicate:
            return frame
        offset = self._smoother.pop()
        if not frame.motion.measured or self._key_frames is not None:
            return frame
        return replace(frame, motion=self._add_offset(frame.motion, offset))

    def _add_offset(self, motion: PairMotion, offset: Float) -> PairMotion:
        """Add an offset to a homography and its mesh. A sum that no camera can produce makes the pair unmeasured."""
        H_next_prev = motion.H_next_prev + offset[:HOMOGRAPHY_ENTRIES].reshape(3, 3)
        if not is_plausible_motion(H_next_prev[None])[0]:
            return unmeasured(PairStatus.NO_CONSENSUS, self._mesh_shape)
        mesh = motion.mesh + offset[HOMOGRAPHY_ENTRIES:].reshape(motion.mesh.shape)
        mesh = unfold(mesh, self._geometry.half_extent, self._parameters)
        return replace(motion, H_next_prev=H_next_prev, mesh=mesh.astype(np.float16))


def diagnose_failure(previous: View, view: View, usual_sharpness: float, parameters: MotionParameters) -> PairStatus:
    """Return the most obvious reason why the motion between two views could not be measured."""
    if is_dark(previous.picture, parameters) or is_dark(view.picture, parameters):
        return PairStatus.DARK
    if min(previous.sharpness, view.sharpness) < parameters.camera.blurred_sharpness_ratio * usual_sharpness:
        return PairStatus.BLURRED
    # `texture` is the fraction of the visible cells whose corner is clearly stronger than noise.
    clear_corners = previous.corners.texture * previous.corners.visible_cells
    return PairStatus.NO_CONSENSUS if clear_corners >= parameters.support_min else PairStatus.TEXTURELESS


def _scene_cells(previous: View, view: View) -> int:
    """Return the number of cells in which a pair can show the scene: those without a mask or a rider."""
    corners = previous.corners
    riders = 0 if view.assignment is None else np.count_nonzero(view.assignment.rider[corners.cell] >= RIDER_MAX)
    return max(corners.visible_cells - int(riders), 1)

"""Estimate the camera's motion in each pair of tracked frames, or why there is none.

Each pair is measured twice. The *direct* fit follows the background. The *jump* is the common change of the tracks'
residuals since the previous pair, which shows whether the direct fit has slipped to other tracks, and continues the
motion while the background is hidden. `fitting.smoother` combines them.
"""

from __future__ import annotations

from collections import deque
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, FrameGeometry, MotionModel, PairMotion, PairStatus, possible
from stabilize.geometry.similarity import Complex
from stabilize.motion.fitting.field import Field, FieldFitter
from stabilize.motion.fitting.homography import SIGMAS, WeightedMatches
from stabilize.motion.fitting.key_frames import KeyFrames
from stabilize.motion.fitting.mesh import mesh_shape, unfold
from stabilize.motion.fitting.models import as_complex, as_points, median, transfer
from stabilize.motion.fitting.rows import RowTerm
from stabilize.motion.fitting.smoother import OffsetSmoother, mean_square
from stabilize.motion.layers.model import Index, LayerEvidence, LayerModel
from stabilize.motion.observation import FrameMotion, still_motion, unmeasured
from stabilize.motion.parameters import MotionParameters
from stabilize.motion.tracking.stored_matches import CELL_WEIGHT, kept_matches, weighted_matches
from stabilize.motion.tracking.view import View
from stabilize.settings import MotionConfig

SMOOTHER_FRAMES = 30
SPARSE_GAIN = 3.0  # a third of the tracks, missing or in the foreground, has the full effect
FRAME_EXTENT2 = 0.4  # mean squared radius of tracks that cover the frame, units
USUAL_FRAMES = 60  # whose median sharpness is the usual one
DARK_MEAN_LEVEL, DARK_DEVIATION_LEVELS = 28.0, 5.0
BLURRED_FRACTION = 0.45  # of the usual sharpness


class CameraEstimator:
    """Turns tracked views into frames with their motion, `look_ahead` frames late; `tick_s` is the time base."""

    def __init__(
        self,
        geometry: FrameGeometry,
        tick_s: float,
        config: MotionConfig,
        parameters: MotionParameters,
        look_ahead: int,
    ) -> None:
        self.look_ahead = look_ahead
        self._geometry, self._tick_s, self._parameters = geometry, tick_s, parameters
        self._shape = mesh_shape(geometry.half_extent)
        self._fitter = FieldFitter(geometry.half_extent, parameters, config.mesh)
        self._rows = RowTerm(geometry.half_extent, parameters)
        self._smoother = OffsetSmoother(9 + 2 * self._shape[0] * self._shape[1])
        self._key_frames = KeyFrames(self._fitter) if config.reference else None
        self._layers: LayerModel | None = None
        self._before: View | None = None
        self._was_still = False
        self._sharpness: deque[float] = deque(maxlen=USUAL_FRAMES)
        self._waiting: deque[FrameMotion] = deque()

    def push(self, view: View) -> list[FrameMotion]:
        """Add a view, and return the frames that are final now."""
        before, self._before = self._before, view
        self._sharpness.append(view.sharpness)
        frame = FrameMotion(view.pts, view.sharpness, None, texture=view.corners.texture, overlay=view.overlay)
        if before is not None:
            assert view.matches is not None
            frame = replace(frame, matches=kept_matches(before.corners, view.matches, self._geometry.half_extent))
            frame = self._with_motion(before, view, frame)
        self._waiting.append(frame)
        return [self._next()] if len(self._waiting) > self.look_ahead else []

    def finish(self) -> list[FrameMotion]:
        """Return the frames that are waiting."""
        return [self._next() for _ in range(len(self._waiting))]

    def _next(self) -> FrameMotion:
        frame = self._waiting.popleft()
        if frame.motion is None or frame.is_duplicate:
            return frame
        offset = self._smoother.pop()
        is_final = not frame.motion.measured or self._key_frames is not None
        return frame if is_final else replace(frame, motion=self._with_offset(frame.motion, offset))

    def _with_offset(self, motion: PairMotion, offset: Float) -> PairMotion:
        H_next_prev = motion.H_next_prev + offset[:9].reshape(3, 3)
        if not possible(H_next_prev[None])[0]:
            return unmeasured(PairStatus.NO_CONSENSUS, self._shape)
        mesh = unfold(motion.mesh + offset[9:].reshape(motion.mesh.shape), self._geometry.half_extent)
        return replace(motion, H_next_prev=H_next_prev, mesh=mesh.astype(np.float16))

    def _with_motion(self, before: View, view: View, frame: FrameMotion) -> FrameMotion:
        """Return the frame with its direct fit, and give the smoother one step for it unless it is a duplicate."""
        assert view.matches is not None
        if view.is_cut:
            self._layers = None
            self._smoother.add(None, np.inf, np.inf)
            return replace(frame, motion=unmeasured(PairStatus.CUT, self._shape), is_transition=view.is_transition)
        layers = self._layers = self._layers or LayerModel(before.corners.grid, self._geometry, self._parameters)
        layers.follow(before.corners.origin)
        if view.is_duplicate:
            return replace(frame, motion=still_motion(self._shape), is_duplicate=True)
        matches, cell = weighted_matches(before.corners, view.matches)
        measured = self._measure(matches, cell, layers, max(view.pts - before.pts, 0) * self._tick_s)
        if measured is None:
            return replace(frame, motion=unmeasured(self._failure(before, view), self._shape))
        motion, row_term = measured
        motion = replace(motion, coverage=min(motion.coverage / before.corners.visible_cells, 1.0))
        if self._key_frames is not None and (motion := self._with_offset(motion, self._smoother.offset)).measured:
            motion = self._key_frames.measure(before, view, motion, layers.background)
        return replace(frame, motion=motion, row_term=row_term)

    def _measure(
        self, matches: WeightedMatches, cell: Index, layers: LayerModel, interval_s: float
    ) -> tuple[PairMotion, Float | None] | None:
        """Return the direct fit of a pair, with its coverage in cells, and its row term; None without a measurement."""
        settings = self._parameters
        direct, visible = self._fit_background(matches, cell, layers)
        own, known = matches.next - self._moved(matches.prev, direct), np.isfinite(layers.velocity[cell])
        # In a sparse frame an object has most of the tracks, and its own acceleration would outvote the camera's.
        lacking = min(SPARSE_GAIN * self._sparse(matches), 1)
        ignored = 0 if direct is None else lacking * (1 - direct.agreement)
        jump = self._fit_jump(replace(matches, weight=matches.weight * (1 - ignored)), own, cell, known, layers)
        is_poor = jump is None or jump.global_fit.variance > (settings.inlier_px * matches.pixel) ** 2
        if direct is not None and is_poor:  # a wild fit must not end the chain of jumps
            alone = self._fit_jump(matches, matches.next - matches.prev, cell, known, layers)
            if alone is not None and alone.global_fit.variance < direct.global_fit.variance:
                direct, own, jump = None, matches.next - matches.prev, alone
        H_next_prev = np.eye(3) if direct is None else direct.global_fit.H_next_prev
        mesh = np.zeros((*self._shape, 2)) if direct is None else direct.mesh
        variance = np.inf if direct is None else direct.global_fit.variance / visible**2
        jump_variance = np.inf if jump is None else jump.global_fit.variance
        # A background that stays exactly in place has not slipped, whatever passes in front of it.
        is_still = direct is not None and direct.row_term is None and mean_square(direct.vector) < self._still2(matches)
        stays, self._was_still = is_still and self._was_still and self._is_followed(matches), is_still
        change = None if jump is None or stays else jump.vector
        self._smoother.add(change, jump_variance, variance * settings.drift_ratio**2, interval_s / settings.forget_s)
        layers.observe_motion(cell, own, interval_s)
        best, weight = (direct, matches.weight) if direct else (jump, matches.weight[known])
        if best is None:
            return None
        H_filtered = H_next_prev + self._smoother.offset[:9].reshape(3, 3)
        if jump is not None:
            layers.observe_acceleration(cell[known], np.abs(jump.global_fit.residual) / matches.pixel, interval_s)
        followed = direct if self._is_followed(matches) else None
        agreement = self._agreement(matches, followed, H_filtered)
        # In a sparse frame, a compact layer may be an object in front of a plain background.
        compact = 1 - min(matches.extent2(agreement * matches.weight**2) / FRAME_EXTENT2, 1) ** 2
        evidence = LayerEvidence(agreement, matches.weight, visible if followed else 0.0, 1 - lacking * compact)
        layers.observe_layers(cell, evidence, interval_s)
        error = float(np.sqrt(min(variance, jump_variance)))
        status = PairStatus.OK if error < settings.faint_px * matches.pixel else PairStatus.FAINT
        cells = float(best.agreement @ np.minimum(weight / CELL_WEIGHT, 1))
        fit = H_next_prev, mesh.astype(np.float16), cells, best.global_fit.spread, error
        return PairMotion(status, MotionModel.HOMOGRAPHY, *fit), best.row_term

    def _fit_background(self, matches: WeightedMatches, cell: Index, layers: LayerModel) -> tuple[Field | None, float]:
        """Return the motion that most of the background supports, and the confidence that it is background, 0 to 1."""
        settings, background, total = self._parameters, layers.background[cell], matches.weight.sum()
        if total < settings.consensus_min:
            return None, 0.0
        weight, rigid = matches.weight, layers.rigid(cell)
        weighted, vote = replace(matches, weight=weight * background), weight * (background - settings.foreground)
        mesh_weight = weight * rigid * self._mesh_trust(matches, rigid)
        field = self._fitter.fit(weighted, vote, mesh_weight, self._rows, self._sparse(matches))
        if field is None or not self._is_supported(field, matches.weight):
            return None, 0.0
        excess = weighted.weight @ field.agreement / (weight @ field.agreement) / settings.foreground - 1
        return (field, min(float(excess), 1.0)) if excess > 0 else (None, 0.0)

    def _fit_jump(
        self, matches: WeightedMatches, own: Complex, cell: Index, known: NDArray[np.bool_], layers: LayerModel
    ) -> Field | None:
        """Return the common change of the tracks' `own` velocities (k,); those that are `known` have an earlier one."""
        mesh_trust = self._mesh_trust(matches, layers.rigid(cell))
        cell, weight, prev = cell[known], matches.weight[known], matches.prev[known]
        if not self._smoother.is_anchored or weight.sum() < self._parameters.consensus_min:
            return None
        steady = layers.steadiness(cell)
        vote = weight * (layers.background[cell] ** 2 + self._parameters.steady_weight * steady)
        changed = prev + own[known] - layers.velocity[cell]
        changes = WeightedMatches(prev, changed, 2 * matches.variance[known], vote, matches.pixel)
        field = self._fitter.fit(changes, vote, 2 * weight * np.maximum(layers.rigid(cell), steady) * mesh_trust)
        return field if field is not None and self._is_supported(field, weight) else None

    def _sparse(self, matches: WeightedMatches) -> float:
        """Return how far the frame lacks tracks, 0 to 1. One homography can then bend to fit two layers."""
        assert self._layers is not None
        return max(1 - float(matches.weight.sum()) / (self._parameters.sparse * len(self._layers.background)), 0)

    def _mesh_trust(self, matches: WeightedMatches, rigid: Float) -> float:
        """Return the factor of the mesh's weights. On a plain background, coarse matches follow a nearby object."""
        foreground = float(matches.weight @ (1 - rigid) / (matches.weight.sum() + 1e-9))
        return max(1 - 2 * self._sparse(matches) * min(SPARSE_GAIN * foreground, 1), 0) ** 2

    def _is_supported(self, field: Field, weight: Float) -> bool:
        is_determined = field.agreement.sum() >= self._parameters.support_min
        return bool(is_determined and (weight @ field.agreement) ** 2 >= self._parameters.consensus_min * weight.sum())

    def _moved(self, points: Complex, field: Field | None) -> Complex:
        return points if field is None else self._fitter.moved(points, field.global_fit.H_next_prev, field.mesh)

    def _is_followed(self, matches: WeightedMatches) -> bool:
        """Return whether the filtered motion is that of the layer which the direct fit is on."""
        return mean_square(self._smoother.offset) < (self._parameters.local_px * matches.pixel) ** 2

    def _still2(self, matches: WeightedMatches) -> float:
        return (self._parameters.still_px * matches.pixel) ** 2

    def _agreement(self, matches: WeightedMatches, direct: Field | None, H_filtered: Float) -> Float:
        """Return how well each match agrees with the background, or with the predicted motion while that is hidden."""
        inlier = self._parameters.inlier_px * matches.pixel
        if direct is None:
            predicted = as_complex(transfer(H_filtered, as_points(matches.prev)))
            # The prediction drifts, and must not make foreground of the background that comes back.
            tolerance = np.hypot(2 * inlier, SIGMAS * np.sqrt(self._smoother.variance))
            return matches.agreement(matches.next - predicted, tolerance)
        tolerance = min(max(3 * direct.global_fit.spread, inlier / 2), 2 * inlier)
        tolerance = max(tolerance, self._sparse(matches) * 1.25 * self._parameters.local_px * matches.pixel)
        return matches.agreement(direct.global_fit.residual, tolerance)

    def _failure(self, *views: View) -> PairStatus:
        """Return the plainest reason why a pair could not be measured."""
        pictures = (view.picture for view in views)
        if any(one.mean < DARK_MEAN_LEVEL and one.deviation < DARK_DEVIATION_LEVELS for one in pictures):
            return PairStatus.DARK
        if min(view.sharpness for view in views) < BLURRED_FRACTION * median(self._sharpness):
            return PairStatus.BLURRED
        has_texture = views[0].corners.texture * views[0].corners.visible_cells >= self._parameters.support_min
        return PairStatus.NO_CONSENSUS if has_texture else PairStatus.TEXTURELESS

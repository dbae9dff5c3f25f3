"""The stage that takes the place of the camera fit for 360-degree video. Its views show the `Atlas`."""

from dataclasses import replace

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, FrameGeometry, MotionModel, PairStatus, is_plausible_motion
from stabilize.geometry.coherence import is_in_blocks
from stabilize.geometry.sphere import equirect_points
from stabilize.motion.fitting.camera import diagnose_failure
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.motion.layers.regions import EXCLUDED_MIN, excluded_blocks
from stabilize.motion.observation import FrameMotion, still_motion, unmeasured
from stabilize.motion.observer import FitDetail
from stabilize.motion.parameters import MotionParameters
from stabilize.motion.sources import PicturePair, PointMatches, prepare
from stabilize.motion.sources.klt import klt
from stabilize.motion.sphere.atlas import Atlas
from stabilize.motion.sphere.fit import RayMatches, fit_rotation, rotation_matrix
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.view import Mask, View
from stabilize.settings import MotionConfig


class RotationEstimator:
    """Turns tracked views into frames with the camera's rotation, without delay.

    A hand or a mount stays in the same cells of the atlas. Each cell therefore remembers whether its matches agreed
    with the rotation, which keeps them out of the fit while the camera turns too slowly to tell them from the scene.
    The arguments are those of `CameraEstimator`.
    """

    look_ahead = 0

    def __init__(
        self,
        geometry: FrameGeometry,
        tick_s: float,
        config: MotionConfig,
        parameters: MotionParameters,
        atlas: Atlas,
        *,
        observed: bool = False,
    ) -> None:
        self._tick_s, self._parameters, self._atlas, self._observed = tick_s, parameters, atlas, observed
        self._mesh_shape = mesh_shape(geometry.half_extent)
        self._excluded = excluded_blocks(geometry, atlas.source_size, config, parameters)
        self._moving: Mask | None = None  # the blocks that a mask video excludes in either frame of the latest pair
        self._uses_key_frames = config.reference
        self._previous: View | None = None
        self._trust = np.ones(0)  # of each cell
        self._key: View | None = None
        self._R_previous_key: Float = np.eye(3)

    def push(self, view: View) -> list[FrameMotion]:
        """Add the next view, and return its frame."""
        previous, self._previous = self._previous, view
        frame = FrameMotion(view.pts, view.sharpness, None, texture=view.corners.texture)
        if previous is not None and previous.excluded is not None and view.excluded is not None:
            self._moving = np.maximum(previous.excluded, view.excluded) >= EXCLUDED_MIN
        if previous is None or view.is_cut:
            self._trust, self._key = np.full(np.prod(view.corners.grid), 0.5), None
            cut = None if previous is None else unmeasured(PairStatus.CUT, self._mesh_shape)
            return [replace(frame, motion=cut)]
        if view.is_duplicate:
            return [replace(frame, motion=still_motion(self._mesh_shape), is_duplicate=True)]
        if (measured := self._measure(previous, view, frame)) is not None:
            return [measured]
        self._key = None
        status = diagnose_failure(previous, view, max(previous.sharpness, view.sharpness), self._parameters)
        return [replace(frame, motion=unmeasured(status, self._mesh_shape))]

    def finish(self) -> list[FrameMotion]:
        """Return nothing, because no frame waits."""
        return []

    def _measure(self, previous: View, view: View, frame: FrameMotion) -> FrameMotion | None:
        """Return the frame with its rotation from the previous view; None if the matches give none."""
        assert view.matches is not None
        thresholds, support_min = self._parameters.sphere, self._parameters.support_min
        matches, cell = self._ray_matches(previous.corners, view.matches)
        if len(cell) < support_min:
            return None
        fit = fit_rotation(matches, thresholds)
        support = float(matches.weight @ fit.agreement)
        if fit.agreement.sum() < support_min or support < thresholds.agreement_min * matches.weight.sum():
            return None
        R_next_prev, interval_s = fit.R_next_prev, max(view.pts - previous.pts, 0) * self._tick_s
        if self._uses_key_frames:
            gain = -np.expm1(-interval_s / thresholds.key_settling_s)
            R_next_prev = rotation_matrix(gain * self._drift(previous, view, R_next_prev, support)) @ R_next_prev
            self._R_previous_key = R_next_prev @ self._R_previous_key
        if not is_plausible_motion(R_next_prev[None])[0]:
            return None
        detail = FitDetail(cell, self._trust[cell], fit.agreement, ()) if self._observed else None
        self._trust[cell] -= np.expm1(-interval_s / thresholds.memory_s) * (fit.agreement - self._trust[cell])
        motion = replace(
            still_motion(self._mesh_shape),
            model=MotionModel.HOMOGRAPHY,
            H_next_prev=R_next_prev,
            coverage=float(fit.agreement.sum()) / len(self._trust),
            residual=fit.residual_rad,
            error=fit.error_rad,
        )
        return replace(frame, motion=motion, fit=detail)

    def _drift(self, previous: View, view: View, R_next_prev: Float, support: float) -> Float:
        """Return the rotation vector by which the key frame corrects a view; zero if that frame has to be replaced."""
        if self._key is None:
            self._key, self._R_previous_key = replace(previous, picture=prepare(previous.picture.gray)), np.eye(3)
        thresholds, points = self._parameters.sphere, self._key.corners.points
        R_view_key = R_next_prev @ self._R_previous_key
        pair = PicturePair(self._key.picture, view.picture, points, parameters=self._parameters)
        matches, cell = self._ray_matches(self._key.corners, klt(pair, self._atlas.rotate(points, R_view_key)))
        if len(cell) >= self._parameters.support_min:
            fit = fit_rotation(matches, thresholds, R_view_key)
            if matches.weight @ fit.agreement > thresholds.key_support_min * support:
                return np.asarray(cv2.Rodrigues(fit.R_next_prev @ R_view_key.T)[0], float).ravel()
        self._key = None
        return np.zeros(3)

    def _ray_matches(self, corners: Corners, matches: PointMatches) -> tuple[RayMatches, NDArray[np.intp]]:
        """Return the usable matches as weighted directions, and the cells in which they start."""
        assert matches.error_px is not None
        atlas, thresholds = self._atlas, self._parameters.sphere
        rays = atlas.rays(corners.points)
        is_used = (matches.weight > 0) & atlas.stays_in_view(corners.points, matches.points)
        if self._excluded is not None:
            is_used &= ~is_in_blocks(equirect_points(rays, atlas.source_size), self._excluded)
        if self._moving is not None:
            for directions in (rays, atlas.rays(matches.points)):
                is_used &= ~is_in_blocks(equirect_points(directions, atlas.source_size), self._moving)
        rays, cell = rays[is_used], corners.cell[is_used]
        prior = np.interp(np.degrees(np.arcsin(rays[:, 1])), thresholds.nadir_degrees, (1, thresholds.nadir_weight))
        weight = matches.weight[is_used] * prior * np.maximum(self._trust[cell] ** 2, thresholds.trust_min)
        error_px = matches.error_px[is_used].astype(float)
        return RayMatches(rays, atlas.rays(matches.points[is_used]), weight, error_px, atlas.px_per_rad), cell

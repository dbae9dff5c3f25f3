"""For `--tripod`: measure each frame against a key frame, so that the errors of the pairs do not add up."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import Float, MotionModel, PairMotion, is_plausible_motion
from stabilize.motion.fitting.field import FieldFitter
from stabilize.motion.fitting.homography import squared
from stabilize.motion.fitting.mesh import flat_mesh, unfold
from stabilize.motion.fitting.models import transfer
from stabilize.motion.sources import PicturePair
from stabilize.motion.sources.klt import klt
from stabilize.motion.tracking.lucas_kanade import contrast_pyramid
from stabilize.motion.tracking.stored_matches import weighted_matches
from stabilize.motion.tracking.view import View


class KeyFrames:
    """Replaces the motion of consecutive pairs by the difference of their motions since a key frame."""

    def __init__(self, fitter: FieldFitter) -> None:
        self._fitter = fitter
        self._key: View | None = None
        self._last: int | None = None  # pts of the frame that the totals lead to
        self._background, self._support = np.zeros(0), 0.0
        self._H_last_key, self._mesh = np.eye(3), np.zeros(1)

    def measure(self, before: View, view: View, chained: PairMotion, background: Float) -> PairMotion:
        """Return the motion of a pair. It stays `chained`, that of the tracks, where the key frame is lost.

        `background` (cells,) is the probability in the earlier frame.
        """
        if self._key is None or self._last != before.pts:
            picture = replace(before.picture, pyramid=contrast_pyramid(before.picture.gray))
            self._key, self._background, self._support = replace(before, picture=picture), background.copy(), 0.0
            self._H_last_key, self._mesh = np.eye(3), np.zeros(chained.mesh.shape)
        at, parameters = self._key.corners, self._fitter.parameters
        H_expected = chained.H_next_prev @ self._H_last_key
        guesses = at.to_px(transfer(H_expected, at.to_unit(at.points)))
        pair = PicturePair(self._key.picture, view.picture, at.points, parameters=parameters)
        matches, cell = weighted_matches(at, klt(pair, guesses), parameters)
        weight = matches.weight * self._background[cell] * ~np.isin(cell, view.corners.hidden)
        expected = self._fitter.map_points(matches.prev, H_expected, self._mesh + chained.mesh)
        # Only matches on the layer that the tracks have followed count.
        weight *= matches.agreement(matches.next - expected, parameters.inlier_px * matches.pixel, parameters)
        least = max(parameters.support_min, parameters.camera.key_frame_support_ratio * self._support)
        field = self._fitter.fit(replace(matches, weight=weight), weight, weight) if weight.sum() >= least else None
        if field is None or (support := float(weight @ field.agreement)) < least:
            return chained
        H_view_key, mesh = field.global_fit.H_next_prev, field.mesh
        shift2 = squared(self._fitter.map_points(matches.prev, H_view_key, mesh) - matches.prev)
        if np.average(shift2, weights=weight * field.agreement) < (parameters.still_px * matches.pixel) ** 2:
            H_view_key, mesh = np.eye(3), np.zeros(mesh.shape)
        H_next_prev, step = H_view_key @ np.linalg.inv(self._H_last_key), mesh - self._mesh
        if not is_plausible_motion(H_next_prev[None])[0]:
            return chained
        self._last, self._support, self._H_last_key, self._mesh = view.pts, self._support or support, H_view_key, mesh
        if (H_next_prev == np.eye(3)).all():
            return replace(chained, model=MotionModel.STILL, H_next_prev=H_next_prev, mesh=flat_mesh(mesh.shape[:2]))
        unfolded = unfold(step, self._fitter.half_extent, parameters).astype(np.float16)
        return replace(chained, H_next_prev=H_next_prev / H_next_prev[2, 2], mesh=unfolded)

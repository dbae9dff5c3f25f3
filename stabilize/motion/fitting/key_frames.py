"""For `--tripod`: measure each frame against a key frame, so that the errors of the pairs do not add up."""

from dataclasses import replace

import numpy as np

from stabilize.core import Float, Float32, MotionModel, PairMotion, is_plausible_motion
from stabilize.geometry.coherence import block_values
from stabilize.motion.fitting.field import FieldFitter
from stabilize.motion.fitting.homography import squared
from stabilize.motion.fitting.mesh import flat_mesh, unfold
from stabilize.motion.fitting.models import transfer
from stabilize.motion.sources import PicturePair
from stabilize.motion.sources.klt import klt
from stabilize.motion.tracking.corners import Corners
from stabilize.motion.tracking.lucas_kanade import contrast_pyramid
from stabilize.motion.tracking.stored_matches import weighted_matches
from stabilize.motion.tracking.view import View


class KeyFrames:
    """Replaces the motion of consecutive pairs by the difference of their motions since a key frame.

    The *support* of a key frame is the total weight of its background points that are found again as inliers. If a
    pair has too little, or the previous one was not measured here, its earlier frame becomes the new key frame.
    Points that a mask covers for the moment are not expected to give support.
    """

    def __init__(self, fitter: FieldFitter) -> None:
        self._fitter = replace(fitter, spans_turn=True)
        self._key: View | None = None
        self._last_pts: int | None = None  # timestamp of the last frame that was matched to the key frame
        self._background = np.zeros(0)  # (cells,) probability that each of the key frame's points is background
        self._initial_support = 0.0  # per usable point, in the first frame after the key frame; 0 until it is measured
        # The motion from the key frame to the last matched frame.
        self._H_last_key: Float = np.eye(3)
        self._mesh_last_key: Float = np.zeros(1)

    def measure(self, before: View, view: View, chained: PairMotion, background: Float) -> PairMotion:
        """Return the motion of a pair as measured against the key frame, or `chained` if that fails.

        Args:
            before: The earlier frame of the pair.
            view: The later frame.
            chained: The motion that frame-to-frame tracking has measured. It gives the initial guess.
            background: (cells,) probability that the track in each cell of `before` is background.
        """
        if self._key is None or self._last_pts != before.pts:
            picture = replace(before.picture, pyramid=contrast_pyramid(before.picture.gray))
            self._key = replace(before, picture=picture)
            self._background, self._initial_support = background.copy(), 0.0
            self._H_last_key, self._mesh_last_key = np.eye(3), np.zeros(chained.mesh.shape)

        # Track the key frame's points into the new frame with Lucas-Kanade, from their expected positions.
        key_corners, parameters = self._key.corners, self._fitter.parameters
        H_expected = chained.H_next_prev @ self._H_last_key
        guesses = key_corners.to_px(transfer(H_expected, key_corners.to_unit(key_corners.points)))
        pair = PicturePair(self._key.picture, view.picture, key_corners.points, parameters=parameters)
        matches, cell = weighted_matches(key_corners, klt(pair, guesses), parameters)
        usable = self._background * _visible_cells(key_corners, guesses, view)
        weight = matches.weight * usable[cell]
        expected = self._fitter.map_points(matches.prev, H_expected, self._mesh_last_key + chained.mesh)
        # Count only matches that agree with the expected motion, so that the fit cannot switch to a moving object.
        weight *= matches.agreement(matches.next - expected, parameters.inlier_px * matches.pixel, parameters)

        expected_support = self._initial_support * usable.sum()
        support_min = max(parameters.support_min, parameters.camera.key_frame_support_ratio * expected_support)
        has_support = weight.sum() >= support_min
        field = self._fitter.fit(replace(matches, weight=weight), weight, weight) if has_support else None
        if field is None or (support := float(weight @ field.agreement)) < support_min:
            self._last_pts = None
            return chained if self._key.pts == before.pts else self.measure(before, view, chained, background)
        noise = parameters.camera.key_frame_mesh_noise_px * matches.pixel
        H_view_key, mesh = field.global_fit.H_next_prev, _without_noise(field.mesh, noise)
        squared_shift = squared(self._fitter.map_points(matches.prev, H_view_key, mesh) - matches.prev)
        mean_squared_shift = np.average(squared_shift, weights=weight * field.agreement)
        if mean_squared_shift < (parameters.still_px * matches.pixel) ** 2:
            H_view_key, mesh = np.eye(3), np.zeros(mesh.shape)  # The camera is where it was in the key frame.

        H_next_prev, pair_mesh = H_view_key @ np.linalg.inv(self._H_last_key), mesh - self._mesh_last_key
        if not is_plausible_motion(H_next_prev[None])[0]:
            return chained
        self._last_pts, self._H_last_key, self._mesh_last_key = view.pts, H_view_key, mesh
        self._initial_support = self._initial_support or support / usable.sum()
        if (H_next_prev == np.eye(3)).all():
            return replace(chained, model=MotionModel.STILL, H_next_prev=H_next_prev, mesh=flat_mesh(mesh.shape[:2]))
        unfolded = unfold(pair_mesh, self._fitter.half_extent, parameters).astype(np.float16)
        return replace(chained, H_next_prev=H_next_prev / H_next_prev[2, 2], mesh=unfolded)


def _visible_cells(key: Corners, positions_px: Float32, view: View) -> Float:
    """Return how far each cell's point (cells,) of the key frame is unmasked at its position (k, 2) in a view."""
    visible = np.zeros(key.grid[0] * key.grid[1])
    visible[key.cell] = 1 if view.excluded is None else 1 - block_values(positions_px, view.excluded)
    visible[view.corners.hidden] = 0
    return visible


def _without_noise(mesh: Float, noise: float) -> Float:
    """Scale a mesh (rows, cols, 2) by its Wiener gain, so that noise of this RMS does not bend a flat scene."""
    mean_square = float(np.mean(np.sum(mesh**2, axis=-1)))
    return mesh * (1 - noise**2 / max(mean_square, noise**2))

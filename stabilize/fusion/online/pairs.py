"""Measure the motion of each frame pair as it arrives, from the image and a gyro log.

This is `fusion.pair_motion` for a stream. With a log, it runs the forward pass of the Kalman smoother of `gyro.blend`,
whose state is the parallax of each node: the part of its velocity that the log does not predict.
"""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import takewhile

import numpy as np

from stabilize.core import Float, FrameGeometry, PairMotion, PairStatus
from stabilize.fusion.gyro.blend import (
    DURATION_RANGE,
    PAIR_SUMMARY,
    REGULARISATION,
    PairFields,
    summarise_pairs,
    term_weights,
    without_shutter,
)
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.fusion.pair_motion import is_plausible_step, split_motion
from stabilize.fusion.parameters import FusionParameters
from stabilize.fusion.uncertainty import DEFAULT_UNCERTAINTY, UncertaintyParameters, error_of_pairs, support_of_matches
from stabilize.geometry.crop import IDENTITY
from stabilize.geometry.grid import node_points
from stabilize.geometry.smoothing import KERNEL_SIGMAS, frame_count
from stabilize.geometry.visual_motion import apply_homographies
from stabilize.motion.observation import FrameMotion
from stabilize.runtime.row_queue import RowQueue


@dataclass(frozen=True, slots=True)
class FusedPair:
    """The motion from one input frame to the next. A point p moves to `step(p) + local(p)`."""

    step: Float
    """(4,) the identity if it is not known."""
    local: Float
    """(k, 2) at the mesh nodes."""
    is_known: bool
    """Whether either source gave a plausible step."""


@dataclass(frozen=True, slots=True)
class LoggedPair:
    """What a gyro log says of a pair."""

    rotation: RotationFields
    """Of its two frames."""
    shutter: Float
    """(2, rows, cols, 2) the displacement of both by the rolling shutter."""


class ImageErrors:
    """The standard errors of consecutive pairs. Blur is judged against the earlier frames alone."""

    def __init__(self, uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY) -> None:
        self._uncertainty = uncertainty
        self._sharpness: deque[float] = deque()  # of the latest frames

    def add(self, frame: FrameMotion, pair: PairMotion, interval_s: float) -> Float:
        """Return the standard error (1,) of the next pair's visual motion; infinite if it was not measured."""
        uncertainty, latest = self._uncertainty, self._sharpness
        latest.append(max(frame.sharpness, 1e-3))
        while len(latest) > frame_count(uncertainty.sharpness_reach_s, interval_s) + 1:
            latest.popleft()
        if not pair.measured:
            return np.array([np.inf])
        blur_ratio = max(latest) / min(latest[-1], latest[max(len(latest) - 2, 0)])
        coverage, fit_error = np.array([[pair.coverage], [pair.error]])
        is_faint = np.array([pair.status == PairStatus.FAINT])
        return error_of_pairs(np.array([blur_ratio]), coverage, is_faint, fit_error, uncertainty)


class PairFilter:
    """Fuses the consecutive pairs of one shot."""

    def __init__(self, geometry: FrameGeometry, mesh_shape: tuple[int, int], parameters: FusionParameters) -> None:
        self._extent, self._parameters = geometry.half_extent, parameters
        self._nodes = node_points(mesh_shape, self._extent)
        self._errors = ImageErrors(parameters.uncertainty)
        self._summaries = RowQueue((), PAIR_SUMMARY)  # of the latest pairs
        self._last_fields: PairFields | None = None
        self._parallax = np.zeros_like(self._nodes)
        self._precision = np.zeros(len(self._nodes))  # of the parallax

    def unknown(self) -> FusedPair:
        """Return the result for a pair that nothing measures."""
        return FusedPair(IDENTITY, np.zeros_like(self._nodes), is_known=False)

    def add(self, frame: FrameMotion, logged: LoggedPair | None, interval_s: float) -> FusedPair:
        """Return the motion into the next frame. `interval_s` is the typical one."""
        pair = frame.motion
        assert pair is not None
        if logged is None:
            moved = apply_homographies(pair.H_next_prev[None], self._nodes) + pair.mesh.reshape(-1, 2)
            is_known = pair.measured
            self._forget_log()
        else:
            moved = self._nodes + self._blend(frame, pair, logged, interval_s)
            is_known = pair.measured or logged.rotation.trust[0] > 0
        step, local = split_motion(moved, self._nodes)
        return FusedPair(step[0], local[0], True) if is_known and is_plausible_step(step)[0] else self.unknown()

    def expected_steps(self, rotation: RotationFields) -> Float:
        """Return the steps (m, 4) of the next pairs by the log and the current parallax, as far as the log goes."""
        count = int(np.cumprod(rotation.trust > 0).sum())
        if not count:
            return np.zeros((0, 4))
        displacement = rotation.displacement(slice(0, count)).reshape(count, -1, 2) + self._parallax
        return self._plausible_motion(displacement)[0]

    def visual_motion(self, frames: Iterable[FrameMotion], shutter: Float | None) -> tuple[Float, Float]:
        """Return the steps (m, 4) and the local motion (m, k, 2) into the next frames, as far as the image has them.

        `shutter` (rows, cols, 2) is what a log corrects in the frame before them.
        """
        pairs = list(takewhile(lambda pair: pair.measured, (one.motion for one in frames if one.motion is not None)))
        if not pairs:
            return np.zeros((0, 4)), np.zeros((0, *self._nodes.shape))
        shutters = np.zeros((len(pairs) + 1, *pairs[0].mesh.shape))
        shutters[0] = 0 if shutter is None else shutter
        H_next_prev, mesh = np.array([pair.H_next_prev for pair in pairs]), np.array([pair.mesh for pair in pairs])
        return self._plausible_motion(without_shutter(H_next_prev, mesh, shutters, self._extent))

    def _plausible_motion(self, displacement: Float) -> tuple[Float, Float]:
        step, local = split_motion(self._nodes + displacement, self._nodes)
        count = int(np.cumprod(is_plausible_step(step)).sum())
        return step[:count], local[:count]

    def _forget_log(self) -> None:
        """A live log may pause. What it has shown of the parallax is out of date when it returns."""
        if self._last_fields is not None:
            self._last_fields = None
            self._summaries.keep_last(0)
            self._parallax, self._precision = 0 * self._parallax, 0 * self._precision

    def _blend(self, frame: FrameMotion, pair: PairMotion, logged: LoggedPair, interval_s: float) -> Float:
        """Update the parallax, and return the displacement (1, k, 2) of the nodes."""
        rotation, parameters = logged.rotation, self._parameters
        error, capture_s = self._errors.add(frame, pair, interval_s), rotation.camera.capture_s
        if self._last_fields is None and not pair.measured:  # Until the image measures a pair, there is no parallax.
            return rotation.displacement(slice(0, 1)).reshape(1, -1, 2)
        image = without_shutter(pair.H_next_prev[None], pair.mesh[None], logged.shutter, self._extent)
        duration = 1.0 if capture_s is None else float(capture_s[1] - capture_s[0]) / interval_s
        if duration <= 0:  # A duplicate frame has no velocity, so it keeps what the image shows.
            return image * pair.measured
        duration = float(np.clip(duration, *DURATION_RANGE))
        residual = None if frame.match_residual is None else frame.match_residual[None]
        support = np.ones(image.shape[:2])
        if residual is not None:
            support = support_of_matches(residual, self._nodes, self._extent, parameters.uncertainty)
        log = rotation.displacement(slice(0, 1)).reshape(image.shape)
        fields = PairFields(image / duration, log / duration, support, np.ones(1))

        summary = summarise_pairs(fields, error / duration, rotation.trust, self._last_fields)
        self._last_fields = fields
        self._summaries.append(summary[0])
        self._summaries.keep_last(frame_count(KERNEL_SIGMAS * parameters.blend.variance_sigma_s, interval_s) + 1)
        errors, change_weights, decay_weights = term_weights(self._summaries.rows, interval_s, parameters.blend)
        change_weight = change_weights[-1] if len(change_weights) else 0.0
        predicted = self._precision * change_weight / (self._precision + change_weight + REGULARISATION)
        image_weight = (support[0] / errors[-1]) ** 2
        self._precision = predicted + decay_weights[-1] + image_weight + REGULARISATION**2
        weighted = predicted[:, None] * self._parallax + image_weight[:, None] * (fields.image - fields.log)[0]
        self._parallax = weighted / self._precision[:, None]
        return np.asarray(log + duration * self._parallax)

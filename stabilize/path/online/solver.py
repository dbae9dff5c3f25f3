"""Turn the outlook of each frame into its warp, shot by shot. Recorded and live video share this."""

import logging
from collections.abc import Iterable
from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np

from stabilize.core import CameraPath, Float, Float16, FrameGeometry, Timeline
from stabilize.core.outlook import Outlook
from stabilize.errors import UsageError
from stabilize.geometry.crop import IDENTITY
from stabilize.geometry.warp import window_margin
from stabilize.notes.messages import Message, Option
from stabilize.path.online.duplicates import frozen_frames
from stabilize.path.online.planner import Planner
from stabilize.path.online.zoom import approached_limit
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import settings_at

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class SteadyFrame:
    """The warp of one frame."""

    pose: Float
    """(4,) of the crop (`SimilarityPath.crop_pose`)."""
    wobble: Float16
    """(rows, cols, 2) as in `CameraPath`."""
    step: Float
    """(4,) of the camera from the frame before; that of a still camera for the first of a shot."""

    def path(
        self, geometry: FrameGeometry, time_base: Fraction, width_over_height: float | None = None
    ) -> SimilarityPath:
        """Return a path of this frame alone, for an output with the given aspect ratio."""
        timeline = Timeline(np.zeros(1, np.int64), time_base)
        camera = CameraPath(timeline, geometry, np.zeros((0, 4)), self.wobble[None], (slice(0, 1),))
        return SimilarityPath(camera, self.pose[None], margin=window_margin(geometry, width_over_height))


class OnlineSolver:
    """Decides the frames of one video in their order. Raises UsageError for settings that need all frames."""

    def __init__(
        self, geometry: FrameGeometry, config: PathConfig, *, parameters: PathParameters = DEFAULT_PARAMETERS
    ) -> None:
        if config.output_border != "crop":
            raise UsageError(
                Message(
                    "the solver 'online' always crops: use ", Option("--solver", "least-squares"), " for a full frame"
                )
            )
        logger.info("online solver: a look-ahead of %d frames", config.look_ahead)
        self._geometry, self._config, self._parameters = geometry, config, parameters
        self._has_keyframes = settings_at(config, 0.0) is not config
        self._planner = Planner(geometry, config, parameters=parameters)
        self._last: SteadyFrame | None = None
        self._frozen_s = 0.0  # duration of the duplicates that have kept the last warp
        self._is_review_pending = False  # whether a review of the subject fell on one of those duplicates

    def decide(self, outlook: Outlook, time_s: float) -> SteadyFrame:
        """Return the warp of the due frame. `time_s` is its time for the keyframes of settings."""
        config, position = self._config, outlook.position
        if self._has_keyframes:
            max_crop = approached_limit(config.max_crop, time_s, parameters=self._parameters.online.zoom)
            config = replace(settings_at(config, time_s), max_crop=max_crop)
        if self._last is not None and not position:
            logger.debug("%.3f s: the online path restarts after a cut", time_s)
            self._planner = Planner(self._geometry, config, parameters=self._parameters)
        elif self._last is not None and self._is_frozen(outlook, config):
            self._frozen_s += outlook.interval_s[position]
            self._is_review_pending |= outlook.subject is not None and outlook.subject.is_review_due
            return replace(self._last, step=IDENTITY)
        if self._is_review_pending and outlook.subject is not None:
            outlook = replace(outlook, subject=replace(outlook.subject, is_review_due=True))
        self._is_review_pending = False
        if self._frozen_s:
            interval_s = outlook.interval_s.copy()
            interval_s[position] += self._frozen_s
            outlook, self._frozen_s = replace(outlook, interval_s=interval_s), 0.0
        self._last = SteadyFrame(*self._planner.decide(outlook, config))
        return self._last

    def _is_frozen(self, outlook: Outlook, config: PathConfig) -> bool:
        if not outlook.is_duplicate or outlook.subject is None:
            return False
        return bool(frozen_frames(outlook.subject.review(), config, self._parameters.online.freeze)[outlook.position])


def solve_outlooks(
    camera: CameraPath,
    outlooks: Iterable[Outlook],
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the path that live video would get. The steps and the wobble come from `outlooks`, not from `camera`."""
    timeline, frames = camera.timeline, len(camera.timeline)
    solver = OnlineSolver(camera.geometry, config, parameters=parameters)
    pose, step, wobble = np.empty((frames, 4)), np.empty((frames, 4)), spool.zeros(camera.wobble.shape, np.float16)
    for index, (outlook, time_s) in enumerate(zip(outlooks, timeline.time_s, strict=True)):
        steady = solver.decide(outlook, float(time_s))
        pose[index], wobble[index], step[index] = steady.pose, steady.wobble, steady.step
        if index % spool.CHUNK_FRAMES == 0:
            spool.release(wobble)
        if progress:
            progress(index + 1, frames)
    if logger.isEnabledFor(logging.INFO):
        scale = np.hypot(pose[:, 0], pose[:, 1])
        logger.info("online solver: retained width %.3f on average and %.3f at least", scale.mean(), scale.min())
    causal = CameraPath(timeline, camera.geometry, step[1:], wobble, camera.shots, subject=camera.subject)
    causal = replace(causal, capture_time=camera.capture_time)
    return SimilarityPath(causal, pose, margin=window_margin(camera.geometry, config.width_over_height))

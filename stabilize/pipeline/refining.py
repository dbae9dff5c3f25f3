"""The stages of `--quality high` after the analysis: the camera's trajectory, and the residual flow."""

from collections.abc import Callable
from functools import partial

from stabilize.core import CameraPath, Motion
from stabilize.fusion.depth.parameters import DepthParameters
from stabilize.fusion.depth.refinement.flow import FlowMeter
from stabilize.fusion.depth.refinement.refine import refine
from stabilize.fusion.depth.structure.linking import has_tracks, linked_trajectory
from stabilize.fusion.depth.structure.trajectory import Trajectory
from stabilize.fusion.depth.structure.video import analysis_images, video_trajectory
from stabilize.fusion.parameters import DEFAULT_FUSION
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import CameraRotation
from stabilize.motion.layers.moving_regions import excluded_in_frames
from stabilize.motion.sources import PARALLEL_SOURCES, SOURCES
from stabilize.pipeline.analysis import READERS
from stabilize.runtime.parallel import cores
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.video.probe import MediaInfo


def refine_camera(
    camera: CameraPath,
    correction: LensCorrection | None,
    *,
    motion: Motion,
    rotation: CameraRotation | None,
    config: Config,
    video: MediaInfo,
    progress: StageProgress | None,
    parameters: DepthParameters = DEFAULT_FUSION.depth,
) -> CameraPath:
    """Return the camera path with the depth-aware and the dense correction.

    Raises InputError, UsageError, and MotionError if the motion is not that of the video.
    """
    source, frames = SOURCES[config.motion.flow], len(motion.timeline)
    trajectory: Trajectory | Callable[[], Trajectory] | None = None
    if config.fuse.depth and has_tracks(motion, parameters=parameters):
        trajectory = partial(linked_trajectory, motion, rotation, progress, parameters=parameters)
    elif config.fuse.depth:
        trajectory = video_trajectory(video, motion, rotation, config.motion, progress, parameters=parameters)
    excluded = excluded_in_frames(video, motion, config.motion)
    threads = cores() if config.motion.flow in PARALLEL_SOURCES else 1
    meter = FlowMeter(camera, source.open(config.motion.device), correction, excluded, threads, parameters=parameters)
    on_frame = (lambda done: progress("refine", done, frames)) if progress else None
    with analysis_images(video, motion, config.motion, READERS[source.needs.pixels]) as images:
        return refine(
            meter,
            images,
            trajectory,
            dense=config.fuse.dense,
            rattle=motion.rattle,
            progress=on_frame,
            parameters=parameters,
        )

"""The stages of `--quality high` that read the frames again: the camera's trajectory, and the residual flow."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from stabilize.config import Config
from stabilize.core import CameraPath, Motion, UInt8
from stabilize.fields.rotation import CameraRotation
from stabilize.motion.regions import excluded_blocks
from stabilize.motion.sources import SOURCES
from stabilize.motion.sources.contract import Pixels
from stabilize.motion.stream import picture_size
from stabilize.path.learned_mesh import one_for_each
from stabilize.path.lens_correction import LensCorrection
from stabilize.pipeline.analysis import READ_AHEAD_FRAMES, READERS
from stabilize.refinement.flow import FlowMeter
from stabilize.refinement.refine import refine
from stabilize.runtime.parallel import cores, prefetch
from stabilize.runtime.progress import StageProgress
from stabilize.structure.trajectory import estimate_trajectory
from stabilize.video.decode.active_area import within
from stabilize.video.probe import MediaInfo

THREAD_SAFE_FLOWS = ("klt", "dis", "auto")  # a network uses all cores by itself, and a plug-in promises nothing


def refine_camera(
    camera: CameraPath,
    correction: LensCorrection | None,
    *,
    motion: Motion,
    rotation: CameraRotation | None,
    config: Config,
    video: MediaInfo,
    progress: StageProgress | None,
) -> CameraPath:
    """Return the camera path with the depth-aware and the dense correction. Raises InputError, UsageError."""
    trajectory, source, frames = None, SOURCES[config.motion.flow], len(motion.timeline)
    if config.fuse.depth:
        with _images(video, motion, config, "gray") as images:
            trajectory = estimate_trajectory(images, motion, rotation, progress)
    excluded = excluded_blocks(motion.geometry, picture_size(motion.geometry, config.motion), config.motion)
    threads = cores() if config.motion.flow in THREAD_SAFE_FLOWS else 1
    meter = FlowMeter(camera, source.open(config.motion.device), correction, excluded, threads)
    on_frame = (lambda done: progress("refine", done, frames)) if progress else None
    with _images(video, motion, config, source.needs.pixels) as images:
        return refine(meter, images, trajectory, dense=config.fuse.dense, progress=on_frame)


@contextmanager
def _images(video: MediaInfo, motion: Motion, config: Config, pixels: Pixels) -> Iterator[Iterator[UInt8]]:
    """Provide one image of the active area for each frame of the motion, at the size of the analysis."""
    size = picture_size(motion.geometry, config.motion)
    with (
        READERS[pixels](within(video, motion.geometry.bars), size) as reader,
        prefetch(reader, READ_AHEAD_FRAMES) as decoded,
    ):
        yield one_for_each(decoded, motion.timeline)

"""Released functions that the package no longer calls, expressed through today's pipeline.

Only the alias table (`stabilize._compat.names`) refers to this module.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import closing
from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float, Float32, Motion, StablePath
from stabilize.files import collisions
from stabilize.files.reading import PathLike
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.gyro.rotation_fields import RotationFields
from stabilize.geometry.crop import half_span, output_span
from stabilize.geometry.similarity import to_complex
from stabilize.geometry.warp import window_margin
from stabilize.path.crop_solver.shrink import shrink_into_frame
from stabilize.path.learned.flow_networks import solve_by_flow
from stabilize.path.measure import SolvedPath
from stabilize.path.online.corridor import fade_out
from stabilize.path.online.planner import Planner
from stabilize.path.online.room import roll_room, shift_room
from stabilize.path.online.solver import solve_outlooks
from stabilize.path.online.windows import outlook_at, window_outlooks
from stabilize.path.parameters import DEFAULT_PARAMETERS as DEFAULT_PATH_PARAMETERS
from stabilize.path.parameters import PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.path.solvers import WindowCamera
from stabilize.pipeline import render, solve_video
from stabilize.pipeline.online import motion_outlooks, stream_settings
from stabilize.pipeline.plan import check_outputs, plan_run
from stabilize.pipeline.request import Request
from stabilize.pipeline.rules import check_rules
from stabilize.pipeline.sinks import check_sinks, require_networks
from stabilize.rendering.fill.mask import mask_writer
from stabilize.rendering.renderer import FrameRenderer
from stabilize.runtime.progress import FrameProgress, SolverProgress
from stabilize.settings import Border, DecodeConfig, EncodeConfig, PathConfig, RenderConfig
from stabilize.settings.config import Config
from stabilize.settings.keyframes import settings_at
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.segments import SegmentWriter
from stabilize.video.frame import Frame
from stabilize.video.probe import MediaInfo, VideoInfo


def render_video(
    info: MediaInfo,
    path: StablePath,
    target: PathLike,
    config: RenderConfig,
    encode: EncodeConfig,
    *,
    mask: PathLike | None = None,
    progress: FrameProgress | None = None,
) -> tuple[str, ...]:
    step = None if progress is None else lambda stage, done, total: progress(done)
    packing = info.video.stereo  # the settings must keep this layout
    decode = DecodeConfig(
        stereo="off" if packing is None else "sbs" if packing.side_by_side else "tab",
        eyes="half" if packing is not None and packing.squeezed else "full",
    )
    return render(info, path, target, Config(render=config, encode=encode, decode=decode), step, mask=mask)


def render_part(
    path: StablePath, part: slice, segment: PathLike, plan: OutputPlan, config: RenderConfig
) -> tuple[str, ...]:
    renderer = FrameRenderer(plan.info, path, config)
    with SegmentWriter(segment, plan) as writer, closing(renderer.frames(part)) as frames:
        for frame in frames:
            writer.write(frame)
    return renderer.warnings


def steady_frames(info: MediaInfo, path: StablePath, config: RenderConfig) -> Iterator[Frame]:
    return FrameRenderer(info, path, config).frames()


def output_size(info: MediaInfo, path: StablePath, config: RenderConfig) -> tuple[int, int]:
    return FrameRenderer(info, path, config).size


def solved(info: MediaInfo, config: Config, gyro: PathLike | None) -> tuple[MediaInfo, SolvedPath]:
    used, solution = solve_video(info, config, gyro=gyro)
    return used, solution.path


def check_output(video: OpenInput, target: PathLike, config: Config, mask: PathLike | None, border: Border) -> None:
    check_rules(config, Request(target, mask=mask), border=border)
    check_sinks(plan_run(video.info, config, Request(target, "render", mask=mask)), video)


def check_sink(target: PathLike, inputs: Iterable[collisions.File], overwrite: bool) -> None:
    check_outputs(inputs, Request(target), overwrite)


def check_mask(info: MediaInfo, mask: PathLike, border: Border, overwrite: bool) -> None:
    check_rules(Config(), Request(mask=mask), border=border)
    mask_writer(info, mask, (info.video.width, info.video.height), overwrite).dry_run()


def check_networks(config: RenderConfig, border: Border | None = None, video: VideoInfo | None = None) -> None:
    stereo = None if video is None else video.stereo is not None
    check_rules(Config(render=config), Request(), border=border, stereo=stereo)
    require_networks(config)


def check_eyes(config: RenderConfig, video: VideoInfo) -> None:
    check_rules(Config(render=config), Request(purpose="render"), stereo=video.stereo is not None)


def solve_dut(camera: CameraPath, config: PathConfig, progress: SolverProgress | None = None) -> SimilarityPath:
    return solve_by_flow(camera, replace(config, solver="dut"), progress)


def solve_yu2020(camera: CameraPath, config: PathConfig, progress: SolverProgress | None = None) -> SimilarityPath:
    return solve_by_flow(camera, replace(config, solver="yu2020"), progress)


def vertex_paths(camera: CameraPath, frames: slice, nodes: Float) -> Float32:
    """Return DUT's trajectories (2, n, rows, cols) of nodes (rows, cols, 2) under the camera's steps alone."""
    turn, shift = to_complex(camera.step[frames.start : frames.stop - 1]).T[..., None, None]
    back = np.pad(np.cumsum((1 - turn) * (nodes @ (1, 1j)) - shift, axis=0), ((1, 0), (0, 0), (0, 0)))
    return np.asarray(np.stack([back.real, back.imag]), np.float32)


def solve_online(
    motion: Motion, config: Config, rotation: RotationFields | None = None, progress: SolverProgress | None = None
) -> SimilarityPath:
    camera = camera_path(motion, config.fuse, rotation, model=config.path.model)
    settings = stream_settings(motion.geometry, motion.timeline.time_base, config)
    outlooks = motion_outlooks(motion, rotation, settings, config.path.look_ahead)
    return solve_outlooks(camera, outlooks, config.held_path, progress)


def solve_causally(
    camera: CameraPath,
    camera_of: WindowCamera,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    parameters: PathParameters = DEFAULT_PATH_PARAMETERS,
) -> SimilarityPath:
    outlooks = window_outlooks(camera, camera_of, config.look_ahead, parameters)
    return solve_outlooks(camera, outlooks, config, progress, parameters=parameters)


def next_poses(camera: CameraPath, shown: Float, count: int, config: PathConfig, expected: Float) -> Float:
    """Return the crop poses of all frames of one shot, twice (m, 2, 4). They continue from those `shown` (k, 4)."""
    config = settings_at(config, float(camera.timeline.time_s[min(len(shown), len(camera.timeline) - 1)]))
    if len(shown):  # the crop keeps its scale
        config = replace(
            config, zoom="static", max_crop=min(max(1 - float(np.hypot(*shown[-1, :2])), 0), config.max_crop)
        )
    planner, whole = Planner(camera.geometry, config), outlook_at(camera, 0)
    outlooks = (replace(whole, position=position, wobble=wobble) for position, wobble in enumerate(camera.wobble))
    crop = np.array([planner.decide(outlook, config)[0] for outlook in outlooks])
    soon, window = slice(len(shown), len(shown) + count), window_margin(camera.geometry, config.width_over_height)
    if len(shown):
        crop[len(shown) :] = _joined(shown, crop, camera, output_span(camera.geometry, window))
        crop[: len(shown)] = shown
    crop[soon] = shrink_into_frame(camera, soon, crop[soon], window=window)  # the caller applies all of the wobble
    return np.stack([crop, crop], axis=1)


def _joined(shown: Float, planned: Float, camera: CameraPath, output: Float) -> Float:
    """Return the poses that follow those `shown` (k, 4), and approach the `planned` ones (m, 4) without a jerk."""
    control, frame = DEFAULT_PATH_PARAMETERS.online.control, half_span(camera.geometry)
    shown_axes, planned_axes = (
        np.column_stack([pose[:, 2:], np.arctan2(pose[:, 1], pose[:, 0])]) for pose in (shown, planned)
    )
    apart, interval_s = shown_axes - planned_axes[: len(shown)], camera.timeline.interval_s
    distance, speed = apart[-1], (apart[-1] - apart[max(len(shown) - 2, 0)]) / interval_s
    later_s = interval_s * np.arange(1, len(planned) - len(shown) + 1, dtype=np.float64)
    joined = planned_axes[len(shown) :] + fade_out(distance, speed, later_s, control)[0].T
    scale = np.hypot(*planned[len(shown) :, :2].T)
    roll_max = roll_room(shift_room(frame, output, scale, 0 * scale), output, scale)
    roll = joined[:, 2].clip(-roll_max, roll_max)
    room = shift_room(frame, output, scale, roll)
    return np.column_stack([scale * np.cos(roll), scale * np.sin(roll), joined[:, :2].clip(-room, room)])

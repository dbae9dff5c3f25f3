"""Describe the output of 360-degree video to the writers: its projection, its pose and the rotation of its audio."""

from dataclasses import replace
from fractions import Fraction
from typing import cast

import numpy as np

from stabilize.core import StablePath
from stabilize.core.warp_field import SphereField
from stabilize.rendering.warp.sphere_view import view_rotation
from stabilize.settings import RenderConfig
from stabilize.settings.view import parse_view
from stabilize.video.audio.ambisonics import SceneRotation
from stabilize.video.metadata.side_data import NO_POSE, Pose
from stabilize.video.probe import MediaInfo


def with_sphere_output(info: MediaInfo, config: RenderConfig, path: StablePath | None = None) -> MediaInfo:
    """Return `info` as it describes the rendered frames; flat video is unchanged. `path` is None until it is solved."""
    video = info.video
    if video.projection is None:
        return info
    pose_deg = stabilised_pose(info, path)
    if config.view is not None:
        marks = replace(video.marks, projection="", pose_deg=NO_POSE, initial_view_deg=NO_POSE)
        video = replace(video, projection=None, marks=marks, sample_aspect_ratio=Fraction(1))
    else:
        video = replace(video, marks=replace(video.marks, pose_deg=pose_deg))
    if path is None or not any(track.ambisonics for track in info.tracks):
        return replace(info, video=video, scene_rotation=SceneRotation(np.zeros(1), np.eye(3)[None]))
    return replace(info, video=video, scene_rotation=_scene_rotation(path, config, pose_deg))


def stabilised_pose(info: MediaInfo, path: StablePath | None) -> Pose:
    """Return the pose of the stabilised sphere: the input's, without the angles that would tilt a levelled horizon."""
    pose_deg = info.video.marks.pose_deg
    return (pose_deg[0], 0.0, 0.0) if getattr(path, "is_levelled", False) else pose_deg


def _scene_rotation(path: StablePath, config: RenderConfig, pose_deg: Pose) -> SceneRotation:
    timeline, R_sphere_view = path.timeline, view_rotation(parse_view(config.view), pose_deg)
    R_source_output = np.empty((len(timeline), 3, 3))
    for index, time_s in enumerate(timeline.time_s):
        R_source_output[index] = cast(SphereField, path.field(index, time_s)).R_source_output @ R_sphere_view
    return SceneRotation(timeline.pts.astype(np.float64) * float(timeline.time_base), R_source_output)

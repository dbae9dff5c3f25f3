"""The ground-truth motion and the gyro log of a generated clip, without rendering its frames."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np

import samples
from stabilize.core import FrameGeometry, Motion, MotionModel, PairStatus, Timeline
from stabilize.core.matches import Matches
from stabilize.fusion.camera_path import camera_path
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.gyro.readers import read_log
from stabilize.settings import FuseConfig

GYRO = samples.Gyro(offset_s=0.4, axes="yXZ", noise_deg_s_rthz=0.01, accel=False)
CLIP = samples.ClipSpec("c", duration_s=6, motion=samples.MOTIONS["handheld"], gyro=GYRO, seed=5)
GEOMETRY = FrameGeometry(CLIP.width, CLIP.height)
POINTS, PX = 45, 1 / 320


def true_motion(spec):
    true, rng = samples.truth(spec), np.random.default_rng(1)
    pairs = len(true.time_s) - 1
    prev = rng.uniform(0, (spec.width, spec.height), (pairs, POINTS, 2))
    moved = np.array([cv2.perspectiveTransform(p[None], H)[0] for p, H in zip(prev, true.H_next_prev, strict=True)])
    moved += rng.normal(0, 0.05, moved.shape) * ~true.duplicate[1:, None, None]
    prev, moved = GEOMETRY.to_unit(prev), GEOMETRY.to_unit(moved)
    H = np.array([cv2.findHomography(a, b)[0] for a, b in zip(prev, moved, strict=True)])
    points = (one.reshape(-1, 2).astype(np.float32) for one in (prev, moved))
    return Motion(
        Timeline(np.round(true.timestamp_s * 90000).astype(np.int64), Fraction(1, 90000)),
        GEOMETRY,
        H,
        np.zeros((pairs, 4, 6, 2), np.float16),
        np.full(pairs, PairStatus.OK, np.uint8),
        np.full(pairs, MotionModel.HOMOGRAPHY, np.uint8),
        np.full(pairs, 0.8, np.float32),
        np.full(pairs, 0.05 * PX, np.float32),
        matches=Matches(np.repeat(np.arange(pairs), POINTS), *points, np.ones(pairs * POINTS, np.float32)),
    )


def fisheye_motion(spec):
    """Return `true_motion` through an equidistant fisheye lens of the same focal length, as an action camera has."""
    motion, true = true_motion(spec), samples.truth(spec)
    focal = spec.lens.f_px * PX
    nodes = np.dstack(np.meshgrid(np.linspace(-1, 1, 6), np.linspace(-1, 1, 4) * spec.height / spec.width))
    nodes = nodes.reshape(-1, 2)
    angle = np.linalg.norm(nodes, axis=1, keepdims=True) / focal
    rays = np.hstack([nodes / focal * np.sin(angle) / angle, np.cos(angle)])
    rotated = rays @ true.R_world_cam[:-1].transpose(0, 2, 1) @ true.R_world_cam[1:]
    side = rotated[..., :2]
    moved = focal * np.arccos(rotated[..., 2:]) * side / np.linalg.norm(side, axis=-1, keepdims=True)
    H = np.array([cv2.findHomography(nodes, one)[0] for one in moved])
    mesh = moved - [cv2.perspectiveTransform(nodes[None], one)[0] for one in H]
    return replace(motion, H_next_prev=H, mesh=mesh.reshape(motion.mesh.shape).astype(np.float16))


def darkened(motion, pairs):
    """Nothing is measured in some pairs; their matches follow the sensor's noise pattern, which stands still."""
    dark = np.zeros(len(motion.status), bool)
    dark[pairs] = True
    matches = motion.matches
    return replace(
        motion,
        H_next_prev=np.where(dark[:, None, None], np.eye(3), motion.H_next_prev),
        mesh=np.where(dark[:, None, None, None], 0, motion.mesh),
        status=np.where(dark, PairStatus.DARK, motion.status).astype(np.uint8),
        model=np.where(dark, MotionModel.NONE, motion.model).astype(np.uint8),
        coverage=motion.coverage * ~dark,
        matches=replace(matches, next_unit=np.where(dark[matches.pair, None], matches.prev_unit, matches.next_unit)),
    )


def logged(spec, folder):
    samples.write_log(samples.sample_log(spec), folder / "log.csv")
    return read_log(folder / "log.csv")


def acceleration_error_px(truth, motion, rotation):
    """(n-2,) by which the shift of the camera path changes otherwise than the true one."""
    fields = None if rotation is None else rotation_fields(rotation, motion.mesh_shape)
    error = camera_path(motion, FuseConfig(), fields).step - camera_path(truth, FuseConfig()).step
    return np.linalg.norm(np.diff(error[:, 2:], axis=0), axis=1) / PX

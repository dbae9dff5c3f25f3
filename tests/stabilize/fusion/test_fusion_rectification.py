"""Strong vibration with a rolling shutter, whose true distortion is known for every frame."""

from dataclasses import replace
from functools import partial

import numpy as np
import pytest

from stabilize.config import Config, with_settings
from stabilize.core import PairStatus
from stabilize.fusion.camera_path import camera_path
from stabilize.path.crop_solver.solve import solve_path
from stabilize.runtime import spool
from stabilize.settings import FuseConfig, PathConfig
from tests.stabilize.fusion.shifting_camera import GEOMETRY, motion

PX = 1 / 320
TIME_S = np.arange(90) / 30
INNER = slice(15, -15)


def poses(hz=6.0, skew=0.1):
    """The affine maps (n, 3, 3) from the scene into the frames. Their skew and stretch follow the velocity."""
    phase = 2 * np.pi * hz * TIME_S[:, None] + (0, 1)
    A_frame_scene = np.tile(np.eye(3), (len(TIME_S), 1, 1))
    A_frame_scene[:, :2, 1] += skew * np.cos(phase) * (1, 0.3)
    A_frame_scene[:, :2, 2] = 0.03 * np.sin(phase)
    return A_frame_scene


def filmed(A_frame_scene, **changes):
    H_next_prev = A_frame_scene[1:] @ np.linalg.inv(A_frame_scene[:-1])
    H_next_prev[:, 2] = 0, 0, 1
    return replace(motion(np.zeros((len(H_next_prev), 2))), H_next_prev=H_next_prev, **changes)


def largest(measured, config=None):
    return float(np.abs(camera_path(measured, config or FuseConfig()).wobble[INNER]).max())


def fields_px(camera, **settings):
    path = solve_path(camera, PathConfig(**settings))
    return np.array([path.field(index, time_s).source_px for index, time_s in enumerate(TIME_S)], float)


def test_each_output_pixel_keeps_showing_the_same_point_of_the_scene():
    source = GEOMETRY.to_unit(fields_px(camera_path(filmed(poses()), FuseConfig()))[:, 3:-3, 3:-3])
    A_scene_frame = np.linalg.inv(poses())
    scene = np.einsum("nij,nrcj->nrci", A_scene_frame[:, :2, :2], source) + A_scene_frame[:, None, None, :2, 2]
    assert np.abs(np.diff(scene[INNER], 2, axis=0)).max() < 0.1 * PX  # the input has 30 px


@pytest.mark.parametrize("limit", [0.01, 0.03, 0.035])
def test_a_limit_that_is_set_is_hard_even_if_it_equals_the_default(limit):
    assert largest(filmed(poses())) > 0.04
    for config in (FuseConfig(wobble_limit=limit), with_settings(Config(), [f"fuse.wobble_limit={limit}"]).fuse):
        assert largest(filmed(poses()), config) == pytest.approx(limit, rel=0.002)


def test_only_a_limit_turns_the_automatic_one_off():
    assert not replace(FuseConfig(), wobble_s=0.2).is_wobble_limit_hard
    assert replace(FuseConfig(), wobble_limit=0.05).is_wobble_limit_hard
    assert with_settings(Config(fuse=FuseConfig(wobble_limit=0.05)), ["fuse.auto_wobble_limit=true"]) == Config()


@pytest.mark.slow
def test_the_crop_limit_is_hard():
    fields = fields_px(camera_path(filmed(poses()), FuseConfig()), max_crop=0.03)
    assert (fields >= -0.55).all() and (fields <= (639.55, 359.55)).all()
    assert (fields[:, :, -1, 0] - fields[:, :, 0, 0]).mean() > 0.969 * 640


@pytest.mark.parametrize(
    "measured",
    [
        filmed(poses(hz=0.8, skew=0.2)),
        filmed(poses(), error=np.full(89, 8 * PX, np.float32)),
        filmed(poses() + 3 * TIME_S[:, None, None] * np.eye(3, k=2)),
    ],
    ids=["slow", "uncertain", "whip pan"],
)
def test_other_wobble_stays_near_the_tight_limit(measured):
    assert largest(measured, FuseConfig(wobble_limit=0.2)) > 0.04
    assert largest(measured) < 0.035


def test_wobble_does_not_cross_a_cut():
    A_frame_scene = poses()
    A_frame_scene[45:] = np.eye(3)
    measured = filmed(A_frame_scene)
    measured.status[44] = PairStatus.CUT
    camera = camera_path(measured, FuseConfig())
    assert not camera.wobble[45:].any() and (camera.step[45:] == (1, 0, 0, 0)).all()


def test_a_wild_mesh_folds_no_cell():
    measured = filmed(poses())
    measured.mesh[:] = np.random.default_rng(0).normal(0, 0.2, measured.mesh.shape)
    wobble = camera_path(measured, FuseConfig()).wobble.astype(float) @ (1, 1j)
    right, down = 1 / 8 + np.diff(wobble, axis=2)[:, :-1], 1j / 8 + np.diff(wobble, axis=1)[:, :, :-1]
    assert (right.conj() * down).imag.min() > 0


def test_the_chunks_of_a_long_video_have_no_seams(monkeypatch):
    whole = camera_path(filmed(poses()), FuseConfig())
    monkeypatch.setattr(spool, "CHUNK_FRAMES", 16)
    monkeypatch.setattr(spool, "chunks", partial(spool.chunks, size=16))
    chunked = camera_path(filmed(poses()), FuseConfig())
    assert np.abs(chunked.wobble - whole.wobble).max() < 0.03 * PX
    assert np.abs(chunked.step - whole.step).max() < 0.03 * PX


@pytest.mark.parametrize("duration_s", [0.01, 0.3])
def test_a_sudden_zoom_is_no_fast_wobble(duration_s):
    A_frame_scene = poses(hz=0, skew=0)
    A_frame_scene[:, :2] *= np.interp(TIME_S, (1.5, 1.5 + duration_s), (1, 2))[:, None, None]
    assert largest(filmed(A_frame_scene)) < 0.035

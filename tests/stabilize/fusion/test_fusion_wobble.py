"""What is wobble and what is not: a picture that pumps, and a face before a background that is straightened."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.core import Motion, Subject
from stabilize.fusion.camera_path import camera_path
from stabilize.path.crop_solver.solve import solve_path
from stabilize.runtime import spool
from stabilize.settings import FuseConfig, PathConfig
from tests.stabilize.fusion.shifting_camera import GEOMETRY, motion
from tests.stabilize.fusion.stretched_frames import TIME_S, stretched

X, Y = np.meshgrid(np.linspace(-1, 1, 17), np.linspace(-9 / 16, 9 / 16, 10))
FACE = np.s_[:, 2:8, 6:11]  # its nodes


@pytest.mark.slow_after_first
@pytest.mark.parametrize("across", [0, 1], ids=["rolling shutter", "focus"])
def test_a_picture_that_pumps_keeps_its_size(across: int) -> None:
    ripple = 0.015 * np.sin(2 * np.pi * 7 * TIME_S)
    size = np.column_stack([1 + across * ripple, 1 + ripple])
    path = solve_path(camera_path(stretched(*size.T), FuseConfig()), PathConfig())
    fields = np.array([GEOMETRY.to_unit(path.field(i, t).source_px.astype(float)) for i, t in enumerate(TIME_S)])
    rows, cols = (nodes // 4 for nodes in fields.shape[1:3])
    of_world = (fields[:, -rows, -cols] - fields[:, rows, cols]) / size
    assert np.diff(np.log(of_world[10:-10]), axis=0).std(axis=0).max() < 0.05 * np.diff(ripple).std()


@pytest.mark.parametrize(
    "zoom",
    [np.full(120, 0.01), 0.03 * (abs(TIME_S - 2) < 0.2), 0.05 * (TIME_S == 2)],
    ids=["walking ahead", "a quick zoom", "a jump"],
)
def test_a_lasting_zoom_is_only_eased_at_its_ends(zoom: np.ndarray) -> None:
    size = np.exp(np.cumsum(zoom))
    camera = camera_path(stretched(size, size), FuseConfig())
    kept_zoom = np.log(camera.step[:, 0])
    assert np.abs(camera.wobble[abs(TIME_S - 2) > 0.4]).max() < 1e-3
    assert kept_zoom.sum() == pytest.approx(zoom[1:].sum(), abs=1e-4)
    rounding = float(np.spacing(camera.wobble.max())) / 2 + 1e-6  # the steps follow the wobble, which is float16
    assert -rounding < kept_zoom.min() <= kept_zoom.max() < zoom.max() + rounding


def with_face(shakes_along: bool) -> Motion:
    """A background that shakes, is skewed by that and bent by parallax, behind a face."""
    shake = np.diff(np.sin(2 * np.pi * 3 * TIME_S))
    filmed = motion(np.outer(shake, (0.05, 0)))
    filmed.mesh[:] = shake[:, None, None, None] * np.dstack([0.02 * Y, 0.005 * np.cos(6 * X)])
    step = np.outer(shake, (0, 0, 0.05 * shakes_along, 0)) + np.array([1, 0, 0, 0])
    cover = np.zeros((120, 9, 16), np.uint8)
    cover[:, 2:7, 6:10] = 255
    return replace(filmed, subject=Subject(step, np.zeros((120, 2)), np.full(120, 0.14), np.ones(119), cover))


def wobbles(filmed: Motion) -> tuple[np.ndarray, np.ndarray]:
    """With the subject known, and without."""
    spared, whole = (camera_path(one, FuseConfig()).wobble for one in (filmed, replace(filmed, subject=None)))
    return spared.astype(float), whole.astype(float)


def test_who_holds_the_camera_stays_as_filmed_and_the_background_is_straightened() -> None:
    spared, whole = wobbles(with_face(shakes_along=False))
    assert np.abs(spared[FACE]).max() < 1e-5 and np.abs(whole[FACE]).max() > 0.004
    np.testing.assert_array_equal(spared[:, :, :4], whole[:, :, :4])
    assert np.abs(np.diff(spared, axis=2)).max() < 0.6 * np.abs(whole).max()


def test_who_shakes_with_the_background_loses_his_skew_and_is_not_bent() -> None:
    spared, whole = (wobble[FACE] for wobble in wobbles(with_face(shakes_along=True)))
    np.testing.assert_allclose(spared[..., 0], whole[..., 0], atol=1e-4)
    assert np.abs(np.diff(spared, 2, axis=2)).max() < 0.01 * np.abs(np.diff(whole, 2, axis=2)).max()


def test_a_face_is_spared_alike_in_parts_of_any_length(monkeypatch: pytest.MonkeyPatch) -> None:
    filmed = with_face(shakes_along=False)
    assert filmed.subject is not None and filmed.subject.cover is not None
    filmed.subject.cover[48:, :, 10:12] = 255
    at_once = wobbles(filmed)[0]
    monkeypatch.setattr(spool, "CHUNK_FRAMES", 50)
    np.testing.assert_allclose(wobbles(filmed)[0], at_once, atol=2e-5)


def test_the_small_surge_of_a_walk_is_removed() -> None:
    surge = 0.002 * np.sin(2 * np.pi * 7 * TIME_S)
    size = np.exp(0.3 * TIME_S + 0.03 * np.sin(2 * np.pi * TIME_S) + surge)
    filmed = stretched(size, size)
    zoom = np.log(np.hypot(*camera_path(filmed, FuseConfig()).step[:, :2].T))
    left = abs(zoom[15:105] @ np.exp(2j * np.pi * 7 * TIME_S[15:105])) / abs(
        np.diff(surge)[15:105] @ np.exp(2j * np.pi * 7 * TIME_S[15:105])
    )
    assert left < 0.2

"""The default crop leaves its frame by a thin strip, and only where neighbours show that strip and agree."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.geometry.fill_reach import strip_reach
from stabilize.geometry.similarity import compose, inverse, to_real
from stabilize.path.coverage import RAYS, ray_points
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.measure import shake
from stabilize.settings import PathConfig
from tests.stabilize.path.shaking_camera import camera_of, field_of_frame, over_pixels, shaky_steps

FRAMES, SIZE = 120, np.array([640, 360])
BOTTOM = slice(RAYS // 2, 3 * RAYS // 4)


def swaying(amplitude, changing=slice(0), shots=()):
    """Return a camera that sways up and down once a second. The scene changes beside the rays `changing`."""
    pose = np.stack([np.ones(FRAMES), 1j * amplitude * np.sin(np.arange(FRAMES) * 2 * np.pi / 30)], axis=1)
    mismatch = np.zeros((FRAMES, RAYS), np.float32)
    mismatch[:, changing] = 2 * np.arange(FRAMES)[:, None]
    return replace(camera_of(to_real(compose(inverse(pose[1:]), pose[:-1])), 0.001, shots=shots), mismatch=mismatch)


def borrowing(camera, config):
    """Solve with the camera's own `mismatch` as that of the strips."""
    return solve_path(camera, config, strip_mismatch=None if camera.mismatch is None else lambda: camera.mismatch)


def strips(path):
    """Return by which fractions (n, 4) of the frame the warp leaves it at the left, top, right and bottom."""
    fields = np.array([over_pixels(field_of_frame(path, index)) for index in range(0, FRAMES, 2)])
    return np.hstack([-fields.min(axis=(1, 2)), fields.max(axis=(1, 2)) - SIZE + 1]).clip(min=0) / np.tile(SIZE, 2)


@pytest.mark.parametrize("options", [{}, {"zoom": "static"}, {"max_borrow": 0.02}])
def test_strips_steady_a_sway_that_exceeds_the_crop_and_keep_both_limits(options):
    camera, config = swaying(0.15), PathConfig(**options)
    path, plain = borrowing(camera, config), borrowing(camera, replace(config, max_borrow=0))
    assert shake(path)[1].shift_percent < 0.6 * shake(plain)[1].shift_percent
    assert config.max_borrow / 2 < strips(path).max() <= config.max_borrow
    assert path.crop.max() <= config.max_crop + 1e-12
    assert not strips(plain).any()


@pytest.mark.parametrize("changing", [BOTTOM, slice(29, 30)], ids=["side", "one segment"])
def test_nothing_is_borrowed_where_the_scene_changes(changing):
    _, top, _, bottom = strips(borrowing(swaying(0.15, changing), PathConfig())).max(axis=0)
    assert top > 0.02
    assert bottom == 0


def test_no_strip_is_planned_that_no_frame_of_the_shot_shows():
    shots = tuple(slice(start, start + 6) for start in range(0, FRAMES, 6))
    path = borrowing(swaying(0.6, shots=shots), PathConfig())
    assert path.borrows
    for shot in shots:
        for index in range(shot.start, shot.stop):
            rows = np.array(
                [
                    path.field(other, path.timeline.time_at(index)).source_px[[0, -1], 16, 1]
                    for other in range(shot.start, shot.stop)
                ]
            )
            assert rows[:, 0].max() > -1.5
            assert rows[:, 1].min() < SIZE[1] + 0.5


@pytest.mark.parametrize("camera", [swaying(0.008), replace(swaying(0.15), mismatch=None)], ids=["calm", "unmeasured"])
def test_calm_or_unmeasured_footage_gets_exactly_the_plain_crop(camera):
    path, plain = borrowing(camera, PathConfig()), borrowing(camera, PathConfig(max_borrow=0))
    assert not path.borrows
    np.testing.assert_array_equal(path.crop_pose, plain.crop_pose)


@pytest.mark.parametrize("aspect", [None, "1:1"])
@pytest.mark.parametrize("time_s", [1.0, 1.02])
def test_a_few_points_lie_in_other_frames_where_their_fields_say(aspect, time_s):
    path, sources = borrowing(camera_of(shaky_steps(50), 0.004), PathConfig(aspect=aspect)), [31, 5, 29, 40]
    corners = path.points_in_frames(sources, time_s, np.array([[0, 0], [1, 0], [1, 1]], np.float32))
    expected = [path.field(source, time_s).source_px[[0, 0, -1], [0, -1, -1]] for source in sources]
    np.testing.assert_allclose(corners, expected, atol=1e-3)


def test_the_wobble_of_an_edge_is_corrected_in_full_where_a_strip_has_room_for_it():
    camera = swaying(0.15, BOTTOM)
    wobble = np.zeros_like(camera.wobble)
    wobble[::2, 0, :, 1], wobble[::2, -1, :, 1] = -0.002, 0.002  # outwards at the top and at the bottom
    solved = borrowing(replace(camera, wobble=wobble), PathConfig()).camera.wobble
    assert (solved[::2, 0, :, 1] == wobble[0, 0, 0, 1]).mean() > 0.5
    assert not solved[:, -1].any()


def test_calm_footage_never_measures_its_neighbours():
    assert not solve_path(swaying(0.008), PathConfig(), strip_mismatch=lambda: pytest.fail("measured")).borrows


def rolling(changing=slice(0)):
    """Return a camera that rolls to and fro by 9 degrees. The scene changes beside the rays `changing`."""
    roll = 0.16 * np.sin(np.arange(FRAMES) * 2 * np.pi / 20)
    pose = np.stack([np.exp(1j * roll), np.zeros(FRAMES)], axis=1)
    return replace(swaying(0, changing), step=to_real(compose(inverse(pose[1:]), pose[:-1])))


def test_a_rolled_window_borrows_at_its_corners():
    path, plain = borrowing(rolling(), PathConfig()), borrowing(rolling(), PathConfig(max_borrow=0))
    assert 0.02 < strips(path).max() <= 0.04
    assert path.crop.mean() < plain.crop.mean() - 0.03


@pytest.mark.parametrize("changing", [slice(0), slice(25, 26), slice(33, 34)], ids=["none", "right", "left"])
def test_every_borrowed_point_of_a_rolled_window_lies_in_a_neighbour_and_away_from_a_change(changing):
    path = borrowing(rolling(changing), PathConfig())
    changing_px = path.geometry.to_px(ray_points(path.geometry)[changing])
    for index in range(30, 70):
        neighbours = [index + offset for offset in strip_reach(1 / 30).offsets(index)]
        own, *others = (path.field(other, path.timeline.time_at(index)).source_px for other in (index, *neighbours))
        is_borrowed = is_outside(own)
        assert not (is_borrowed & is_outside(np.array(others)).all(axis=0)).any()
        assert (np.linalg.norm(own[is_borrowed][:, None] - changing_px, axis=-1) > SIZE[0] / 24).all()


def is_outside(points_px):
    return ((points_px < -0.5) | (points_px > SIZE - 0.5)).any(axis=-1)

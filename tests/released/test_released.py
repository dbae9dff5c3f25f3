"""Stored data keeps opening: the motions, paths and settings of each version."""

import json
import tomllib
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import stabilize
from stabilize.config import load_config
from stabilize.core import FrameGeometry
from stabilize.errors import MotionError
from stabilize.motion.fitting.mesh import mesh_shape
from stabilize.storage.archive import Archive, FileKind, read_archive, write_archive
from stabilize.storage.motion_file import MOTION, load_motion
from stabilize.storage.path_file import PATH, load_path
from tests.released.saved import saved

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize("file", saved("*/*_motion.npz"))
def test_a_motion_opens_and_steadies_its_video(file: Path) -> None:
    motion, source = load_motion(file)
    assert source is not None and len(motion.timeline) == 240 and motion.measured.mean() > 0.95
    before, after = stabilize.shake(stabilize.solve(motion))
    assert after.shift_percent < 0.1 * before.shift_percent


@pytest.mark.slow
@pytest.mark.parametrize("file", saved("*/*_motion.npz"))
@pytest.mark.ci_cases("0b6750e/walk_motion.npz")
def test_a_log_can_be_compared_with_a_motion(file: Path) -> None:
    """Also with one of the first version, which has no matches."""
    clip = ROOT / "samples" / "clips" / "walk.mp4"
    rotation, notes = stabilize.gyro_rotation(clip, load_motion(file)[0], clip.with_suffix(".csv"))
    assert rotation is not None and notes == ()


@pytest.mark.parametrize("file", saved("*/path_*.npz"))
def test_a_path_opens(file: Path) -> None:
    path, evidence, source = load_path(file)
    assert source is not None and len(path.timeline) == 240 and evidence.crop_kept > 0.8
    field = path.field(100, path.timeline.time_at(100)).source_px
    assert np.ptp(field[..., 0]) > 0.8 * 640


@pytest.mark.parametrize("file", [*saved("*/aspect_path.npz"), *saved("*/hyperlapse_path.npz")])
def test_a_path_of_another_shape_or_speed_opens(file: Path) -> None:
    path, _, source = load_path(file)
    with np.load(file) as stored:
        np.testing.assert_array_equal(path.timeline.pts, stored["pts"])
        np.testing.assert_array_equal(path.crop_pose, stored["crop_pose"])
    assert source is not None and np.isfinite(path.field(10, path.timeline.time_at(10)).source_px).all()
    assert path.margin[0] < 0 if file.stem == "aspect_path" else len(path.timeline) < 240


@pytest.mark.parametrize("file", saved("*/current_settings.toml"))
def test_every_stored_setting_keeps_its_value(file: Path) -> None:
    def check(config: Any, table: dict[str, Any]) -> None:
        for name, value in table.items():
            if isinstance(value, dict):
                check(getattr(config, name), value)
            elif (name, value) == ("solver", "l1"):
                assert config.solver == "least-squares"
            else:
                assert json.loads(json.dumps(getattr(config, name))) == value, name

    check(load_config(file), tomllib.loads(file.read_text()))


@pytest.mark.parametrize("file", saved("*/settings.toml"))
def test_settings_are_read(file: Path) -> None:
    config = load_config(file)
    written = tomllib.loads(file.read_text())
    assert config.path.max_crop == written["path"]["max_crop"]
    assert config.render.interpolation == written["warp" if "warp" in written else "render"]["interpolation"]


def test_files_take_every_step_to_the_newest_version(tmp_path: Path) -> None:
    def second(archive: Archive) -> None:
        archive.add("b", archive.array("a", np.float64, (3,)) + 1)

    def third(archive: Archive) -> None:
        archive.add("c", archive.array("b", np.float64, (3,)) * 10)
        archive.header["unit"] = "px"

    oldest, newest = (FileKind(schema, "a test", "save again", "a", {1: second, 2: third}) for schema in (1, 3))
    write_archive(tmp_path / "old.npz", replace(oldest, steps={}), {}, {"a": np.arange(3.0)})
    with read_archive(tmp_path / "old.npz", newest) as archive:
        np.testing.assert_array_equal(archive.array("c", np.float64, (3,)), [10, 20, 30])
        assert archive.header["unit"] == "px"
    with pytest.raises(MotionError, match="schema is 1"), read_archive(tmp_path / "old.npz", replace(newest, steps={})):
        pass


@pytest.mark.parametrize("kind, first", [(MOTION, 1), (PATH, 3)])
def test_every_version_since_the_first_release_has_its_step(kind: FileKind, first: int) -> None:
    assert sorted(kind.steps) == list(range(first, kind.schema))


def of_schema_1(folder: Path, geometry: FrameGeometry) -> Path:
    """A motion as the first version saved it: a turning camera, and a mesh that leans with height."""
    pairs = 4
    H_next_prev = np.tile(np.array([[1, -0.01, 0.02], [0.01, 1, 0], [0, 0, 1.0]]), (pairs, 1, 1))
    rows = np.linspace(-1, 1, 10)[:, None, None] * geometry.half_extent[1]
    mesh = np.broadcast_to(rows * [0.01, 0.0], (10, 17, 2)).astype(np.float16)
    arrays = {
        "pts": np.arange(pairs + 1),
        "H_next_prev": H_next_prev,
        "mesh": np.tile(mesh, (pairs, 1, 1, 1)),
        "status": np.array([0, 0, 1, 0], np.uint8),
        "model": np.array([5, 5, 0, 5], np.uint8),
        "coverage": np.ones(pairs, np.float32),
        "residual": np.zeros(pairs, np.float32),
        "sharpness": np.ones(pairs + 1, np.float32),
    }
    size = {name: getattr(geometry, name) for name in ("width", "height", "pixel_aspect")}
    header = {"source": None, "time_base": "1/30", "geometry": size}
    write_archive(folder / "old.npz", replace(MOTION, schema=1), header, arrays)
    return folder / "old.npz"


@pytest.mark.parametrize("size", [(640, 360), (360, 640)])
def test_what_the_first_version_did_not_save(size: tuple[int, int], tmp_path: Path) -> None:
    motion, _ = load_motion(of_schema_1(tmp_path, FrameGeometry(*size)))
    geometry, matches = motion.geometry, motion.matches
    assert geometry.rotation is None and not geometry.lies_on_its_side
    assert motion.mesh_shape == mesh_shape(geometry.half_extent)
    height = np.linspace(-1, 1, motion.mesh_shape[0]) * geometry.half_extent[1]
    np.testing.assert_allclose(motion.mesh[0, :, 3, 0], 0.01 * height, atol=2e-5)
    assert set(matches.pair.tolist()) == {0, 1, 3}  # the third pair is a cut
    x, y = matches.prev_unit.T
    moved = np.stack([x - 0.01 * y + 0.02 + 0.01 * y, 0.01 * x + y], axis=1)
    np.testing.assert_allclose(matches.next_unit, moved, atol=2e-5)

"""docs/reference/data-formats.md lists exactly the arrays that are saved, and its example reads them correctly."""

import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from stabilize.config import Config
from stabilize.core import PAIR_FRACTIONS, Subject
from stabilize.path.coverage import Coverage, covered_radii
from stabilize.path.crop_solver.parameters import CoverageParameters
from stabilize.path.mesh import MeshPath
from stabilize.path.rotation.sphere_path import SpherePath
from stabilize.pipeline.route import solve_motion
from stabilize.storage.motion_file import save_motion
from stabilize.storage.path_file import PATH_FORMATS, save_path
from tests.stabilize.path.jittering_camera import FRAMES, PX, SHIFT, motion_of
from tests.stabilize.storage.random_paths import EVIDENCE, rotation_path, similarity_path

PAGE = (Path(__file__).parents[3] / "docs/reference/data-formats.md").read_text("utf-8")


def assert_documented(file, headings, **sizes):
    with np.load(file) as archive:
        saved = {name: (array.shape, array.dtype.name) for name, array in archive.items()}
        sizes |= {"n": len(archive["pts"]), "bytes": len(archive["header"]), "rows": 10, "cols": 17}
    text = "".join(PAGE.partition(f"# {heading}\n")[2].partition("\n#")[0] for heading in ("All files", *headings))
    rows = re.findall(r"^\| `(\w+)` \| (.+?) \| (\w+) \|", text, re.MULTILINE)
    assert {name: (eval(shape, sizes), dtype) for name, shape, dtype in rows} == saved


def test_the_arrays_of_a_motion(tmp_path):
    pairs, cover = FRAMES - 1, np.zeros((FRAMES, 9, 16), np.uint8)
    subject = Subject(np.ones((pairs, 4)), np.zeros((FRAMES, 2)), np.ones(FRAMES), np.ones(pairs), cover)
    optional = dict.fromkeys(PAIR_FRACTIONS, np.zeros(pairs, np.float32))
    optional["edge_change"] = np.zeros((pairs, 48), np.uint8)
    save_motion(motion_of(subject=subject, sharpness=np.ones(FRAMES, np.float32), **optional), tmp_path / "a.npz")
    assert_documented(tmp_path / "a.npz", ["Motion files"], m=0)


def sphere_path():
    flat = rotation_path()
    geometry = replace(flat.geometry, projection="equirect")
    return SpherePath(flat.timeline, geometry, flat.shots, flat.camera.orientation, flat.virtual)


def mesh_path():
    flat = rotation_path()
    return MeshPath(flat.timeline, flat.geometry, np.zeros((len(flat.timeline), 10, 17, 2), np.float32))


@pytest.mark.parametrize("kind", PATH_FORMATS)
def test_the_arrays_of_a_path(tmp_path, kind):
    path = {"similarity": similarity_path, "rotation": rotation_path, "sphere": sphere_path, "mesh": mesh_path}[kind]()
    if kind == "similarity":
        radius = covered_radii(path.camera, CoverageParameters())
        path = replace(path, coverage=Coverage(radius, np.ones(len(path.timeline)), 0.2))
    save_path(path, EVIDENCE, tmp_path / "a.npz")
    assert_documented(tmp_path / "a.npz", ["Path files", f"{kind.title()} paths"], shots=len(path.shots), holds=0)


def test_the_example_gives_the_true_shift_and_the_reported_zoom(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    solution, names = solve_motion(motion_of(), Config()), {}
    save_motion(motion_of(), "clip_motion.npz")
    save_path(solution.path, solution.evidence, "clip_path.npz")
    exec(PAGE.partition("```python")[2].partition("```")[0], names)
    np.testing.assert_allclose(names["shift_px"], SHIFT / PX)
    np.testing.assert_allclose(names["time_s"], np.arange(FRAMES) / 30)
    assert (names["zoom"].min(), names["zoom"].max()) == pytest.approx(solution.evidence.zoom_range)

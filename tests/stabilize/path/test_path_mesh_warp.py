"""A network's mesh reaches the warp field, under the crop guarantee. The meshes here are given."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from scipy.interpolate import RegularGridInterpolator, interp1d

from stabilize.core import CameraPath, Subject, field_nodes
from stabilize.errors import SolveError
from stabilize.path.learned import mesh_warp
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.evidence import evidence
from stabilize.settings import FuseConfig, PathConfig
from stabilize.storage.path_file import load_path, save_path
from tests.stabilize.path.shaking_camera import HD, camera_of, field_of_frame, shaky_steps

FRAMES = 24
PHASE = np.sin(np.arange(FRAMES) * 1.3)
Y, X = np.meshgrid(np.linspace(-1, 1, 10), np.linspace(-1, 1, 17), indexing="ij")
BEND = np.stack([0.01 * np.cos(np.pi * Y), 0.006 * np.cos(np.pi * X)], axis=-1)
BEND -= BEND.mean(axis=(0, 1))  # even and without a mean, so no similarity is in it
SHIFT = np.array([0.03, -0.02])
BENT = PHASE[:, None, None, None] * BEND + SHIFT


def solved(offsets: np.ndarray, camera: CameraPath | None = None, fuse: FuseConfig | None = None, **settings):
    camera = camera or camera_of(shaky_steps(len(offsets)), wobble=0.003)
    return mesh_warp.solve_meshes(camera, lambda shot: offsets[shot], PathConfig(**settings), fuse or FuseConfig())


def output_and_source(path: SimilarityPath, index: int) -> tuple[np.ndarray, np.ndarray]:
    """The nodes of a field and their source, as x + iy in units."""
    source = field_of_frame(path, index)
    y, x = np.meshgrid(field_nodes(len(source), 360), field_nodes(source.shape[1], 640), indexing="ij")
    return (x + 1j * y - (319.5 + 179.5j)) / 320, (source @ (1, 1j) - (319.5 + 179.5j)) / 320


def non_rigid_px(path: SimilarityPath, index: int) -> np.ndarray:
    output, source = output_and_source(path, index)
    return 320 * np.abs(source - np.polyval(np.polyfit(output.ravel(), source.ravel(), 1), output))


def test_a_non_rigid_mesh_is_the_warp_field_and_replaces_the_wobble() -> None:
    path = solved(BENT)
    assert non_rigid_px(path, 1).max() > 3
    for index in range(FRAMES):
        output, source = output_and_source(path, index)
        at = path.width_share[index] * output  # the crop only zooms into the network's output
        mesh = RegularGridInterpolator((Y[:, 0] * 9 / 16, X[0]), BENT[index] @ (1, 1j))
        assert 320 * np.abs(at + mesh((at.imag, at.real)) - source)[2:-2, 2:-2].max() < 0.35


def test_a_vertical_stretch_that_changes_from_frame_to_frame_is_applied_whole() -> None:
    stretch = 0.01 * (-1.0) ** np.arange(FRAMES)
    path = solved(stretch[:, None, None, None] * np.stack([0 * X, Y * 9 / 16], axis=-1))
    fields = np.array([field_of_frame(path, index) for index in range(FRAMES)])
    width, height = fields[:, 9, 28, 0] - fields[:, 9, 4, 0], fields[:, 15, 16, 1] - fields[:, 3, 16, 1]
    np.testing.assert_allclose(np.diff(np.log(height)), np.diff(stretch), atol=1e-3)
    np.testing.assert_allclose(np.diff(np.log(width)), 0, atol=1e-3)


def test_the_steps_still_connect_the_rectified_frames() -> None:
    """A static camera whose frames are zoomed alternately: a neighbour must give the same view as the frame itself."""
    zoom = 0.01 * (-1.0) ** np.arange(FRAMES)[:, None, None, None] * np.stack([X, Y * 9 / 16], axis=-1)
    path = solved(zoom, camera_of(np.tile([1.0, 0, 0, 0], (FRAMES - 1, 1))))
    borrowed = path.field(11, path.timeline.time_at(10)).source_px
    assert np.abs(borrowed - field_of_frame(path, 10))[2:-2, 2:-2].max() < 0.2


@pytest.mark.slow
@pytest.mark.parametrize(
    "shape, size, settings",
    [
        ((5, 5), 0.05, {}),
        ((10, 17), 0.02, {"zoom": "static"}),
        ((23, 40), 0.02, {"aspect": "9:16"}),
        ((8, 8), 1e6, {}),
    ],
)
def test_no_pixel_leaves_the_frame_and_no_cell_folds_with_a_wild_mesh(shape, size: float, settings: dict) -> None:
    rng = np.random.default_rng(0)
    offsets = rng.normal(0, size, (12, *shape, 2)) + rng.normal(0, 0.3, (12, 1, 1, 2))
    offsets[3] = -np.stack(np.meshgrid(*(np.linspace(-1, 1, n) for n in shape[::-1])), axis=-1) * (1, 9 / 16)
    shots = slice(0, 9), slice(9, 10), slice(10, 12)
    path = solved(offsets, camera_of(shaky_steps(12), shots=shots), FuseConfig(wobble_limit=0.1), **settings)
    width, height = np.array([640, 360]) + 2 * np.array(path.margin)
    for index in range(12):
        nodes = field_of_frame(path, index).astype(np.float64)
        rows = interp1d(field_nodes(len(nodes), height), nodes, axis=0)(np.arange(height))
        pixels = interp1d(field_nodes(nodes.shape[1], width), rows, axis=1)(np.arange(width))
        assert pixels.min() >= 0 and (pixels <= (639, 359)).all()
        across, down = np.diff(nodes @ (1, 1j), axis=1)[1:], np.diff(nodes @ (1, 1j), axis=0)[:, 1:]
        assert (across.conj() * down).imag.min() > 0


@pytest.mark.parametrize("fuse", [FuseConfig(wobble_limit=0), FuseConfig(wobble_s=0)])
def test_the_wobble_settings_turn_the_non_rigid_part_off(fuse: FuseConfig) -> None:
    assert non_rigid_px(solved(BENT, fuse=fuse), 1).max() < 1e-3


def test_a_subject_is_not_bent() -> None:
    cover = np.zeros((FRAMES, 9, 16), np.uint8)
    cover[:, 2:7, 5:11] = 255
    still, ones = np.tile([1.0, 0, 0, 0], (FRAMES - 1, 1)), np.ones(FRAMES)
    camera = replace(camera_of(still), subject=Subject(still, np.zeros((FRAMES, 2)), 0.2 * ones, ones[1:], cover))
    paths = solved(BENT), solved(BENT, camera)
    free, spared = (np.abs(np.diff(field_of_frame(path, 1)[6:13, 16, 0], 2)).max() for path in paths)
    assert spared < 0.1 * free


def test_the_chunks_do_not_show(monkeypatch: pytest.MonkeyPatch) -> None:
    whole = solved(BENT)
    monkeypatch.setattr(mesh_warp, "CHUNK_FRAMES", 5)
    np.testing.assert_allclose(field_of_frame(solved(BENT), 10), field_of_frame(whole, 10), atol=1e-3)


def test_a_mesh_that_is_not_finite_is_an_error() -> None:
    with pytest.raises(SolveError, match="NaN or infinity for frame 2: its weights may be damaged"):
        solved(np.where(np.arange(FRAMES)[:, None, None, None] == 2, np.nan, BENT))


@pytest.mark.slow
def test_a_path_with_a_finer_mesh_survives_saving(tmp_path: Path) -> None:
    path = solved(np.random.default_rng(0).normal(0, 0.003, (FRAMES, 23, 40, 2)))
    save_path(path, evidence(path, np.full(FRAMES, 0.2), 0, False, ()), tmp_path / "path.npz")
    loaded = load_path(tmp_path / "path.npz")[0]
    assert loaded.geometry == HD and non_rigid_px(loaded, 5).max() > 1
    assert all(np.array_equal(field_of_frame(loaded, i), field_of_frame(path, i)) for i in range(FRAMES))

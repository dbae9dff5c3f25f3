"""`--lens-correction` on the pixels of a chessboard, filmed by a wide lens that is a formula here."""

import json
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize import Config, stabilize_video
from stabilize.errors import UsageError
from stabilize.settings import GyroConfig, PathConfig, SolverName
from tests.gray import read_gray_frames

WIDTH, HEIGHT, F_PX, K1 = 640, 360, 400.0, -0.17
MIDDLE = np.array([(WIDTH - 1) / 2, (HEIGHT - 1) / 2])
FRAMES = 16
BOARD = (9, 5)  # inner corners
SQUARE_PX = 50
LOSSLESS = {"codec": "ffv1"}


def _scene() -> np.ndarray:
    """A flat board before a wall of blots, 1600 x 1000, one focal length away."""
    rng = np.random.default_rng(4)
    wall = cv2.GaussianBlur(rng.uniform(0, 255, (1000, 1600)).astype(np.float32), (0, 0), 4)
    wall = 128 + 6 * (wall - wall.mean())
    rows, columns = BOARD[1] + 1, BOARD[0] + 1
    board = np.kron(np.indices((rows, columns)).sum(axis=0) % 2, np.ones((SQUARE_PX, SQUARE_PX))) * 200 + 25
    board = np.pad(board, SQUARE_PX // 2, constant_values=225)  # the finder needs a white rim
    top, left = (1000 - board.shape[0]) // 2, (1600 - board.shape[1]) // 2
    wall[top : top + board.shape[0], left : left + board.shape[1]] = board
    return np.asarray(wall.clip(0, 255))


def _filmed(scene: np.ndarray, turn: Rotation) -> np.ndarray:
    """The picture of a turned camera behind a lens with r_d = r (1 + K1 r^2)."""
    x, y = np.meshgrid(np.arange(WIDTH), np.arange(HEIGHT))
    distorted = (np.stack([x, y], axis=-1) - MIDDLE) / F_PX
    radius = np.linspace(0, 1.4, 4000)
    length = np.linalg.norm(distorted, axis=-1)
    straight = (
        distorted * (np.interp(length, radius * (1 + K1 * radius**2), radius) / np.maximum(length, 1e-9))[..., None]
    )
    rays = turn.apply(np.concatenate([straight, np.ones_like(straight[..., :1])], axis=-1).reshape(-1, 3))
    place = (rays[:, :2] / rays[:, 2:] * F_PX + [799.5, 499.5]).reshape(HEIGHT, WIDTH, 2).astype(np.float32)
    return (
        cv2.remap(scene.astype(np.float32), place[..., 0], place[..., 1], cv2.INTER_CUBIC).clip(0, 255).astype(np.uint8)
    )


@pytest.fixture(scope="module")
def clip(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A shaky one, and `lens.json` beside it."""
    path = tmp_path_factory.mktemp("board") / "board.mkv"
    turns = Rotation.from_euler("xyz", np.random.default_rng(5).normal(0, 0.4, (FRAMES, 3)), degrees=True)
    scene = _scene()
    with av.open(str(path), "w") as container:
        stream = container.add_stream("ffv1", rate=Fraction(25))
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = WIDTH, HEIGHT, "gray"
        for turn in turns:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(_filmed(scene, turn), format="gray")))
        container.mux(stream.encode(None))
    K = [[F_PX, 0, MIDDLE[0]], [0, F_PX, MIDDLE[1]], [0, 0, 1]]
    profile = {
        "calib_dimension": {"w": WIDTH, "h": HEIGHT},
        "distortion_model": "opencv_standard",
        "fisheye_params": {"camera_matrix": K, "distortion_coeffs": [K1, 0, 0, 0]},
    }
    (path.parent / "lens.json").write_text(json.dumps(profile))
    return path


def _run(
    clip: Path, target: Path, share: float, solver: SolverName = "least-squares", lens: bool = True, **path
) -> list[np.ndarray]:
    gyro = GyroConfig(lens=str(clip.parent / "lens.json") if lens else None)
    stabilize_video(clip, target, Config(gyro=gyro, path=PathConfig(solver=solver, lens_correction=share, **path)))
    return read_gray_frames(target)


def _bend_px(picture: np.ndarray) -> float:
    """Largest distance of a corner of the board from the straight line through its row or column."""
    found, corners = cv2.findChessboardCorners(picture, BOARD)
    assert found
    stop = (cv2.TERM_CRITERIA_EPS | cv2.TERM_CRITERIA_MAX_ITER, 50, 1e-3)
    grid = cv2.cornerSubPix(picture, corners, (7, 7), (-1, -1), stop).reshape(BOARD[1], BOARD[0], 2)
    lines = [*grid, *grid.transpose(1, 0, 2)]
    return max(
        float(np.abs((line - line.mean(axis=0)) @ np.linalg.svd(line - line.mean(axis=0))[2][1]).max())
        for line in lines
    )


@pytest.mark.slow
@pytest.mark.parametrize("solver", ["least-squares", "rotation"])
@pytest.mark.ci_cases("least-squares")
def test_straight_lines_become_straight(clip: Path, tmp_path: Path, solver: SolverName) -> None:
    bent = np.median([_bend_px(frame) for frame in read_gray_frames(clip)])
    whole, half = (
        np.median([_bend_px(f) for f in _run(clip, tmp_path / f"{share}.mkv", share, solver)]) for share in (1.0, 0.5)
    )
    assert bent > 2
    assert whole < 0.3
    assert 0.3 * bent < half < 0.7 * bent


@pytest.mark.slow
def test_a_profile_of_the_other_orientation_is_rotated_with_a_note(clip: Path, tmp_path: Path) -> None:
    with av.open(str(portrait := tmp_path / "portrait.mkv"), "w") as out:
        stream = out.add_stream("ffv1", rate=30, width=HEIGHT, height=WIDTH)
        for frame in read_gray_frames(clip):
            out.mux(stream.encode(av.VideoFrame.from_ndarray(np.rot90(frame).copy(), format="gray")))
        out.mux(stream.encode(None))
    report = stabilize_video(portrait, tmp_path / "out.mkv", lens=clip.parent / "lens.json", lens_correction=1)
    assert np.median([_bend_px(np.rot90(frame, -1).copy()) for frame in read_gray_frames(tmp_path / "out.mkv")]) < 0.3
    assert "gyro_adjusted" in [note.kind for note in report.notes]


@pytest.mark.slow
def test_a_share_of_0_is_as_without_a_lens(clip: Path, tmp_path: Path) -> None:
    # The other models turn the view, for which a known lens is the prior.
    off = _run(clip, tmp_path / "off.mkv", 0.0, model="affine")
    unknown = _run(clip, tmp_path / "unknown.mkv", 0.0, lens=False, model="affine")
    np.testing.assert_array_equal(off, unknown)


@pytest.mark.slow
def test_a_lens_that_nothing_tells_is_asked_for_before_any_work(clip: Path, tmp_path: Path) -> None:
    analysed: list[str] = []
    config = Config(path=PathConfig(lens_correction=1), gyro=GyroConfig(focal_px=F_PX))
    with pytest.raises(UsageError, match=r"lens_correction. needs .* `lens`"):
        stabilize_video(clip, tmp_path / "out.mkv", config, lambda stage, *_: analysed.append(stage))
    assert not analysed and not (tmp_path / "out.mkv").exists()


@pytest.mark.parametrize("share", [-0.1, 1.01, float("nan"), "whole"])
def test_a_share_out_of_range_is_refused(share: object) -> None:
    with pytest.raises(ValueError, match="lens_correction must be a number from 0 to 1"):
        PathConfig(lens_correction=share)  # type: ignore[arg-type]

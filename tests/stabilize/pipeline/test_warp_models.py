"""`--model` on rendered frames. Their red and blue channels hold each pixel's coordinates, which reveals the warp."""

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.errors import UsageError
from tests.short_clips import small_pictures, write_small
from tests.source_tree import ROOT

SIZE, FRAMES = (192, 108), 24
MODELS = ("translation", "similarity", "affine", "homography", "mesh")
PIXELS = np.stack(np.meshgrid(*map(np.arange, SIZE)), axis=-1).astype(float)
TOLERANCE_PX = 0.025  # RMS
slow = pytest.mark.slow


def with_coordinates(count):
    frames = np.array(list(small_pictures("walk", count, SIZE)), np.float32) / 255
    frames[..., ::2] = PIXELS / SIZE
    return frames


@pytest.fixture(scope="module")
def frames():
    return with_coordinates(FRAMES)


def warps(rendered, inset=4):
    """Return output points (k, 2), and their sources (n, k, 2)."""
    rendered = np.array([cv2.blur(frame, (5, 5)) for frame in rendered])  # averages the rounding errors
    inner = np.s_[..., inset:-inset:5, inset:-inset:5, :]
    return PIXELS[inner].reshape(-1, 2), (rendered[..., ::2] * SIZE)[inner].reshape(len(rendered), -1, 2)


def rotation_and_scale(points, sources):
    return np.polyfit(points @ (1, 1j), (sources @ (1, 1j)).T, 1)[0]


def simplest_model(points, sources):
    centred, targets = ((p - p.mean(axis=-2, keepdims=True)) @ (1, 1j) for p in (points, sources))
    factor, design = rotation_and_scale(points, sources), points - points.mean(axis=0)
    projected = [cv2.perspectiveTransform(points[None], cv2.findHomography(points, one)[0])[0] for one in sources]
    errors = (
        targets - factor.real.mean() * centred,
        targets - factor[:, None] * centred,
        targets - targets @ design @ np.linalg.pinv(design),
        (sources - projected) @ (1, 1j),
    )
    fits = [error.std(axis=1).max() < TOLERANCE_PX for error in errors]
    return MODELS[[*fits, True].index(True)]


@slow
@pytest.mark.parametrize("model", MODELS)
@pytest.mark.parametrize("options", [{}, {"tripod": True}, {"solver": "online", "max_crop": 0.04}], ids=str)
@pytest.mark.ci_cases(
    "{}-translation",
    "{}-similarity",
    "{}-affine",
    "{}-homography",
    "{}-mesh",
    "{'tripod': True}-translation",
    "{'solver': 'online', 'max_crop': 0.04}-mesh",
)
def test_the_rendered_warp_uses_its_family_and_no_more(frames, model, options):
    result = stabilize.stabilize_array(frames, fps=30, model=model, interpolation="bilinear", **options)
    points, sources = warps(result.frames)
    assert simplest_model(points, sources) == model
    assert np.ptp(sources.mean(axis=1), axis=0).max() > 1


@slow
@pytest.mark.parametrize("model", ["translation", "affine"])
@pytest.mark.ci_cases("affine")
def test_the_rolling_shutter_of_a_gyro_log_stays_in_the_family(model):
    log = ROOT / "samples/clips/walk.csv"
    result = stabilize.stabilize_array(with_coordinates(60), fps=30, gyro=log, model=model, interpolation="bilinear")
    assert result.report.gyro_used
    assert simplest_model(*warps(result.frames)) == model


@slow
def test_live_frames_are_only_shifted():
    """Live frames have 8 bits, too few for coordinates, so each is aligned with its input instead."""
    inputs = [np.ascontiguousarray(frame[..., 1]) for frame in small_pictures("walk", 16, SIZE)]
    live = stabilize.stabilize_frames(iter(inputs), fps=30, model="translation", look_ahead=4, max_crop=0.05)
    for (_, output), source in zip(live, inputs, strict=True):
        _, affine = cv2.findTransformECC(
            output,
            source,
            np.float32([[0.95, 0, 4.8], [0, 0.95, 2.7]]),
            cv2.MOTION_AFFINE,
            (cv2.TERM_CRITERIA_COUNT, 20, 0),
            None,
            1,
        )
        assert affine[:, :2] == pytest.approx(0.95 * np.eye(2), abs=1e-3)


@slow
@pytest.mark.parametrize(
    ("model", "options"),
    [("translation", {"border": "black"}), ("similarity", {"border": "black"}), ("similarity", {"zoom": "static"})],
)
def test_the_recipes_for_measuring_keep_lengths(frames, model, options):
    result = stabilize.stabilize_array(frames, fps=30, model=model, interpolation="bilinear", **options)
    points, sources = warps(result.frames, inset=20)
    scale = np.abs(rotation_and_scale(points, sources))
    assert simplest_model(points, sources) == model
    assert scale == pytest.approx(1 if "border" in options else scale.mean(), abs=2e-4)


@slow
def test_a_saved_path_keeps_the_model_of_a_settings_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_small("walk", tmp_path / "walk.mkv", 12, SIZE)
    (tmp_path / "settings.toml").write_text('[path]\nmodel = "translation"\n')
    assert run(["analyse", "walk.mkv", "-o", "motion.npz"]) == 0
    assert run(["solve", "motion.npz", "-o", "path.npz", "--config", "settings.toml"]) == 0
    with np.load("path.npz") as saved:
        assert not saved["wobble"].any()
        assert (saved["crop_pose"][:, :2] == (saved["crop_pose"][0, 0], 0)).all()
    assert run(["solve", "motion.npz", "-o", "other.npz", "--model", "affine", "--solver", "rotation"]) == 2


@pytest.mark.parametrize(
    ("model", "options"),
    [
        ("homography", {"solver": "rotation"}),
        ("affine", {"quality": "high"}),
        ("similarity", {"lens_correction": 1}),
        ("similarity", {"stereo": "sbs"}),
        ("translation", {"horizon": 0}),
        ("translation", {"max_crop": "0:0.1,1:0.2"}),
    ],
)
def test_settings_that_would_leave_the_family_are_refused(model, options, tmp_path):
    with pytest.raises(UsageError, match=model):
        stabilize.stabilize_video(ROOT / "samples/clips/walk.mp4", tmp_path / "out.mp4", model=model, **options)

"""`--lock-at` registers a shot to one frame, and `--no-upscale` keeps a locked view's scale."""

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.errors import UsageError
from stabilize.handover.inverse import render_inverse
from stabilize.notes.note import as_notes
from stabilize.video.probe import probe
from tests.flat_scenes import film, read_gray, write_gray

CHOSEN, CHOSEN_S = 9, 0.3


def scale_against(shown, reference):
    """Return the scale (n,) of each frame's points (n, rows, cols) against others (rows, cols)."""
    centred = (shown - shown.mean(axis=(1, 2), keepdims=True)).reshape(len(shown), -1)
    reference = (reference - reference.mean()).ravel()
    return np.abs(centred @ reference.conj()) / np.vdot(reference, reference).real


@pytest.mark.slow
def test_a_thousand_frames_stay_registered(tmp_path):
    scene = film(1000, (480, 270))
    motion = stabilize.analyse(write_gray(tmp_path / "clip.nut", scene.frames, "rawvideo"), tripod=True)
    for border in ("crop", "black"):
        shown = scene.shown_points(stabilize.solve(motion, lock_at="0:20", border=border))
        assert np.abs(shown - shown[600]).max() < 0.2
        assert np.abs(scale_against(shown, shown[600]) - 1).max() < 0.0002


@pytest.fixture(scope="module")
def scene():
    return film(16, zoom=0.02)


@pytest.fixture(scope="module")
def clip(scene, tmp_path_factory):
    return write_gray(tmp_path_factory.mktemp("lock") / "clip.mkv", scene.frames)


def run(clip, tmp_path, **options):
    report = stabilize.stabilize_video(clip, tmp_path / "out.mkv", codec="ffv1", overwrite=True, **options)
    return read_gray(tmp_path / "out.mkv"), [note for note in as_notes(report.warnings) if note.severity == "warning"]


@pytest.mark.parametrize("options", [{}, {"model": "translation"}, {"start": 0.1, "lock_at": 0.2}], ids=str)
def test_with_a_border_the_chosen_frame_passes_through(scene, clip, tmp_path, options):
    frames, warnings = run(clip, tmp_path, **{"lock_at": CHOSEN_S, "border": "black"} | options)
    assert np.array_equal(frames[CHOSEN - len(scene.frames)], scene.frames[CHOSEN])
    assert not warnings


def test_the_others_take_the_shape_of_a_bent_frame(tmp_path):
    frames = film(16, shake=0.3).frames
    x, y = np.meshgrid(np.arange(320, dtype=np.float32), np.arange(180, dtype=np.float32))
    frames[CHOSEN] = cv2.remap(frames[CHOSEN], x + (y - 90) / 45, y, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)
    output, _ = run(write_gray(tmp_path / "clip.mkv", frames), tmp_path, lock_at=CHOSEN_S, border="black")
    assert np.array_equal(output[CHOSEN], frames[CHOSEN])
    difference = np.abs(output.astype(float) - frames[CHOSEN])[:, 20:-20, 20:-20]
    assert difference.mean(axis=(1, 2)).max() < 2.5  # a shift by half a pixel gives 4


def test_the_window_is_upright_and_as_large_as_the_frames_allow(clip):
    path = stabilize.solve(stabilize.analyse(clip, tripod=True), lock_at=CHOSEN_S)
    fields = np.array([path.field(index, time_s).source_px for index, time_s in enumerate(path.timeline.time_s)])
    assert np.ptp(fields[CHOSEN, :, :, 0], axis=0).max() < 1e-3
    low, high = fields.min(axis=(0, 1, 2)) + 0.5, (319.5, 179.5) - fields.max(axis=(0, 1, 2))
    assert min(*low, *high) > 0
    assert np.maximum(low, high).min() < 1.2  # it touches two opposite sides, but for the rounding of its centre


@pytest.mark.parametrize("model", ["mesh", "translation"])
def test_without_upscaling_the_output_is_a_plain_crop_of_the_chosen_frame(scene, clip, tmp_path, model):
    frames, _ = run(clip, tmp_path, lock_at=CHOSEN_S, no_upscale=True, model=model)
    top, left = np.unravel_index(
        (costs := cv2.matchTemplate(scene.frames[CHOSEN], frames[CHOSEN], cv2.TM_SQDIFF)).argmin(), costs.shape
    )
    height, width = frames.shape[1:]
    assert np.array_equal(frames[CHOSEN], scene.frames[CHOSEN, top : top + height, left : left + width])
    if model == "mesh":  # a translation leaves the roll and the zoom in
        assert np.abs(frames.astype(float) - frames[CHOSEN]).mean(axis=(1, 2)).max() < 2


@pytest.mark.slow
@pytest.mark.parametrize(("scale", "enlarged"), [(1, 1), (1, 2), (0.5, 1)])
def test_the_inverse_undoes_an_output_that_was_not_upscaled(scene, clip, tmp_path, scale, enlarged):
    frames, _ = run(clip, tmp_path, lock_at=CHOSEN_S, no_upscale=True, scale=scale)
    edit = write_gray(tmp_path / "edit.mkv", [cv2.resize(one, None, fx=enlarged, fy=enlarged) for one in frames])
    path, config = (
        stabilize.solve(stabilize.analyse(clip, tripod=True), lock_at=CHOSEN_S),
        stabilize.with_options(codec="ffv1"),
    )
    render_inverse(probe(edit), path, tmp_path / "back.mkv", config)
    restored, original = read_gray(tmp_path / "back.mkv")[3, 20:-20, 30:-30], scene.frames[3]
    start = np.array([[1, 0, 30], [0, 1, 20]], np.float32)
    _, A = cv2.findTransformECC(restored, original, start, cv2.MOTION_AFFINE)
    assert A[:, :2] == pytest.approx(np.eye(2), abs=1e-3)


@pytest.mark.parametrize("size", [(320, 180), (301, 215)])
def test_without_upscaling_a_tripod_keeps_the_scale(tmp_path, size):
    source = film(12, size).frames
    frames, _ = run(write_gray(tmp_path / "clip.mkv", source), tmp_path, tripod=True, no_upscale=True)
    start = np.array([[1, 0, (size[0] - frames.shape[2]) / 2], [0, 1, (size[1] - frames.shape[1]) / 2]], np.float32)
    blurred = [cv2.GaussianBlur(image, (0, 0), 3) for image in (frames[0], source[0])]
    _, coarse = cv2.findTransformECC(*blurred, start, cv2.MOTION_EUCLIDEAN)
    _, A = cv2.findTransformECC(frames[0], source[0], coarse, cv2.MOTION_AFFINE, (3, 50, 1e-7), None, 1)
    assert np.linalg.svd(A[:, :2])[1] == pytest.approx(1, abs=3e-4)


@pytest.mark.parametrize("options", [{"max_crop": 0.03}, {"border": "black", "max_fill": 0.01}], ids=str)
def test_a_lock_beyond_the_limits_is_reported(clip, tmp_path, options):
    _, warnings = run(clip, tmp_path, lock_at=CHOSEN_S, **options)
    assert [note.kind for note in warnings] == ["view_not_locked"]


def test_frames_beyond_a_blank_one_are_reported(scene, tmp_path):
    frames = scene.frames.copy()
    frames[12] = 0
    _, (warning,) = run(write_gray(tmp_path / "clip.mkv", frames), tmp_path, lock_at=CHOSEN_S)
    assert warning.kind == "view_not_locked"
    assert warning.ranges_s[0][0] == pytest.approx(12 / 30, abs=0.01)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"lock_at": 5}, "end at 0.53"),
        ({"solver": "online"}, "online"),
        ({"center": True}, "center"),
        ({"strength": 0.5}, "strength"),
    ],
    ids=["late", "online", "center", "strength"],
)
def test_a_lock_that_cannot_be_meant_is_refused(clip, tmp_path, options, message):
    with pytest.raises(UsageError, match=message):
        run(clip, tmp_path, **{"lock_at": 0} | options)

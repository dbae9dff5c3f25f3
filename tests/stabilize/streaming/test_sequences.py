"""Frames, gyro samples and OIS samples in memory give the results of the same data in files."""

import inspect
import sys
import tempfile
from dataclasses import replace

import av
import numpy as np
import pytest

import stabilize
from stabilize import stabilize_array, stabilize_frames
from stabilize.errors import UsageError
from stabilize.files.frame_arrays import check_frames
from stabilize.gyro.errors import GyroError
from stabilize.gyro.log import GyroLog, RawOis
from stabilize.gyro.readers import read_log
from stabilize.metrics import MetricsError, judge
from stabilize.pipeline.array_input import ArrayInput, open_run
from stabilize.pipeline.stages.sync import find_gyro_logs
from tests.short_clips import small_pictures, write_small

NOISE = np.random.default_rng(0).integers(0, 256, (2, 33, 47, 3), np.uint8)
TIME_S = np.arange(100) / 200
GYRO = np.column_stack([(1.7e9 + TIME_S) * 1e9, np.sin(TIME_S[:, None] * [3, 5, 7])])
OIS = np.column_stack([GYRO[:, 0], np.cos(TIME_S[:, None] * [4, 6])])
LOG = GyroLog("memory", "array", TIME_S, GYRO[:, 1:])
UNCHANGED = {"strength": 0, "border": "black"}


@pytest.fixture(scope="module")
def frames():
    return list(small_pictures("walk", 8, (128, 72)))


@pytest.fixture(autouse=True)
def _leaves_no_files(tmp_path_factory, monkeypatch):
    folder = tmp_path_factory.mktemp("temporary")
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    yield
    assert not list(folder.iterdir())


def images(source, **options):
    return [image for _, image in stabilize_frames(source, **options)]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "given, pixels, tolerance",
    [
        (NOISE, "rgb", 0),
        (list(NOISE), "bgr", 0),
        (tuple(NOISE[..., 0]), "rgb", 0),
        (NOISE[..., :1].astype(np.uint16) * 257, "rgb", 32),
        (NOISE.transpose(0, 3, 1, 2).astype(np.float32) / 255, "rgb", 5e-4),
    ],
)
def test_unmoved_frames_come_back_as_they_were_without_torch(given, pixels, tolerance, monkeypatch):
    monkeypatch.delitem(sys.modules, "torch", raising=False)
    output = stabilize_array(given, pixels=pixels, **UNCHANGED).frames
    assert type(output) is type(given) and output[0].dtype == given[0].dtype and "torch" not in sys.modules
    np.testing.assert_allclose(np.array(output, float), np.array(given, float), rtol=0, atol=tolerance)


@pytest.mark.slow
def test_tensors_come_back_as_tensors():
    torch = pytest.importorskip("torch")
    video = torch.from_numpy(NOISE).permute(0, 3, 1, 2)
    for given in (video, list(video), (video / 255).requires_grad_(), (video[:, :1] / 255).bfloat16()):
        torch.testing.assert_close(stabilize_array(given, pixels="bgr", **UNCHANGED).frames, given, rtol=0, atol=1e-3)
    torch.testing.assert_close(images(video, **UNCHANGED), list(video))


@pytest.mark.exhaustive
def test_a_list_gets_the_result_and_the_metrics_of_its_file(tmp_path):
    file = write_small("walk", tmp_path / "in.mp4", 31, (160, 90))
    with av.open(str(file)) as video:
        frames = [frame.to_ndarray(format="rgb24") for frame in video.decode(video=0)]
    report, result = stabilize.stabilize_video(file, tmp_path / "out.mp4"), stabilize_array(frames)
    assert result.report.cropping_ratio == pytest.approx(report.cropping_ratio, abs=0.01)
    assert result.report.frames == len(result.motion.timeline) == len(result.path.timeline) == 31
    of_files, of_arrays = judge(tmp_path / "out.mp4", file), judge(result.frames, frames)
    assert of_arrays["visible"].value == pytest.approx(of_files["visible"].value, abs=0.02)
    assert of_arrays["shake"].value == pytest.approx(of_files["shake"].value, abs=0.1 * of_files["shake"].input)


@pytest.mark.slow
def test_a_sequence_is_offline_unless_a_live_setting_is_given(frames):
    offline, online = stabilize_array(frames).frames, list(stabilize.live(frames))
    assert not np.array_equal(offline, online)
    np.testing.assert_array_equal(images(frames), offline)
    np.testing.assert_array_equal(images(iter(frames)), online)
    np.testing.assert_array_equal(images(frames, look_ahead=30), online)
    np.testing.assert_array_equal(images(frames, solver="online"), online)


@pytest.mark.slow
def test_lists_that_earlier_releases_accepted_still_work(frames):
    assert images([]) == []
    assert images(NOISE[..., :1])[0].shape == (33, 47)
    with pytest.warns(UserWarning, match="online"):
        assert [image.shape for image in images([frames[0], NOISE[0]])] == [frames[0].shape, NOISE[0].shape]
    with pytest.warns(UserWarning, match="part.start_s"):
        assert len(images(NOISE, start=5)) == 2
    unfinished = stabilize_frames(frames, fps=29.97)
    assert inspect.isgenerator(unfinished) and [next(unfinished).time_s for _ in range(2)] == [0, 1 / 29.97]
    unfinished.close()


@pytest.mark.slow
def test_timestamps_trimming_and_full_frame(frames):
    time_s, stages = 500 + np.array([0, 1, 2, 3, 5, 6, 7, 8]) / 30, set()
    result = stabilize_array(
        frames, time_s=time_s, start=0.05, full_frame=True, progress=lambda stage, *_: stages.add(stage)
    )
    np.testing.assert_allclose(result.time_s, time_s[2:] - time_s[2], atol=1e-5)
    assert result.report.filled > 0 and {"analyse", "render"} <= stages


@pytest.mark.parametrize("in_pixels", [False, True])
def test_samples_give_the_log_of_the_same_csv(tmp_path, in_pixels):
    header = "timestamp_ns,gx,gy,gz," + ("ois_x_px,ois_y_px" if in_pixels else "ois_x,ois_y")
    np.savetxt(tmp_path / "g.csv", np.column_stack([GYRO, OIS[:, 1:]]), delimiter=",", header=header, comments="")
    expected = read_log(tmp_path / "g.csv")
    for gyro, ois in (
        (GYRO, OIS),
        (expected, None),
        (replace(expected, raw_ois=None), OIS[[1, 0, *range(1, 100)]].tolist()),
    ):
        source = ArrayInput(check_frames(NOISE, "frames"), 30, gyro=gyro, ois=ois, ois_in_pixels=in_pixels)
        with open_run(source, stabilize.Config()) as run:
            [log] = (candidate.log for candidate in find_gyro_logs(run))
        np.testing.assert_equal((log.time_s, log.gyro_rad_s), (expected.time_s, expected.gyro_rad_s))
        np.testing.assert_equal((log.raw_ois.time_s, log.raw_ois.position), (expected.raw_ois.time_s, OIS[:, 1:]))
        assert log.raw_ois.is_in_pixels == in_pixels


BAD_FRAMES = [
    ([], "empty"),
    (iter(NOISE), "give a list"),
    (["a.png"], r"\[0\].*str"),
    ([NOISE[0], None], r"\[1\].*None"),
    ([NOISE[0], NOISE[1, :20]], r"\[1\].*\(20, 47, 3\)"),
    (NOISE[0], "first axis"),
    (NOISE[None], "first axis"),
    (NOISE[..., [0, 1, 2, 2]], "channels"),
    (NOISE.astype(np.int64), "int64"),
    (NOISE.astype(float), "255"),
    (NOISE / 127.5 - 1, "from 0 to 1"),
    ([NOISE[0] / 255, NOISE[1] * np.nan], r"\[1\].*NaN"),
]
BAD_ARGUMENTS = [
    ({"fps": 0}, "fps"),
    ({"pixels": "gray"}, "pixels"),
    ({"time_s": [0]}, "2 frames"),
    ({"time_s": [1, 0]}, r"time_s\[1\]"),
    ({"time_s": [0, 33]}, "seconds"),
    ({"gyro": GYRO[:, 1:]}, r"gyro.*\(100, 3\)"),
    ({"gyro": (TIME_S, GYRO[:, 1:])}, "column_stack"),
    ({"gyro": GYRO[::-1]}, "increase"),
    ({"gyro": GYRO.astype(np.float32)}, "float64"),
    ({"gyro": replace(LOG, raw_ois=RawOis(TIME_S, OIS))}, "raw_ois"),
    ({"ois": OIS}, "needs a gyro log"),
    ({"gyro": GYRO, "ois": OIS.T}, r"ois.*\(3, 100\)"),
    ({"gyro": GYRO, "ois": np.vstack([OIS, [np.nan] * 3])}, r"ois\[100\].*NaN"),
    ({"gyro": GYRO, "ois": OIS * [1, 0, 0]}, "never changes"),
    ({"gyro": LOG, "ois": OIS}, "overlap"),
]


@pytest.mark.parametrize("given, reason", BAD_FRAMES)
def test_bad_frames_are_refused(given, reason):
    with pytest.raises(UsageError, match=reason):
        stabilize_array(given)
    with pytest.raises(MetricsError, match=reason):
        judge(NOISE, given)


@pytest.mark.parametrize("arguments, reason", BAD_ARGUMENTS)
def test_bad_samples_are_refused_before_the_analysis(arguments, reason):
    with pytest.raises((UsageError, GyroError), match=reason):
        stabilize_array(NOISE, progress=lambda *_: pytest.fail("the analysis started"), **arguments)


@pytest.mark.parametrize("source", ["walk.mp4", iter(NOISE)])
def test_samples_need_a_sequence(source):
    with pytest.raises(UsageError, match="gyro"):
        images(source, gyro=GYRO)


@pytest.mark.slow
@pytest.mark.parametrize("factor", [4, 257])
def test_10_bit_values_in_uint16_give_a_warning(frames, factor):
    report = stabilize_array(np.array(frames[:3], np.uint16) * factor).report
    assert any(note.kind == "narrow_value_range" for note in report.notes) == (factor == 4)

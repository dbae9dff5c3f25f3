"""VideoIMUCapture's protocol buffers, written here after the app's recording.proto."""

from types import SimpleNamespace

import numpy as np
import pytest

from stabilize.gyro.errors import NoLogError
from stabilize.gyro.estimate.ois.shift import logged_shift
from stabilize.gyro.export import gcsv_text
from stabilize.gyro.readers import find_log, read_log
from tests.gyro.readers.videoimu_writer import capture


def read(tmp_path, data, name="video_meta.pb3"):
    (tmp_path / name).write_bytes(data)
    return read_log(tmp_path / name)


def test_samples_frames_lens_and_lens_shift_are_read(tmp_path):
    log = read(tmp_path, capture(), "renamed.dat")
    assert (log.format, log.rate_hz, log.camera_stabilization) == ("videoimu", pytest.approx(100), True)
    np.testing.assert_allclose(log.gyro_rad_s[:, 0], np.sin(np.arange(100) / 9), atol=1e-6)
    np.testing.assert_allclose(log.accel_m_s2[0] @ log.R_cam_gyro.T, [0, -9.75, 0])  # upright: the force points up
    np.testing.assert_allclose(log.frame_time_s, 1500 + 0.005 + 0.016 + np.arange(25) * 0.04, rtol=0, atol=1e-9)
    lens = log.camera_lens
    assert (lens.width, lens.height, lens.K[0, 0], lens.coefficients[0]) == (960, 1280, 1000, 0.125)
    shift = logged_shift(log.ois, SimpleNamespace(video_time=lambda t: t), 960, 1280)
    np.testing.assert_allclose(shift.shift_px[2], [3, -1])


@pytest.mark.parametrize(
    "rotation_deg, size, rows_s, columns_s, direction",
    [(90, (960, 1280), None, -0.032, 3), (270, (720, 1280), None, 0.024, 2), (0, (1280, 720), 0.024, None, 0)],
)
def test_the_readout_is_that_of_the_stored_frame(tmp_path, rotation_deg, size, rows_s, columns_s, direction):  # noqa: PLR0917
    log = read(tmp_path, capture(rotation_deg=rotation_deg, size=size))
    assert (log.readout_s, log.column_readout_s) == pytest.approx((rows_s, columns_s))
    assert f"frame_readout_direction,{direction}\n" in gcsv_text(log)


def test_frames_on_another_clock_are_left_out(tmp_path):
    log = read(tmp_path, capture(frames_from_ns=10**9))
    assert log.frame_time_s is None and log.first_frame_s is None and log.ois is None


def test_a_file_that_is_cut_off_is_read_up_to_there(tmp_path):
    log = read(tmp_path, capture()[:-5])
    assert len(log.time_s) == 99 and "only its first 99 samples" in log.warnings[0]


@pytest.mark.parametrize("data", [b"\x22\xff\xff\xff\xff\x7f", b"\x08\x00" * 1000, b"\xff" * 1000, b"\0" * 1000])
def test_a_file_without_samples_is_no_log(tmp_path, data):
    with pytest.raises(NoLogError, match="no gyroscope samples"):
        read(tmp_path, data)


def test_it_is_found_beside_the_apps_video_and_in_its_folder(tmp_path):
    source = read(tmp_path, capture()).source
    assert str(find_log(tmp_path / "video_recording.mp4")) == read_log(tmp_path).source == source
    assert find_log(tmp_path / "other.mp4") is None


@pytest.mark.slow
@pytest.mark.parametrize("start", [b"", b"\x2a\x80\x80\x80\x01"], ids=["in the file", "in one frame"])
def test_a_million_empty_messages_are_refused_before_they_are_parsed(tmp_path, start):
    (tmp_path / "video_meta.pb3").write_bytes(start + b"\x52\x00" * (1 << 20))
    with pytest.raises(NoLogError, match=r"too many empty fields|too large"):
        read_log(tmp_path / "video_meta.pb3")

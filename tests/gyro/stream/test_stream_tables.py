"""A table that arrives in pieces gives the numbers of the whole file."""

from pathlib import Path

import numpy as np
import pytest

from stabilize.gyro.errors import GyroError
from stabilize.gyro.readers import ReadOptions, read_log
from stabilize.gyro.stream.samples import Inbox
from stabilize.gyro.stream.tables import FrameTable, GyroTable, empty_log, is_streamed
from stabilize.gyro.timing import Moment
from tests.gyro.stream.moving_camera import MovingCamera

TIME_S = 100 + np.arange(300) / 200
RATE = 5 * MovingCamera(1).rate(TIME_S)


def rows(form, time_scale=1.0, rate_scale=1.0):
    return "".join(form.format(t * time_scale, *(w * rate_scale)) + "\n" for t, w in zip(TIME_S, RATE, strict=True))


PLAIN = "t_s,gx,gy,gz\n" + rows("{:.4f},{:.6f},{:.6f},{:.6f}")
TEXTS = {
    "plain": PLAIN.encode(),
    "windows": PLAIN.replace("\n", "\r\n").encode("utf-16"),
    "spreadsheet": PLAIN.replace(",", ";").replace(".", ",").encode("utf-8-sig"),
    "no header": rows("{:.0f} {:.6f} {:.6f} {:.6f}", 1e9).encode(),
    "degrees": (
        "time [ms]\tgyro x [deg/s]\tgyro y [deg/s]\tgyro z [deg/s]\n" + rows("{:.1f}\t{}\t{}\t{}", 1e3, 57.3)
    ).encode(),
    "gcsv": (
        "GYROFLOW IMU LOG\nversion,1.3\norientation,YxZ\nframe_readout_time,12\ngscale,0.001\nt,gx,gy,gz\n"
        + rows("{:.0f},{:.0f},{:.0f},{:.0f}", 1e3, 1e3)
    ).encode(),
}


def streamed(data, piece, ois=None):
    rates = Inbox(3)
    table = GyroTable(Path("log.csv"), ReadOptions(), rates, ois)
    for first in range(0, len(data), piece):
        table.rows.add(data[first : first + piece])
        table.parse()
    return table.log, rates.take()


@pytest.mark.parametrize("name", TEXTS)
def test_pieces_give_what_the_whole_file_gives(name, tmp_path):
    (file := tmp_path / "log.csv").write_bytes(TEXTS[name])
    whole, (log, samples) = read_log(file), streamed(TEXTS[name], 333)
    assert is_streamed(file, ReadOptions())
    np.testing.assert_allclose(samples, np.column_stack([whole.time_s, whole.gyro_rad_s]), atol=1e-9)
    np.testing.assert_equal((log.readout_s, log.R_cam_gyro), (whole.readout_s, whole.R_cam_gyro))


def test_bad_lines_and_a_repeated_header_are_skipped():
    lines = TEXTS["plain"].splitlines(keepends=True)
    noise = [b"sensor reset\n", b"\xff\xfe\0\n", b"100.7,0.1\n", b"1,nan,0,0\n", b"x" * 200_000 + b"\n", lines[0]]
    damaged = b"".join([b"\0\xf8\0\n", *lines[:150], *noise, *lines[150:]])
    np.testing.assert_array_equal(streamed(damaged, 4096)[1], streamed(TEXTS["plain"], 4096)[1])


@pytest.mark.parametrize(
    "data", [b"\0\1\2\0\0\3\0\0\0", b"just words\n" * 1000, b"y" * 200_000], ids=["binary", "words", "one line"]
)
def test_what_is_no_log_is_refused_or_forgotten(data):
    table = GyroTable(Path("log.csv"), ReadOptions(), Inbox(3), None)
    try:
        table.rows.add(data)
        table.parse()
    except GyroError as error:
        assert "log.csv" in str(error)
    else:
        assert table.log is None and not table.rows.text


def test_a_file_without_rows_is_waited_for(tmp_path):
    for text in ("", "t,gx,gy,gz\n"):
        (file := tmp_path / "log.csv").write_text(text)
        assert is_streamed(file, ReadOptions())


def test_ois_columns_are_read_with_the_rates():
    ois = Inbox(2)
    log, _ = streamed(("t_s,gx,gy,gz,ois_x_px,ois_y_px\n" + rows("{0:.4f},{1},{2},{3},{1},{2}")).encode(), 500, ois)
    assert log.raw_ois.is_in_pixels
    np.testing.assert_allclose(ois.take(), np.column_stack([TIME_S, RATE[:, :2]]), atol=1e-9)


def test_a_column_that_only_mentions_ois_costs_a_warning():
    log, samples = streamed(("t_s,gx,gy,gz,ois_on\n" + rows("{:.4f},{},{},{},1")).encode(), 500, Inbox(2))
    assert len(log.warnings) == 1 and len(samples) == len(TIME_S)


def test_each_row_of_frame_times_is_a_frame_even_if_it_is_damaged():
    lines = [f"{n},{1_700_000_000_000 + 40 * n},{100_000_000_000 + 40_000_000 * n},8000\n" for n in range(10)]
    lines[5], lines[2] = "lost\n", "a remark\n" + lines[2]
    table, log = FrameTable(Path("frames.csv")), empty_log("log.csv", 100.0)
    table.rows.add("".join(["frame,unix_time_ms,SensorTimestamp,ExposureTime\n", *lines]).encode())
    table.parse(log)
    assert table.stamp(5) is None
    stamp = table.stamp(7)
    assert (stamp.time_s[0], stamp.exposure_s[0], stamp.moment) == (pytest.approx(100.28), 0.008, Moment.END)
    assert table.stamp(10) is None and not table.has_skipped


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize("piece", [7, 1 << 16])
def test_signs_beyond_ascii_are_read_in_every_encoding(encoding, piece):
    header = "Recorded in a car\ntime [µs],gyro x [°/s],gyro y [°/s],gyro z [°/s]\n"
    text = header + rows("{:.0f},{:.5f},{:.5f},{:.5f}", 1e6, np.degrees(1)).replace("-", "–")
    _, samples = streamed(text.encode(encoding), piece)
    np.testing.assert_allclose(samples, np.column_stack([TIME_S, RATE]), atol=1e-6)

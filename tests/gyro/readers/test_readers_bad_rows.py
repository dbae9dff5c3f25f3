"""Bad rows anywhere in a table, also first and last, leave its axes and times as they are, in files and in streams."""

import tempfile
from pathlib import Path

import numpy as np
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from stabilize.gyro.log import GyroLog
from stabilize.gyro.log_stamps import frame_stamps
from stabilize.gyro.readers import ReadOptions, read_log
from stabilize.gyro.readers.frame_times import with_frame_times
from stabilize.gyro.readers.ois_table import select_ois
from stabilize.gyro.stream.samples import Inbox, RateSeries
from stabilize.gyro.stream.tables import FrameTable, GyroTable, OisTable
from stabilize.gyro.timing import mid_exposure_s

COUNT = 80
TIME_S = 100 + np.arange(COUNT) / 200
RATE = np.round(np.sin(TIME_S[:, None] * [11, 17, 23]) * [0.9, 0.6, 0.3], 6)
FRAME_S = 100.1 + np.arange(COUNT) / 25
LOG = GyroLog("log.csv", "delimited", 99 + np.arange(600) / 100, np.zeros((600, 3)))

# The header, the delimiter and the cells of each layout, and the columns of the time and of another needed value
GYRO_TABLES = {
    "reversed axes": ("t_s,gz (rad/s),gy (rad/s),gx (rad/s)\n", ",", "{s} {z} {y} {x}", 0, 1),
    "line of units": ("Walk\ngz;gy;gx;time\nrad/s;rad/s;rad/s;ms\n", ";", "{z} {y} {x} {ms}", 3, 0),
    "numpy": ("# t_s gy gx gz\n", " ", "{s} {y} {x} {z}", 0, 3),
    "no header": ("", ",", "{ns} {x} {y} {z}", 0, 2),
    "counter without a header": ("", "\t", "{i} {ns} {x} {y} {z}", 1, 2),
    "time of day": ("time,gz,gy,gx,ax,ay,az\n", ",", "00:01:{clock} {z} {y} {x} 0.1 9.8 0.2", 0, 1),
    "gcsv": ("GYROFLOW IMU LOG\nversion,1.3\ntscale,0.001\ngscale,1\nt,gz,gy,gx\n", ",", "{ms} {z} {y} {x}", 0, 1),
}
FRAME_TABLES = {
    "one column": ("timestamp_s\n", ",", "{s}", 0, 0),
    "no header": ("", ",", "{ns}", 0, 0),
    "numbered": ("frame,timestamp_ms,exposure_ms\n", ",", "{i} {ms} 8", 1, 1),
    "file names": ("# timestamp filename\n", " ", "{s} rgb/{i}.png", 0, 0),
}
OIS_TABLE = ("timestamp_ns,ois_y_px,ois_x_px\n", ",", "{ns} {y} {x}", 0, 1)

WORDS = st.sampled_from(["ovf", "nan", "NaN", "inf", "-inf", "N/A", "#DIV/0!", "#VALUE!", "null", "ERR", "-1.#IND"])
DEFECTS = st.tuples(st.sampled_from(["time", "value", "all", "all but the time", "whole line"]), WORDS)
ROWS = st.sampled_from([0, 1, 2, COUNT - 1]) | st.integers(0, COUNT - 1)
DAMAGE = st.dictionaries(ROWS, DEFECTS, min_size=1, max_size=6)
REMARKS = st.dictionaries(st.integers(10, COUNT - 2), st.sampled_from(["", "# resumed", "buffer is full"]), max_size=2)
PIECE_BYTES = st.sampled_from([97, 700, 1 << 16])
BOTH_ENDS = {0: ("all but the time", "ovf"), 1: ("time", "#DIV/0!"), COUNT - 1: ("all", "nan")}
PROPERTY = settings(max_examples=20, deadline=None, derandomize=True, database=None)


def table_text(layout, time_s, damage, remarks):
    header, delimiter, row, time_column, value_column = layout
    lines = []
    for i, (s, (x, y, z)) in enumerate(zip(time_s, RATE, strict=True)):
        times = {"s": f"{s:.3f}", "ms": round(1e3 * s), "ns": round(1e9 * s), "clock": f"{s - 60:.3f}"}
        cells = row.format(i=i, x=x, y=y, z=z, **times).split()
        defect, word = damage.get(i, ("none", ""))
        others = (
            [column for column in range(len(cells)) if column != time_column] if value_column != time_column else []
        )
        spoilt = {
            "none": [],
            "value": [value_column],
            "all": range(len(cells)),
            "all but the time": others or [time_column],
        }
        for column in spoilt.get(defect, [time_column]):
            cells[column] = word
        lines += [remarks[i]] if i in remarks else []
        lines.append(word if defect == "whole line" else delimiter.join(cells))
    return header + "\n".join(lines) + "\n"


def read_file(text, read):
    with tempfile.TemporaryDirectory() as folder:
        (path := Path(folder) / "table.csv").write_text(text)
        return read(path)


def stream(table, text, piece_bytes, *arguments):
    data = text.encode()
    for first in range(0, len(data), piece_bytes):
        table.rows.add(data[first : first + piece_bytes])
        table.parse(*arguments)
    return table


def assert_gives_the_clean_log(text, kept, piece_bytes=700):
    options = ReadOptions(gyro_unit="rad/s")
    log = read_file(text, lambda path: read_log(path, options))
    np.testing.assert_allclose(log.time_s, TIME_S[kept], rtol=0, atol=1e-6)
    np.testing.assert_allclose(log.gyro_rad_s, RATE[kept], atol=1e-9)
    assert log.start_s == pytest.approx(TIME_S[0], abs=1e-6)

    rates = RateSeries()
    table = stream(GyroTable(Path("table.csv"), options, rates.inbox, None), text, piece_bytes)
    rates.update()
    np.testing.assert_allclose(rates.time_s, TIME_S[kept], rtol=0, atol=1e-6)
    np.testing.assert_allclose(rates.at(TIME_S[kept]), RATE[kept], atol=1e-6)
    assert rates.first_s - table.log.lead_s == pytest.approx(TIME_S[0], abs=1e-6)


def assert_gives_the_clean_frames(text, damaged, piece_bytes=700):
    log = read_file(text, lambda path: with_frame_times(LOG, path, FRAME_S - FRAME_S[0]))
    np.testing.assert_allclose(log.frame_time_s, FRAME_S, rtol=0, atol=1e-6)
    assert not log.warnings

    table = stream(FrameTable(Path("table.csv")), text, piece_bytes, LOG)
    assert table.first.time_s[0] == pytest.approx(FRAME_S[0], abs=1e-6)
    for frame, time_s in enumerate(FRAME_S):
        stamp = table.stamp(frame)
        assert frame in damaged if stamp is None else stamp.time_s[0] == pytest.approx(time_s, abs=1e-6)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("layout", GYRO_TABLES)
@PROPERTY
@given(DAMAGE, REMARKS, PIECE_BYTES)
@example(BOTH_ENDS, {}, 97)
def test_a_log_keeps_its_axes_times_and_start(layout, damage, remarks, piece_bytes):
    kept = np.setdiff1d(np.arange(COUNT), list(damage))
    assert_gives_the_clean_log(table_text(GYRO_TABLES[layout], TIME_S, damage, remarks), kept, piece_bytes)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("layout", FRAME_TABLES)
@PROPERTY
@given(DAMAGE, REMARKS, PIECE_BYTES)
@example(BOTH_ENDS, {}, 97)
def test_each_frame_keeps_its_time(layout, damage, remarks, piece_bytes):
    assert_gives_the_clean_frames(table_text(FRAME_TABLES[layout], FRAME_S, damage, remarks), damage, piece_bytes)


@PROPERTY
@given(DAMAGE, REMARKS, PIECE_BYTES)
@example(BOTH_ENDS, {}, 97)
def test_ois_samples_keep_their_axes_and_times(damage, remarks, piece_bytes):
    text, inbox = table_text(OIS_TABLE, TIME_S, damage, remarks), Inbox(2)
    expected = np.delete(np.column_stack([TIME_S, RATE[:, :2]]), list(damage), axis=0)
    ois = read_file(text, lambda path: select_ois(LOG, str(path))).raw_ois
    np.testing.assert_allclose(np.column_stack([ois.time_s, ois.position]), expected, rtol=0, atol=1e-9)
    stream(OisTable(Path("table.csv"), inbox), text, piece_bytes, LOG)
    np.testing.assert_allclose(inbox.take(), expected, rtol=0, atol=1e-9)


@pytest.mark.parametrize(
    "first_row",
    ["100.000,ovf,ovf,ovf", "#DIV/0!,0.1,0.2,0.3", "100.000,0.1", "100.000,,,", "a,b,c,d", "x,x,x,x", "9e9,0,0,0"],
)
def test_a_bad_first_row_is_no_header(first_row):
    header, _, *rows = table_text(GYRO_TABLES["reversed axes"], TIME_S, {}, {}).splitlines(keepends=True)
    assert_gives_the_clean_log("".join([header, first_row + "\n", *rows]), slice(1, None))


def test_a_sensor_may_be_slow_to_start():
    damage = dict.fromkeys(range(25), ("all but the time", "nan"))
    assert_gives_the_clean_log(table_text(GYRO_TABLES["time of day"], TIME_S, damage, {}), slice(25, None))


@pytest.mark.parametrize(("above", "below"), [("7.5,0.1,0.2,0.3\n7.505,0.1,0.2,0.3\n", ""), ("", "logging started\n")])
def test_stale_rows_and_remarks_around_the_header_are_no_samples(above, below):
    header, *rows = table_text(GYRO_TABLES["reversed axes"], TIME_S, {}, {}).splitlines(keepends=True)
    assert_gives_the_clean_log("".join([above, header, below, *rows]), slice(None))


@pytest.mark.parametrize("status", ["MPU6050 ready; x ok; y ok; z ok", "gyro x ok;gyro y ok;gyro z ok;running"])
@pytest.mark.parametrize("is_below", [True, False])
def test_a_status_line_is_neither_the_header_nor_a_sample(status, is_below):
    header = GYRO_TABLES["line of units"][0]
    rows = table_text(GYRO_TABLES["line of units"], TIME_S, {}, {}).removeprefix(header)
    text = f"{header}{status}\n{rows}" if is_below else f"{status}\n{header}{rows}"
    assert_gives_the_clean_log(text, slice(None))
    assert not read_file(text, read_log).possible_units


def test_a_truncated_row_does_not_mix_the_sensors():
    rows = [f"{t:.3f},gyro,{x},{y},{z}\n{t:.3f},accel,0.1,9.8,0.2\n" for t, (x, y, z) in zip(TIME_S, RATE, strict=True)]
    rows.insert(5, "100.0\n")
    assert_gives_the_clean_log("".join(["t_s,sensor,x,y,z\n", *rows]), slice(None))


@pytest.mark.parametrize("frame", [0, 1, 30, COUNT - 1])
@pytest.mark.parametrize("wrong_s", [0.0, 9000.0])
def test_a_frame_time_that_is_a_wrong_number_keeps_its_place(frame, wrong_s):
    time_s = np.where(np.arange(COUNT) == frame, wrong_s, FRAME_S)
    assert_gives_the_clean_frames(table_text(FRAME_TABLES["one column"], time_s, {}, {}), {frame}, 23)


def test_a_repeated_row_is_no_frame():
    lines = table_text(FRAME_TABLES["one column"], FRAME_S, {}, {}).splitlines(keepends=True)
    assert_gives_the_clean_frames("".join([*lines[:20], *lines[19:]]), ())


@pytest.mark.parametrize(
    ("header", "row", "early_s"),
    [
        ("#timestamp [ns], exposure time[ns]", "{ns},20000000", 0.0),
        ("#timestamp [ns],filename", "{ns},{ns}.png", 0.0),
        ("# filename, timestamp [s], exposure time [ms]", "{ns} {s} 20.0", 0.0),
        ("Timestamp[nanosec],exposure duration[nanosec]", "{ns},20000000", 0.01),
    ],
)
def test_euroc_stamps_the_middle_of_the_exposure_and_android_its_start(header, row, early_s):
    text = "\n".join([header, *(row.format(ns=round(1e9 * s), s=s) for s in FRAME_S - early_s), ""])
    whole = frame_stamps(read_file(text, lambda path: with_frame_times(LOG, path)))
    np.testing.assert_allclose(mid_exposure_s(whole, 0.02), FRAME_S, rtol=0, atol=1e-6)
    streamed = stream(FrameTable(Path("table.csv")), text, 700, LOG).stamp(7)
    assert mid_exposure_s(streamed, 0.02)[0] == pytest.approx(FRAME_S[7], abs=1e-6)


@pytest.mark.parametrize("row", [0, 40, COUNT - 1])
def test_null_bytes_spoil_only_their_row(row):
    text = table_text(GYRO_TABLES["reversed axes"], TIME_S, {row: ("whole line", "\0" * 300)}, {})
    assert_gives_the_clean_log(text, np.delete(np.arange(COUNT), row))

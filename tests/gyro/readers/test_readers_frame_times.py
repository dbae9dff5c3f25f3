"""Tables of frame times, in the layouts of capture apps."""

import numpy as np
import pytest

from stabilize.gyro.errors import InputError, LogError
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers.frame_times import with_frame_times

UNIX_S = 1_403_636_579
FRAME_NS = [5_000_250_000_000 + 33_333_000 * i for i in range(20)]
LAYOUTS = {
    "OpenCamera Sensors": ("", "{ns}", 0),
    "one named column": ("timestamp\n", "{ns}", 0),
    "numbered": ("frame,timestamp\n", "{i},{ms}", 0),
    "numbered without a header": ("", "{i} {s}", 0),
    "EuRoC": ("#timestamp [ns],filename\n", "{unix},{unix}.png", UNIX_S),
    "MARS": ("Frame timestamp[nanosec],Unix time[nanosec]\n", "{ns},{unix}", 0),
    "MARS with a log in Unix time": ("Frame timestamp[nanosec],Unix time[nanosec]\n", "{ns},{unix}", UNIX_S),
}


def make_log(origin_s=0):
    return GyroLog("log.csv", "delimited", 5000 + np.arange(200) / 100, np.zeros((200, 3)), origin_s=origin_s)


@pytest.mark.parametrize("layout", LAYOUTS)
def test_frame_times_arrive_on_the_clock_of_the_log(tmp_path, layout):
    header, row, origin_s = LAYOUTS[layout]
    rows = (row.format(i=i, ns=ns, ms=ns / 1e6, s=ns / 1e9, unix=ns + UNIX_S * 10**9) for i, ns in enumerate(FRAME_NS))
    table = tmp_path / "frames.csv"
    table.write_text(header + "\n".join(rows) + "\n")
    log = with_frame_times(make_log(origin_s), table)
    np.testing.assert_allclose(log.frame_time_s, np.array(FRAME_NS) / 1e9, rtol=0, atol=1e-6)
    assert log.first_frame_s == log.frame_time_s[0]
    assert log.has_given_frame_times and str(table) in log.files


@pytest.mark.parametrize(
    ("rows", "problem"),
    [
        ([ns + 10**11 for ns in FRAME_NS], r"5100.250 to .* do not overlap the gyro log \(5000.000"),
        ([*FRAME_NS[:5], *["lost"] * 15], "15 of its 20 rows have no usable timestamp"),
        ([*FRAME_NS, *FRAME_NS], "its clock goes back after 20 frames"),
        (range(20), "no column increases"),
        (FRAME_NS[:1], "no column increases"),
        (["timestamp"], "no line with numbers"),
    ],
)
def test_an_unusable_table_is_refused_with_the_reason(tmp_path, rows, problem):
    table = tmp_path / "frames.csv"
    table.write_text("\n".join(map(str, rows)))
    with pytest.raises(LogError, match=problem):
        with_frame_times(make_log(), table)


def test_a_missing_table_is_an_input_error(tmp_path):
    with pytest.raises(InputError):
        with_frame_times(make_log(), tmp_path / "absent.csv")

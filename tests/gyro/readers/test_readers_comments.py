"""Headers that are written as comments, as by `numpy.savetxt`."""

import numpy as np
import pytest

from stabilize.gyro.readers import ReadOptions, read_log
from stabilize.gyro.readers.tables.layout import read_head

NAMES = ["t", "gx", "gy", "gz", "ax", "ay", "az"]


def save(path, truth, header, *, before=(), after=(), **options):
    np.savetxt(
        path, np.column_stack([*before, truth.time_s, truth.gyro, truth.accel, *after]), header=header, **options
    )
    return path


def assert_has_the_named_columns(path, truth, options=None):
    log = read_log(path, options)
    np.testing.assert_allclose(log.time_s - log.time_s[0], truth.time_s, atol=1e-9)
    np.testing.assert_allclose(log.gyro_rad_s, truth.gyro, atol=1e-9)
    np.testing.assert_allclose(log.accel_m_s2, truth.accel, atol=1e-9)


@pytest.mark.parametrize("marker", ["# ", "#", "% ", "// ", "## ", "#\t"])
@pytest.mark.parametrize(
    ("in_header", "in_rows"), [(" ", " "), (",", ","), ("\t", "\t"), (",", " "), (", ", " "), (" ", ",")]
)
def test_the_comment_marker_is_not_a_column(tmp_path, truth, marker, in_header, in_rows):
    header = "IMU data\nfile: walk.bag\n" + in_header.join(NAMES)
    path = save(tmp_path / "log.txt", truth, header, comments=marker, delimiter=in_rows)
    assert [name.rstrip(",") for name in read_head(path).header] == NAMES


@pytest.mark.parametrize(
    "header",
    [
        "t gx gy gz ax ay az",
        "t gx gy gz ax ay az\ns rad/s rad/s rad/s m/s2 m/s2 m/s2",
        "t gx gy gz ax ay az\n[s] [rad/s] [rad/s] [rad/s] [m/s2] [m/s2] [m/s2]",
        "t [s] gx [rad/s] gy [rad/s] gz [rad/s] ax [m/s2] ay [m/s2] az [m/s2]",
    ],
)
def test_a_log_of_numpy_has_the_named_rates(tmp_path, truth, header):
    assert_has_the_named_columns(save(tmp_path / "log.txt", truth, header), truth)


@pytest.mark.parametrize("delimiter", [" ", ",", "\t"])
def test_a_row_counter_may_be_named_like_the_marker(tmp_path, truth, delimiter):
    counter = [np.arange(len(truth.time_s))]
    header = delimiter.join(["#", *NAMES])
    path = save(tmp_path / "log.txt", truth, header, before=counter, comments="", delimiter=delimiter)
    assert read_head(path).header == ["#", *NAMES]
    assert_has_the_named_columns(path, truth)


def test_an_unnamed_last_column_does_not_make_the_marker_a_name(tmp_path, truth):
    temperature = [np.full(len(truth.time_s), 31.5)]
    assert_has_the_named_columns(save(tmp_path / "log.txt", truth, " ".join(NAMES), after=temperature), truth)


@pytest.mark.parametrize("time_name", ["t", "#t"])
def test_the_first_column_is_requested_with_or_without_its_marker(tmp_path, truth, time_name):
    path = save(tmp_path / "log.csv", truth, ",".join(NAMES), comments="#", delimiter=",")
    assert_has_the_named_columns(path, truth, ReadOptions(columns=(time_name, *NAMES[1:])))


@pytest.mark.parametrize(
    ("comments", "delimiter", "names"),
    [
        ("# color images\n# file: 'freiburg1_xyz.bag'\n# timestamp filename", " ", ["timestamp", "filename"]),
        ("#fps 30\n#timestamp filename", " ", ["timestamp", "filename"]),
        ("#timestamp [ns],filename", ",", ["timestamp [ns]", "filename"]),
    ],
)
def test_a_table_of_frames_has_its_names_and_all_its_rows(tmp_path, comments, delimiter, names):
    stamps = 1305031102 + np.arange(10)
    (tmp_path / "rgb.txt").write_text("\n".join([comments, *(f"{t}{delimiter}rgb/{t}.png" for t in stamps)]))
    head = read_head(tmp_path / "rgb.txt", numbers_min=1)
    assert head.header == names
    np.testing.assert_array_equal(head.sample[:, 0], stamps)

"""The same log as spreadsheets, systems and people save it reads the same."""

from collections.abc import Callable
from pathlib import Path

import numpy as np
import pytest

from stabilize.gyro.errors import LogError
from stabilize.gyro.readers import ReadOptions, read_log

ROWS = 300
NAMES = "t_s,gx_dps,gy_dps,gz_dps,ax (m/s²),ay (m/s²),az (m/s²)"


def text() -> str:
    """A log in deg/s that begins 3 s before 0, with both signs."""
    turns = [(5 * np.sin(i / 9), -3 * np.cos(i / 7), np.sin(i / 5 + 1)) for i in range(ROWS)]
    rows = [f"{i / 100 - 3:.2f},{x:.3f},{y:.3f},{z:.3f},0.1,-9.8,{i % 3 - 1}" for i, (x, y, z) in enumerate(turns)]
    return "\n".join([NAMES, *rows]) + "\n"


def with_units(log: str) -> str:
    units = ("s", "°/s", "°/s", "°/s", "m/s²", "m/s²", "m/s²")
    _, *rows = log.splitlines()
    cells = [",".join(f"{cell} {unit}" for cell, unit in zip(row.split(","), units, strict=True)) for row in rows]
    return "\n".join(["t,gx,gy,gz,ax,ay,az", *cells]) + "\n"


def quoted(log: str, decimal: str = ".") -> str:
    return "".join(",".join(f'"{x.replace(".", decimal)}"' for x in row.split(",")) + "\n" for row in log.splitlines())


SAVED: dict[str, Callable[[str], bytes]] = {
    "UTF-16 with tabs": lambda log: log.replace(",", "\t").encode("utf-16"),
    "Windows-1252": lambda log: log.encode("cp1252"),
    "byte-order mark": lambda log: log.encode("utf-8-sig"),
    "CR line ends": lambda log: log.replace("\n", "\r").encode(),
    "CRLF line ends": lambda log: log.replace("\n", "\r\n").encode(),
    "typographic minus": lambda log: log.replace("-", "\u2212").encode(),
    "semicolons and decimal commas": lambda log: log.replace(",", ";").replace(".", ",").encode(),
    "tabs and decimal commas": lambda log: log.replace(",", "\t").replace(".", ",").encode(),
    "quoted decimal commas": lambda log: quoted(log, ",").encode(),
    "all cells quoted": lambda log: quoted(log).encode(),
    "units in the cells": lambda log: with_units(log).encode(),
    "units in a line of their own": lambda log: log.replace(
        NAMES, "t,gx,gy,gz,ax,ay,az\ns,deg/s,deg/s,deg/s,m/s^2,m/s^2,m/s^2"
    ).encode(),
    "capital letters": lambda log: log.upper().encode(),
    "trailing commas": lambda log: log.replace("\n", ",,\n").encode(),
    "a title and blank rows": lambda log: ("My ride, 2026\n\n" + log.replace("\n", "\n\n", 3)).encode(),
    "empty rows of a spreadsheet": lambda log: (log + ",,,,,,\n" * 400).encode(),
    "a line for Excel": lambda log: ("sep=,\n" + log).encode(),
}


@pytest.mark.slow_after_first
@pytest.mark.parametrize("way", SAVED)
def test_the_same_log_reads_the_same(tmp_path: Path, way: str) -> None:
    (tmp_path / "plain.csv").write_text(text())
    (tmp_path / "saved.csv").write_bytes(SAVED[way](text()))
    plain, saved = read_log(tmp_path / "plain.csv"), read_log(tmp_path / "saved.csv")
    assert len(plain.time_s) == ROWS and np.abs(plain.gyro_rad_s).max() == pytest.approx(np.radians(5), rel=0.01)
    np.testing.assert_array_equal(saved.time_s, plain.time_s)
    np.testing.assert_allclose(saved.gyro_rad_s, plain.gyro_rad_s, rtol=1e-12)
    assert saved.accel_m_s2 is not None and plain.accel_m_s2 is not None
    np.testing.assert_allclose(saved.accel_m_s2, plain.accel_m_s2, rtol=1e-12)


def test_dropped_rows_are_counted_and_said(tmp_path: Path) -> None:
    header, *rows = text().splitlines()
    rows[40:47] = ["#REF!,1,2,3,0,0,0"] * 7
    (tmp_path / "log.csv").write_text("\n".join([header, *rows]))
    assert (
        "7 of 300 rows were dropped; line 42: cell 1 is '#REF!', not a number" in read_log(tmp_path / "log.csv").notes
    )
    (tmp_path / "log.csv").write_text("\n".join([header, *rows[:20], *["a,b,c,d"] * 21]))
    with pytest.raises(LogError, match="more bad lines than good"):
        read_log(tmp_path / "log.csv")


@pytest.mark.parametrize("negative", ["({})", "{}-", '"({})"'])
@pytest.mark.parametrize("delimiter, point", [(",", "."), (";", ",")])
def test_negative_numbers_in_accounting_formats(tmp_path, negative, delimiter, point):
    rates = np.round(np.sin(np.arange(40)[:, None] / 9 + [0, 2, 4]), 3)
    rows = [["t", "gx", "gy", "gz"]]
    rows += [[str(i / 100), *(negative.format(-x) if x < 0 else str(x) for x in row)] for i, row in enumerate(rates)]
    (tmp_path / "log.csv").write_text("\n".join(map(delimiter.join, rows)).replace(".", point))
    np.testing.assert_array_equal(read_log(tmp_path / "log.csv").gyro_rad_s, rates)


def test_a_table_that_is_too_wide_names_its_width_and_the_limit(tmp_path):
    (tmp_path / "log.csv").write_text("".join(f"{i}{',1' * 1024}\n" for i in range(3)))
    with pytest.raises(LogError, match=r"1025.*1024"):
        read_log(tmp_path / "log.csv")


def slow_log(header: str) -> str:
    """A log whose rates are so small in deg/s that they would pass for rad/s."""
    return header + "\r\n" + "".join(f"{5 * i},{0.4 * np.sin(i / 9):.4f},0.1,-0.2\r\n" for i in range(100))


@pytest.mark.parametrize(
    ("encoding", "comment"),
    [("cp1252", "Küche"), ("cp1250", "Ťatliakova chata"), ("cp932", "ジャイロ"), ("gbk", "陀螺仪")],
)
@pytest.mark.parametrize("header", ["t (ms),gx (°/s),gy (°/s),gz (°/s)", "t,gx °/s,gy °/s,gz °/s"])
def test_degrees_are_read_in_any_code_page(tmp_path, encoding, comment, header):
    (tmp_path / "log.csv").write_bytes(slow_log(f"# {comment}\r\n{header}").encode(encoding))
    assert np.degrees(read_log(tmp_path / "log.csv").gyro_rad_s[0]) == pytest.approx([0, 0.1, -0.2])


@pytest.mark.parametrize(("unit", "rad_s"), [("度/秒", np.pi / 180), ("弧度/秒", 1), ("град/с", np.pi / 180)])
def test_units_in_other_scripts(tmp_path, unit, rad_s):
    (tmp_path / "log.csv").write_bytes(slow_log(f"t,gx ({unit}),gy ({unit}),gz ({unit})").encode())
    log = read_log(tmp_path / "log.csv")
    assert log.gyro_rad_s[0, 1] == pytest.approx(0.1 * rad_s) and not log.possible_units


@pytest.mark.parametrize("unit", ["?/s", "\ufffd/s", "Â°/s", "rev/s"])
@pytest.mark.parametrize("header", ["t,gx (U),gy (U),gz (U)", "t,gx U,gy U,gz U", "t,gx,gy,gz\nms,U,U,U"])
def test_an_unknown_unit_is_named_and_not_guessed(tmp_path, unit, header):
    (tmp_path / "log.csv").write_bytes(slow_log(header.replace("U", unit)).encode())
    with pytest.raises(LogError) as refusal:
        read_log(tmp_path / "log.csv")
    assert unit in str(refusal.value)
    log = read_log(tmp_path / "log.csv", ReadOptions(gyro_unit="deg/s"))
    assert np.degrees(log.gyro_rad_s[0]) == pytest.approx([0, 0.1, -0.2])

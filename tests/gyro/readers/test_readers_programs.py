"""Logs as programs write them, with units and axes of their own, of a motion whose size says nothing about the unit."""

import io
import json
import math
import zipfile
from collections.abc import Iterable
from pathlib import Path

import numpy as np
import pytest
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize.gyro.errors import LogError, NoLogError, NoMotionError
from stabilize.gyro.readers import find_logs, read_log
from tests.recordings import TEST_DATA

type Array = NDArray[np.float64]
G = 9.80665
REPORTS = TEST_DATA / "gyro" / "reports"
WALK = Path(__file__).parents[3] / "samples" / "clips" / "walk.csv"


def motion(rms_rad_s: float = 0.5, rows: int = 600, hz: float = 100.0) -> tuple[Array, Array, Array]:
    """Times, smooth rates around all axes, and gravity in a camera that is held."""
    time_s = np.arange(rows) / hz
    rate = np.stack([np.sin(7 * time_s), np.cos(4.1 * time_s + 1), np.sin(2.3 * time_s + 2)], axis=1)
    accel = np.stack([0.3 * np.sin(9 * time_s), -G + 0.2 * np.sin(5 * time_s), 0 * time_s + 0.1], axis=1)
    return time_s, rate * rms_rad_s * math.sqrt(2), accel


def table(header: str, line: str, *columns: Iterable[object], delimiter: str = ",") -> str:
    cells = (delimiter.join([line.replace(",", delimiter) % row]) for row in zip(*columns, strict=True))
    return "\n".join([header.replace(",", delimiter), *cells]) + "\n"


def clock(time_s: Array, start_s: float = 52465.0) -> list[str]:
    ms = [round((start_s + t) * 1000) % 86_400_000 for t in time_s]
    return [f"{m // 3600000:02}:{m // 60000 % 60:02}:{m // 1000 % 60:02}.{m % 1000:03}" for m in ms]


def assert_reads(path: Path, text: str | bytes, time_s: Array, rate: Array, rel: float = 1e-3) -> None:
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    log = read_log(path)
    assert all(unit.startswith("counts") for unit, _ in log.possible_units)
    np.testing.assert_allclose(log.time_s - log.time_s[0], time_s - time_s[0], atol=2e-5)
    np.testing.assert_allclose(log.gyro_rad_s, rate, atol=rel * float(np.abs(rate).max()))


DEG = 180 / math.pi
NUMBERS = ",%.7f" * 3
# Header, line, columns of which (t: time, w: rates, a: acceleration, with their factors)
PROGRAMS = {
    "SensorLog": (
        "loggingTime(txt),loggingSample(N),accelerometerTimestamp(s),accelerometerAccelerationX(G),"
        "accelerometerAccelerationY(G),accelerometerAccelerationZ(G),gyroTimestamp_sinceReboot(s),gyroRotationX(rad/s),"
        "gyroRotationY(rad/s),gyroRotationZ(rad/s),motionYaw(rad)",
        "{clock},{row},{t}" + "{a}" + ",{t}" + "{w},0.1",
        (1, 1, 1 / G),
    ),
    "DJI": (
        "Clock:Tick,Clock:offsetTime,IMU_ATTI(0):accelX,IMU_ATTI(0):accelY,IMU_ATTI(0):accelZ,IMU_ATTI(0):gyroX,"
        "IMU_ATTI(0):gyroY,IMU_ATTI(0):gyroZ,IMU_ATTI(0):magX,IMU_ATTI(0):magY,IMU_ATTI(0):magZ",
        "{tick},{t}{a}{w},-4,8,1",
        (1, DEG, 1 / G),
    ),
    "WitMotion": (
        "address,ChipTime,ax(g),ay(g),az(g),wx(deg/s),wy(deg/s),wz(deg/s),AngleX(deg)",
        "0x50,{clock}{a}{w},2",
        (1, DEG, 1 / G),
    ),
    "OpenLog": ("rtcDate,rtcTime,aX,aY,aZ,gX,gY,gZ,output_Hz,", "02/04/2022,{clock}{a}{w},90.2,", (1, DEG, 1e3 / G)),
    "G-Field": ("Time,Xg,Yg,Zg,Pitch,Roll,Yaw", "{t}{a}{w}", (1, 1, 1)),
    "Physics Toolbox": ("time,gFx,gFy,gFz,wx,wy,wz", "{t}{a}{w}", (1, 1, 1 / G)),
    "blackbox_decode": (
        "loopIteration, time (s), setpoint[0] (deg/s), setpoint[1] (deg/s), setpoint[2] (deg/s), gyroADC[0] (rad/s),"
        " gyroADC[1] (rad/s), gyroADC[2] (rad/s), accSmooth[0] (m/s/s), accSmooth[1] (m/s/s), accSmooth[2] (m/s/s)",
        "{row},{t},0,0,1{w}{a}",
        (1, 1, 1),
    ),
    "Gyroflow": ("frame,timestamp_ms,org_gyro_x,org_gyro_y,org_gyro_z", "{row},{t}{w}", (1e3, DEG, 1)),
    "phyphox in German": ("Zeit (s),Gyroskop x (rad/s),Gyroskop y (rad/s),Gyroskop z (rad/s)", "{t}{w}", (1, 1, 1)),
}  # fmt: skip


@pytest.mark.slow_after_first
@pytest.mark.parametrize("rms_rad_s", [0.03, 4.0])
@pytest.mark.parametrize("program", PROGRAMS)
def test_units_come_from_the_header_or_the_program(tmp_path: Path, program: str, rms_rad_s: float) -> None:
    """The rates are too slow for deg/s or too fast for rad/s to guess the unit from their size."""
    time_s, rate, accel = motion(rms_rad_s)
    header, line, (time_unit, rate_unit, accel_unit) = PROGRAMS[program]
    rows = []
    for i, (t, at, w, a) in enumerate(zip(time_s, clock(time_s), rate, accel, strict=True)):
        cells = {"t": f"{(t + 3) * time_unit:.5f}", "clock": at, "row": i, "tick": round(4.5e6 * t)}
        cells |= {"w": NUMBERS % tuple(w * rate_unit), "a": NUMBERS % tuple(a * accel_unit)}
        rows.append(line.format(**cells))
    assert_reads(tmp_path / "clip.csv", "\n".join([header, *rows]) + "\n", time_s, rate)
    log = read_log(tmp_path / "clip.csv")
    if log.accel_m_s2 is not None:
        np.testing.assert_allclose(log.accel_m_s2, accel, atol=0.01)


def test_axes_are_in_the_order_of_their_names(tmp_path: Path) -> None:
    time_s, rate, _ = motion()
    text = table(
        "cts,Gyroscope (z) [rad/s],Gyroscope (x) [rad/s],Gyroscope (y) [rad/s]",
        "%.3f" + NUMBERS,
        time_s * 1e3,
        *rate.T[[2, 0, 1]],
    )
    assert_reads(tmp_path / "clip.csv", text, time_s, rate)


def test_betaflight_in_high_resolution_has_tenths_of_a_degree(tmp_path: Path) -> None:
    time_s, rate, _ = motion()
    head = '"Product","Blackbox"\n"blackbox_high_resolution","1"\n'
    text = table(
        "loopIteration,time,gyroADC[0],gyroADC[1],gyroADC[2]",
        "%d,%d,%d,%d,%d",
        np.arange(600.0),
        time_s * 1e6,
        *np.rint(rate * DEG * 10).T,
    )
    assert_reads(tmp_path / "clip.csv", head + text, time_s, rate, rel=5e-3)


def test_counts_of_runcam(tmp_path: Path) -> None:
    time_s, rate, _ = motion()
    text = table("time(ms),x,y,z", "%d,%d,%d,%d", np.rint(time_s * 1e3), *np.rint(rate * DEG / (500 / 32768)).T)
    assert_reads(tmp_path / "RC_0001.csv", text, time_s, rate)
    assert_reads(tmp_path / "Thumb0001.csv", text, time_s, rate * 2)


@pytest.mark.slow
def test_ardupilot_reads_one_sensor_of_two(tmp_path: Path) -> None:
    time_s, rate, accel = motion()
    lines = [
        "FMT, 172, 57, IMU, QBffffff, TimeUS,I,GyrX,GyrY,GyrZ,AccX,AccY,AccZ",
        "FMT, 181, 35, ATT, Qcc, TimeUS,Roll,Pitch",
    ]
    lines += [f"PARM, {i}, P{i}, 1" for i in range(5000)]  # longer than what is looked at first
    for t, w, a in zip(time_s, rate, accel, strict=True):
        for sensor, factor in ((0, 1.0), (1, 0.5)):
            lines.append(f"IMU, {round(t * 1e6)}, {sensor}" + (NUMBERS * 2) % (*(w * factor), *a))
        lines.append(f"ATT, {round(t * 1e6) + 40}, 1.5, 0.2")
    assert_reads(tmp_path / "flight.log", "\n".join(lines) + "\n", time_s, rate)


def test_a_clock_that_passes_midnight(tmp_path: Path) -> None:
    time_s, rate, _ = motion()
    text = table("Time,gyro_x_dps,gyro_y_dps,gyro_z_dps", "%s" + NUMBERS, clock(time_s, 86397.0), *(rate * DEG).T)
    assert_reads(tmp_path / "clip.csv", text, time_s, rate)


GCSV = "GYROFLOW IMU LOG\nversion,1.3\norientation,XYZ\ntscale,0.001\ngscale,0.001\nascale,0.001\n"


def gcsv(first: Array, second: Array, names: str = "t,gx,gy,gz,ax,ay,az") -> str:
    time_ms = np.arange(len(first)) * 10
    return GCSV + table(names, "%d" + ",%d" * 6, time_ms, *np.rint(first).T, *np.rint(second).T)


def test_faults_of_recorders_in_gcsv_are_mended(tmp_path: Path) -> None:
    time_s, rate, accel = motion()
    counts, gravity = rate * 1e3, accel / G * 1e3
    unsigned = np.where(np.rint([counts, gravity]) < 0, 2.0**32, 0) + np.rint([counts, gravity])
    assert_reads(tmp_path / "unsigned.gcsv", gcsv(unsigned[0], unsigned[1]), time_s, rate, rel=2e-3)
    assert_reads(tmp_path / "swapped.gcsv", gcsv(gravity, counts, "t,rx,ry,rz,ax,ay,az"), time_s, rate, rel=2e-3)
    assert any("swapped back" in note for note in read_log(tmp_path / "swapped.gcsv").notes)
    saved_by_excel = "".join(line + "," * (6 - line.count(",")) + "\r\n" for line in gcsv(counts, gravity).splitlines())
    assert_reads(tmp_path / "excel.gcsv", saved_by_excel, time_s, rate, rel=2e-3)


@pytest.mark.parametrize(
    "rates, message",
    [
        (np.zeros((300, 3)), "zero"),
        (np.tile([1.0, 2.0, -3.0], (300, 1)), "stuck"),
        (np.random.default_rng(0).choice([0.0, 30.0, -30.0], (300, 3)), "cannot be camera motion: .* 3 values"),
        (
            np.clip(motion(9.0, 300)[1], -4.36, 4.36),
            r"cannot be camera motion: .* limit of the sensor's range \(250 deg/s\)",
        ),
    ],
)
def test_what_cannot_be_motion_is_not_used(tmp_path: Path, rates: Array, message: str) -> None:
    path = tmp_path / "clip.csv"
    path.write_text(table("t_s,gx_rad_s,gy_rad_s,gz_rad_s", "%.3f" + NUMBERS, np.arange(300) / 100, *rates.T))
    with pytest.raises(NoMotionError, match=message):
        read_log(path)
    (tmp_path / "clip.mp4").write_bytes(b"no video")
    (candidate,) = find_logs(tmp_path / "clip.mp4")
    assert candidate.log is None and "was not used" in candidate.problem


@pytest.mark.slow
def test_rates_from_an_orientation(tmp_path: Path) -> None:
    time_s, rate, _ = motion(1.0)
    turns = [Rotation.identity()]
    for w in rate[:-1]:
        turns.append(turns[-1] * Rotation.from_rotvec(w * 0.01))
    quaternion = Rotation.concatenate(turns).as_quat(scalar_first=True)
    names = "timestamp_ms,org_gyro_x,org_gyro_y,org_gyro_z,org_quat_w,org_quat_x,org_quat_y,org_quat_z"
    text = table(names, "%.3f,0,0,0" + ",%.7f" * 4, time_s * 1e3, *quaternion.T)
    assert_reads(tmp_path / "dji.csv", text, time_s[:-1], rate[:-1])
    records = [{"timestamp_ms": 1e3 * t, "org_quat": list(q)} for t, q in zip(time_s, quaternion, strict=True)]
    assert_reads(tmp_path / "dji.json", json.dumps(records), time_s[:-1], rate[:-1])


@pytest.mark.slow
def test_sensor_logger_as_folder_zip_and_json(tmp_path: Path) -> None:
    time_s, rate, accel = motion()
    names, line = "time,seconds_elapsed,z,y,x", "%d,%.3f" + NUMBERS
    epoch_ns = 1.6e18 + time_s * 1e9
    files = {
        "Gyroscope.csv": table(names, line, epoch_ns, time_s, *rate.T[::-1]),
        "TotalAcceleration.csv": table(names, line, epoch_ns, time_s, *accel.T[::-1]),
    }
    packed, folder = io.BytesIO(), tmp_path / "walk"
    folder.mkdir()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, text in files.items():
            archive.writestr(f"2022-02-04/{name}", text)
            (folder / name).write_text(text)
    assert_reads(tmp_path / "walk.zip", packed.getvalue(), time_s, rate)
    log = read_log(folder)
    np.testing.assert_allclose(log.gyro_rad_s, rate, atol=1e-6)
    assert log.accel_m_s2 is not None and read_log(tmp_path / "walk.zip").accel_m_s2 is not None
    with pytest.raises(LogError, match=r"another sensor; .*Gyroscope\.csv"):
        read_log(folder / "TotalAcceleration.csv")
    entries = [
        {"sensor": sensor, "time": str(round(t)), "seconds_elapsed": "0", "z": str(z), "y": str(y), "x": str(x)}
        for sensor, values in (("Accelerometer", accel), ("Gyroscope", rate))
        for t, (x, y, z) in zip(epoch_ns, values, strict=True)
    ]
    assert_reads(tmp_path / "walk.json", json.dumps(entries), time_s, rate)


@pytest.mark.parametrize(
    "name, content, message",
    [
        ("a.bbl", b"H Product:Blackbox flight data recorder\nH x:1\n\0\1", "export as CSV"),
        ("a.csv", b"t_s,gx,gy,gz\n", "header but no rows"),
        ("a.csv", b"t_s,gx,gy,gz\n0.00,0.1,,0.3\n0.01,0.2,,0.1\n", "column gy;"),
        ("a.csv", b"t_s;gx;gy;gz\n0,00;NaN;0,2;\n0,01;NaN;0,1;\n", "columns gx, gz;"),
        ("a.csv", b"t_s,gx,gy,gz,ax,ay,az\n0.00,0.1,,0.3,0,0,9.8\n0.01,0.2,,0.1,0,0,9.8\n", "cell 3 is missing"),
        ("a.csv", b"t,lat,lon,alt\n" + b"".join(b"%d,4%d,8,500\n" % (i, i % 9) for i in range(60)), "lat, lon, alt"),
    ],
)
def test_what_is_no_log_is_refused_with_the_cause(tmp_path: Path, name: str, content: bytes, message: str) -> None:
    (tmp_path / name).write_bytes(content)
    with pytest.raises(LogError, match=message):
        read_log(tmp_path / name)


def test_a_zip_that_is_no_log_names_the_file_to_give(tmp_path: Path) -> None:
    with zipfile.ZipFile(tmp_path / "a.zip", "w") as archive:
        archive.writestr("Accelerometer.csv", "time,x,y,z\n")
    with pytest.raises(NoLogError, match=r"Gyroscope\.csv"):
        read_log(tmp_path / "a.zip")
    (tmp_path / "b.zip").write_bytes(b"PK\x03\x04" + b"\1" * 90)
    with pytest.raises(LogError, match="damaged"):
        read_log(tmp_path / "b.zip")


def test_an_unknown_unit_is_marked_for_the_video(tmp_path: Path) -> None:
    """Counts of 0.07 deg/s: nothing in the file says so."""
    time_s, rate, _ = motion()
    text = table("t,gx,gy,gz", "%d,%d,%d,%d", np.rint(time_s * 1e3), *np.rint(rate * DEG / 0.07).T)
    (tmp_path / "own.csv").write_text(text)
    log = read_log(tmp_path / "own.csv")
    scales = [np.abs(log.gyro_rad_s * factor).max() / np.abs(rate).max() for _, factor in log.possible_units]
    assert min(abs(scale - 1) for scale in scales) < 0.01
    assert any("--gyro-units" in note for note in log.notes)


@pytest.mark.slow
@pytest.mark.skipif(not REPORTS.exists(), reason=f"{REPORTS} is absent")
def test_logs_of_public_reports() -> None:
    """Each is the motion of the sample walk; those without a motion say why."""
    walk = np.loadtxt(WALK, delimiter=",", skiprows=1)[:, 1:4]
    refused = {"runcam-zeros.csv": "zero", "esplog-stuck.gcsv": "cannot be camera motion"}
    for path in sorted(REPORTS.iterdir()):
        if path.suffix in (".py", ".md"):
            continue
        if path.name in refused:
            with pytest.raises(NoMotionError, match=refused[path.name]):
                read_log(path)
            continue
        log = read_log(path)
        if path.name == "arduino-counts.csv":
            assert log.possible_units
            continue
        rms = np.sqrt(np.mean(log.gyro_rad_s**2, axis=0))
        np.testing.assert_allclose(rms, np.sqrt(np.mean(walk**2, axis=0)), rtol=0.03, err_msg=path.name)

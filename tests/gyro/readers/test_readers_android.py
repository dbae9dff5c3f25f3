"""What Android apps write: sensor events in JSON, clocks since boot, and rows with counters."""

import json

import numpy as np
import pytest

from stabilize.fusion.sync.find import candidate_logs
from stabilize.gyro.errors import LogError
from stabilize.gyro.readers import read_log
from stabilize.gyro.readers.units import time_unit
from stabilize.settings import GyroConfig

BOOT_NS = 1_218_994_713_625  # twenty minutes, or August 2008 in milliseconds
RATES = np.round(np.sin(np.arange(60)[:, None] / 7 + [0, 1, 2]), 6)
SPELLINGS = {
    "numbers": ((4, 1, 2), lambda s, t, v: {"accuracy": 3, "sensorType": s, "timestamp": t, "values": v}),
    "uncalibrated": ((16.0, 35.0, 14.0), lambda s, t, v: {"type": s, "t": t, "values": [*v, 0, 0, 0]}),
    "constants": (
        ("TYPE_GYROSCOPE", "TYPE_ACCELEROMETER", "TYPE_LINEAR_ACCELERATION"),
        lambda s, t, v: {"sensor_type": s, "timestamp_ns": str(t), **dict(zip("xyz", v, strict=True))},
    ),
    "nested": (
        ("android.sensor.gyroscope", "android.sensor.accelerometer", "android.sensor.light"),
        lambda s, t, v: {"sensor": {"type": s}, "time": t, "data": dict(zip("xyz", v, strict=True))},
    ),
    "names": (("BMI160 Gyro", "accel", "mag"), lambda s, t, v: {"type": "event", "name": s, "ts": t, "value": v}),
}
CONTAINERS = {
    "lines": lambda events: "\n".join(map(json.dumps, events)),
    "indented": lambda events: "".join(json.dumps(event, indent=2) for event in events),
    "array": json.dumps,
    "object": lambda events: json.dumps({"device": "x", "events": events}),
    "unclosed": lambda events: json.dumps({"events": events})[:-12],
    "damaged line": lambda events: "\n".join(json.dumps(e)[: 20 if i == 5 else None] for i, e in enumerate(events)),
}


def events_of(spelling):
    (gyro, accel, other), event = SPELLINGS[spelling]
    return [
        event(sensor, BOOT_NS + i * 10**7 + delay, values)
        for i, rates in enumerate(RATES.tolist())
        for sensor, delay, values in ((gyro, 0, rates), (accel, 10**6, [0, 9.8, 0.5]), (other, 0, [30, 1, i]))
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    "spelling, container", [*((name, "lines") for name in SPELLINGS), *(("numbers", name) for name in CONTAINERS)]
)
def test_sensor_events(tmp_path, spelling, container):
    (tmp_path / "imu.jsonl").write_text(CONTAINERS[container](events_of(spelling)))
    log = read_log(tmp_path / "imu.jsonl")
    assert (log.format, log.rate_hz, log.warnings) == ("json", pytest.approx(100), ())
    np.testing.assert_array_equal(log.gyro_rad_s, RATES)
    np.testing.assert_allclose(log.accel_m_s2[9], [0, 9.8, 0.5])
    assert any("damaged" in note for note in log.notes) == (container in ("unclosed", "damaged line"))


def test_one_list_for_each_sensor(tmp_path):
    gyro = [{"t": i * 10, "x": x, "y": y, "z": z} for i, (x, y, z) in enumerate(RATES.tolist())]
    accel = [{"t": i * 5, "x": 0, "y": 0, "z": 1} for i in range(120)]
    (tmp_path / "imu.json").write_text(json.dumps({"accelerometer": accel, "gyroscope": gyro}))
    log = read_log(tmp_path / "imu.json")
    np.testing.assert_array_equal(log.gyro_rad_s, RATES)
    assert log.accel_m_s2[0, 2] == pytest.approx(9.80665)


@pytest.mark.parametrize(
    "text, reason",
    [
        (json.dumps(events_of("numbers")[1::3]), "no records with a timestamp and angular rates"),
        ('{"sensor":' * 5000, "not valid JSON"),
        ('{"sensor": 4}' + "{}" * 5000, "not valid JSON"),
    ],
    ids=["accelerometer", "nested", "empty"],
)
def test_json_without_a_gyroscope_is_refused(tmp_path, text, reason):
    (tmp_path / "gyro.json").write_text(text)
    with pytest.raises(LogError, match=reason):
        read_log(tmp_path / "gyro.json")


@pytest.mark.parametrize(
    "start, steps, scale",
    [
        (BOOT_NS, [1e7], 1e-9),
        (1.6e9, [4886], 1e-6),
        (1.5e15, [5e6], 1e-9),
        (3e14, [3e3, 3e3, 3e3, 1e7], 1e-9),  # bunches
        (1.7e12, [200], 1e-3),  # Unix times may be slower than 8 Hz
        (1.7e9, [1], 1.0),
    ],
)
def test_the_time_unit_gives_a_plausible_rate(start, steps, scale):
    assert time_unit(start + np.cumsum(np.resize(steps, 1000), dtype=float)).scale == scale


@pytest.mark.parametrize("numbers, rows, warned", [(14, 60, False), (2, 30, True)])
def test_a_counter_in_the_mark_is_no_second_sensor(tmp_path, numbers, rows, warned):
    path = tmp_path / "log.txt"
    lines = (f"gyro:{i % numbers} x {x} y {y} z {z} ts {BOOT_NS + i * 10**7}\n" for i, (x, y, z) in enumerate(RATES))
    path.write_text("".join(lines))
    *notes, candidate = candidate_logs(tmp_path / "clip.mp4", path, GyroConfig())
    assert len(candidate.log.time_s) == rows
    assert ["marked 'gyro:0' were read; 30 of 60 rows were skipped" in note.problem for note in notes] == [
        True
    ] * warned


@pytest.mark.parametrize("every, warned", [(3, True), (30, False)])
def test_many_dropped_rows_are_a_warning(tmp_path, every, warned):
    rows = (f"{i / 100},{'?' if i % every == 2 else x},{y},{z}\n" for i, (x, y, z) in enumerate(RATES))
    (tmp_path / "log.csv").write_text("t,gx,gy,gz\n" + "".join(rows))
    warnings = read_log(tmp_path / "log.csv").warnings
    assert ["20 of 60 rows were dropped" in warning for warning in warnings] == [True] * warned

"""The timing of GoPro logs: thermal drift of the sample rate, time lapses, and a readout time of zero."""

import struct

import numpy as np
import pytest

from stabilize.gyro.errors import LogError
from stabilize.gyro.readers import read_log
from stabilize.gyro.readers.cameras.gopro_clock import CONTAINER_WINDOW, sample_times
from tests.gyro.readers.gpmf_writer import element, gyro_stream, payload


def warming_times(seconds, rate_hz, warming_k=25):
    """Return the sample times of a sensor that slows by 29 ppm per kelvin, and warms with a time constant of 200 s."""
    nominal_s = np.arange(seconds * rate_hz) / rate_hz
    return np.cumsum(1 + 29e-6 * warming_k * (1 - np.exp(-nominal_s / 200))) / rate_hz


def write_payloads(path, stamps_s, per_payload, key="STMP"):
    ticks_per_s = {"STMP": 1e6, "TICK": 1e3}[key]
    stamps = [element(key, "J", 8, struct.pack(">Q", round(stamp_s * ticks_per_s))) for stamp_s in stamps_s]
    counts = np.ones((per_payload, 3))
    path.write_bytes(b"".join(payload(gyro_stream(counts, (i + 1) * per_payload, s)) for i, s in enumerate(stamps)))
    return path


@pytest.mark.slow_after_first
@pytest.mark.parametrize("key, error_max_s", [("STMP", 0.0003), ("TICK", 0.001)])
def test_the_clock_follows_a_warming_sensor_but_not_a_wrong_timestamp(tmp_path, key, error_max_s):
    true_s = warming_times(600, 20)
    stamps_s = true_s[::20].copy()
    stamps_s[[0, 300, -1]] += 0.2
    error_s = read_log(write_payloads(tmp_path / "log.raw", stamps_s, 20, key)).time_s - true_s
    assert np.abs(error_s - np.median(error_s)).max() < error_max_s


@pytest.mark.parametrize("warming_k, jitter_s", [(25, 0.01), (0, 0.04)])
def test_container_times_give_the_drift_without_their_jitter(warming_k, jitter_s):
    true_s = warming_times(1200, 20, warming_k)
    numbers = np.arange(len(true_s), dtype=float)
    payload_s = true_s[::20] + np.random.default_rng(0).normal(0, jitter_s, 1200)
    assert np.std(sample_times(numbers, numbers[::20], payload_s, CONTAINER_WINDOW) - true_s) < 0.0025


@pytest.mark.parametrize("interval_s", [0.4999, 0.5005, 10])
def test_a_time_lapse_is_named_as_such(tmp_path, interval_s):
    with pytest.raises(LogError, match="time lapse") as error:
        read_log(write_payloads(tmp_path / "log.raw", np.arange(20) * interval_s, 1))
    assert "--time-unit" not in str(error.value)


def test_a_gcsv_may_have_the_zero_readout_time_of_a_recent_gopro(tmp_path):
    rows = "".join(f"{5 * i},{i / 100},0,0\n" for i in range(20))
    (tmp_path / "log.gcsv").write_text("GYROFLOW IMU LOG\nframe_readout_time,0\nt,gx,gy,gz\n" + rows)
    assert read_log(tmp_path / "log.gcsv").readout_s == 0

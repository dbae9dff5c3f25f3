"""Camera shake at several levels, from real gyro recordings or, without the test data, generated."""

from dataclasses import dataclass
from functools import cache

import numpy as np
from scipy.ndimage import uniform_filter1d
from scipy.signal import butter, sosfiltfilt

from stabilize.gyro import read_log
from tests.recordings import TEST_DATA

SAMPLE_RATE_HZ = 480
LENGTH_S = 240
SETTLING_S = 20  # discarded at both ends of the filtered signal
# Slower motion is the operator's intent. Faster vibration would alias at 24 fps, which makes frame rates incomparable.
BAND_HZ = (0.2, 11.0)
LEVELLING_S = 3  # the window in which the strength of a recording is evened out
FOCAL_PX = 500  # a horizontal field of view of 65 degrees at a width of 640 px


@dataclass(frozen=True)
class Level:
    """A recording, and the amplitude to which it is scaled."""

    log: str
    rms_px: float
    """RMS displacement of the frame's centre."""
    corner_hz: float
    """The frequency above which the spectrum of the generated substitute falls."""


LEVELS = {
    "gimbal": Level("gyro/karma.mp4", 1.0, 0.6),
    "hand": Level("real_gyro/logs/counter_in_rows.txt", 4.0, 1.0),
    "walking": Level("real_gyro/phone/imu.csv", 10.0, 1.5),
    "running": Level("real_gyro/dvs/gyro_log_144425_189635.txt", 20.0, 3.0),
}
SHAKES = ("none", *LEVELS)


def shake_source() -> str:
    """Describe where the shake comes from."""
    return "shake from real gyro recordings" if TEST_DATA.is_dir() else "generated shake, as there is no test data"


def sample_shake(name: str, time_s: np.ndarray, rng: np.random.Generator) -> tuple[np.ndarray, np.ndarray]:
    """Return the shift x + iy (n,) in pixels and the roll (n,) in radians of a random section of a level's shake."""
    if name == "none":
        return np.zeros(len(time_s), complex), np.zeros(len(time_s))
    angles = _angles_rad(LEVELS[name], TEST_DATA.is_dir())
    samples = (rng.uniform(0, LENGTH_S / 2) + time_s) * SAMPLE_RATE_HZ
    roll, pitch, yaw = (rng.choice([-1, 1]) * np.interp(samples, np.arange(len(axis)), axis) for axis in angles)
    return FOCAL_PX * (yaw + 1j * pitch), roll


@cache
def _angles_rad(level: Level, recorded: bool) -> np.ndarray:
    """Return roll, pitch and yaw (3, samples). Not every log names its axes, so they are in order of amplitude."""
    count = (LENGTH_S + 2 * SETTLING_S) * SAMPLE_RATE_HZ
    if recorded:
        log = read_log(TEST_DATA / level.log)
        time_s = np.arange(log.time_s[0], log.time_s[-1], 1 / SAMPLE_RATE_HZ)
        rates = np.array([np.interp(time_s, log.time_s, axis) for axis in log.gyro_rad_s.T])
        # Mirroring extends a short recording without a jump in velocity.
        rates = np.pad(rates, ((0, 0), (0, count - len(time_s))), "reflect")
        rates = sosfiltfilt(butter(4, BAND_HZ[1], fs=SAMPLE_RATE_HZ, output="sos"), rates)
        # Recordings have calm parts and bumps, but every section should represent its level.
        power = uniform_filter1d((rates**2).sum(axis=0), LEVELLING_S * SAMPLE_RATE_HZ)
        angles = (rates / np.sqrt(power)).cumsum(axis=1)
    else:
        noise = np.random.default_rng(0).normal(size=(3, count)) * [[0.4], [0.8], [1.0]]
        angles = sosfiltfilt(butter(1, level.corner_hz, fs=SAMPLE_RATE_HZ, output="sos"), noise)
    settling = SETTLING_S * SAMPLE_RATE_HZ
    angles = sosfiltfilt(butter(4, BAND_HZ, "bandpass", fs=SAMPLE_RATE_HZ, output="sos"), angles)[:, settling:-settling]
    angles = angles[np.argsort(angles.std(axis=1))]
    return np.asarray(angles * level.rms_px / (FOCAL_PX * np.hypot(*angles[1:].std(axis=1))))

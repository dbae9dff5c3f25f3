"""More samples for a slow log: lines between its samples would flatten what is quicker than some tenth of its rate."""

from dataclasses import replace

import numpy as np

from stabilize.gyro.arrays import positions_in_blocks
from stabilize.gyro.log import GyroLog
from stabilize.runtime.interpolation import interpolate_columns

RATE_MIN_HZ = 150.0
GAP_MIN_STEPS = 1.6  # median steps: within a longer one nothing is known
STEP_MIN = 0.5  # median steps: across a shorter one, the change of the rate is mostly noise
SPLINE_ORDER = 5
# Decimating a HERO5's log to 50 Hz raises the residual noise by 13 %, and to 25 Hz by 100 %.
NOTED_RATE_MAX_HZ = 45.0


def sample_rate_notes(log: GyroLog) -> tuple[str, ...]:
    """Return a note if the log is too slow to record all shake, unless the camera has chosen its rate."""
    if log.embedded or log.rate_hz > NOTED_RATE_MAX_HZ:
        return ()
    return (
        f"the log's sample rate is only {log.rate_hz:.3g} Hz, so it misses shake above {log.rate_hz / 2:.3g} Hz and "
        "the calibration is less accurate; record at 100 Hz or more",
    )


def with_more_samples(log: GyroLog) -> GyroLog:
    """Return the log with at least RATE_MIN_HZ, by a quintic spline through its rates; a quick one is left alone."""
    step = np.diff(log.time_s)
    parts = int(np.ceil(RATE_MIN_HZ * float(np.median(step)) - 0.01)) if len(step) > SPLINE_ORDER else 1
    if parts < 2:
        return log
    from scipy.interpolate import make_interp_spline  # loaded on demand: it takes time

    usual_s = np.median(step)
    is_apart = step > STEP_MIN * usual_s
    counts = np.where(is_apart & (step < GAP_MIN_STEPS * usual_s), parts, 1)
    left = np.repeat(np.arange(len(step)), counts)
    share = positions_in_blocks(counts) / counts[left]
    time_s = np.append(log.time_s[left] + share * step[left], log.time_s[-1])
    rate = interpolate_columns(time_s, log.time_s, log.gyro_rad_s)
    # A spline through two samples that nearly coincide swings far out, so it leaves out the second one.
    apart = np.append(True, is_apart)
    if apart.sum() > SPLINE_ORDER:
        added = share > 0
        spline = make_interp_spline(log.time_s[apart], log.gyro_rad_s[apart], SPLINE_ORDER)
        rate[:-1][added] = spline(time_s[:-1][added])
    accel = None if log.accel_m_s2 is None else interpolate_columns(time_s, log.time_s, log.accel_m_s2)
    return replace(log, time_s=time_s, gyro_rad_s=rate, accel_m_s2=accel)

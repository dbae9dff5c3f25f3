"""Bounds on rates, so that spikes of a log and wrong measurements of a video cannot decide whether they agree."""

import numpy as np

from stabilize.gyro.log import Float

BLOCK_S = 2.0
QUANTILE, FACTOR = 0.85, 3.0  # a rate is bounded by this multiple of this quantile of the deviations in its block
QUANTILE_SAMPLES = 200  # of a block, at most about twice as many: they tell its quantile well enough


def winsorised(rate: Float, interval_s: float) -> Float:
    """Return rates (n, 3), `interval_s` apart, with those far from the others of their block moved towards them."""
    length = int(np.clip(BLOCK_S / interval_s, 1, max(len(rate), 1)))
    bounded = rate
    for start in range(0, len(rate), length):
        block = rate[max(min(start, len(rate) - length), 0) : start + length]
        some = block[:: max(length // QUANTILE_SAMPLES, 1)]
        middle = np.sort(some, axis=0)[len(some) // 2]
        limit = FACTOR * np.sort(np.abs(some - middle).max(axis=1))[int(QUANTILE * len(some))]
        own = rate[start : start + length]
        if limit > 0 and np.abs(own - middle).max() > limit:
            bounded = rate.copy() if bounded is rate else bounded
            bounded[start : start + length] = own.clip(middle - limit, middle + limit)
    return bounded

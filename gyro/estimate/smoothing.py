"""The low-pass filter that separates slow motion from shake."""

from stabilize.gyro.log import Float


def running_mean(values: Float, length: int) -> Float:
    """Return the mean of `length` samples around each of (n, k); the first and the last are repeated."""
    from scipy.ndimage import uniform_filter1d  # loaded on demand: it takes time

    return uniform_filter1d(values, length, axis=0, output=float, mode="nearest")

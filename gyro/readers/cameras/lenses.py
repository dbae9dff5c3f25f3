"""A lens in OpenCV's fisheye model from the table or formula by which a camera describes it."""

from dataclasses import replace

import numpy as np

from stabilize.gyro.errors import LensError
from stabilize.gyro.lens.model import Lens, simple_lens
from stabilize.gyro.log import Float

ANGLE_PER_TERM_RAD = 0.2  # a narrow field of view does not determine the higher terms
FIT_ERROR_MAX = 5e-3  # of the largest radius


def fisheye_lens(size: tuple[int, int], focal_px: float, coefficients: tuple[float, ...], name: str) -> Lens | None:
    """Return a lens centred on the frame, or None where the values are implausible."""
    try:
        return replace(simple_lens(*size, focal_px), model="opencv_fisheye", coefficients=coefficients, name=name)
    except LensError:
        return None


def fitted_lens(
    size: tuple[int, int], angle_rad: Float, radius_px: Float, name: str, error_max: float = FIT_ERROR_MAX
) -> Lens | None:
    """Return the lens that images rays at angles (k,) to its axis at radii (k,); None where the model does not fit."""
    if len(angle_rad) < 5 or not 1e-4 < angle_rad.max() < np.pi or not np.all((radius_px >= 0) & (radius_px < 1e6)):
        return None
    widest = float(angle_rad.max())
    exponents = 1 + 2 * np.arange(min(int(widest / ANGLE_PER_TERM_RAD) + 2, 5))
    powers = (angle_rad[:, None] / widest) ** exponents
    factors = np.linalg.lstsq(powers, radius_px)[0]
    if factors[0] <= 0 or np.abs(powers @ factors - radius_px).max() > error_max * radius_px.max():
        return None
    factors = np.pad(factors / widest**exponents, (0, 5 - len(factors)))
    return fisheye_lens(size, float(factors[0]), tuple((factors[1:] / factors[0]).tolist()), name)

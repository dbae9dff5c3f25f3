"""Lens models: projection of rays to pixels, and back."""

from dataclasses import dataclass, replace
from itertools import permutations

import numpy as np

from stabilize.gyro.arrays import Float
from stabilize.gyro.errors import LensError

MODELS = {"pinhole": (0,), "opencv_fisheye": (4,), "polynomial": (4, 5, 8)}
# The power of the radius in the relative distortion by each coefficient
_POWERS = {"pinhole": (), "opencv_fisheye": (2, 4, 6, 8), "polynomial": (2, 4, 1, 1, 6, 2, 4, 6)}
MAX_SIDE = 1 << 16
# Limits of plausible lenses.
FOCAL_RATIO_MAX = 1e4  # of the focal length to the frame's long side, and its inverse
DISTORTION_MAX = 1e6  # of each term within the frame; a telephoto lens has huge coefficients, but small terms
READOUT_MAX_S = 1.0
SQUARE_TOLERANCE = 0.02  # of the aspect ratio; a frame this close to a square is neither landscape nor portrait
POLYNOMIAL_ERROR_MAX = 0.005  # of half the diagonal, by which a polynomial may miss the division model
_ITERATIONS = 30
_RAMP_STEPS = 6  # steps in which Newton's target moves from the centre to its place
_TOLERANCE = 1e-10


@dataclass(frozen=True, slots=True)
class Lens:
    """Camera intrinsics for one frame size.

    Pixel centres are integers, and the camera's axes are x right, y down, z forward.
    """

    width: int
    """Frame width in pixels."""
    height: int
    """Frame height in pixels."""
    K: Float
    """(3, 3) camera matrix with the focal lengths and principal point in pixels, without skew."""
    model: str = "pinhole"
    """Distortion model: "pinhole", "polynomial" or "opencv_fisheye"."""
    coefficients: tuple[float, ...] = ()
    """In OpenCV's order: k1, k2, k3, k4 for `opencv_fisheye`; k1, k2, p1, p2[, k3[, k4, k5, k6]] for `polynomial`."""
    name: str = ""
    """Name of the lens or its profile."""
    readout_s: float | None = None
    """Rolling-shutter readout time from first to last row in seconds, if it is known."""

    def __post_init__(self) -> None:
        if self.model not in MODELS or len(self.coefficients) not in MODELS[self.model]:
            raise LensError(
                f"unsupported lens model {self.model!r} with {len(self.coefficients)} coefficients; known: {MODELS}"
            )
        if self.K.shape != (3, 3) or not np.all(np.isfinite(self.K)) or min(self.K[0, 0], self.K[1, 1]) <= 0:
            raise LensError("a lens needs a finite 3 x 3 camera matrix with positive focal lengths")
        if not (min(self.width, self.height) > 0 and max(self.width, self.height) <= MAX_SIDE):
            raise LensError(
                f"invalid frame size of {self.width} x {self.height} pixels for a lens; each side must be 1 to "
                f"{MAX_SIDE} pixels"
            )
        side = max(self.width, self.height)
        focal = np.diag(self.K)[:2] / side
        if focal.min() < 1 / FOCAL_RATIO_MAX or np.abs(self.K).max() > FOCAL_RATIO_MAX * side:
            raise LensError(
                f"focal lengths of {self.K[0, 0]:.4g} and {self.K[1, 1]:.4g} pixels are out of range for frames of "
                f"{side} pixels"
            )
        radius = min(float(np.hypot(self.width / self.K[0, 0], self.height / self.K[1, 1])) / 2, 1.0)
        powers = np.array(_POWERS[self.model][: len(self.coefficients)])
        if not np.all(np.abs(self.coefficients) * radius**powers < DISTORTION_MAX):
            largest = max(map(abs, self.coefficients))
            raise LensError(f"a distortion coefficient of {largest:.3g} is out of range for this field of view")
        if self.readout_s is not None and not abs(self.readout_s) <= READOUT_MAX_S:
            raise LensError(f"a rolling-shutter readout time of {self.readout_s * 1e3:.4g} ms is out of range")


def simple_lens(width: int, height: int, focal_px: float, k1: float = 0.0) -> Lens:
    """Create a lens whose principal point is the centre of the frame.

    Args:
        width: Frame width in pixels.
        height: Frame height in pixels.
        focal_px: Focal length in pixels.
        k1: Radial distortion coefficient.

    Returns:
        A pinhole lens, or a polynomial one if `k1` is not 0.
    """
    K = np.array([[focal_px, 0, (width - 1) / 2], [0, focal_px, (height - 1) / 2], [0, 0, 1.0]])
    return Lens(width, height, K, "polynomial", (k1, 0, 0, 0)) if k1 else Lens(width, height, K)


def division_lens(width: int, height: int, focal_px: float, k1: float) -> Lens:
    """Return the lens that is nearest, over the frame, to the division model with the coefficient `k1`.

    It is polynomial where that fits. A wider lens, whose rays may reach 90 degrees from its axis, is a fisheye.
    """
    K, corner = simple_lens(width, height, focal_px).K, np.hypot(width, height) / 2 / focal_px
    r_d = np.linspace(0.02, 1, 60) * corner
    depth = 1 + k1 * r_d**2  # of the ray whose distance from the axis is `r_d`
    r = r_d / np.maximum(depth, 0.05)
    basis = np.stack([r**3, r**5, r**7], axis=1)
    terms = np.linalg.lstsq(basis, r_d - r)[0] if k1 else np.zeros(3)
    if k1 < 0 and np.abs(r + basis @ terms - r_d).max() > POLYNOMIAL_ERROR_MAX * corner:
        theta = np.arctan2(r_d, depth)
        terms = np.linalg.lstsq(theta[:, None] ** np.array([3, 5, 7, 9]), r_d - theta)[0]
        return Lens(width, height, K, "opencv_fisheye", tuple(terms.tolist()))
    cubic, quintic, septic = terms.tolist()
    return Lens(width, height, K, "polynomial", (cubic, quintic, 0.0, 0.0, septic))


def refocus_lens(lens: Lens, focal_px: float) -> Lens:
    """Return a copy of a lens with another focal length.

    Args:
        lens: The lens.
        focal_px: New horizontal focal length, in pixels.

    Returns:
        The lens with fx = `focal_px` and the same ratio of fy to fx.
    """
    K = lens.K.copy()
    K[[0, 1], [0, 1]] *= focal_px / K[0, 0]
    return replace(lens, K=K)


def resize_lens(lens: Lens, width: int, height: int) -> Lens:
    """Adapt a lens to another frame size.

    The frame is scaled to the new width, then cropped or extended equally at the top and bottom, because cameras keep
    the sensor's width when they change the aspect ratio. A profile for the exact mode is more accurate.

    Between landscape and portrait, the frame is taken to be rotated by 90 degrees, and is scaled by its long side.
    The sizes do not tell the direction of that rotation, so the result has its principal point at the centre, no
    tangential distortion, and no readout time except that of a global shutter.

    Args:
        lens: The lens.
        width: New frame width in pixels.
        height: New frame height in pixels.

    Returns:
        The lens for that size.
    """
    if is_other_orientation((lens.width, lens.height), (width, height)):
        # Scale in landscape orientation, in which the frame's width is the sensor's.
        if width > height:
            return resize_lens(rotate_lens(lens), width, height)
        return rotate_lens(resize_lens(lens, height, width))
    s = width / lens.width
    K = lens.K.copy()
    K[:2, :2] *= s
    K[:2, 2] = (K[:2, 2] + 0.5) * s - 0.5
    K[1, 2] += (height - lens.height * s) / 2
    return replace(lens, width=width, height=height, K=K)


def is_other_orientation(size: tuple[float, float], other_size: tuple[float, float]) -> bool:
    """Return whether one of two sizes (width, height) is landscape and the other is portrait."""

    def is_landscape(width: float, height: float) -> bool:
        return width > (1 + SQUARE_TOLERANCE) * height

    return any(is_landscape(*one) and is_landscape(*other[::-1]) for one, other in permutations((size, other_size)))


def rotate_lens(lens: Lens) -> Lens:
    """Return the lens of frames that are rotated by 90 degrees, without all that depends on the direction."""
    width, height = lens.height, lens.width
    K = np.array([[lens.K[1, 1], 0, (width - 1) / 2], [0, lens.K[0, 0], (height - 1) / 2], [0, 0, 1.0]])
    coefficients = lens.coefficients
    if lens.model == "polynomial":
        coefficients = (*coefficients[:2], 0.0, 0.0, *coefficients[4:])
    readout_s = 0.0 if lens.readout_s == 0 else None
    return replace(lens, width=width, height=height, K=K, coefficients=coefficients, readout_s=readout_s)


def project(lens: Lens, rays: Float) -> Float:
    """Project rays to pixel coordinates.

    Args:
        lens: The lens.
        rays: (..., 3) directions in camera axes.

    Returns:
        (..., 2) pixel coordinates (x, y); NaN for rays outside the model's valid range, such as behind the camera.

    Example:
        ```python
        import numpy as np
        from stabilize.gyro.lens import project, simple_lens

        lens = simple_lens(1920, 1080, focal_px=1000)
        print(project(lens, np.array([0.1, 0.0, 1.0])))  # [1059.5  539.5]
        ```
    """
    rays = np.asarray(rays, float)
    z = rays[..., 2]
    if lens.model == "opencv_fisheye":
        radius = np.hypot(rays[..., 0], rays[..., 1])
        theta = np.arctan2(radius, z)
        theta_d = np.where(theta < _theta_limit(lens.coefficients), _fisheye(lens.coefficients, theta), np.nan)
        xy = _at_radius(rays[..., :2], radius, theta_d)
    else:
        front = np.where(z > 0, z, np.nan)
        xy = distort(lens, rays[..., :2] / front[..., None])
    return np.asarray(xy * (lens.K[0, 0], lens.K[1, 1]) + lens.K[:2, 2])


def unproject(lens: Lens, pixels: Float) -> Float:
    """Convert pixel coordinates to rays.

    Args:
        lens: The lens.
        pixels: (..., 2) pixel coordinates (x, y).

    Returns:
        (..., 3) unit vectors in camera axes; NaN for pixels to which no ray projects.
    """
    xy = (np.asarray(pixels, float) - lens.K[:2, 2]) / (lens.K[0, 0], lens.K[1, 1])
    if lens.model == "opencv_fisheye":
        theta_d = np.hypot(xy[..., 0], xy[..., 1])
        theta = _fisheye_inverse(lens.coefficients, theta_d)
        side = _at_radius(xy, theta_d, np.sin(theta))
        return np.concatenate([side, np.cos(theta)[..., None]], axis=-1)
    plain = undistort(lens, xy)
    rays = np.concatenate([plain, np.ones_like(plain[..., :1])], axis=-1)
    return np.asarray(rays / np.linalg.norm(rays, axis=-1, keepdims=True))


def distort(lens: Lens, xy: Float) -> Float:
    """Apply lens distortion to normalised image coordinates.

    The models are OpenCV's: Brown-Conrady with the rational terms, and Kannala-Brandt for fisheye lenses.

    Args:
        lens: The lens.
        xy: (..., 2) undistorted coordinates (x / z, y / z).

    Returns:
        (..., 2) distorted normalised coordinates.
    """
    xy = np.asarray(xy, float)
    if lens.model == "pinhole":
        return xy.copy()
    if lens.model == "opencv_fisheye":
        radius = np.hypot(xy[..., 0], xy[..., 1])
        return _at_radius(xy, radius, _fisheye(lens.coefficients, np.arctan(radius)))
    return _brown_conrady(lens.coefficients, xy)


def undistort(lens: Lens, xy: Float) -> Float:
    """Remove lens distortion from normalised image coordinates, by Newton's method to a tolerance of 1e-10.

    Args:
        lens: The lens.
        xy: (..., 2) distorted normalised coordinates.

    Returns:
        (..., 2) undistorted coordinates; NaN where there is no solution.
    """
    xy = np.asarray(xy, float)
    if lens.model == "pinhole":
        return xy.copy()
    if lens.model == "opencv_fisheye":
        theta_d = np.hypot(xy[..., 0], xy[..., 1])
        theta = _fisheye_inverse(lens.coefficients, theta_d)
        theta = np.where(theta < np.pi / 2, theta, np.nan)
        return _at_radius(xy, theta_d, np.tan(theta))
    return _newton(lens, xy)


def distort_jacobian(lens: Lens, xy: Float) -> Float:
    """Return the Jacobian of `distort` with respect to the coordinates.

    Args:
        lens: The lens.
        xy: (..., 2) undistorted normalised coordinates.

    Returns:
        (..., 2, 2) Jacobian at each point.
    """
    xy = np.asarray(xy, float)
    if lens.model == "pinhole":
        return np.broadcast_to(np.eye(2), (*xy.shape, 2)).copy()
    r2 = np.sum(xy * xy, axis=-1)
    if lens.model == "opencv_fisheye":
        scale, slope = _fisheye_scale(lens.coefficients, r2)
        return _radial_jacobian(xy, scale, slope)
    k1, k2, p1, p2, k3, k4, k5, k6 = _pad_coefficients(lens.coefficients)
    x, y = xy[..., 0], xy[..., 1]
    over, under = 1 + r2 * (k1 + r2 * (k2 + r2 * k3)), 1 + r2 * (k4 + r2 * (k5 + r2 * k6))
    d_over, d_under = k1 + r2 * (2 * k2 + 3 * r2 * k3), k4 + r2 * (2 * k5 + 3 * r2 * k6)
    J = _radial_jacobian(xy, over / under, (d_over * under - over * d_under) / under**2)
    J[..., 0, 0] += 2 * p1 * y + 6 * p2 * x
    J[..., 0, 1] += 2 * p1 * x + 2 * p2 * y
    J[..., 1, 0] += 2 * p1 * x + 2 * p2 * y
    J[..., 1, 1] += 6 * p1 * y + 2 * p2 * x
    return J


def _at_radius(xy: Float, radius: Float, new_radius: Float) -> Float:
    """Move points (..., 2) from their distances (...) from the centre to new ones. The centre stays in place."""
    return np.asarray(xy * (new_radius / np.where(radius > 0, radius, 1))[..., None])


def _radial_jacobian(xy: Float, scale: Float, slope: Float) -> Float:
    """Return the derivative of xy * scale(r^2), where `slope` is that of `scale` by r^2."""
    outer = 2 * xy[..., :, None] * xy[..., None, :] * slope[..., None, None]
    return np.asarray(outer + scale[..., None, None] * np.eye(2))


def _pad_coefficients(coefficients: tuple[float, ...]) -> tuple[float, ...]:
    return coefficients + (0.0,) * (8 - len(coefficients))


def _brown_conrady(coefficients: tuple[float, ...], xy: Float) -> Float:
    k1, k2, p1, p2, k3, k4, k5, k6 = _pad_coefficients(coefficients)
    x, y = xy[..., 0], xy[..., 1]
    r2 = x * x + y * y
    radial = 1 + r2 * (k1 + r2 * (k2 + r2 * k3))
    if k4 or k5 or k6:
        radial = radial / (1 + r2 * (k4 + r2 * (k5 + r2 * k6)))
    moved = np.empty_like(xy)  # where all x lie side by side, what follows is quicker
    moved[..., 0], moved[..., 1] = x * radial, y * radial
    if p1 or p2:
        moved[..., 0] += 2 * p1 * x * y + p2 * (r2 + 2 * x * x)
        moved[..., 1] += p1 * (r2 + 2 * y * y) + 2 * p2 * x * y
    return moved


def _newton(lens: Lens, target: Float) -> Float:
    """Solve distort(xy) = target from the middle outwards, so that the solution lies inside the fold."""
    xy = np.zeros_like(target)
    with np.errstate(all="ignore"):  # points without a solution diverge and become NaN below
        for step in range(1, _ITERATIONS + 1):
            error = distort(lens, xy) - target * min(1.0, step / _RAMP_STEPS)
            if step > _RAMP_STEPS and not np.any(np.abs(error) >= _TOLERANCE):
                break
            J = distort_jacobian(lens, xy)
            det = J[..., 0, 0] * J[..., 1, 1] - J[..., 0, 1] * J[..., 1, 0]
            det = np.where(det > 0, det, np.nan)
            dx = (J[..., 1, 1] * error[..., 0] - J[..., 0, 1] * error[..., 1]) / det
            dy = (J[..., 0, 0] * error[..., 1] - J[..., 1, 0] * error[..., 0]) / det
            xy = xy - np.stack([dx, dy], axis=-1)
        solved = np.all(np.abs(distort(lens, xy) - target) < _TOLERANCE, axis=-1)
    return np.where(solved[..., None], xy, np.nan)


def _fisheye(k: tuple[float, ...], theta: Float) -> Float:
    t2 = theta * theta
    return np.asarray(theta * (1 + t2 * (k[0] + t2 * (k[1] + t2 * (k[2] + t2 * k[3])))))


def _fisheye_slope(k: tuple[float, ...], theta: Float) -> Float:
    t2 = theta * theta
    return np.asarray(1 + t2 * (3 * k[0] + t2 * (5 * k[1] + t2 * (7 * k[2] + t2 * 9 * k[3]))))


def _fisheye_scale(k: tuple[float, ...], r2: Float) -> tuple[Float, Float]:
    """Return theta_d / r as a function of r^2 and its derivative by r^2; a series near the centre, where both are 0 /
    0."""
    r = np.sqrt(np.where(r2 > 1e-8, r2, 1.0))
    theta = np.arctan(r)
    theta_d = _fisheye(k, theta)
    slope = (_fisheye_slope(k, theta) / (1 + r * r) - theta_d / r) / (2 * r * r)
    near = k[0] - 1 / 3
    return np.where(r2 > 1e-8, theta_d / r, 1 + near * r2), np.where(r2 > 1e-8, slope, near)


def _theta_limit(k: tuple[float, ...]) -> float:
    """Return the angle up to which theta_d grows, at most pi; beyond, two rays project to one pixel."""
    # np.roots divides by the leading coefficient.
    powers = [0.0 if abs(c) < 1e-12 else c for c in (9 * k[3], 7 * k[2], 5 * k[1], 3 * k[0])]
    t2 = np.roots([*powers, 1.0])
    real = t2[(np.abs(t2.imag) < 1e-12) & (t2.real > 0)].real
    return float(np.sqrt(real).min(initial=np.pi))


def _fisheye_inverse(k: tuple[float, ...], theta_d: Float) -> Float:
    """Return theta of theta_d by Newton's method inside a shrinking bracket; NaN beyond the fold."""
    limit = _theta_limit(k)
    low, high = np.zeros_like(theta_d), np.full_like(theta_d, limit)
    theta = np.minimum(theta_d, limit)
    for _ in range(60):
        error = _fisheye(k, theta) - theta_d
        low, high = np.where(error < 0, theta, low), np.where(error < 0, high, theta)
        slope = _fisheye_slope(k, theta)
        step = theta - error / np.where(slope > 1e-9, slope, 1.0)
        theta = np.where((step > low) & (step < high), step, (low + high) / 2)
    return np.where(np.abs(_fisheye(k, theta) - theta_d) < _TOLERANCE * np.maximum(1, theta_d), theta, np.nan)

"""The rolling-shutter-aware epipolar model: its parameters, its observations, and the derivatives between them."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize_gyro.log import Float

from .tracks import Int, Pairs, Tracks
from .turning import Turning, matrices, multiply
from .vectors import cross, dot, rotate, rotate_back, unit

PARAMETERS = (
    "offset_s", "drift", "rotation_x", "rotation_y", "rotation_z", "bias_x", "bias_y", "bias_z",
    "log_focal", "readout_rows_s", "readout_columns_s", "k1", "blur", "log_scale",
)  # fmt: skip
INDEX = {name: i for i, name in enumerate(PARAMETERS)}
ROTATION = slice(INDEX["rotation_x"], INDEX["rotation_z"] + 1)
BIAS = slice(INDEX["bias_x"], INDEX["bias_z"] + 1)
BLOCK_PAIRS = 10  # that follow one another where only some are taken
UNDISTORTION_MIN = 0.05  # lower bound of 1 + k1 r^2, which keeps rays finite for absurd k1


@dataclass(frozen=True, slots=True)
class Camera:
    """One point of the parameter space.

    t_log = offset_s + t_video + drift (t_video - mid_s). Distortion: r_d = r (1 + k1 r^2) of the normalised radius.
    """

    offset_s: float
    """Log time minus video time at `mid_s`."""
    drift: float
    R_cam_gyro: Rotation
    bias_rad_s: Float
    log_focal: float
    """Logarithm of the focal length over the prior one."""
    readout_s: Float
    """(2,) down the rows, along the columns."""
    k1: float
    mid_s: float = 0.0
    """Video time of the middle of the clip."""
    blur: float = 0.0
    """By how much turning blurs the frames: the squared exposure time over that of BLUR_S. Below 0 where the log itself
    is smoother than the frames."""
    log_scale: float = 0.0
    """Logarithm of the true rates over those of the log, where the log's unit is uncertain."""

    @property
    def vector(self) -> Float:
        """All parameters (14,) in the order of PARAMETERS; those of the rotation are zero."""
        head = [self.offset_s, self.drift, 0.0, 0.0, 0.0, *self.bias_rad_s]
        return np.array([*head, self.log_focal, *self.readout_s, self.k1, self.blur, self.log_scale])

    def plus(self, delta: Float) -> Camera:
        """Return the point moved by (14,); the rotation by a rotation vector in camera axes, from the left."""
        turned = Rotation.from_rotvec(delta[ROTATION]) * self.R_cam_gyro
        v = self.vector + delta
        return Camera(v[0], v[1], turned, v[BIAS], v[8], v[9:11], v[11], self.mid_s, v[12], v[13])

    def log_time(self, t_video_s: Float) -> Float:
        """Return the log times of video times."""
        return np.asarray(self.offset_s + t_video_s + self.drift * (t_video_s - self.mid_s))


@dataclass(frozen=True, slots=True)
class Observations:
    """Matches in normalised form. The matches are the last axis, the end (previous, next) that before it."""

    pairs: Pairs
    time_s: Float
    """(2, m) frame times."""
    line: Float
    """(2, 2, m) position along the rows' axis and the columns' axis, -0.5 to 0.5 from the middle."""
    flat: Float
    """(2, 2, m) x and y, centred pixels over `focal_px`, with lens distortion."""
    focal_px: float
    interval_s: float
    neighbours: NDArray[np.bool_]
    """(pairs - 1,) which pairs follow one another directly."""

    def some(self, pairs_max: int) -> Observations:
        """Return at most about `pairs_max` pairs, in blocks spread over the video."""
        step = -(-len(self.pairs) // pairs_max)
        if step == 1:
            return self
        return self.only(np.arange(len(self.pairs)) // BLOCK_PAIRS % step == 0)

    def only(self, kept: NDArray[np.bool_]) -> Observations:
        """Return some of the pairs: `kept` (pairs,)."""
        number = np.flatnonzero(kept)
        neighbours = (np.diff(number) == 1) & self.neighbours[number[:-1]]
        return replace(self._of(self.pairs.spread(kept)), pairs=Pairs(self.pairs.matches[kept]), neighbours=neighbours)

    def thinned(self, matches_max: int) -> Observations:
        """Return at most `matches_max` matches of each pair."""
        before = np.cumsum(self.pairs.matches) - self.pairs.matches
        step = -(-self.pairs.matches // matches_max)
        kept = (np.arange(self.time_s.shape[1]) - self.pairs.spread(before)) % self.pairs.spread(step) == 0
        return replace(self._of(kept), pairs=Pairs(-(-self.pairs.matches // step)))

    def _of(self, matches: NDArray[np.bool_]) -> Observations:
        """Not by an index, after which the matches would no longer lie side by side in memory."""
        time_s, line, flat = (values.compress(matches, axis=-1) for values in (self.time_s, self.line, self.flat))
        return replace(self, time_s=time_s, line=line, flat=flat)


def observe(tracks: Tracks, flat: Float, selection: Int, focal_px: float) -> Observations:
    """Return the selected matches; `flat` (2, m, 2) is in units of `focal_px`."""
    number, matches = np.unique(tracks.pair[selection], return_counts=True)
    both = np.stack([tracks.prev_px[selection], tracks.next_px[selection]])
    extent = np.array([max(tracks.width - 1, 1), max(tracks.height - 1, 1)])
    pairs = Pairs(matches)
    return Observations(
        pairs=pairs,
        time_s=pairs.spread(np.stack([tracks.time_s[number], tracks.time_s[number + 1]])),
        line=components_first((both / extent - 0.5)[..., ::-1]),
        flat=components_first(flat[:, selection]),
        focal_px=focal_px,
        interval_s=tracks.interval_s,
        neighbours=np.diff(number) == 1,
    )


def components_first(vectors: Float) -> Float:
    """Return vectors (..., k) as (k, ...)."""
    return np.ascontiguousarray(np.moveaxis(vectors, -1, 0))


def undistort(flat: Float, log_focal: float, k1: float) -> Float:
    """Return unit rays (3, ...) of normalised points (2, ...) by the division model r = r_d / (1 + k1 r_d^2)
    (Fitzgibbon 2001).

    To first order it is r_d = r (1 + k1 r^2). With one parameter it fits a wide lens into its corners, where the
    polynomial folds back.
    """
    return unit(_unscaled_rays(flat * np.exp(-log_focal), k1))


def _unscaled_rays(x: Float, k1: float) -> Float:
    return np.concatenate([x, np.maximum(1 + k1 * dot(x, x), UNDISTORTION_MIN)[None]])


def _rays_per_px(flat: Float, log_focal: float, k1: float, focal_px: float) -> Float:
    """Return d `undistort` / d pixel of points (2, m): (3, 2, m) for one pixel along x, along y."""
    x = flat * np.exp(-log_focal)
    ray = _unscaled_rays(x, k1)
    slope = np.zeros((3, *x.shape))
    slope[0, 0] = slope[1, 1] = 1
    slope[2] = 2 * k1 * x * (ray[2] > UNDISTORTION_MIN)
    length = np.sqrt(dot(ray, ray))
    ray = (ray / length)[:, None]
    return np.asarray((slope - ray * dot(slope, ray)) / (length * (focal_px * np.exp(log_focal))))


@dataclass(frozen=True, slots=True)
class Normals:
    """The geometry of each match in the gyroscope's world."""

    turns: Turns
    rays: Float
    """(3, 2, m) unit rays."""
    per_px: Float
    """(3, 2, m) change of the next ray for one pixel along x, along y."""
    n: Float
    """(3, m) cross products of the rays, radians."""
    noise: Float
    """(3, 2, m) change of n for one pixel of error along x, along y of the next frame."""


def normals(obs: Observations, log: Turning, camera: Camera) -> Normals:
    """Return n = P_prev x P_next, each ray rotated by the gyroscope at its own line's time (Jia & Evans 2014, eq. 5-7,
    generalised).

    |n| is the angle that rotation leaves. Where the camera translates, all n of a pair are orthogonal to its direction.
    """
    return normals_after(obs, match_turns(obs, log, camera), camera)


@dataclass(frozen=True, slots=True)
class Turns:
    """The log at the times at which both ends of each match were exposed. Rotation vectors are in its axes."""

    lever_s: Float
    """(2, m) times since the middle of the match."""
    rate_rad_s: Float
    """(3, 2, m) body rates."""
    turned: Float
    """(3, 2, m) rotation since the middle of the match."""
    blur: Float
    """(3, 2, m) rotation by which `Camera.blur` = 1 moves the picture."""
    R_world_body: Float
    """(3, 3, 2, m)"""


def match_turns(obs: Observations, log: Turning, camera: Camera) -> Turns:
    """Return the log's turning with the camera's bias, scale, drift and blur.

    What is common to both ends changes nothing, so they act from the middle of the match on, where they are small: a
    log clock that runs fast by `drift` stretches every interval, and angles are rates times true (video) time.
    """
    t_log = camera.log_time(obs.time_s + np.tensordot(camera.readout_s, obs.line, 1))
    lever, place = t_log - t_log.mean(axis=0), log.place(t_log)
    rate, integral, blur = log.rates(place)
    turned = integral - integral.mean(axis=1, keepdims=True)
    scale = float(np.exp(camera.log_scale)) / (1 + camera.drift)
    change = (scale - 1) * turned + camera.blur * blur - camera.bias_rad_s[:, None, None] * lever
    quat = multiply(log.quaternions(place), np.concatenate([change / 2, np.ones((1, *lever.shape))]))
    return Turns(lever, rate, turned, blur, matrices(quat))


def normals_after(obs: Observations, turns: Turns, camera: Camera) -> Normals:
    """Return the geometry under the lens of a camera for given turns."""
    R_gyro_cam = camera.R_cam_gyro.as_matrix().T
    rays = np.tensordot(R_gyro_cam, undistort(obs.flat, camera.log_focal, camera.k1), 1)
    per_px = np.tensordot(R_gyro_cam, _rays_per_px(obs.flat[:, 1], camera.log_focal, camera.k1, obs.focal_px), 1)
    rays, per_px = rotate(turns.R_world_body, rays), rotate(turns.R_world_body[:, :, 1:], per_px)
    return Normals(turns, rays, per_px, cross(rays[:, 0], rays[:, 1]), cross(rays[:, :1], per_px))


def residual_derivatives(
    obs: Observations, camera: Camera, geometry: Normals, along: Float, correction_px: Float
) -> Float:
    """Return d residual / d parameters (14, r, m); zero for the lens.

    A residual is along . (p x q) with the rays p, q of a match and `along` (3, r, m). It is also the length of the
    correction (2, m) of the next point that makes it zero. At the corrected q its derivative is that of the product
    alone. For an axis a about which p rotates, (a x p) x q = p (a.q) - a (p.q).
    """
    p, turns = geometry.rays[:, 0, None], geometry.turns
    q = (geometry.rays[:, 1] - np.einsum("iak,ak->ik", geometry.per_px, correction_px))[:, None]
    pq = dot(p, q)
    by_axis = np.stack([q * dot(p, along) - along * pq, along * pq - p * dot(q, along)], axis=1)  # of the world
    by_axis = rotate_back(turns.R_world_body[:, :, :, None], by_axis)  # (3, 2, r, m), of the log
    moving = dot(by_axis, turns.rate_rad_s[:, :, None])
    J = np.zeros((len(PARAMETERS), *along.shape[1:]))
    J[INDEX["offset_s"]] = moving.sum(axis=0)
    J[INDEX["drift"]] = J[INDEX["offset_s"]] * (obs.time_s.mean(axis=0) - camera.mid_s)
    J[ROTATION] = -np.tensordot(camera.R_cam_gyro.as_matrix(), by_axis.sum(axis=1), 1)
    J[BIAS] = -np.einsum("ierm,em->irm", by_axis, turns.lever_s)
    for name, line in (("readout_rows_s", obs.line[0]), ("readout_columns_s", obs.line[1])):
        J[INDEX[name]] = np.einsum("erm,em->rm", moving, line)
    for name, turn in (("blur", turns.blur), ("log_scale", turns.turned)):
        J[INDEX[name]] = np.einsum("ierm,iem->rm", by_axis, turn)
    return J

"""The rolling-shutter camera model that relates a gyro log to feature matches, and its derivatives.

A match is one scene point seen in two consecutive frames. Each of its two ends is unprojected to a ray, and rotated
into world axes by the gyro's orientation at the time when its line was exposed. With the right parameters, both rays
coincide if the camera only rotates. Their cross product, the epipolar normal, is the basis of all residuals. See
"Rolling-shutter projection model" in docs/internals/method.md.

For speed, arrays have the vector components first and the m matches last. An axis of length 2 before the matches is the
end (previous frame, next frame), unless it is described otherwise. "Body" axes are those of the gyro sensor.
"""

from dataclasses import dataclass, field, replace

import numpy as np
from numpy.typing import NDArray
from scipy.spatial.transform import Rotation

from stabilize.gyro.arrays import Float, cross, positions_in_blocks

from .ois.model import LensDrive, OisModel, simulation_times
from .quaternions import multiply
from .tracks import Int, Pairs, Tracks
from .turning import GyroSpline, matrices
from .vectors import dot, rotate, rotate_back, unit

# The order of the 19 unknowns in parameter vectors, Jacobians and covariances. Here "log_" means logarithm.
PARAMETERS = (
    "offset_s", "drift", "rotation_x", "rotation_y", "rotation_z", "bias_x", "bias_y", "bias_z",
    "log_focal", "readout_rows_s", "readout_columns_s", "k1", "blur", "log_scale",
    "ois_gain", "log_centring", "log_centring_ratio", "log_stroke", "ois_delay_s",
)  # fmt: skip
INDEX = {name: i for i, name in enumerate(PARAMETERS)}
ROTATION = slice(INDEX["rotation_x"], INDEX["rotation_z"] + 1)
BIAS = slice(INDEX["bias_x"], INDEX["bias_z"] + 1)
READOUT = slice(INDEX["readout_rows_s"], INDEX["readout_columns_s"] + 1)
OIS = slice(INDEX["ois_gain"], INDEX["ois_delay_s"] + 1)
BLOCK_PAIRS = 10  # frame pairs are subsampled in consecutive runs of this length
UNDISTORTION_MIN = 0.05  # lower bound of 1 + k1 r^2, which keeps rays finite for absurd k1


@dataclass(frozen=True, slots=True)
class Camera:
    """The unknowns of the synchronisation: the log's clock, the sensor's mount and bias, the lens and the shutter."""

    offset_s: float
    """Log time minus video time at `mid_s`."""
    drift: float
    """Relative rate error of the log's clock: t_log = offset_s + t_video + drift * (t_video - mid_s)."""
    R_cam_gyro: Rotation
    """The mount: the rotation from the sensor's axes to the camera's."""
    bias_rad_s: Float
    """(3,) gyro bias, in the sensor's axes."""
    log_focal: float
    """Natural logarithm of the focal length divided by its prior, `Observations.focal_px`."""
    readout_s: Float
    """(2,) rolling-shutter readout time from top to bottom, and from left to right. The final fit keeps only one."""
    k1: float
    """Radial distortion coefficient of the division model; see `undistort`."""
    mid_s: float = 0.0
    """Video time of the middle of the clip, where offset and drift are least correlated. It is not estimated."""
    blur: float = 0.0
    """Motion blur, as the square of the exposure time in units of 1/30 s; negative if the log is the smoother signal.
    """
    log_scale: float = 0.0
    """Natural logarithm of the true angular rates divided by the logged ones; 0 unless their unit is uncertain."""
    ois: OisModel = field(default_factory=OisModel)
    """The controller of optical image stabilisation (OIS) that was not logged."""

    @property
    def vector(self) -> Float:
        """The parameters (19,) in the order of `PARAMETERS`. The mount is not a vector, so its part is zero."""
        head = [self.offset_s, self.drift, 0.0, 0.0, 0.0, *self.bias_rad_s]
        lens = [self.log_focal, *self.readout_s, self.k1, self.blur]
        return np.array([*head, *lens, self.log_scale, *self.ois.vector])

    def plus(self, delta: Float) -> Camera:
        """Apply an update (19,). The mount's part is a rotation vector in camera axes, applied from the left."""
        values = self.vector + delta
        return Camera(
            offset_s=values[INDEX["offset_s"]],
            drift=values[INDEX["drift"]],
            R_cam_gyro=Rotation.from_rotvec(delta[ROTATION]) * self.R_cam_gyro,
            bias_rad_s=values[BIAS],
            log_focal=values[INDEX["log_focal"]],
            readout_s=values[READOUT],
            k1=values[INDEX["k1"]],
            mid_s=self.mid_s,
            blur=values[INDEX["blur"]],
            log_scale=values[INDEX["log_scale"]],
            ois=self.ois.plus(delta[OIS]),
        )

    def log_time(self, t_video_s: Float) -> Float:
        """Convert video times to times on the log's clock, in seconds."""
        return np.asarray(self.offset_s + t_video_s + self.drift * (t_video_s - self.mid_s))


@dataclass(frozen=True, slots=True)
class Observations:
    """The m feature matches that a fit uses, sorted by frame pair."""

    pairs: Pairs
    """The grouping of the matches: `sum` adds values per pair, and `spread` repeats a pair's value per match."""
    time_s: Float
    """(2, m) video time of the middle line of each end's frame."""
    line: Float
    """(2, 2, m) vertical and horizontal position of each end, from -0.5 at the first line to 0.5 at the last."""
    normalized: Float
    """(2, 2, m) x and y of each end, from the centre and divided by `focal_px`. `Camera.k1` is not yet applied."""
    focal_px: float
    """The prior focal length."""
    interval_s: float
    """Median time between two frames."""
    neighbours: NDArray[np.bool_]
    """(pairs - 1,) whether each pair is adjacent in the video to the next one here."""

    @property
    def span_s(self) -> Float:
        """(2,) video times of the first and the last observed frame."""
        return np.array([self.time_s[0, 0], self.time_s[1, -1]])

    def subsample_pairs(self, pairs_max: int) -> Observations:
        """Return at most about `pairs_max` pairs, in blocks spread over the video."""
        stride = -(-len(self.pairs) // pairs_max)  # division that rounds up
        if stride == 1:
            return self
        return self.select_pairs(np.arange(len(self.pairs)) // BLOCK_PAIRS % stride == 0)

    def select_pairs(self, kept: NDArray[np.bool_]) -> Observations:
        """Return the observations of the pairs in which the mask `kept` (pairs,) is true."""
        pair_index = np.flatnonzero(kept)
        neighbours = (np.diff(pair_index) == 1) & self.neighbours[pair_index[:-1]]
        return replace(
            self._select_matches(self.pairs.spread(kept)), pairs=Pairs(self.pairs.matches[kept]), neighbours=neighbours
        )

    def subsample_matches(self, matches_max: int) -> Observations:
        """Return at most `matches_max` matches of each pair."""
        counts = self.pairs.matches
        stride = -(-counts // matches_max)  # division that rounds up
        kept = positions_in_blocks(counts) % self.pairs.spread(stride) == 0
        return replace(self._select_matches(kept), pairs=Pairs(-(-counts // stride)))

    def _select_matches(self, matches: NDArray[np.bool_]) -> Observations:
        """Apply a mask (m,) to the per-match arrays. Unlike indexing, `compress` keeps the last axis contiguous."""
        time_s, line, normalized = (
            values.compress(matches, axis=-1) for values in (self.time_s, self.line, self.normalized)
        )
        return replace(self, time_s=time_s, line=line, normalized=normalized)


def observe(tracks: Tracks, normalized: Float, selection: Int, focal_px: float) -> Observations:
    """Build observations from the matches with the ascending indices `selection`.

    `normalized` (2, matches, 2) holds both ends of all matches in `tracks`, as (x, y) in units of `focal_px`.
    """
    pair_index, matches = np.unique(tracks.pair[selection], return_counts=True)
    ends_px = np.stack([tracks.prev_px[selection], tracks.next_px[selection]])
    extent = np.array([max(tracks.width - 1, 1), max(tracks.height - 1, 1)])
    pairs = Pairs(matches)
    return Observations(
        pairs=pairs,
        time_s=pairs.spread(np.stack([tracks.time_s[pair_index], tracks.time_s[pair_index + 1]])),
        line=components_first((ends_px / extent - 0.5)[..., ::-1]),
        normalized=components_first(normalized[:, selection]),
        focal_px=focal_px,
        interval_s=tracks.interval_s,
        neighbours=np.diff(pair_index) == 1,
    )


def components_first(vectors: Float) -> Float:
    """Move the last axis of vectors (..., k) to the front, as a contiguous array (k, ...)."""
    return np.ascontiguousarray(np.moveaxis(vectors, -1, 0))


def undistort(normalized: Float, log_focal: float, k1: float) -> Float:
    """Unproject normalised points (2, ...) to unit rays (3, ...) with the division model (Fitzgibbon 2001).

    A point at the distorted radius r_d has the undistorted radius r_d / (1 + k1 r_d^2). With this one parameter the
    model fits a wide lens into its corners, where a polynomial would fold back.
    """
    return unit(_unscaled_rays(normalized * np.exp(-log_focal), k1))


def _unscaled_rays(x: Float, k1: float) -> Float:
    """Return the rays (x, y, 1 + k1 r_d^2) of points (2, ...), not yet scaled to unit length."""
    return np.concatenate([x, np.maximum(1 + k1 * dot(x, x), UNDISTORTION_MIN)[None]])


def _rays_per_px(normalized: Float, log_focal: float, k1: float, focal_px: float) -> Float:
    """Return the derivatives (3, 2, m) of the unit rays of points (2, m) with respect to their pixel x and y."""
    x = normalized * np.exp(-log_focal)
    ray = _unscaled_rays(x, k1)
    unscaled_derivative = np.zeros((3, *x.shape))
    unscaled_derivative[0, 0] = unscaled_derivative[1, 1] = 1
    unscaled_derivative[2] = 2 * k1 * x * (ray[2] > UNDISTORTION_MIN)
    length = np.sqrt(dot(ray, ray))
    ray = (ray / length)[:, None]
    # Scaling a ray to unit length removes the part of its derivative that lies along it.
    across_ray = unscaled_derivative - ray * dot(unscaled_derivative, ray)
    return np.asarray(across_ray / (length * (focal_px * np.exp(log_focal))))


@dataclass(frozen=True, slots=True)
class Normals:
    """The rays and the epipolar normal of each match, in the world axes of the integrated gyro log."""

    rotations: MatchRotations
    """The gyro's rotations that were applied to the rays."""
    rays: Float
    """(3, 2, m) unit rays."""
    ray_per_px: Float
    """(3, 2, m) derivative of the next frame's ray with respect to its pixel x and y."""
    normal: Float
    """(3, m) cross product of both rays. Its length is the angle, in radians, that the rotation does not explain."""
    normal_per_px: Float
    """(3, 2, m) derivative of the normal with respect to the next frame's pixel x and y; it propagates the noise."""


def normals(obs: Observations, log: GyroSpline, camera: Camera) -> Normals:
    """Rotate both rays of each match into world axes, and compute their epipolar normal.

    If the camera translates, all normals of a pair are orthogonal to the direction of translation. This generalises the
    coplanarity constraint of Jia and Evans (2014), equations 5 to 7.
    """
    return normals_from_rotations(obs, match_rotations(obs, log, camera), camera)


@dataclass(frozen=True, slots=True)
class MatchRotations:
    """The gyro log, sampled at the exposure times of both ends of each match. Vectors are in the sensor's axes."""

    since_middle_s: Float
    """(2, m) exposure time of each end, relative to the middle between both."""
    rate_rad_s: Float
    """(3, 2, m) logged angular rates."""
    rotation_rad: Float
    """(3, 2, m) integral of the logged rates at each end, relative to the mean of both ends."""
    blur: Float
    """(3, 2, m) rotation vector from the instantaneous orientation to its mean over an exposure of 1/30 s."""
    R_world_body: Float
    """(3, 3, 2, m) orientation of the sensor, corrected for bias, scale, drift and blur."""
    exposure_time_s: Float
    """(2, m) video time at which each end was exposed."""
    lens_drive: LensDrive | None
    """The input of the OIS model; None for a camera without OIS."""
    lens_shift: Float | float
    """(2, 2, m) x and y of the shift that the OIS model predicts at each end, in focal lengths; or 0."""

    def without_ois(self, obs: Observations, log_focal: float) -> Float:
        """Return `obs.normalized` (2, 2, m) as it would be with the lens at its centre."""
        return np.asarray(obs.normalized - np.exp(log_focal) * self.lens_shift)


def match_rotations(obs: Observations, log: GyroSpline, camera: Camera) -> MatchRotations:
    """Sample the gyro's orientation at the exposure time of both ends of each match.

    The log is integrated only once, without corrections. A rotation common to both ends does not change a residual, so
    bias and scale need to be corrected only from the mean of the two exposure times to each of them. That angle is
    small enough for a first-order correction.
    """
    exposure_time_s = obs.time_s + np.tensordot(camera.readout_s, obs.line, 1)
    t_log = camera.log_time(exposure_time_s)
    since_middle_s = t_log - t_log.mean(axis=0)
    position = log.locate(t_log)
    rate, integral, blur = log.rates(position)
    rotation_rad = integral - integral.mean(axis=1, keepdims=True)
    # A log clock that runs fast stretches every interval, and so inflates the integrated angles by 1 + drift.
    scale = float(np.exp(camera.log_scale)) / (1 + camera.drift)
    bias_rad = camera.bias_rad_s[:, None, None] * since_middle_s
    correction_rad = (scale - 1) * rotation_rad + camera.blur * blur - bias_rad
    correction_quaternion = np.concatenate([correction_rad / 2, np.ones((1, *since_middle_s.shape))])
    orientation = multiply(log.quaternions(position), correction_quaternion)
    drive = lens_drive(log, camera, obs.time_s[0]) if camera.ois.gain else None
    shift = 0.0 if drive is None else drive.shift(camera.ois, exposure_time_s)
    return MatchRotations(
        since_middle_s, rate, rotation_rad, blur, matrices(orientation), exposure_time_s, drive, shift
    )


def lens_drive(log: GyroSpline, camera: Camera, needed_s: Float) -> LensDrive:
    """Return the rotation that drives a stabilising lens around some video times. The gyro's bias has no effect."""
    time_s = simulation_times(needed_s)
    _, integral, _ = log.rates(log.locate(camera.log_time(time_s)))
    return LensDrive(time_s, np.exp(camera.log_scale) * camera.R_cam_gyro.as_matrix() @ np.diff(integral))


def normals_from_rotations(obs: Observations, rotations: MatchRotations, camera: Camera) -> Normals:
    """Compute rays and epipolar normals with the camera's lens and mount, from rotations that are already sampled."""
    R_gyro_cam = camera.R_cam_gyro.as_matrix().T
    normalized = rotations.without_ois(obs, camera.log_focal)
    camera_rays = undistort(normalized, camera.log_focal, camera.k1)
    camera_ray_per_px = _rays_per_px(normalized[:, 1], camera.log_focal, camera.k1, obs.focal_px)
    rays = rotate(rotations.R_world_body, np.tensordot(R_gyro_cam, camera_rays, 1))
    ray_per_px = rotate(rotations.R_world_body[:, :, 1:], np.tensordot(R_gyro_cam, camera_ray_per_px, 1))
    normal = cross(rays[:, 0], rays[:, 1])
    normal_per_px = cross(rays[:, :1], ray_per_px)
    return Normals(rotations, rays, ray_per_px, normal, normal_per_px)


def residual_derivatives(
    obs: Observations, camera: Camera, geometry: Normals, along: Float, correction_px: Float, *, free: NDArray[np.bool_]
) -> Float:
    """Return the Jacobian (19, r, m) of the r residuals of each match. Rows `log_focal` and `k1` are left at zero.

    Only the rows of the `free` (19,) parameters are complete.

    Each residual has the form `along . (p x q)`, where p and q are the previous and the next ray, and `along` is (3, r,
    m). `correction_px` (2, m) is what must be subtracted from the next point to make the residual zero. At that
    corrected point the derivative of `along` drops out, so only the cross product is differentiated.

    Every parameter acts by rotating p and q. A small rotation vector a changes p by a x p, and (a x p) x q = p (a.q) -
    a (p.q).

    Below, `per_x` is the derivative of the residuals with respect to x. In the `einsum` subscripts, i is a vector's
    component, a the pixel axis, e the end of a match, r the residual, and m or k the match.
    """
    p, rotations = geometry.rays[:, 0, None], geometry.rotations
    q = (geometry.rays[:, 1] - np.einsum("iak,ak->ik", geometry.ray_per_px, correction_px))[:, None]
    pq = dot(p, q)
    per_prev_rotation = q * dot(p, along) - along * pq
    per_next_rotation = along * pq - p * dot(q, along)
    per_world_rotation = np.stack([per_prev_rotation, per_next_rotation], axis=1)
    per_body_rotation = rotate_back(rotations.R_world_body[:, :, :, None], per_world_rotation)  # (3, 2, r, m)
    per_second = dot(per_body_rotation, rotations.rate_rad_s[:, :, None])
    J = np.zeros((len(PARAMETERS), *along.shape[1:]))
    if rotations.lens_drive is not None:
        per_shift = _derivatives_per_shift(obs, camera, rotations, per_body_rotation)
        is_needed = free | np.isin(PARAMETERS, ("ois_gain", "ois_delay_s"))  # Those two also give scale and time.
        shift_derivatives = rotations.lens_drive.shift_derivatives(
            camera.ois, rotations.exposure_time_s, np.append(is_needed[OIS], is_needed[ROTATION])
        )
        J[OIS], J[ROTATION] = np.split(np.einsum("aerm,paem->prm", per_shift, shift_derivatives), [-3])
        J[INDEX["log_scale"]] = camera.ois.gain * J[INDEX["ois_gain"]]
        shift_per_second = -shift_derivatives[INDEX["ois_delay_s"] - OIS.start]  # A delay acts like an earlier time.
        per_second += np.einsum("aerm,aem->erm", per_shift, shift_per_second)
    J[INDEX["offset_s"]] = per_second.sum(axis=0)
    J[INDEX["drift"]] = J[INDEX["offset_s"]] * (obs.time_s.mean(axis=0) - camera.mid_s)
    J[ROTATION] -= np.tensordot(camera.R_cam_gyro.as_matrix(), per_body_rotation.sum(axis=1), 1)
    J[BIAS] = -np.einsum("ierm,em->irm", per_body_rotation, rotations.since_middle_s)
    J[READOUT] = np.einsum("erm,aem->arm", per_second, obs.line)
    for name, rotation in (("blur", rotations.blur), ("log_scale", rotations.rotation_rad)):
        J[INDEX[name]] += np.einsum("ierm,iem->rm", per_body_rotation, rotation)
    return J


def _derivatives_per_shift(
    obs: Observations, camera: Camera, rotations: MatchRotations, per_body_rotation: Float
) -> Float:
    """Return the derivatives (2, 2, r, m) of the residuals with respect to the lens shift along x and y at each end.

    Moving a unit ray by d is the same as rotating it by ray x d, for which `per_body_rotation` (3, 2, r, m) holds the
    derivatives.
    """
    normalized = rotations.without_ois(obs, camera.log_focal)
    rays = undistort(normalized, camera.log_focal, camera.k1)
    ray_per_shift = -_rays_per_px(normalized, camera.log_focal, camera.k1, focal_px=np.exp(-camera.log_focal))
    body_rotation = np.tensordot(camera.R_cam_gyro.as_matrix().T, cross(rays[:, None], ray_per_shift), 1)
    return np.asarray(np.einsum("ierm,iaem->aerm", per_body_rotation, body_rotation))

"""The orientations of a 360-degree camera as curves (n, 3) in degrees: yaw right, pitch up and roll clockwise."""

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.core import Float, StablePath
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.sphere import angles_of
from stabilize.path.rotation.sphere_path import SpherePath


def input_curves(path: StablePath) -> tuple[Float, Float]:
    """Return the angles and the rates of the real camera."""
    assert isinstance(path, SpherePath)
    return _curves(path, path.orientation)


def output_curves(path: StablePath) -> tuple[Float, Float]:
    """Return the angles and the rates of the virtual camera."""
    assert isinstance(path, SpherePath)
    return _curves(path, path.virtual)


def log_curves(path: StablePath, log: CameraRotation) -> tuple[Float, Float]:
    """Return the angles and the rates of a gyro log; NaN without samples. It starts on the input in each shot."""
    assert isinstance(path, SpherePath)
    aligned = path.orientation.copy()
    for shot in path.shots:
        if len(frames := shot.start + np.flatnonzero(log.known[shot])):
            logged, start = Rotation.from_rotvec(log.orientation[frames]), Rotation.from_rotvec(aligned[frames[0]])
            aligned[frames] = (start * logged[0].inv() * logged).as_rotvec()
    angles, rates = _curves(path, aligned)
    angles[~log.known] = rates[~(log.known & np.roll(log.known, -1))] = np.nan
    return angles, rates


def _curves(path: SpherePath, orientation: Float) -> tuple[Float, Float]:
    """Return Euler angles that count whole turns, and the rates per second about the camera's own axes."""
    cameras = Rotation.from_rotvec(orientation)
    angles = np.unwrap(_euler_angles(cameras), period=360, axis=0)
    steps = (cameras.inv() * Rotation.from_rotvec(np.roll(orientation, -1, axis=0))).as_rotvec(degrees=True)
    rates = steps[:, [1, 0, 2]] / np.diff(path.timeline.time_s, append=np.nan)[:, None]
    rates[[shot.stop - 1 for shot in path.shots]] = np.nan
    return angles, rates


def _euler_angles(cameras: Rotation) -> Float:
    """Return the angles (n, 3). SciPy's conversion would warn at a pole."""
    R_world_cam = cameras.as_matrix()
    longitude, latitude = angles_of(R_world_cam[:, :, 2]).T
    roll = np.arctan2(R_world_cam[:, 1, 0], R_world_cam[:, 1, 1])
    return np.asarray(np.degrees([longitude, -latitude, roll]).T)

"""A 360-degree camera in a textured box, by ray casting. The axes are x right, y down and z forward, in metres."""

from functools import cache

import av
import cv2
import numpy as np
from scipy.spatial.transform import Rotation

WIDTH, HEIGHT, RATE = 480, 240, 30
LONGITUDE, LATITUDE = np.meshgrid(*((np.arange(n) + 0.5 - n / 2) * np.pi / HEIGHT for n in (WIDTH, HEIGHT)))
RAYS = np.float32(
    [np.cos(LATITUDE) * np.sin(LONGITUDE), np.sin(LATITUDE), np.cos(LATITUDE) * np.cos(LONGITUDE)]
).reshape(3, -1)
LOW, HIGH = np.array([-5, -5, -6]), np.array([5, 2, 6])  # corners of the box; the floor is nearest


@cache
def texture(seed):
    noise = np.random.default_rng(seed).standard_normal((512, 512), np.float32)
    return (128 + sum(60 * sigma * cv2.GaussianBlur(noise, (0, 0), sigma) for sigma in (2, 5, 12))).clip(0, 255)


def shaky(time_s, turn_deg_s=(0, 0, 0)):
    """Return the orientations of a camera with 2 degrees RMS of shake on a steady turn."""
    waves = np.sin(np.outer(time_s, (11, 14, 9)) + 1) + np.sin(np.outer(time_s + time_s**2 / 9, (17, 21, 25)))
    return steady(time_s, turn_deg_s) * Rotation.from_rotvec(1.15 * waves, degrees=True)


def steady(time_s, turn_deg_s):
    return Rotation.from_rotvec(np.outer(time_s, turn_deg_s), degrees=True)


def film(orientations, step=(0, 0, 0), seed=0):
    """Return the gray frames of a camera that moves by `step` in each."""
    frames = []
    for index, matrix in enumerate(orientations.as_matrix()):
        origin, rays = index * np.array(step)[:, None], matrix @ RAYS
        distance = ((np.where(rays > 0, HIGH[:, None], LOW[:, None]) - origin) / rays).min(axis=0)
        uv = 256 + 20 * np.array([[0.71, -0.71, 0], [0.41, 0.41, -0.82]]) @ (origin + distance * rays)
        frames.append(np.uint8(cv2.remap(texture(seed), *np.float32(uv).reshape(2, HEIGHT, WIDTH), cv2.INTER_LINEAR)))
    return frames


def write(file, frames):
    height, width = frames[0].shape
    with av.open(file, "w") as container:
        stream = container.add_stream("libx264", RATE, {"crf": "14", "preset": "veryfast"}, width=width, height=height)
        for frame in [*(av.VideoFrame.from_ndarray(frame.copy(), "gray") for frame in frames), None]:
            container.mux(stream.encode(frame))
    return file


def angles_deg(first, second):
    return np.degrees((first.inv() * second).magnitude())


def output_orientations(true, path):
    return true * Rotation.from_rotvec(path.orientation).inv() * Rotation.from_rotvec(path.virtual)

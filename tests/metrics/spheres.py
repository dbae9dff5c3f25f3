"""Equirectangular clips with a known camera, rotated by FFmpeg's v360 filter."""

from fractions import Fraction
from functools import cache

import av
import numpy as np
from scipy.ndimage import map_coordinates
from scipy.spatial.transform import Rotation

FPS = 15
SIZE = 480, 240


@cache
def panorama(seed=0):
    """Return a sphere that is cut from a volume of noise, so that it has neither a seam nor special poles."""
    row, column = np.indices((480, 960)) + 0.5
    polar, azimuth = row * np.pi / 480, column * np.pi / 480
    rays = np.array([np.sin(polar) * np.sin(azimuth), np.cos(polar), np.sin(polar) * np.cos(azimuth)])
    volume = np.random.default_rng(seed).normal(size=(48, 48, 48))
    noise = sum(map_coordinates(volume, 24 + radius * rays, order=1) for radius in (4, 9, 22))
    return np.clip(128 + 40 * noise, 0, 255).astype(np.uint8)


def v360(gray, options, size=SIZE):
    graph = av.filter.Graph()
    source = graph.add_buffer(width=gray.shape[1], height=gray.shape[0], format="gray", time_base=Fraction(1, FPS))
    graph.link_nodes(source, graph.add("v360", f"{options}:w={size[0]}:h={size[1]}"), graph.add("buffersink"))
    graph.configure()
    graph.push(av.VideoFrame.from_ndarray(gray, format="gray"))
    return graph.pull().to_ndarray().copy()


def film(cameras, scene=None, size=SIZE):
    """Return the frames of cameras with x to the right, y down and z forward."""
    scene = panorama() if scene is None else scene
    angles = cameras.as_euler("YXZ", degrees=True).clip(-180, 180)
    return [v360(scene, f"e:e:yaw={yaw:f}:pitch={pitch:f}:roll={roll:f}", size) for yaw, pitch, roll in angles]


def shake_degrees(t_s, rms=(1.5, 1.0, 0.8)):
    """Return yaw, pitch and roll (N, 3) that smoothing removes entirely. They are zero at each whole second."""
    return np.sqrt(2) * np.array(rms) * np.sin(2 * np.pi * np.outer(t_s, (2, 3, 2.5)))


def rotations(yaw_pitch_roll):
    return Rotation.from_rotvec(np.asarray(yaw_pitch_roll, float)[..., [1, 0, 2]], degrees=True)

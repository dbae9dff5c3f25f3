"""Fade a solved warp out where the strength of every axis is 0, so that the output is the input there.

The strength itself only scales the motion that a solver sees, which would leave the zoom and the wobble correction.
A mixture of a warp and the identity stays as far inside the frame as that warp does, so no limit is checked again.
"""

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float16
from stabilize.geometry.crop import CHUNK_FRAMES, IDENTITY, place
from stabilize.geometry.grid import node_points, sample
from stabilize.geometry.similarity import compose, inverse, to_complex, to_real
from stabilize.geometry.smoothing import smoothstep
from stabilize.path.measure import SolvedPath
from stabilize.path.similarity import SimilarityPath, with_wobble
from stabilize.runtime import spool
from stabilize.settings import AxisStrength, PathConfig
from stabilize.settings.keyframes import values_at

EASE_S_MIN = 0.5  # a faster change of the zoom looks like a cut


def without_pauses(config: PathConfig) -> PathConfig:
    """Return the settings for the solver, without the keyframes at which the warp is faded out.

    It would otherwise see a camera that stands still there, and begin a pan in the stabilised part from rest.
    """
    key_s, is_on = _keyframes(config)
    if is_on.all() or not is_on.any():
        return config
    on_s, strength = key_s[is_on], config.strength
    axes = (values_at(axis, on_s).tolist() for axis in (strength.x, strength.y, strength.roll))
    return replace(config, strength=AxisStrength(*(tuple(zip(on_s.tolist(), axis, strict=True)) for axis in axes)))


def _keyframes(config: PathConfig) -> tuple[Float, NDArray[np.bool_]]:
    """Return the times (k,) of the keyframes of all strengths, and whether the frames at each are warped.

    A window that the settings place, as to reframe or to level the horizon, always keeps its warp.
    """
    axes = config.strength.x, config.strength.y, config.strength.roll
    key_s = np.unique([0.0, *(key[0] for axis in axes if isinstance(axis, tuple) for key in axis)])
    is_placed = config.aspect is not None or config.center or config.horizon_deg is not None
    return key_s, np.any([values_at(axis, key_s) for axis in axes], axis=0) | is_placed


def warp_weights(config: PathConfig, time_s: Float) -> Float:
    """Return how much (n,) of its warp each frame gets: 0 where all strengths are, and 1 from the next keyframe on."""
    key_s, is_on = _keyframes(config)
    if is_on.all():
        return np.ones(len(time_s))
    off_s = np.concatenate([[-np.inf], key_s[~is_on], [np.inf]])
    following = np.searchsorted(off_s, time_s)
    distance_s = np.minimum(time_s - off_s[following - 1], off_s[following] - time_s)
    return smoothstep(np.minimum(np.interp(time_s, key_s, is_on), distance_s / EASE_S_MIN), 0, 1)


def faded(path: SolvedPath, weight: Float) -> SolvedPath:
    """Return a path with the warp of each frame weighted (n,). A plug-in's own kind of path stays as it is."""
    if weight.min() == 1:
        return path
    if isinstance(path, SimilarityPath):
        pose, wobble = faded_warps(path.crop_pose, path.camera.wobble, weight, path.geometry.half_extent)
        return replace(path, camera=with_wobble(path.camera, wobble), crop_pose=pose)
    from stabilize.path.rotation.path import RotationPath  # imported late: it loads SciPy

    return path.faded(weight) if isinstance(path, RotationPath) else path


def faded_warps(pose: Float, wobble: Float16, weight: Float, extent: tuple[float, float]) -> tuple[Float, Float16]:
    """Return the crop poses (n, 4) and the wobble (n, rows, cols, 2) of warps that are mixed with the identity."""
    faded_pose = np.where(weight[:, None] == 1, pose, IDENTITY + weight[:, None] * (pose - IDENTITY))
    faded_wobble = spool.resized(wobble, len(wobble))  # a copy, disk-backed if it is large
    nodes = node_points(wobble.shape[1:3], extent)
    # The wobble belongs to points of the output, which now lie elsewhere in the frame.
    old_from_new = to_real(compose(to_complex(pose), inverse(to_complex(faded_pose))))
    for chunk in spool.chunks(len(wobble), wobble, faded_wobble, size=CHUNK_FRAMES):
        frames = chunk.start + np.flatnonzero(weight[chunk] < 1)
        if len(frames):
            moved = sample(wobble[frames], place(nodes, old_from_new[frames]), extent)
            faded_wobble[frames] = (weight[frames, None, None] * moved).reshape(-1, *wobble.shape[1:])
    return faded_pose, faded_wobble

"""Reduce the wobble correction where it alone would need more crop than the limit allows."""

import logging
from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.crop import half_span, output_span
from stabilize.geometry.smoothing import KERNEL_SIGMAS, frame_count, gaussian_mean, running_maximum
from stabilize.geometry.warp import window_margin
from stabilize.path.crop_solver.room import SAFETY_UNITS
from stabilize.runtime import spool
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import values_at

logger = logging.getLogger(__name__)


def within_crop_limit(camera: CameraPath, config: PathConfig, fade_s: float) -> CameraPath:
    """Return the camera path with its wobble weighted so that a centred crop at the limit stays inside the frame.

    The weight changes over `fade_s` on both sides of a frame, because a sudden change would itself be a wobble.
    """
    excess = _excess_fraction(camera, config)
    if not excess.any():
        return camera
    logger.info("the wobble of %d frames exceeds the crop limit, and is corrected only in part", (excess > 0).sum())
    radius = frame_count(fade_s, camera.timeline.interval_s)
    for shot in camera.shots:  # The filter ends within the radius, so it lowers no frame's value.
        excess[shot] = gaussian_mean(running_maximum(excess[shot], 2 * radius + 1), radius / KERNEL_SIGMAS)
    wobble = spool.resized(camera.wobble, len(camera.wobble))
    for chunk in spool.chunks(len(wobble), wobble):
        wobble[chunk] *= (1 - excess[chunk, None, None, None]).astype(np.float16)
    return replace(camera, wobble=wobble)


def _excess_fraction(camera: CameraPath, config: PathConfig) -> Float:
    """Return the fraction (n,) of each frame's wobble for which the smallest allowed crop leaves no room."""
    frame = half_span(camera.geometry)
    output = output_span(camera.geometry, window_margin(camera.geometry, config.width_over_height))
    smallest = (1 - values_at(config.max_crop, camera.timeline.time_s))[:, None] * output
    room = (frame - smallest / (1 - SAFETY_UNITS) - 2 * SAFETY_UNITS).clip(min=0)
    # A side of the crop lies within this many mesh cells (x, y) of the same side of the frame.
    cells = np.ceil((1 - smallest.min(axis=0) / frame) * (np.array(camera.wobble.shape[2:0:-1]) - 1)).astype(int)
    outward = np.empty_like(room)
    for chunk in spool.chunks(len(room), camera.wobble):
        wobble = camera.wobble[chunk].astype(np.float32)
        for axis, normal in enumerate((wobble[..., 0], wobble[..., 1].swapaxes(1, 2))):
            nodes = cells[axis] + 1
            outward[chunk, axis] = np.maximum(-normal[..., :nodes], normal[..., -nodes:]).max(axis=(1, 2))
    return np.asarray(1 - np.divide(room, outward, out=np.ones_like(room), where=outward > room).min(axis=1))

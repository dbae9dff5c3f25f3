"""Synthetic degradations for training restoration: motion blur, downscaling, noise and H.264 compression."""

from fractions import Fraction

import av
import cv2
import numpy as np
from numpy.random import Generator

from stabilize.core import Float, Float32, UInt8

UNDEGRADED_FRACTION = 0.15  # of the examples: good input must stay as it is
SKIPPED_FRACTION = 0.2  # of the others, for each degradation
BLUR_PX = 1.0, 12.0  # log-uniform range of the typical length of the motion blur
DOWNSCALING = 1.1, 1.6  # range of the factor by which a crop enlarges the frames again
NOISE_LEVELS = 4.0  # largest noise sigma
CRF = 12, 26


def degrade(frames: Float32, rng: Generator) -> UInt8:
    """Degrade consecutive square RGB frames (n, h, w, 3), from 0 to 1, in a camera's order. They may get smaller."""
    if rng.random() < UNDEGRADED_FRACTION:
        return to_uint8(frames)
    blurred, downscaled, noisy, compressed = rng.random(4) > SKIPPED_FRACTION
    if blurred:
        frames = _blur(frames, rng)
    if downscaled:
        size = (2 * round(frames.shape[1] / rng.uniform(*DOWNSCALING) / 2),) * 2
        frames = np.asarray([cv2.resize(frame, size, interpolation=cv2.INTER_AREA) for frame in frames], np.float32)
    if noisy:
        channels = rng.choice((1, 3))
        noise = rng.standard_normal((*frames.shape[:3], channels), np.float32)
        frames = frames + np.float32(rng.uniform(0, NOISE_LEVELS) / 255) * noise
    return _compress(to_uint8(frames), rng.uniform(*CRF)) if compressed else to_uint8(frames)


def to_uint8(frames: Float32) -> UInt8:
    """Round values from 0 to 1 to 8 bits."""
    return np.asarray((255 * frames + 0.5).clip(0, 255), np.uint8)


def _blur(frames: Float32, rng: Generator) -> Float32:
    """Blur each frame along the camera's velocity, which changes smoothly as in hand-held video."""
    length_px, unsteadiness = np.exp(rng.uniform(*np.log(BLUR_PX))), rng.uniform(0.05, 0.45)
    changes = rng.normal(0, unsteadiness, (len(frames), 2))
    velocity = np.cumsum(changes, axis=0)
    velocity += rng.normal(0, 0.5, 2) - velocity.mean(axis=0)
    kernels = map(_blur_kernel, length_px * velocity, length_px * changes * rng.random(), strict=True)
    return np.asarray([cv2.filter2D(one, -1, kernel) for one, kernel in zip(frames, kernels, strict=True)], np.float32)


def _blur_kernel(velocity_px: Float, acceleration_px: Float) -> Float:
    """Return the centred kernel of a parabolic motion; the unit of time is the exposure."""
    time = np.linspace(-0.5, 0.5, 32)[:, None]
    at = time * velocity_px + (time**2 - 1 / 12) * acceleration_px / 2
    reach = int(np.abs(at).max()) + 1
    across, down = (1 - np.abs(at.T[..., None] - np.arange(-reach, reach + 1))).clip(0)
    return np.asarray(down.T @ across / len(at))


def _compress(frames: UInt8, crf: float) -> UInt8:
    """Encode RGB frames with even sides as H.264, and decode them."""
    encoder, decoder = av.CodecContext.create("libx264", "w"), av.CodecContext.create("h264", "r")
    encoder.height, encoder.width, encoder.pix_fmt = *frames.shape[1:3], "yuv420p"
    encoder.options, encoder.framerate = {"crf": f"{crf:.1f}", "preset": "veryfast"}, Fraction(30)
    encoder.thread_count = decoder.thread_count = 1
    planes = [av.VideoFrame.from_ndarray(_to_yuv420(frame), "yuv420p") for frame in frames]
    packets = [packet for frame in (*planes, None) for packet in encoder.encode(frame)]
    decoded = (frame.to_ndarray() for packet in (*packets, None) for frame in decoder.decode(packet))
    return np.asarray([cv2.cvtColor(one, cv2.COLOR_YUV2RGB_I420) for one in decoded], np.uint8)


def _to_yuv420(frame: UInt8) -> UInt8:
    """Convert RGB to packed planes. OpenCV takes the chroma of each top left pixel, which would shift the colours."""
    means = cv2.cvtColor(cv2.blur(frame, (2, 2), anchor=(0, 0)), cv2.COLOR_RGB2YUV_I420)
    return np.vstack([cv2.cvtColor(frame, cv2.COLOR_RGB2YUV_I420)[: len(frame)], means[len(frame) :]]).astype(np.uint8)

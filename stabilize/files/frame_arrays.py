"""Frames in memory: check a list, NumPy array or PyTorch tensor, and copy it into an uncompressed video file.

The stabiliser and the metrics then read that file like any other. PyTorch is never imported here: whoever has a tensor
has loaded it already.
"""

import sys
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from numbers import Real
from pathlib import Path
from statistics import median_low
from typing import Any

import av
import numpy as np
from numpy.typing import NDArray

from stabilize.files.errors import ReadError, WriteError, reason
from stabilize.files.videos import check_size

SIDE_MIN_PX = 16
FPS_MIN, FPS_MAX = 0.01, 10_000
FLOAT_OVERSHOOT_MAX = 0.25  # beyond 0 to 1, as bicubic resizing leaves it; more indicates another scale
WHITE = {"uint8": 255, "uint16": 65535}  # of the integer types; that of floats is 1


def is_tensor(value: object) -> bool:
    """Return whether a value is a PyTorch tensor."""
    return isinstance(value, getattr(sys.modules.get("torch"), "Tensor", ()))


def to_numpy(values: Any) -> NDArray[Any]:
    """Return an array, or a tensor on any device, as a NumPy array. The two may share their memory."""
    if not is_tensor(values):
        return np.asarray(values)
    is_narrow_float = values.is_floating_point() and values.element_size() < 4  # NumPy has no bfloat16
    return np.asarray((values.float() if is_narrow_float else values).detach().cpu().numpy())


@dataclass(frozen=True, slots=True)
class FrameArrays:
    """A caller's frames, with conversions between their layout and RGB. `check_frames` creates it."""

    frames: Any
    """The list, array or tensor."""
    first: Any
    """Its first frame, whose shape, dtype and device stand for all."""
    name: str
    """The name of the argument, for messages."""
    is_bgr: bool = False
    """Whether the channels are in OpenCV's order."""

    @property
    def is_channels_first(self) -> bool:
        """Whether a frame has the shape (channels, h, w)."""
        return bool(self.first.ndim == 3 and self.first.shape[2] not in (1, 3))

    @property
    def size(self) -> tuple[int, int]:
        """(width, height) in pixels."""
        height, width = self.first.shape[1:] if self.is_channels_first else self.first.shape[:2]
        return width, height

    @property
    def dtype_name(self) -> str:
        """The type of the samples, such as "uint8", for both NumPy and PyTorch."""
        return str(self.first.dtype).removeprefix("torch.")

    def rgb_frames(self) -> Iterator[NDArray[np.float32]]:
        """Yield each frame as (h, w, 3) RGB from 0 to 1. Raises ReadError for a bad frame."""
        for index, frame in enumerate(self.frames):
            where = f"{self.name}[{index}]"
            if describe_array(frame) != describe_array(self.first):
                raise ReadError(
                    f"{where} is {describe_array(frame)}, but the first frame is {describe_array(self.first)}: "
                    "give all frames the same shape and dtype"
                )
            image = to_numpy(frame)
            image = np.moveaxis(image, 0, 2) if self.is_channels_first else np.atleast_3d(image)
            image = np.broadcast_to(image[..., ::-1] if self.is_bgr else image, (*image.shape[:2], 3))
            rgb = np.array(image, np.float32, order="C")
            if self.dtype_name in WHITE:
                rgb /= WHITE[self.dtype_name]
            else:
                _check_range(rgb, where)
                np.clip(rgb, 0, 1, out=rgb)
            yield rgb

    def from_rgb(self, rgb: NDArray[np.float32]) -> Any:
        """Convert an (h, w, 3) RGB image with values from 0 to 1 to the layout, dtype and device of the frames."""
        image: NDArray[Any] = rgb[..., ::-1] if self.is_bgr else rgb
        if self.first.ndim == 2:
            image = image[..., 0]
        elif self.is_channels_first:
            image = np.moveaxis(image, 2, 0)[: self.first.shape[0]]
        else:
            image = image[..., : self.first.shape[2]]
        if self.dtype_name in WHITE:
            image = np.rint(image * WHITE[self.dtype_name]).astype(self.dtype_name)
        if is_tensor(self.first):
            return self.first.new_tensor(image.copy())  # the copy has no negative strides, which PyTorch refuses
        return np.ascontiguousarray(image, self.first.dtype)

    def collect(self, images: list[Any]) -> Any:
        """Return results of `from_rgb` in a container like that of the frames. The list may be emptied."""
        if not _is_array(self.frames) or self.frames.ndim == 1:
            return tuple(images) if isinstance(self.frames, tuple) else images
        shape = (len(images), *images[0].shape)
        stacked = self.first.new_empty(shape) if is_tensor(self.first) else np.empty(shape, self.first.dtype)
        for index in reversed(range(len(images))):
            stacked[index] = images.pop()  # frees each frame, where `stack` would hold the video twice
        return stacked


def check_frames(frames: Any, name: str, *, is_bgr: bool = False) -> FrameArrays:
    """Check a sequence and its first frame; the others are checked when they are read. Raises ReadError."""
    is_sequence = isinstance(frames, Collection) and not isinstance(frames, str | bytes | Mapping)
    if not is_sequence or getattr(frames, "ndim", None) == 0:
        raise ReadError(f"{name} is {describe_array(frames)}: give a list, NumPy array or PyTorch tensor of frames")
    if len(frames) == 0:
        raise ReadError(f"{name} is empty: give at least one frame")
    first = next(iter(frames))
    found = f"{name}[0] is {describe_array(first)}"
    if not _is_array(first):
        raise ReadError(f"{found}: each frame must be a NumPy array or a PyTorch tensor")
    arrays = FrameArrays(frames, first, name, is_bgr)
    has_layout = first.ndim == 2 or (first.ndim == 3 and (first.shape[0] in (1, 3) or first.shape[2] in (1, 3)))
    if not has_layout or min(arrays.size) < SIDE_MIN_PX:
        raise ReadError(
            f"{found}: time must be the first axis, and each frame (h, w), (h, w, c) or (c, h, w), "
            f"with 1 or 3 channels and at least {SIDE_MIN_PX} px per side"
        )
    if arrays.dtype_name not in WHITE and "float" not in arrays.dtype_name:
        raise ReadError(f"{found}: convert the frames to uint8, uint16, or floats from 0 to 1")
    check_size(*arrays.size, name)
    return arrays


def check_fps(fps: Any) -> float:
    """Return a frame rate as a float. Raises ReadError unless it is a number that a video file can state."""
    if not isinstance(fps, Real) or not FPS_MIN <= float(fps) <= FPS_MAX:
        raise ReadError(f"fps must be a number from {FPS_MIN} to {FPS_MAX}, not {fps!r:.40}")
    return float(fps)


def write_video(
    target: Path,
    images: Iterable[NDArray[Any]],
    pix_fmt: str,
    time_base: Fraction,
    pts: Sequence[int],
    *,
    container: str,
) -> None:
    """Write an uncompressed video into a temporary folder. Raises WriteError if the disk is full.

    Args:
        target: The new file.
        images: The samples of each frame, as (planes, h, w) or (h, w).
        pix_fmt: FFmpeg's name of their pixel format.
        time_base: The unit of `pts`, in seconds.
        pts: The timestamp of each frame.
        container: "avi", which states the length of the video, or "nut", which takes any format and timestamps.
    """
    try:
        with av.open(str(target), "w", format=container) as output:
            stream: Any = None
            for image, frame_pts in zip(images, pts, strict=True):
                if stream is None:
                    rate = 1 / (time_base * median_low(np.diff(pts).tolist() or [1]))
                    stream = output.add_stream("rawvideo", rate)
                    stream.codec_context.height, stream.codec_context.width = image.shape[-2:]
                    stream.codec_context.pix_fmt, stream.time_base = pix_fmt, time_base
                packet = av.Packet(image.tobytes())
                packet.stream, packet.time_base, packet.is_keyframe = stream, time_base, True
                packet.pts = packet.dts = frame_pts
                output.mux(packet)
    except (OSError, av.FFmpegError) as error:
        raise WriteError(
            f"{target}: the temporary copy of the frames cannot be written ({reason(error)}); "
            "set TMPDIR to a folder with more free space"
        ) from error


def _is_array(value: object) -> bool:
    return isinstance(value, np.ndarray) or is_tensor(value)


def describe_array(value: Any) -> str:
    """Return the dtype and shape of an array or tensor, or the type of any other value, for a message."""
    return f"{value.dtype} of shape {tuple(value.shape)}" if _is_array(value) else f"of type {type(value).__name__}"


def _check_range(image: NDArray[np.float32], where: str) -> None:
    """Raise ReadError if a float frame is not on the scale from 0 to 1."""
    lowest, highest = float(image.min()), float(image.max())
    if not np.isfinite([lowest, highest]).all():
        raise ReadError(f"{where} contains NaN or infinity: replace those values")
    if lowest < -FLOAT_OVERSHOOT_MAX or highest > 1 + FLOAT_OVERSHOOT_MAX:
        raise ReadError(
            f"{where} has values from {lowest:.3g} to {highest:.3g}, but float frames must be from 0 to 1: "
            "divide them by 255, or undo their normalisation"
        )

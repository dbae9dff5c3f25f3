"""Recognise ambisonic audio, and rotate a first-order sound field with the image.

MP4 marks it with the SA3D box of Google's Spatial Audio RFC, and Opus with channel mapping family 2 (RFC 8486). Both
mean AmbiX: the channels W, Y, Z and X, of which the last three are a vector that points left, up and forward.
"""

import struct
from dataclasses import dataclass
from math import isqrt
from pathlib import Path
from typing import Any

import numpy as np

from stabilize.core import Float, Float32
from stabilize.runtime.interpolation import interpolate_columns
from stabilize.video.metadata.quicktime import read_audio_box

FIRST_ORDER_CHANNELS = 4
SA3D = b"SA3D"
_SA3D_HEAD = struct.Struct(">BBIBBI")  # version, type, order, channel ordering, normalisation, channels
_HEAD_LOCKED = 0x80  # a flag in the type: two stereo channels follow the sound field
_AXIS_SIGNS = np.array([-1, -1, 1])  # from Y, Z and X to the camera's axes: right, down and forward


@dataclass(frozen=True, slots=True)
class Ambisonics:
    """The format of an ambisonic track."""

    order: int
    channel_map: tuple[int, ...]
    """The channel map of the SA3D box; consecutive numbers if the channels are in their standard order."""
    is_in_bitstream: bool = False
    """Whether the codec states the format, so that a copy keeps it in any container."""

    @property
    def can_rotate(self) -> bool:
        """Whether it is of the first order, with its channels in the standard order and no others."""
        return self.order == 1 and self.channel_map == tuple(range(FIRST_ORDER_CHANNELS))

    @property
    def sa3d(self) -> bytes:
        """The body of its SA3D box."""
        channels = len(self.channel_map)
        kind = _HEAD_LOCKED if channels > (self.order + 1) ** 2 else 0
        return _SA3D_HEAD.pack(0, kind, self.order, 0, 0, channels) + struct.pack(f">{channels}I", *self.channel_map)


def find_ambisonics(stream: Any, path: Path) -> Ambisonics | None:
    """Return the format that the file at `path` states for one of its audio streams, or None."""
    layout, container = stream.codec_context.layout, stream.container
    channels = layout.nb_channels
    if channels < FIRST_ORDER_CHANNELS:
        return None
    order = isqrt(channels) - 1
    if stream.codec_context.codec.canonical_name == "opus" and layout.name.startswith("ambisonic"):
        return Ambisonics(order, tuple(range(channels)), is_in_bitstream=True)
    # FFmpeg reads this box too, but its AAC decoder then replaces the layout.
    box = read_audio_box(path, audio_number(stream), SA3D) if "mp4" in container.format.name else b""
    known_heads = tuple(_SA3D_HEAD.pack(0, kind, order, 0, 0, channels) for kind in (0, _HEAD_LOCKED))
    if not box.startswith(known_heads) or len(box) < _SA3D_HEAD.size + 4 * channels:
        return None
    return Ambisonics(order, struct.unpack_from(f">{channels}I", box, _SA3D_HEAD.size))


def audio_number(stream: Any) -> int:
    """Return how many audio streams precede a stream in its container."""
    return sum(other.index < stream.index for other in stream.container.streams.audio)


@dataclass(frozen=True, slots=True, eq=False)
class SceneRotation:
    """How n frames of a sphere are rotated."""

    time_s: Float
    """(n,) their timestamps in the input."""
    R_source_output: Float
    """(n, 3, 3) in the axes of `geometry.sphere`."""

    def rotate_audio(self, samples: Float32, time_s: Float) -> Float32:
        """Rotate AmbiX samples (4, m) at increasing times (m,). The gains are linear between frames, without clicks."""
        first, last = np.searchsorted(self.time_s, time_s[[0, -1]])
        frames = slice(max(first - 1, 0), last + 1)
        entries = self.R_source_output[frames].reshape(-1, 9)
        gains = interpolate_columns(time_s, self.time_s[frames], entries, axis=0).reshape(3, 3, -1)
        in_source = _AXIS_SIGNS[:, None] * samples[1:]
        in_output = np.einsum("som,sm->om", gains, in_source)
        return np.vstack([samples[:1], _AXIS_SIGNS[:, None] * in_output], dtype=np.float32)

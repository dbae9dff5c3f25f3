"""Expose the planes of an av.VideoFrame as NumPy arrays, and convert pixel formats."""

import math
from dataclasses import replace
from typing import Any

import av
import numpy as np
from av.video.reformatter import Interpolation

from stabilize.video.frame import Frame, PixelLayout, Plane
from stabilize.video.pixel_formats import LAYOUTS, native_layout

BT709 = 1  # AVColorSpace
# Without these flags, swscale converts subsampled YUV to 8-bit RGB by tables that truncate: up to 3 levels too dark.
_EXACT_RGB = Interpolation.ACCURATE_RND | Interpolation.FULL_CHR_H_INT


def frame_layout(frame: Any) -> PixelLayout:
    """Return the layout in which an av.VideoFrame is processed: its own if supported, else the nearest."""
    if (layout := LAYOUTS.get(frame.format.name)) is not None:  # spares PyAV's description of the components
        return layout
    components = frame.format.components
    bits, alpha = max((c.bits for c in components), default=8), any(c.is_alpha for c in components)
    return native_layout(frame.format.name, bits, alpha)


def plane_views(frame: Any, layout: PixelLayout) -> tuple[Plane, ...]:
    """Return the planes of an av.VideoFrame as writable views. They keep its memory alive; rows may be padded."""
    shapes = layout.plane_shapes(frame.width, frame.height)
    return tuple(_plane_view(plane, layout, shape) for plane, shape in zip(frame.planes, shapes, strict=True))


def _plane_view(plane: Any, layout: PixelLayout, shape: tuple[int, ...]) -> Plane:
    rows = np.frombuffer(plane, layout.dtype).reshape(shape[0], -1)
    if plane.line_size < 0:
        rows = rows[::-1]
    return rows[:, : math.prod(shape[1:])].reshape(shape)


def new_frame(layout: PixelLayout, width: int, height: int, pts: int, duration: int = 0) -> Frame:
    """Return an empty frame with writable planes. The encoder reads the same memory, so nothing is copied."""
    buffer = av.VideoFrame(width, height, layout.name)
    return Frame(pts, layout, plane_views(buffer, layout), duration, buffer)


def convert_decoded(frame: Any, width: int, height: int, layout: PixelLayout) -> Any:
    """Convert a decoded av.VideoFrame to a size and layout. RGB becomes BT.709 YUV of limited range."""
    from_rgb = frame.format.is_rgb
    target = {"dst_colorspace": "ITU709", "dst_color_range": "MPEG"} if from_rgb else {}
    converted = frame.reformat(width, height, layout.name, interpolation="BICUBIC", threads=1, **target)
    if from_rgb:
        converted.colorspace = BT709
    return converted


def crop_frame(frame: Frame, size: tuple[int, int]) -> Frame:
    """Return the top left part of a frame, `size` is (width, height)."""
    return frame.region(slice(0, size[1]), slice(0, size[0]))


def convert_for_encoder(frame: Frame, pix_fmt: str, full_range: bool, target_full_range: bool) -> Any:
    """Return the frame as an av.VideoFrame in `pix_fmt`, without a copy if its own buffer can be used."""
    layout = LAYOUTS[pix_fmt]
    same_range = full_range == target_full_range
    if frame.layout == layout and same_range:
        return _buffer_of(frame)
    if len(frame.planes) == 1:
        return _with_neutral_chroma(frame, layout, full_range, target_full_range)
    if frame.layout.name.replace("yuvj", "yuv") == pix_fmt and same_range:
        return _new_buffer(frame.planes, layout, frame.size)
    ranges = ["JPEG" if full else "MPEG" for full in (full_range, target_full_range)]
    return _buffer_of(frame).reformat(
        format=pix_fmt, interpolation="BICUBIC", threads=1, src_color_range=ranges[0], dst_color_range=ranges[1]
    )


def in_layout(frame: Frame, layout: PixelLayout, is_full_range: bool) -> Frame:
    """Return a frame in another pixel format, with the same matrix and range."""
    if replace(frame.layout, name=layout.name) == layout and layout.planes[-1].channels == 1:
        return replace(frame, layout=layout)
    buffer = convert_for_encoder(frame, layout.name, is_full_range, is_full_range)
    return Frame(frame.pts, layout, plane_views(buffer, layout), frame.duration, buffer)


def _with_neutral_chroma(frame: Frame, layout: PixelLayout, full_range: bool, target_full_range: bool) -> Any:
    """Add neutral chroma to a gray frame. Done here because swscale always treats gray as full range."""
    bits = frame.layout.bits
    luma = frame.planes[0]
    if full_range != target_full_range:
        (black, white), (to_black, to_white) = (
            _black_and_white(bits, full_range),
            _black_and_white(bits, target_full_range),
        )
        scaled = (luma.astype(np.float32) - black) * ((to_white - to_black) / (white - black)) + to_black
        luma = np.clip(np.rint(scaled), 0, (1 << bits) - 1).astype(luma.dtype)
    shift = layout.bits - bits
    luma = luma.astype(layout.dtype) << shift if shift >= 0 else luma >> -shift
    return _new_buffer([luma << layout.lsb_shift, *(layout.neutral for _ in layout.planes[1:])], layout, frame.size)


def _black_and_white(bits: int, full_range: bool) -> tuple[int, int]:
    return (0, (1 << bits) - 1) if full_range else (16 << bits - 8, 235 << bits - 8)


def _buffer_of(frame: Frame) -> Any:
    """Return the av.VideoFrame behind a frame if the frame's planes are views of it, else a copy of them."""
    buffer = frame.buffer
    if buffer is not None and buffer.format.name == frame.layout.name and (buffer.width, buffer.height) == frame.size:
        pairs = zip(frame.planes, buffer.planes, strict=True)
        if all(view.ctypes.data == plane.buffer_ptr for view, plane in pairs):
            return buffer
    return _new_buffer(frame.planes, frame.layout, frame.size)


def _new_buffer(planes: Any, layout: PixelLayout, size: tuple[int, int]) -> Any:
    copy = new_frame(layout, *size, 0)
    for target, plane in zip(copy.planes, planes, strict=True):
        np.copyto(target, plane, casting="unsafe")
    return copy.buffer


def frame_to_ndarray(frame: Frame, pix_fmt: str, matrix: int, colour_range: int) -> Any:
    """Convert a frame to an array in one of FFmpeg's packed formats, using the given colour matrix and range."""
    # swscale follows the chroma siting of a decoder's buffer, which PyAV cannot give to a rendered frame. With a copy,
    # the result depends on the pixels alone.
    buffer = _new_buffer(frame.planes, frame.layout, frame.size)
    buffer.colorspace, buffer.color_range = matrix, colour_range
    return to_packed(buffer, pix_fmt)


def to_packed(frame: Any, pix_fmt: str, size: tuple[int, int] | None = None) -> Any:
    """Convert an av.VideoFrame to an array in a packed format, resized to `size` (width, height) by area averaging."""
    is_deep = av.VideoFormat(pix_fmt).components[0].bits > 8
    # With full chroma interpolation, swscale corrupts 4:2:0 in 16-bit RGB, for which it uses no tables anyway.
    rounding = Interpolation.ACCURATE_RND if is_deep else _EXACT_RGB
    kernel = Interpolation.BILINEAR if size is None else Interpolation.AREA
    return frame.reformat(*(size or (None, None)), pix_fmt, interpolation=kernel | rounding).to_ndarray()

"""Decode a video to native planes without a copy, or to small gray or RGB images of the same frames."""

from functools import partial
from typing import Any

import cv2
import numpy as np

from stabilize.core import UInt8
from stabilize.core.geometry import NO_BARS, Bars
from stabilize.video.buffers import convert_decoded, frame_layout, plane_views, to_packed
from stabilize.video.decode.downscale import downscale_plane
from stabilize.video.decode.frame_reader import FrameFormat, FrameReader, Source
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.frame import Frame, PixelLayout, Plane
from stabilize.video.metadata.captions import frame_captions
from stabilize.video.metadata.side_data import UNREADABLE_SIDE_DATA_CODECS
from stabilize.video.probe import MediaInfo
from stabilize.video.span import WHOLE, Span

USED_PERCENTILES = 0.1, 99.9  # without hot and dead pixels


def _to_frame(pts: int, frame: Any, form: FrameFormat | None, reads_captions: bool) -> Frame:
    captions = frame_captions(frame) if reads_captions else b""
    if form is not None and form != (frame.width, frame.height, frame_layout(frame)):
        duration, frame = frame.duration, convert_decoded(frame, *form)
        frame.duration = duration
    layout = frame_layout(frame)
    planes = plane_views(frame, layout)
    for plane in planes:
        plane.flags.writeable = False
    return Frame(pts, layout, planes, frame.duration or 0, frame, captions=captions)


def read_frames(source: Source, span: Span = WHOLE, form: FrameFormat | None = None) -> FrameReader[Frame]:
    """Read frames in native planes (read-only views), with strictly increasing pts and one size and layout.

    `form` is another (width, height, layout) that they are to have. The frames of a span are the same as in a full
    read. Closed captions are read only from a source that has been probed. Raises `InputError`.
    """
    info = source.info if isinstance(source, OpenInput) else source
    reads_captions = isinstance(info, MediaInfo) and info.video.codec not in UNREADABLE_SIDE_DATA_CODECS
    return FrameReader(source, partial(_to_frame, form=form, reads_captions=reads_captions), {}, span)


def read_luma(source: Source, size: tuple[int, int], span: Span = WHOLE) -> FrameReader[tuple[int, UInt8]]:
    """Read (pts, gray (h, w) uint8) of the same frames, resized to `size` (width, height) in px by area averaging.

    Only the active area is read. Limited range is not expanded. Raises `InputError`.
    """
    bars = _bars_of(source)

    def reduce(pts: int, frame: Any) -> tuple[int, UInt8]:
        layout = frame_layout(frame)
        luma = plane_views(frame, layout)[0][bars.slices((frame.width, frame.height))]
        return pts, gray_for_tracking(luma, layout, size)

    # No deblocking of B-frames without dependents: no loss of accuracy at a third of the size, saves 5 to 10 % of
    # decoding time.
    return FrameReader(source, reduce, {"skip_loop_filter": "noref"}, span)


def read_rgb(source: Source, size: tuple[int, int], span: Span = WHOLE) -> FrameReader[tuple[int, UInt8]]:
    """Read (pts, RGB (h, w, 3) uint8) of the active area, resized to `size` (width, height) in px by area averaging."""
    bars = _bars_of(source)

    def reduce(pts: int, frame: Any) -> tuple[int, UInt8]:
        is_deep = frame_layout(frame).bits == 16
        if not (is_deep or bars):
            return pts, to_packed(frame, "rgb24", size)
        # Cropped before it is scaled, so that no black is mixed in.
        area = to_packed(frame, "rgb48le" if is_deep else "rgb24")[bars.slices((frame.width, frame.height))]
        small = cv2.resize(area, size, interpolation=cv2.INTER_AREA)
        return pts, _used_range_to_8_bits(small) if is_deep else np.asarray(small, np.uint8)

    return FrameReader(source, reduce, {"skip_loop_filter": "noref"}, span)


def _bars_of(source: Source) -> Bars:
    info = source.info if isinstance(source, OpenInput) else source
    return (info.video.bars if isinstance(info, MediaInfo) else None) or NO_BARS


def to_gray8(luma: Plane, layout: PixelLayout, size: tuple[int, int]) -> UInt8:
    """Return a luma plane resized to `size` (width, height) in px and reduced to 8 bits; always a new array."""
    reduced = downscale_plane(luma, size)
    shift = layout.bits + layout.lsb_shift - 8
    if shift:
        reduced = np.minimum((reduced.astype(np.uint32) + (1 << shift >> 1)) >> shift, 255)
    return reduced.astype(np.uint8, copy=False)


def gray_for_tracking(luma: Plane, layout: PixelLayout, size: tuple[int, int]) -> UInt8:
    """Like `to_gray8`, but a dim 16-bit image is amplified, so its levels do not tell what is black."""
    return _used_range_to_8_bits(downscale_plane(luma, size)) if layout.bits == 16 else to_gray8(luma, layout, size)


def _used_range_to_8_bits(image: Plane) -> UInt8:
    """Map twice the range of values that a 16-bit image uses to 8 bits, or the whole range if it uses half of that.

    Scientific and thermal cameras often fill only a few hundred of the 65,536 levels.
    """
    low, high = np.percentile(image[::4, ::4], USED_PERCENTILES)
    window = np.clip(2 * (high - low), 1 << 8, 1 << 16)
    black = np.clip((low + high - window) / 2, 0, (1 << 16) - window)
    return np.asarray(np.rint((image - np.float32(black)) * np.float32(256 / window)).clip(0, 255), np.uint8)

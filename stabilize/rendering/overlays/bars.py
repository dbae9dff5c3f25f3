"""Render inside black bars: composers see only the active area, and the bars are copied from the input.

Copying keeps subtitles and logos in the bars. Frames are cropped before they are scaled, so no black reaches the area.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import StablePath
from stabilize.core.geometry import NO_BARS, Bars, FrameGeometry
from stabilize.notes import rendering as rendering_notes
from stabilize.notes.note import Note
from stabilize.rendering.compose import Composer
from stabilize.rendering.frames.matching import FrameMatcher, SourceFrame
from stabilize.rendering.frames.window import Window
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import Warp
from stabilize.rendering.warp.size import resize_frame
from stabilize.video.decode.active_area import active_part, align_bars
from stabilize.video.decode.bar_detection import BLACK_MAX
from stabilize.video.frame import Frame, PixelLayout

type Size = tuple[int, int]  # (width, height) in px
WIDE_BAR_PX, LIT_FRACTION = 16, 0.6  # a narrower bar may be mostly rim, and subtitles cover less of one

TEXT_LEVEL_MIN, TEXT_PX_MIN = 128, 3  # ringing at the edge of a bar stays far darker


@dataclass(frozen=True, slots=True)
class BarLayout:
    """Where the active area is in the input and in the output."""

    input_bars: Bars
    """The bars around the area in a decoded frame."""
    area_size: Size
    """The size to which the area is scaled before it is warped."""
    output_bars: Bars
    """The bars around the area in an output frame; empty if they are removed."""

    def area(self, frame: Frame) -> Frame:
        """Return the active area of a decoded frame, scaled."""
        return resize_frame(active_part(frame, self.input_bars), self.area_size)

    def surround(self, whole: Frame, out: Frame) -> None:
        """Fill the bars of an output frame whose active area is complete, from the decoded frame."""
        bars = self.output_bars
        if not bars:
            return
        rows, cols = bars.slices(out.size)
        for source, plane, layout in zip(
            resize_frame(whole, out.size).planes, out.planes, out.layout.planes, strict=True
        ):
            left, start_x, stop_x, right = _limits(cols, bars.rim[0::2], out.size[0], layout.width_shift)
            top, start_y, stop_y, bottom = _limits(rows, bars.rim[1::2], out.size[1], layout.height_shift)
            for bar in (np.s_[:top], np.s_[bottom:], np.s_[top:bottom, :left], np.s_[top:bottom, right:]):
                plane[bar] = source[bar]
            # The input's rim would still shake, so the outermost stabilised pixels are repeated over it.
            inner = plane[start_y:stop_y]
            inner[:, left:start_x], inner[:, stop_x:right] = inner[:, start_x, None], inner[:, stop_x - 1, None]
            inner = plane[:, left:right]
            inner[top:start_y], inner[stop_y:bottom] = inner[start_y], inner[stop_y - 1]


class ActiveAreas:
    """Iterates over the active areas of frames, each with its whole frame; `warnings` is up to date at every step.

    Detection sees only a sample of the frames, so this notes when the image spreads into bars that were black.
    """

    def __init__(self, decoded: FrameMatcher, framing: BarLayout, pins_overlays: bool = False) -> None:
        self._decoded, self._framing, self._pins_overlays = decoded, framing, pins_overlays
        self._splits_text = False
        self._was_black = False
        self._lit_s: list[float] = []  # the first and the last time

    def __iter__(self) -> Iterator[SourceFrame]:
        for source in self._decoded:
            if not _is_lit(source.frame, self._framing.input_bars):
                self._was_black = True
                self._splits_text = self._splits_text or _is_crossed(source.frame, self._framing.input_bars)
            elif self._was_black:
                self._lit_s[1:] = [source.time_s]
            yield replace(source, frame=self._framing.area(source.frame), whole=source.frame)

    @property
    def warnings(self) -> tuple[Note, ...]:
        warnings = list(self._decoded.warnings)
        if self._splits_text and not self._pins_overlays:
            warnings.append(rendering_notes.text_split_by_bar())
        if self._lit_s:
            warnings.append(rendering_notes.image_in_bars(self._lit_s[0], self._lit_s[-1]))
        return tuple(warnings)


def _is_lit(frame: Frame, bars: Bars) -> bool:
    """Return whether most of a wide bar is brighter than black."""
    luma, (rows, cols) = frame.planes[0], bars.slices(frame.size)
    parts = luma[: rows.start], luma[rows.stop :], luma[:, : cols.start], luma[:, cols.stop :]
    black = BLACK_MAX * frame.layout.max_value / 255
    wide = (part[::WIDE_BAR_PX, ::WIDE_BAR_PX] for part in parts if min(part.shape) >= WIDE_BAR_PX)
    return any(np.count_nonzero(part > black) > LIT_FRACTION * part.size for part in wide)


def _is_crossed(frame: Frame, bars: Bars) -> bool:
    """Return whether something bright, such as text, lies on the innermost line of a wide bar."""
    luma, (rows, cols), (left, top, right, bottom) = frame.planes[0], bars.slices(frame.size), bars.rim
    parts = (
        luma[: rows.start - top][::-1],
        luma[rows.stop + bottom :],
        luma.T[: cols.start - left][::-1],
        luma.T[cols.stop + right :],
    )
    bright = TEXT_LEVEL_MIN * frame.layout.max_value / 255
    return any(np.count_nonzero(part[0] > bright) >= TEXT_PX_MIN for part in parts if len(part) >= WIDE_BAR_PX)


def _limits(area: slice, rim: tuple[int, ...], length: int, shift: int) -> tuple[int, int, int, int]:
    """Return where the rim begins, the area begins, the area ends and the rim ends, in samples of a plane."""
    stop = -(-area.stop >> shift)
    end = min(area.stop + rim[1], length) >> shift
    return -(-(area.start - rim[0]) >> shift), area.start >> shift, stop, max(end, stop)


def bar_layout(geometry: FrameGeometry, layout: PixelLayout, size: Size, keeps_bars: bool) -> BarLayout:
    """Return the layout for frames that are scaled to `size`: whole frames if the bars are kept, else their area."""
    bars = scaled_bars(geometry, size, layout) if keeps_bars else NO_BARS
    return BarLayout(geometry.bars, bars.inner_size(size), bars)


def scaled_bars(geometry: FrameGeometry, size: Size, layout: PixelLayout) -> Bars:
    """Return the bars of the whole frame when it is scaled to `size`."""
    whole, bars = geometry.whole, geometry.bars
    if size == (whole.width, whole.height):
        return bars
    factors = (size[0] / whole.width, size[1] / whole.height) * 2
    if bars.has_black:
        left, top, right, bottom = (
            int((side - rim) * factor + 0.5) for side, rim, factor in zip(bars.sides, bars.rim, factors, strict=True)
        )
        scaled = align_bars(Bars((left, top, right, bottom)), size, layout)
    else:  # without its rim, the area would be stretched
        left, top, right, bottom = (2 * round(rim * factor / 2) for rim, factor in zip(bars.rim, factors, strict=True))
        scaled = align_bars(Bars((left, top, right, bottom), (left, top, right, bottom)), size, layout)
    return scaled if min(scaled.inner_size(size)) > 0 else NO_BARS


def inside_bars(composer: Composer, framing: BarLayout) -> Composer:
    """Return a composer of whole frames from one of the active area. Its sources are those of `ActiveAreas`."""

    def fill(window: Window, slot: Slot, path: StablePath, out: Frame, warp: Warp) -> None:
        assert window.centre.whole is not None
        composer.fill(window, slot, path, active_part(out, framing.output_bars), warp)
        framing.surround(window.centre.whole, out)

    return replace(composer, fill=fill) if framing.output_bars else composer


def padded_mask(mask: Frame, bars: Bars, level: int) -> Frame:
    """Return the mask of a whole frame from that of its active area, with `level` in the bars."""
    if not bars:
        return mask
    return replace(mask, planes=(np.pad(mask.planes[0], (bars.sides[1::2], bars.sides[0::2]), constant_values=level),))

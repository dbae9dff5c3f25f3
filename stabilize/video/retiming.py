"""Describe a video on the clock of an output with another speed or frame rate."""

from dataclasses import replace
from fractions import Fraction
from math import ceil, gcd

from stabilize.settings import RenderConfig
from stabilize.video.encode.limits import check_frame_ratio
from stabilize.video.image_sequence import exact_rate
from stabilize.video.probe import MediaInfo
from stabilize.video.span import Span
from stabilize.video.speed import Time, build_time_map

TICKS_MIN = 100  # per frame interval at a variable frame rate


def retimed(info: MediaInfo, config: RenderConfig) -> MediaInfo:
    """Return `info` as if the video had been recorded at the speed and frame rate of the output.

    All times of frames at the new rate are multiples of its time base exactly; those of the input are, where the speed
    does not change. Raises UsageError for settings that contradict each other, or make too many frames.
    """
    if not config.has_own_times:
        return info
    video, pace = info.video, build_time_map(config, info.origin_s)
    rate = video.average_rate if config.fps is None else exact_rate(config.fps)
    unit = _common_unit(video.time_base * pace.keys[0][1], 1 / rate)
    if config.variable_rate:
        unit /= ceil(TICKS_MIN * unit * rate)

    def on_clock(time: int) -> int:
        return ceil(pace.shown(time * video.time_base) / unit)

    def lasting(length_s: Fraction) -> Time:
        return pace.shown(info.origin_s + length_s) - pace.shown(info.origin_s)

    start, stop = (None if end is None else on_clock(end) for end in (info.span.start, info.span.stop))
    shown = replace(
        video,
        time_base=unit,
        average_rate=rate,
        variable_rate=config.variable_rate,
        frames=round(lasting(video.frames / video.average_rate) * rate),
        start_s=float(pace.shown(Fraction(video.start_s))),
    )
    output = replace(
        info,
        video=shown,
        span=Span(start, stop),
        origin=on_clock(info.origin),
        duration_s=float(lasting(Fraction(info.duration_s))),
        pace=pace,
        pitch=config.pitch,
    )
    check_frame_ratio(info, output)
    return output


def _common_unit(first: Fraction, second: Fraction) -> Fraction:
    """Return the greatest common divisor of two durations."""
    ticks = gcd(first.numerator * second.denominator, second.numerator * first.denominator)
    return Fraction(ticks, first.denominator * second.denominator)

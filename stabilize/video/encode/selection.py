"""Resolve `encode.encoder`: try hardware encoders on a few frames of the real size and format, and choose one.

FFmpeg lists encoders and formats that the installed device may lack. The codec and the pixel format are those that
software would use, so that `--encoder auto` writes the same kind of file on every machine.
"""

import io
import sys
from dataclasses import replace
from fractions import Fraction
from typing import Any

import av

from stabilize.errors import OutputError, UsageError
from stabilize.notes import output as output_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note
from stabilize.settings import EncodeConfig
from stabilize.video.buffers import frame_layout, new_frame
from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.encoder import FrameEncoder
from stabilize.video.encode.hardware import FAMILIES, to_hardware
from stabilize.video.encode.output_plan import OutputPlan
from stabilize.video.encode.streams import open_output
from stabilize.video.ffmpeg_log import DeviceError, device_errors
from stabilize.video.metadata.colour import FULL_RANGE
from stabilize.video.metadata.side_data import frame_side_data, parse_hdr
from stabilize.video.pixel_formats import LAYOUTS, can_hold, planar_format

_TRIAL_FRAMES = 4
# A run plans its output several times, and `auto` must come to the same result each time. A text: why a trial failed.
_TRIALS: dict[str, Encoding | str] = {}


def software_settings(config: EncodeConfig) -> EncodeConfig:
    """Return the settings of the software encoding, which a hardware encoder has to match and `auto` falls back to."""
    if config.encoder == "software":
        return config
    return replace(
        config,
        encoder="software",
        codec=config.named_codec,
        preset=config.preset if config.encoder == "auto" else None,
        pix_fmt=config.pix_fmt and planar_format(config.pix_fmt),
    )


def select_encoder(software: OutputPlan, config: EncodeConfig) -> tuple[Encoding, tuple[Note, ...]]:
    """Return the encoding that `config.encoder` asks for, and why `auto` has passed over each hardware encoder.

    For a named encoder, raises UsageError if the settings or the video do not fit it, and OutputError if it fails.
    """
    encoding, codec = software.encoding, software.encoding.encoder.codec
    if config.encoder == "software":
        return encoding, ()
    rate_hz = float(software.info.video.average_rate)
    if config.encoder != "auto":
        wanted = to_hardware(encoding, config.encoder.rpartition("_")[2], config.preset, rate_hz)
        if wanted.encoder.library not in av.codecs_available:
            where = "exists only on macOS" if _needs_macos(wanted) else "is not in this build of PyAV"
            raise OutputError(
                Message(
                    f"{wanted.encoder.library} {where}; use ",
                    Option("--encoder", "auto"),
                    ", or remove ",
                    Option("--encoder"),
                )
            )
        try:
            return _tried(replace(software, encoding=wanted), remember_failure=False), ()
        except DeviceError as error:
            raise OutputError(
                Message(
                    f"{_description(wanted)} ({error}); check the device and its driver, or use ",
                    Option("--encoder", "auto"),
                )
            ) from error
    reasons = []
    for family in (name for name in FAMILIES if f"{codec}_{name}" in av.codecs_available):
        try:
            wanted = to_hardware(encoding, family, config.preset, rate_hz)
            found = _tried(replace(software, encoding=wanted), remember_failure=True)
        except UsageError as error:
            reasons.append(output_notes.encoder_passed_over(str(error).partition("; ")[0]))
        except DeviceError as error:
            reasons.append(output_notes.encoder_passed_over(f"{_description(wanted)} ({error})"))
        else:
            note = output_notes.encoded_in_hardware(found.encoder.library)
            return replace(found, notes=(*found.notes, note)), tuple(reasons)
    note = output_notes.no_usable_hardware_encoder() if reasons else output_notes.no_hardware_encoder(codec)
    return replace(encoding, notes=(*encoding.notes, note)), tuple(reasons)


def forget_trials() -> None:
    """Try the hardware encoders anew for the next video: one that failed may only have been busy."""
    _TRIALS.clear()


def _needs_macos(encoding: Encoding) -> bool:
    return encoding.encoder.library.endswith("_videotoolbox") and sys.platform != "darwin"


def _description(failed: Encoding) -> str:
    return "{} cannot encode {}x{} {} on this machine".format(failed.encoder.library, *failed.size, failed.pix_fmt)


def _tried(plan: OutputPlan, *, remember_failure: bool) -> Encoding:
    """Return the plan's encoding with what its trial has shown. Raises DeviceError."""
    video = plan.info.video
    facts = video.layout, video.colour, video.hdr, video.sample_aspect_ratio, video.average_rate, video.time_base
    key = repr((plan.encoding, plan.container.muxer, facts, remember_failure))
    if key not in _TRIALS:
        try:
            _TRIALS[key] = _trial(plan)
        except DeviceError as error:
            if not remember_failure:
                raise
            _TRIALS[key] = str(error)
    result = _TRIALS[key]
    if isinstance(result, str):
        raise DeviceError(result)
    return result


def _trial(plan: OutputPlan) -> Encoding:
    """Write a few frames to memory and decode them: drivers may pad frames, reduce their depth or drop tags."""
    file = io.BytesIO()
    with device_errors():
        extradata = _write_frames(file, plan)
        file.seek(0)
        with av.open(file, "r", format=plan.container.muxer) as container:
            if not container.streams.video:
                raise DeviceError("it wrote no video")
            stream = container.streams.video[0]
            frames, stated = list(container.decode(stream)), stream.sample_aspect_ratio
            aspect = Fraction(stated.numerator, stated.denominator) if stated else Fraction(1)
    _check_frames(frames, plan.encoding)
    encoder = replace(plan.encoding.encoder, tags=_kept_tags(frames[0], aspect, plan))
    return replace(plan.encoding, encoder=encoder, extradata=extradata)


def _write_frames(file: io.BytesIO, plan: OutputPlan) -> bytes:
    """Write gray frames as a run would, and return the codec configuration."""
    video = plan.info.video
    step = max(1, round(1 / (video.average_rate * video.time_base)))
    with open_output(file, plan.info, plan.container) as output:
        encoder = FrameEncoder(output, plan)
        extradata = encoder.extradata
        for number in range(_TRIAL_FRAMES):
            frame = new_frame(video.layout, *plan.size, plan.info.origin + number * step, step)
            for plane in frame.planes:
                plane[:] = video.layout.neutral
            output.mux(encoder.encode(frame))
        output.mux(encoder.finish())
    return extradata


def _check_frames(frames: list[Any], encoding: Encoding) -> None:
    if len(frames) != _TRIAL_FRAMES:
        raise DeviceError(f"it wrote {len(frames)} of {_TRIAL_FRAMES} frames")
    first = frames[0]
    if (first.width, first.height) != encoding.size:
        raise DeviceError(f"it changes the size to {first.width}x{first.height}")
    if not can_hold(frame_layout(first), LAYOUTS[encoding.pix_fmt]):
        raise DeviceError(f"it reduces the frames to {first.format.name}")
    if (first.color_range == FULL_RANGE) != encoding.full_range:
        raise DeviceError("it signals the wrong colour range")


def _kept_tags(frame: Any, aspect: Fraction, plan: OutputPlan) -> frozenset[str]:
    """Return the `Encoder.tags` whose values have come back, so that the loss of any other is reported."""
    video, colour = plan.info.video, plan.info.video.colour
    is_kept = {
        "colour": (frame.color_primaries, frame.color_trc) == (colour.primaries, colour.transfer),
        "matrix": frame.colorspace == colour.matrix,
        "range": True,
        "aspect": aspect == video.sample_aspect_ratio,
        "hdr": parse_hdr(frame_side_data(frame)) is not None,
    }
    return frozenset(tag for tag, kept in is_kept.items() if kept)

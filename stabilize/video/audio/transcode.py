"""Re-encode audio that is retimed, spliced or rotated, or that a container cannot hold in its codec or in sync."""

import math
from collections.abc import Iterator
from fractions import Fraction
from typing import Any

import av
import numpy as np

from stabilize.settings import Pitch
from stabilize.video.audio.ambisonics import SceneRotation
from stabilize.video.audio.layouts import equivalent_layouts
from stabilize.video.audio.tempo import AudioRetimer
from stabilize.video.speed import NORMAL_SPEED, TimeMap

_ENCODERS = {"opus": "libopus", "mp3": "libmp3lame"}  # FFmpeg's, where not named as the codec
_BITS_PER_S = 96_000  # per channel: no difference is heard from the usual sound of cameras
_OPUS_SURROUND_CHANNELS_MAX = 8  # more need the mapping family without loudspeakers
# The channels of a sound field need their relative phase, which AAC's noise substitution and intensity stereo lose.
_AMBISONIC_OPTIONS = {"aac": {"aac_pns": "0", "aac_is": "0"}, "opus": {"mapping_family": "2"}}
_GAP_S_MIN = 0.02  # smaller differences between the times in a file and the samples are rounding, or a drifting clock
_SILENCE_S_MAX = 600  # a longer gap stays a gap of the timestamps, as filling it could take hours
_LENGTH_S_MAX = 1 << 30
_UNKNOWN_RATE = 48_000  # Hz, for live audio that has not begun yet
_READY_S = 0.5  # decoded before sound that is used, so that decoders have settled


class AudioTranscoder:
    """Re-encodes one audio track, from the input time `start_s`, which becomes 0, up to `stop_s`.

    `pace` maps input time to output time. With `may_begin_late`, audio that begins after `start_s` keeps its start
    time instead of being padded with silence. With a `rotation`, the audio must be first-order AmbiX.
    The channels stay apart, unless `remix` names a layout to mix them to.

    Raises FFmpeg's errors and ValueError for audio that cannot be decoded or encoded.
    """

    def __init__(  # noqa: PLR0917
        self,
        source: Any,
        output: Any,
        codec: str,
        start_s: Fraction,
        stop_s: Fraction | float,
        pace: TimeMap = NORMAL_SPEED,
        pitch: Pitch = "keep",
        *,
        may_begin_late: bool = False,
        rotation: SceneRotation | None = None,
        remix: str = "",
    ) -> None:
        name = _ENCODERS.get(codec, codec)
        decoder = source.codec_context
        if decoder is None:
            raise ValueError("FFmpeg has no decoder for it")
        sound_field = "ambisonic 1" if codec == "opus" else "4.0"
        rate, options = _rate(name, decoder.sample_rate), _options(codec, decoder, remix, rotation)
        if rotation is not None:
            layout = sound_field
        elif remix or not decoder.layout.nb_channels:  # live audio that has not begun yet has no channels
            layout = remix or "stereo"
        else:
            layout = _unmixed_layout(name, rate, options, decoder.layout)
        self.stream = output.add_stream(name, rate=rate)
        context = self.stream.codec_context
        context.layout, context.options, context.format = layout, options, _sample_format(context.codec, decoder)
        self._rotation = rotation
        if context.codec.lossy:
            context.bit_rate = _BITS_PER_S * context.layout.nb_channels
        self._rate = context.sample_rate
        self._start_s = start_s
        self._samples = self._splice_samples = 0
        length_s = _LENGTH_S_MAX if math.isinf(stop_s) else Fraction(stop_s) - start_s
        self._samples_max = round(length_s * self._rate)
        self._paced = None if pace.is_as_filmed else AudioRetimer(pace, start_s, self._rate, pitch)
        self._format = context.format if self._paced is None and rotation is None else av.AudioFormat("fltp")
        self._width = 1 if self._format.is_planar else context.layout.nb_channels  # of a sample in an array
        self._form: tuple[Any, ...] = ()
        self._written = 0
        self._may_begin_late = may_begin_late

    def convert(self, packet: Any) -> Iterator[Any]:
        """Decode a packet and yield the encoded packets that are ready. Damaged audio becomes silence."""
        if packet.pts is not None and packet.pts * packet.time_base < self._start_s - Fraction(_READY_S):
            return
        try:
            frames = packet.decode()
        except av.FFmpegError:
            return
        for frame in frames:
            if frame.pts is not None:
                yield from self._encode_at(frame)

    def splice(self, offset_s: Fraction, stop_s: Fraction | float) -> None:
        """Continue with audio of another file, placed exactly at its timestamps plus `offset_s`, up to `stop_s`."""
        self._start_s, self._splice_samples = -offset_s, self._samples
        self._samples_max = round(min(stop_s, _LENGTH_S_MAX) * self._rate)

    def finish(self) -> Iterator[Any]:
        """Yield the remaining packets."""
        if self._paced is not None:
            for samples in self._paced.finish():
                yield from self._write(samples)
        yield from self.stream.encode(None)

    def _encode_at(self, frame: Any) -> Iterator[Any]:
        """Encode a decoded frame at its own time: a gap before it becomes silence, what overlaps is left out."""
        begin = round((frame.pts * Fraction(frame.time_base) - self._start_s) * self._rate)
        if self._may_begin_late and not self._samples:
            self._samples = self._written = max(begin, 0)
        for piece in self._in_form(frame):
            samples, ahead = piece.to_ndarray(), begin - self._samples
            if ahead > _SILENCE_S_MAX * self._rate and self._paced is None:
                self._samples, self._written, ahead = begin, self._written + ahead, 0
            begin += piece.samples
            if self._samples > self._splice_samples and abs(ahead) <= _GAP_S_MIN * self._rate:
                ahead = 0
            while ahead > 0:
                count = min(ahead, self._rate)
                yield from self._encode(np.zeros((samples.shape[0], count * self._width), samples.dtype))
                ahead -= count
            yield from self._encode(samples[:, -ahead * self._width :])

    def _encode(self, samples: Any) -> Iterator[Any]:
        """Encode samples up to the end of the part."""
        samples = samples[:, : max(self._samples_max - self._samples, 0) * self._width]
        if not samples.size:
            return
        if self._rotation is not None:
            time_s = float(self._start_s) + (self._samples + np.arange(samples.shape[1])) / self._rate
            samples = self._rotation.rotate_audio(samples, time_s)
        self._samples += samples.shape[1] // self._width
        for ready in [samples] if self._paced is None else self._paced.add(samples):
            yield from self._write(ready)

    def _write(self, samples: Any) -> Iterator[Any]:
        layout = self.stream.codec_context.layout.name
        frame = av.AudioFrame.from_ndarray(np.ascontiguousarray(samples), self._format.name, layout)
        frame.sample_rate, frame.pts, frame.time_base = self._rate, self._written, Fraction(1, self._rate)
        self._written += frame.samples
        yield from self.stream.encode(frame)

    def _in_form(self, frame: Any) -> list[Any]:
        """The frame in the rate and layout of the encoder, and one format; broadcasts change theirs in the middle."""
        form = frame.format.name, frame.layout.name, frame.sample_rate
        if form != self._form:
            layout = self.stream.codec_context.layout
            is_renamed = self._rotation is not None or any(
                av.AudioLayout(name) == layout for name in equivalent_layouts(frame.layout)
            )
            if is_renamed and frame.layout.nb_channels == layout.nb_channels:
                layout = frame.layout  # so that the channels are not mixed
            self._form, self._resampler = form, av.AudioResampler(self._format, layout, self._rate)
        frame.pts = None
        return list(self._resampler.resample(frame))


def _rate(encoder: str, rate: int) -> int:
    """The lowest rate of the encoder that loses nothing."""
    offered, rate = av.Codec(encoder, "w").audio_rates, rate or _UNKNOWN_RATE
    return rate if not offered or rate in offered else min((r for r in offered if r > rate), default=max(offered))


def _options(codec: str, decoder: Any, remix: str, rotation: SceneRotation | None) -> dict[str, str]:
    if rotation is not None:
        return dict(_AMBISONIC_OPTIONS.get(codec, {}))
    has_many_channels = not remix and decoder.layout.nb_channels > _OPUS_SURROUND_CHANNELS_MAX
    return {"mapping_family": "255"} if codec == "opus" and has_many_channels else {}


def _sample_format(encoder: Any, decoder: Any) -> Any:
    """Return the encoder's first sample format; for a lossless one, the smallest that holds the decoded samples."""
    formats = encoder.audio_formats
    if encoder.lossy or decoder.format is None:
        return formats[0]
    by_size = sorted(formats, key=lambda one: one.bits)
    return next((one for one in by_size if one.bits >= decoder.format.bits), by_size[-1])


def _unmixed_layout(encoder: str, rate: int, options: dict[str, str], source_layout: Any) -> str:
    """Return the first layout that keeps the channels apart and that the encoder takes, or else the last one.

    With the last one, opening the encoder will give the reason.
    """
    *candidates, last = equivalent_layouts(source_layout)
    for layout in candidates:
        trial: Any = av.CodecContext.create(encoder, "w")
        trial.sample_rate, trial.layout, trial.options = rate, layout, dict(options)
        trial.format = trial.codec.audio_formats[0]
        trial.time_base = Fraction(1, rate)
        try:
            trial.open()
        except (av.FFmpegError, ValueError):
            continue
        return layout
    return last

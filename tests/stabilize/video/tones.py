"""Clips with another tone in each audio channel, and the channels in which a file has those tones.

Uses PyAV and numpy only and nothing of stabilize.
"""

from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import av
import numpy as np

from tests.stabilize.video.clipmaker import picture

FRAMES, FPS = 10, 25
SECONDS = FRAMES / FPS
AMPLITUDE = 0.1
_LOW_HZ = 50  # of the fourth channel and of any other that may be a low-frequency channel, which encoders filter


@dataclass(frozen=True)
class Sound:
    """The format of an audio track. The layout "6 channels" names no loudspeakers."""

    encoder: str
    layout: str
    rate_hz: int = 48000

    @property
    def tones_hz(self) -> list[int]:
        names = [channel.name for channel in av.AudioLayout(self.layout).channels]
        low = names.index("LFE") if "LFE" in names else 3
        return [_LOW_HZ if number == low else 300 + 100 * number for number in range(len(names))]


def add_tones(out, sound: Sound):
    stream = out.add_stream(sound.encoder, rate=sound.rate_hz, options={"strict": "experimental"})
    stream.codec_context.layout = sound.layout
    return stream


def tone_packets(stream, sound: Sound, seconds: float = SECONDS) -> list:
    context = stream.codec_context
    t_s = np.arange(round(seconds * sound.rate_hz)) / sound.rate_hz
    samples = (AMPLITUDE * np.sin(2 * np.pi * np.outer(t_s, sound.tones_hz))).astype(np.float32)
    packets = []
    for start in range(0, len(samples), 960):
        frame = av.AudioFrame.from_ndarray(samples[start : start + 960].reshape(1, -1), "flt", context.layout.name)
        frame.sample_rate, frame.pts, frame.time_base = sound.rate_hz, start, Fraction(1, sound.rate_hz)
        packets += stream.encode(frame)
    return packets + stream.encode(None)


def write_tones(path: Path, *sounds: Sound) -> Path:
    """Write a clip with these audio tracks. Raises FFmpeg's errors or ValueError if it cannot have them."""
    options = {"strict": "experimental"} | ({"mpegts_m2ts_mode": "1"} if path.suffix == ".mts" else {})
    with av.open(str(path), "w", container_options=options) as out:
        video = out.add_stream("libx264", rate=FPS, options={"preset": "ultrafast"})
        video.codec_context.width, video.codec_context.height = 96, 64
        streams = [add_tones(out, sound) for sound in sounds]
        out.start_encoding()
        for number in range(FRAMES):
            frame = picture(number)
            frame.pts, frame.time_base = number, Fraction(1, FPS)
            out.mux(video.encode(frame))
        out.mux(video.encode(None))
        for stream, sound in zip(streams, sounds, strict=True):
            out.mux(tone_packets(stream, sound))
    return path


@dataclass(frozen=True)
class Heard:
    """A decoded audio track."""

    codec: str
    rate_hz: int
    samples: np.ndarray
    """(n, channels)"""
    span_s: float
    """From the start of the first frame to the end of the last, by their timestamps."""

    @property
    def seconds(self) -> float:
        return len(self.samples) / self.rate_hz

    def channels_with(self, tone_hz: int) -> set[int]:
        """Return the channels that have this tone, at a fifth of its amplitude or more."""
        window = np.hanning(len(self.samples))
        probe = window * np.exp(2j * np.pi * tone_hz * np.arange(len(window)) / self.rate_hz)
        amplitudes = 2 * np.abs(probe @ self.samples) / window.sum()
        return set(np.flatnonzero(amplitudes > AMPLITUDE / 5).tolist())


def listen(path: Path, track: int = 0) -> Heard:
    with av.open(str(path)) as container:
        stream = container.streams.audio[track]
        to_double = av.AudioResampler("dbl")
        frames = [piece for frame in container.decode(stream) for piece in to_double.resample(frame)]
        samples = np.concatenate([frame.to_ndarray().reshape(frame.samples, -1) for frame in frames])
        span_s = frames[-1].time - frames[0].time + frames[-1].samples / frames[-1].sample_rate
        return Heard(stream.codec_context.codec.canonical_name, frames[0].sample_rate, samples, span_s)

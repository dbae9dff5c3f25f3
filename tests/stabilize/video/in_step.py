"""How far the sound of a file is from its pictures: a sweep that begins with the first picture, found by correlation.

Uses PyAV and numpy only and nothing of stabilize.
"""

from collections.abc import Callable, Iterator
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np

from tests.stabilize.video.clipmaker import picture

RATE_HZ = 48000
TICKS_S = 90000
SECONDS = 1.5  # of a clip


def sweep(seconds: float, rate_hz: int = RATE_HZ) -> np.ndarray:
    """A tone that rises from 300 to 3000 Hz, which every codec for speech or music keeps."""
    t_s = np.arange(round(seconds * rate_hz)) / rate_hz
    return np.asarray(0.5 * np.sin(2 * np.pi * (300 * t_s + 2700 / (2 * seconds) * t_s**2)), np.float32)


def heard(path: Path, track: int = 0) -> np.ndarray:
    """The sound by the clock of the file, from the first picture on, mono, at `RATE_HZ`."""
    with av.open(str(path)) as container:
        container.flags &= ~av.container.Flags.gen_pts.value  # type: ignore[operator]  # in AVI they would be wrong
        start_s = _first_picture_s(container)
    with av.open(str(path)) as container:
        mono = av.AudioResampler("fltp", "mono", RATE_HZ)
        pieces, starts_s, count = [], [], 0
        for frame in container.decode(audio=track):
            assert frame.pts is not None and frame.time_base is not None
            time_s = Fraction(frame.pts) * Fraction(frame.time_base) - Fraction(count, frame.sample_rate)
            starts_s.append(float(time_s - start_s))
            count += frame.samples
            frame.pts = None
            pieces += [piece.to_ndarray()[0] for piece in mono.resample(frame)]
        pieces += [piece.to_ndarray()[0] for piece in mono.resample(None)]
    assert np.ptp(starts_s) < 0.003, f"{path.name}: the sound has gaps"  # some files round times to milliseconds
    sound, at = np.concatenate(pieces), round(float(np.mean(starts_s)) * RATE_HZ)
    return np.concatenate([np.zeros(max(at, 0), np.float32), sound[max(-at, 0) :]])


def _first_picture_s(container: Any) -> Fraction:
    frame = next(iter(container.decode(video=0)))
    container.streams.video[0].codec_context.flush_buffers()
    return Fraction(frame.pts if frame.pts is not None else frame.dts) * Fraction(frame.time_base)


def late_by_s(path: Path, track: int = 0) -> float:
    """How much later than the first picture the sweep begins, by the highest correlation."""
    known, sound = sweep(SECONDS), heard(path, track)
    pad = RATE_HZ // 2
    size = 1 << int(np.ceil(np.log2(len(sound) + len(known) + 2 * pad)))
    spectrum = np.fft.rfft(np.pad(sound, (pad, 0)), size) * np.conj(np.fft.rfft(known, size))
    likeness = np.fft.irfft(spectrum, size)[: len(sound) + pad]
    best = int(np.argmax(np.abs(likeness)))
    assert np.abs(likeness[best]) > 0.25 * float(known @ known), f"{path.name}: the sweep is not heard"
    return (best - pad) / RATE_HZ


def write_in_step(
    path: Path,
    sound: str = "aac",
    start_s: int = 0,
    setup: Callable[[Any, Any], None] = lambda container, stream: None,
    *,
    video: str = "libx264",
    muxer: str | None = None,
    options: dict[str, str] | None = None,
    tracks: int = 1,
) -> Path:
    """Write numbered pictures, 25 a second, and sound that begins with the first, from `start_s` on."""
    with av.open(str(path), "w", format=muxer, container_options=options or {}) as out:
        stream: Any = out.add_stream(video, rate=25, time_base=Fraction(1, TICKS_S), options={"bf": "0"})
        stream.cctx.width, stream.cctx.height = 96, 64
        stream.cctx.pix_fmt = "yuv422p10le" if "prores" in video else "yuv420p"
        setup(out, stream)
        voices = [add_voice(out, sound) for _ in range(tracks)]
        for number in range(round(SECONDS * 25)):
            frame = picture(number, stream.cctx.pix_fmt)
            frame.pts, frame.time_base = start_s * TICKS_S + TICKS_S // 25 * number, Fraction(1, TICKS_S)
            out.mux(stream.encode(frame))
        out.mux(stream.encode(None))
        for voice in voices:
            for samples in _voice_frames(voice, start_s):
                out.mux(voice.encode(samples))
            out.mux(voice.encode(None))
    return path


def add_voice(out: Any, codec: str) -> Any:
    voice = out.add_stream(codec, rate=RATE_HZ)
    voice.cctx.layout = "mono"
    return voice


def _voice_frames(voice: Any, start_s: int) -> Iterator[av.AudioFrame]:
    """The sweep in frames of the size that the encoder takes."""
    context = voice.codec_context
    whole = av.AudioFrame.from_ndarray(sweep(SECONDS)[None], format="fltp", layout="mono")
    whole.sample_rate = RATE_HZ
    samples = av.AudioFifo()
    resampler = av.AudioResampler(context.format, "mono", context.sample_rate)
    for frame in (*resampler.resample(whole), *resampler.resample(None)):
        frame.pts = None
        samples.write(frame)
    done = 0
    while samples.samples:
        part = samples.read(context.frame_size or 1024, partial=True)
        assert part is not None
        part.pts, part.time_base = start_s * context.sample_rate + done, Fraction(1, context.sample_rate)
        done += part.samples
        yield part

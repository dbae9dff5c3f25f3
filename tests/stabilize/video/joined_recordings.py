"""Recordings whose clock restarts or jumps, with a click at each flash. Uses nothing of stabilize."""

import io
from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path

import av
import numpy as np

FPS, RATE_HZ = 25, 48000
FLASH_FRAME = 12  # of each second
FORMATS = {".ts": ("mpegts", "libx264", "aac"), ".vob": ("vob", "mpeg2video", "ac3")}


def section(start_s: float, seconds: int = 1, suffix: str = ".ts", size: tuple[int, int] = (64, 48)) -> bytes:
    """Return a recording with B-frames whose clock begins at `start_s`, with a flash and a click in each second."""
    muxer, video_codec, audio_codec = FORMATS[suffix]
    sound = np.zeros((1, seconds * RATE_HZ), np.float32)
    for second in range(seconds):
        at = round((second + FLASH_FRAME / FPS) * RATE_HZ)
        sound[0, at : at + 960] = 0.8 * np.sin(np.arange(960) / 4)
    file = io.BytesIO()
    with av.open(file, "w", format=muxer) as out:
        video = out.add_stream(video_codec, rate=FPS, width=size[0], height=size[1], options={"bf": "2", "g": "10"})
        audio = out.add_stream(audio_codec, rate=RATE_HZ, layout="mono")
        samples = av.AudioFrame.from_ndarray(sound, "fltp", "mono")
        samples.sample_rate, samples.time_base = RATE_HZ, Fraction(1, RATE_HZ)
        samples.pts = round(start_s * RATE_HZ)
        packets = [*audio.encode(samples), *audio.encode(None)]
        for number in range(seconds * FPS):
            level = 255 if number % FPS == FLASH_FRAME else 60
            image = av.VideoFrame.from_ndarray(np.full((size[1], size[0], 3), level, np.uint8))
            image.pts, image.time_base = round(start_s * FPS) + number, Fraction(1, FPS)
            packets += video.encode(image)
        packets += video.encode(None)
        out.mux(sorted(packets, key=lambda packet: packet.dts * packet.time_base))
    return file.getvalue()


def write_joined(path: Path, starts_s: Sequence[float], seconds: int = 1) -> Path:
    """Write one section for each start, as `cat` joins them."""
    path.write_bytes(b"".join(section(start_s, seconds, path.suffix) for start_s in starts_s))
    return path


def assert_in_step(path: Path, frames: int, flashes: Sequence[int], tolerance_s: float = 0.003) -> None:
    """Assert that a video has so many evenly spaced frames, with a flash and a click at each of the given ones."""
    times_s, lit, loud_s = [], [], []
    with av.open(str(path)) as container:
        for frame in container.decode():
            if isinstance(frame, av.VideoFrame):
                lit += [len(times_s)] * bool(frame.to_ndarray(format="gray").mean() > 200)
                times_s.append(frame.time)
            else:
                loud_s += list(frame.time + np.flatnonzero(frame.to_ndarray()[0] > 0.3)[:1] / frame.sample_rate)
    np.testing.assert_allclose(np.array(times_s) - times_s[0], np.arange(frames) / FPS, atol=0.0011)
    assert lit == list(flashes)
    clicks_s = np.array(loud_s)[np.diff(loud_s, prepend=-1) > 0.3]
    np.testing.assert_allclose(clicks_s, np.array(times_s)[lit], atol=tolerance_s)

"""A clip whose flashes and beeps show whether video and audio are in step."""

import io
from fractions import Fraction
from pathlib import Path

import av
import numpy as np

FPS, SAMPLE_RATE = 10, 48000


def write_flashes(path: Path, seconds: int) -> Path:
    """Write a clip with a white frame and a beep in the middle of every second."""
    with av.open(str(path), "w") as out:
        video = out.add_stream("libx264", rate=FPS, width=64, height=48, options={"preset": "veryfast"})
        audio = out.add_stream("aac", rate=SAMPLE_RATE, layout="mono")
        beep = np.sin(np.arange(SAMPLE_RATE // FPS, dtype=np.float32) / 8)[None]
        for number in range(seconds * FPS):
            is_lit = number % FPS == FPS // 2
            image = av.VideoFrame.from_ndarray(np.full((48, 64, 3), 255 if is_lit else 60, np.uint8))
            sound = av.AudioFrame.from_ndarray(0.5 * is_lit * beep, "fltp", "mono")
            sound.sample_rate, sound.pts, sound.time_base = SAMPLE_RATE, number * beep.size, Fraction(1, SAMPLE_RATE)
            out.mux([*video.encode(image), *audio.encode(sound)])
        out.mux([*video.encode(None), *audio.encode(None)])
    return path


def flashes_and_beeps(data: bytes) -> tuple[np.ndarray, np.ndarray, int]:
    """Return when the flashes and the beeps of a stream begin, and its number of frames."""
    flashes, loud, frames = [], [], 0
    with av.open(io.BytesIO(data)) as stream:
        for frame in stream.decode():
            if isinstance(frame, av.VideoFrame):
                frames += 1
                flashes += [frame.time] * bool(frame.to_ndarray(format="gray").mean() > 200)
            else:
                loud += list(frame.time + np.flatnonzero(frame.to_ndarray()[0] > 0.25)[:1] / frame.sample_rate)
    return np.array(flashes), np.array(loud)[np.diff(loud, prepend=-1) > 0.3], frames


def assert_whole(data: bytes, seconds: int = 2) -> None:
    flashes, beeps, frames = flashes_and_beeps(data)
    assert frames == seconds * FPS and len(flashes) == seconds
    np.testing.assert_allclose(beeps, flashes, atol=0.03)  # less than a frame at 30 fps

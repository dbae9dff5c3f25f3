"""Sound that is encoded anew is heard when it was, whatever its codec, gaps and channels."""

from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np
import pytest

from stabilize.settings import EncodeConfig, PartConfig
from stabilize.video.decode.reader import read_frames
from stabilize.video.decode.trim import part_of
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import probe
from tests.stabilize.video.clipmaker import write
from tests.stabilize.video.in_step import RATE_HZ, heard, sweep, write_in_step
from tests.stabilize.video.transcoding import transcode


def write_pcm(path: Path, pieces: dict[float, np.ndarray], layout: str = "mono") -> Path:
    """Write 2 s of video, with samples (channels, n) that begin at times in s."""
    video = write(path.with_name("video.mov"), frames=50)
    with av.open(str(video)) as source, av.open(str(path), "w") as out:
        stream = out.add_stream_from_template(source.streams.video[0])
        sound: Any = out.add_stream("pcm_s16le", rate=RATE_HZ)
        sound.cctx.layout = layout
        for packet in source.demux(video=0):
            if packet.size:
                packet.stream = stream
                out.mux(packet)
        for start_s, samples in pieces.items():
            for at in range(0, samples.shape[1], 1200):
                values = (samples[:, at : at + 1200] * 32767).astype(np.int16).T.reshape(1, -1)
                frame = av.AudioFrame.from_ndarray(np.ascontiguousarray(values), "s16", layout)
                frame.sample_rate, frame.time_base = RATE_HZ, Fraction(1, RATE_HZ)
                frame.pts = round(start_s * RATE_HZ) + at
                out.mux(sound.encode(frame))
    return path


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix", [".avi", ".webm"])
def test_a_gap_in_the_sound_stays(tmp_path: Path, suffix: str) -> None:
    tone = sweep(0.5)[None]
    source = write_pcm(tmp_path / "in.mkv", {0.2: tone, 1.3: tone})
    transcode(source, tmp_path / f"out{suffix}")
    with av.open(str(tmp_path / f"out{suffix}")) as container:
        sound = np.concatenate([f.to_ndarray().reshape(1, -1).astype(float) for f in container.decode(audio=0)], 1)[0]
    loud = np.abs(sound) > 0.05 * np.abs(sound).max()
    heard_s = [float(loud[round(a * RATE_HZ) : round(b * RATE_HZ)].mean()) for a, b in ((0, 0.19), (0.72, 1.29))]
    assert max(heard_s) < 0.01 and loud[round(1.32 * RATE_HZ) : round(1.78 * RATE_HZ)].mean() > 0.8


@pytest.mark.slow
def test_a_part_of_the_sound_begins_at_its_sample(tmp_path: Path) -> None:
    """AVI stores no times, so packets that reach over the start would shift all that follows."""
    source = write_in_step(tmp_path / "in.mp4")
    info = part_of(probe(source), PartConfig(0.4))
    with VideoWriter(info, tmp_path / "out.avi", EncodeConfig()) as writer, read_frames(info) as frames:
        for frame in frames:
            writer.write(frame)
    part, whole = heard(tmp_path / "out.avi"), sweep(1.5)[round(0.4 * RATE_HZ) :]
    count = min(len(part), len(whole)) - RATE_HZ // 10
    spectrum = np.fft.rfft(part[:count], 1 << 17) * np.conj(np.fft.rfft(whole[:count], 1 << 17))
    late = int(np.argmax(np.fft.irfft(spectrum)))
    assert min(late, (1 << 17) - late) < RATE_HZ / 1000


@pytest.mark.slow
@pytest.mark.parametrize("layout, channels", [("stereo", 2), ("5.1", 6)])
def test_channels_stay_apart(tmp_path: Path, layout: str, channels: int) -> None:
    loudness = np.linspace(0.1, 0.6, channels)[:, None]
    source = write_pcm(tmp_path / "in.mkv", {0.0: loudness * 2 * sweep(1.0)}, layout)
    writer = transcode(source, tmp_path / "out.ts")
    assert any(note.kind == "track_converted" and "aac" in note for note in writer.warnings)
    with av.open(str(tmp_path / "out.ts")) as container:
        assert container.streams.audio[0].cctx.layout.name == layout
        sound = np.concatenate([frame.to_ndarray() for frame in container.decode(audio=0)], axis=1)
    middle = sound[:, RATE_HZ // 4 : RATE_HZ // 2]
    is_full = np.arange(channels) != (3 if channels == 6 else -1)  # the low-frequency channel is cut by the encoder
    measured = np.sqrt((middle**2).mean(axis=1)) * np.sqrt(2)
    assert measured[is_full] == pytest.approx(loudness[is_full, 0], rel=0.1)


def test_a_mask_has_no_sound(tmp_path: Path) -> None:
    source = write(tmp_path / "in.mp4", audio=[{}], subtitle="mov_text")
    with VideoWriter(source, tmp_path / "out.mkv", alone=True) as writer, read_frames(source) as frames:
        for frame in frames:
            writer.write(frame)
    assert [track.kind for track in probe(tmp_path / "out.mkv").tracks] == ["video"]

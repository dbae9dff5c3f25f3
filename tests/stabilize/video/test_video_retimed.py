"""Slow motion and other frame rates: when frames are shown, and how long everything else of the file lasts."""

from dataclasses import replace
from fractions import Fraction
from math import ceil
from pathlib import Path
from typing import Any

import av
import numpy as np
import pytest

from stabilize import Config, stabilize_video
from stabilize.core import Timeline
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.retiming.schedule import constant_rate_schedule
from stabilize.settings import PartConfig, Pitch, RenderConfig
from stabilize.video.audio.tempo import AudioRetimer
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import probe
from stabilize.video.retiming import retimed
from stabilize.video.speed import TimeMap, build_time_map
from tests.stabilize.video.clipmaker import decoded, write
from tests.stabilize.video.in_step import RATE_HZ, SECONDS, heard, sweep, write_in_step

EARLY_S, LATE_S = -0.045, 0.125  # of sound beside pictures, where it begins to be noticed (ITU-R BT.1359)
BLOCK = RATE_HZ // 400


def _write(source: Path, target: Path, render: RenderConfig) -> list[Fraction]:
    """Write the frames of a video at the times of an output, unchanged. Returns those in the file, in s."""
    info = probe(source)
    shown = retimed(info, render)
    with read_frames(info) as reading:
        frames = list(reading)
    timeline = Timeline(np.array([frame.pts for frame in frames]), info.video.time_base)
    sources = [SourceFrame(i, timeline.time_at(i), frame) for i, frame in enumerate(frames)]
    slots_between = constant_rate_schedule(shown, timeline)
    with VideoWriter(shown, target) as writer:
        for one, following in zip(sources, [*sources[1:], None], strict=True):
            for slot in slots_between(one, following):
                assert slot.time_s >= one.time_s - 1e-9
                writer.write(replace(one.frame, pts=slot.pts, duration=slot.duration))
    return _times(target)


def _times(path: Path) -> list[Fraction]:
    with av.open(str(path)) as container:
        return [Fraction(frame.pts or 0) * Fraction(frame.time_base or 0) for frame in container.decode(video=0)]


@pytest.mark.slow
@pytest.mark.parametrize(
    "slow, fps, rate",
    [(4, None, Fraction(25)), (1, 60, Fraction(60)), (2.5, 29.97, Fraction(30000, 1001)), (1, 10, Fraction(10))],
)
@pytest.mark.ci_cases("1-60-rate1", "2.5-29.97-rate2")
def test_frames_come_exactly_at_the_rate(tmp_path: Path, slow: float, fps: float | None, rate: Fraction) -> None:
    source = write_in_step(tmp_path / "in.mp4")
    length_s = Fraction(len(_times(source)), 25) * Fraction(slow)
    times = _write(source, tmp_path / "out.mp4", RenderConfig(slow=slow, fps=fps))
    assert times == [n / rate for n in range(len(times))]
    assert len(times) == -(-length_s * rate // 1)


def _loud_s(sound: np.ndarray, frequency_hz: float) -> float:
    """When a frequency of the sweep is loudest."""
    t_s = np.arange(len(sound)) / RATE_HZ
    beat = sound * np.exp(-2j * np.pi * frequency_hz * t_s)
    blocks = beat[: len(beat) // BLOCK * BLOCK].reshape(-1, BLOCK).mean(axis=1)
    return (float(np.argmax(np.abs(np.convolve(blocks, np.hanning(20), "same")))) + 0.5) * BLOCK / RATE_HZ


@pytest.mark.slow
@pytest.mark.parametrize("slow", [1.5, 4])
def test_slow_sound_keeps_its_pitch_and_its_place(tmp_path: Path, slow: float) -> None:
    """Each pitch of a sweep is heard when the picture of that moment is shown."""
    _write(write_in_step(tmp_path / "in.mp4"), tmp_path / "out.mp4", RenderConfig(slow=slow))
    sound, known = heard(tmp_path / "out.mp4"), sweep(SECONDS)
    for frequency_hz in (900.0, 1700.0, 2400.0):
        assert EARLY_S < _loud_s(sound, frequency_hz) - slow * _loud_s(known, frequency_hz) < LATE_S


def _heard_at(pace: TimeMap, pitch: Pitch, claps_s: np.ndarray, length_s: int, rate_hz: int) -> tuple[np.ndarray, int]:
    """When claps are heard at a pace, and how many samples the sound has then."""
    sound, t = np.zeros((2, length_s * rate_hz), np.float32), np.arange(-0.005, 0.005, 1 / rate_hz)
    for at_s in claps_s:
        first = round((at_s - 0.005) * rate_hz)
        sound[:, first : first + len(t)] = np.sin(9600 * t) * np.cos(np.pi * t / 0.01) ** 2
    paced = AudioRetimer(pace, Fraction(0), rate_hz, pitch)
    parts = [one for part in np.array_split(sound, 7 * length_s, axis=1) for one in paced.add(part)]
    energy = np.concatenate([*parts, *paced.finish()], axis=1)[0].astype(float) ** 2
    at_s, found = np.arange(len(energy)) / rate_hz, []
    for expected_s in (float(pace.shown(Fraction(clap_s))) for clap_s in claps_s):
        near = slice(round((expected_s - 0.2) * rate_hz), round((expected_s + 0.2) * rate_hz))
        found.append(np.average(at_s[near], weights=energy[near]) - expected_s)
    return np.array(found), len(energy)


EVEN, RAMP = TimeMap(((Fraction(0), Fraction(4)),)), TimeMap(((Fraction(0), Fraction(1)), (Fraction(2), Fraction(4))))


@pytest.mark.slow
@pytest.mark.parametrize("pitch, off_s", [("keep", 0.03), ("follow", 0.0005)])
@pytest.mark.parametrize("pace", [EVEN, RAMP, TimeMap(((Fraction(0), Fraction(1, 3)),))])
@pytest.mark.ci_cases("pace0-keep-0.03", "pace1-follow-0.0005", "pace2-keep-0.03")
def test_claps_are_heard_when_hands_meet(pace: TimeMap, pitch: Pitch, off_s: float) -> None:
    late_s, samples = _heard_at(pace, pitch, np.array([0.7, 1.5, 2.3]), 3, 16000)
    assert np.abs(late_s).max() < off_s
    assert samples == round(pace.shown(Fraction(3)) * 16000)


def test_sound_as_filmed_passes_unchanged() -> None:
    """Before and after slow motion, what is heard is what was recorded."""
    sound = np.random.default_rng(1).normal(size=(1, 16000)).astype(np.float32)
    for pitch in ("keep", "follow"):
        paced = AudioRetimer(TimeMap(), Fraction(0), 16000, pitch)
        heard_again = np.concatenate([*paced.add(sound), *paced.finish()], axis=1)
        assert heard_again.shape == sound.shape and np.abs(heard_again - sound).max() < 1e-3


@pytest.mark.slow
def test_a_speed_changes_smoothly_and_back() -> None:
    pace = build_time_map(RenderConfig(speed=((0.0, 1.0), (2.5, 0.25), (4.0, 1.0))), Fraction(0))
    times_s = [Fraction(k, 50) for k in range(300)]
    shown_s = np.array([float(pace.shown(t)) for t in times_s])
    assert np.abs([float(pace.filmed(pace.shown(t)) - t) for t in times_s]).max() < 1e-9
    slowness = np.diff(shown_s) * 50
    assert slowness[0] == pytest.approx(1, abs=0.01) and slowness[125] == pytest.approx(4, abs=0.01)
    assert np.abs(np.diff(slowness)).max() < 0.1 and slowness[200:] == pytest.approx(1)


@pytest.mark.slow
def test_pictures_and_sound_follow_a_ramp(tmp_path: Path) -> None:
    render = RenderConfig(speed=((0.2, 1.0), (0.8, 0.25)))
    times = _write(write_in_step(tmp_path / "in.mp4"), tmp_path / "out.mp4", render)
    assert times == [Fraction(n, 25) for n in range(len(times))]
    pace, sound, known = build_time_map(render, Fraction(0)), heard(tmp_path / "out.mp4"), sweep(SECONDS)
    assert len(times) == ceil(pace.shown(Fraction(len(_times(tmp_path / "in.mp4")), 25)) * 25)
    for frequency_hz in (700.0, 1200.0, 1700.0, 2400.0):
        expected_s = pace.shown(_loud_s(known, frequency_hz))
        assert _loud_s(sound, frequency_hz) == pytest.approx(expected_s, abs=0.04)


@pytest.mark.slow
def test_sound_is_copied_at_another_frame_rate(tmp_path: Path) -> None:
    source, target = write_in_step(tmp_path / "in.mp4"), tmp_path / "out.mp4"
    _write(source, target, RenderConfig(fps=50))
    packets = []
    for path in (source, target):
        with av.open(str(path)) as container:
            packets.append([(p.pts, bytes(p)) for p in container.demux(audio=0) if p.size])
    assert packets[0] == packets[1]


@pytest.mark.slow
def test_a_part_in_slow_motion(tmp_path: Path) -> None:
    """From the analysis to the file: half a second, four times as long, with its own sound."""
    source, target = write_in_step(tmp_path / "in.mp4"), tmp_path / "out.mp4"
    part, render = PartConfig(0.4, 0.9), RenderConfig(slow=4)
    stabilize_video(source, target, replace(Config(), part=part, render=render))
    times = _times(target)
    assert times == [Fraction(n, 25) for n in range(len(times))] and len(times) in {48, 52}
    sound, known = heard(target), sweep(SECONDS)
    assert EARLY_S < _loud_s(sound, 1500.0) - 4 * (_loud_s(known, 1500.0) - 0.4) < LATE_S


@pytest.mark.parametrize("suffix", [".mkv", ".mp4"])
def test_subtitles_and_chapters_are_stretched(tmp_path: Path, suffix: str) -> None:
    unit = Fraction(1, 1000)
    chapter = {"id": 1, "start": 0, "end": 300, "time_base": unit, "metadata": {"title": "One"}}
    clip: dict[str, Any] = {"frames": 10, "subtitle": "subrip", "time_base": unit}
    clip["setup"] = lambda out, _: out.set_chapters([chapter])
    _write(write(tmp_path / "in.mkv", **clip), tmp_path / f"out{suffix}", RenderConfig(slow=3))
    assert [(c.start_s, c.end_s) for c in probe(tmp_path / f"out{suffix}").chapters] == [(0.0, 0.9)]
    with av.open(str(tmp_path / f"out{suffix}")) as container:
        texts: list[Any] = [packet for packet in container.demux(subtitles=0) if packet.size > 2]
        shown = [(float(p.pts * p.time_base), float(p.duration * p.time_base)) for p in texts]
    assert shown == [(0.0, 0.45), (0.6, 0.45)]


@pytest.mark.slow
@pytest.mark.parametrize("suffix", [".mkv", ".avi", ".mov", ".ts"])
@pytest.mark.ci_cases(".mkv", ".ts")
def test_any_container_holds_the_times(tmp_path: Path, suffix: str) -> None:
    times = _write(write_in_step(tmp_path / "in.mp4"), tmp_path / f"out{suffix}", RenderConfig(slow=2, fps=30))
    steps = np.diff([float(time) for time in times])
    assert len(times) == 92 and np.abs(steps - 1 / 30).max() <= 0.001
    sound = heard(tmp_path / f"out{suffix}")
    assert EARLY_S < _loud_s(sound, 1700.0) - 2 * _loud_s(sweep(SECONDS), 1700.0) < LATE_S


def test_a_variable_rate_becomes_constant(tmp_path: Path) -> None:
    """Each frame is shown from the first even time at or after its own."""
    pts = (0, 3000, 9100, 9900, 15000, 21000)
    source = write(tmp_path / "in.mp4", frames=len(pts), pts=pts, time_base=Fraction(1, 90000))
    times = _write(source, tmp_path / "out.mp4", RenderConfig(fps=60))
    assert times == [Fraction(n, 60) for n in range(len(times))]
    numbers = [number for _, number in decoded(tmp_path / "out.mp4")]
    shown = [sum(own <= 1500 * n for own in pts) - 1 for n in range(len(times))]
    assert numbers == shown and len(times) > 21000 // 1500

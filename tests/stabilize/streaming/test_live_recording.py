"""A live recording cannot be made again: it survives a full disk, a kill, and later runs into its folder."""

import errno
import os
import shutil
import subprocess
import sys
import time

import av
import numpy as np
import pytest

from stabilize.cli.boundary import run
from stabilize.files import write_text
from stabilize.video.encode import mux
from tests.stabilize.cli.result import ROOT
from tests.stabilize.video import clipmaker
from tests.stabilize.video.disk import full_beyond

QUICK = ["-q", "--look-ahead", "2", "--set", "motion.mesh=false", "--set", "motion.long_side=64"]
QUICK += ["--encoder-preset", "ultrafast"]
LIVE = [sys.executable, "-m", "stabilize", "live", "-", *QUICK]


def _y4m(frames):
    noise = np.random.default_rng(0).integers(0, 8, (frames, 96, 96), np.uint8)  # so that all frames have some size
    images = (clipmaker.picture(n % 12).to_ndarray() // 2 + noise[n] for n in range(frames))
    return b"YUV4MPEG2 W96 H64 F25:1 C420jpeg\n" + b"".join(b"FRAME\n" + image.tobytes() for image in images)


def _frames(file):
    with av.open(str(file)) as container:
        return sum(1 for _ in container.decode(video=0))


@pytest.mark.slow
@pytest.mark.parametrize("suffix", [".mkv", ".mp4"])
@pytest.mark.ci_cases(".mp4")
def test_a_full_disk_keeps_the_recording(suffix, tmp_path):
    target, limit = tmp_path / f"rec{suffix}", 100_000
    command = [*LIVE, "-o", target, "--crf", "5"]
    done = subprocess.run(command, cwd=ROOT, input=_y4m(100), capture_output=True, check=False, **full_beyond(limit))
    said = done.stderr.decode()
    assert done.returncode == 4 and f"{target}: cannot be written (the disk is full)" in said and "is kept" in said
    assert list(tmp_path.iterdir()) == [target]
    assert target.stat().st_size > limit / 2 and _frames(target) >= 12


@pytest.mark.slow
@pytest.mark.parametrize("suffix", [".mkv", ".mp4"])
def test_a_recording_whose_index_does_not_fit_stays_playable(suffix, tmp_path, monkeypatch):
    def cut_index(self, _file):
        with self.target.open("r+b") as file:
            file.truncate(self.target.stat().st_size - 50)
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(mux.OutputFile, "_complete", cut_index)
    clip, target = clipmaker.write(tmp_path / "in.mp4", frames=30, audio=[{}]), tmp_path / f"rec{suffix}"
    assert run(["live", str(clip), "-o", str(target), *QUICK]) == 4
    assert _frames(target) >= 20


@pytest.mark.slow
@pytest.mark.timeout(60)
@pytest.mark.parametrize("suffix", [".mkv", ".mp4"])
@pytest.mark.ci_cases(".mp4")
def test_a_killed_recording_is_playable_and_never_cleaned_up(suffix, tmp_path):
    target = tmp_path / f"rec{suffix}"
    with subprocess.Popen([*LIVE, "-o", target], cwd=ROOT, stdin=subprocess.PIPE) as process:
        try:
            process.stdin.write(_y4m(100))
            process.stdin.flush()
            while not target.exists():
                time.sleep(0.05)
        finally:
            process.kill()
    write_text(tmp_path / "later.txt", "a write removes stale temporary files")
    assert _frames(target) >= 12


@pytest.mark.slow
def test_an_mp4_recording_of_a_stream_says_that_it_has_no_subtitles(tmp_path):
    stream, target = clipmaker.write(tmp_path / "in.mkv", subtitle="subrip").read_bytes(), tmp_path / "rec.mp4"
    done = subprocess.run([*LIVE, "-o", target], cwd=ROOT, input=stream, capture_output=True, check=True)
    assert b"record to .mkv" in done.stderr
    assert _frames(target) == 12


def _starts_s(file):
    with av.open(str(file)) as container:
        packets = [packet for packet in container.demux() if packet.size]
        times = [[float(p.pts * p.time_base) for p in packets if p.stream_index == index] for index in (0, 1)]
    return [min(of_track, default=None) for of_track in times]


@pytest.mark.slow
@pytest.mark.parametrize("codec, kind, suffix", [("aac", "mkv", ".mkv"), ("aac", "mkv", ".mp4"), ("ac3", "ts", ".mp4")])
@pytest.mark.ci_cases("ac3-ts-.mp4")
def test_a_recording_is_playable_and_in_sync_with_audio_that_begins_late(codec, kind, suffix, tmp_path, monkeypatch):
    whole = clipmaker.write(tmp_path / "whole.mkv", frames=125, audio=[{}], audio_codec=codec)
    stream = tmp_path / f"late.{kind}"
    with av.open(str(whole)) as source, av.open(str(stream), "w") as late:
        tracks = [late.add_stream_from_template(track) for track in source.streams]
        for packet in source.demux():
            if packet.size and (packet.stream_index == 0 or packet.pts >= 3000):
                packet.stream = tracks[packet.stream_index]
                late.mux(packet)
    target, write, killed = tmp_path / f"rec{suffix}", mux.OutputFile.write, {}

    def write_and_copy(self, packets):
        write(self, packets)
        if self._packets in (60, 102):  # what a kill would leave
            killed[self._packets] = shutil.copy(target, tmp_path / f"killed{self._packets}{suffix}")

    monkeypatch.setattr(mux.OutputFile, "write", write_and_copy)
    with stream.open() as piped, os.fdopen(os.dup(0)) as stdin:
        os.dup2(piped.fileno(), 0)
        try:
            assert run(["live", "-", "-o", str(target), *QUICK, "--encoder-preset", "veryfast"]) == 0
        finally:
            os.dup2(stdin.fileno(), 0)
    assert _frames(killed[60]) >= 25 and _frames(target) == 125
    video_s, audio_s = _starts_s(stream)
    audio_s -= 0 if codec == "aac" else 1024 / 48000  # re-encoded audio begins with the priming samples of AAC
    for file in (killed[102], target):
        assert _starts_s(file) == pytest.approx([0, audio_s - video_s], abs=0.002)


@pytest.mark.slow
def test_the_aac_of_a_transport_stream_is_recorded_to_mp4(tmp_path):
    clip, target = clipmaker.write(tmp_path / "in.ts", audio=[{}]), tmp_path / "rec.mp4"
    assert run(["live", str(clip), "-o", str(target), *QUICK]) == 0
    with av.open(str(target)) as container:
        assert sum(frame.samples for frame in container.decode(audio=0)) >= 0.4 * 48000
    video_s, audio_s = _starts_s(clip)
    recorded_s = _starts_s(target)
    assert recorded_s[1] - recorded_s[0] == pytest.approx(audio_s - video_s, abs=0.002)

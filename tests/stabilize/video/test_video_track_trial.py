"""Whatever the container, codec and channel layout, all audio is written, or the output is refused before any work."""

import json
import os
import random
import threading
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import av
import numpy as np
import pytest

from stabilize.cli.boundary import run
from stabilize.errors import OutputError, UsageError
from stabilize.settings import EncodeConfig
from stabilize.video.decode.open_input import reopen
from stabilize.video.encode.containers import CONTAINERS, STREAMS
from stabilize.video.encode.destinations import find_destination
from stabilize.video.encode.mux import OutputFile
from stabilize.video.encode.plan import plan_output
from stabilize.video.encode.segments import join_segments
from stabilize.video.encode.stream_writer import StreamWriter
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import probe
from tests.stabilize.video.segment_encoding import encode_segments, encode_whole
from tests.stabilize.video.tones import Sound, listen, write_tones

ENCODERS = (
    *("aac", "ac3", "eac3", "mp2", "libmp3lame", "libopus", "vorbis", "wmav2", "adpcm_ima_wav", "pcm_alaw"),
    *("flac", "alac", "wavpack", "tta", "pcm_bluray"),
    *("pcm_u8", "pcm_s16le", "pcm_s16be", "pcm_s24le", "pcm_s24be", "pcm_s32le", "pcm_f32le"),
)
NAMED_LAYOUTS = ("mono", "stereo", "2.1", "quad", "5.1", "5.1(side)", "hexagonal", "7.1", "7.1.4", "ambisonic 1")
UNKNOWN_LAYOUTS = tuple(f"{channels} channels" for channels in (1, 2, 3, 4, 6, 8, 10, 16, 24))
RATES_HZ = (22050, 44100, 48000, 48000, 96000)
INPUTS = (".mkv", ".mov", ".mp4", ".ts", ".mts", ".avi", ".nut")
OUTPUTS = (".mp4", ".mov", ".mkv", ".webm", ".ts", ".mts", ".avi", ".flv", ".3gp", ".nut")
PADDING_SAMPLES = 2100  # that an encoder may add before and after the audio
SEEDS_IN_CI = 50
SONY_PCM = Sound("pcm_s16be", "2 channels")
TRUEHD = Path(__file__).with_name("truehd.mkv")  # two tones, by the ffmpeg program: PyAV has no encoder for it
QUICK = ("--encoder-preset", "ultrafast", "--set", "motion.mesh=false")


def random_input(rng: random.Random, folder: Path) -> tuple[Path, Sound]:
    """Draw combinations until FFmpeg can write one and read it back."""
    while True:
        layouts = rng.choice([NAMED_LAYOUTS, UNKNOWN_LAYOUTS])
        sound = Sound(rng.choice(ENCODERS), rng.choice(layouts), rng.choice(RATES_HZ))
        path = folder / f"in{rng.choice(INPUTS)}"
        with suppress(av.FFmpegError, ValueError, IndexError, TypeError):
            heard = listen(write_tones(path, sound))
            is_in_time = abs(heard.span_s - heard.seconds) < 0.02  # FFmpeg misreads the times of some codecs in AVI
            if is_in_time and [heard.channels_with(tone_hz) for tone_hz in sound.tones_hz] == apart(sound):
                return path, sound


def apart(sound: Sound) -> list[set[int]]:
    return [{channel} for channel in range(len(sound.tones_hz))]


@pytest.mark.parametrize(
    "seed",
    [pytest.param(n, marks=pytest.mark.slow if n < SEEDS_IN_CI else pytest.mark.exhaustive) for n in range(600)],
)
def test_any_audio_is_kept_or_refused_before_any_work(seed: int, tmp_path: Path) -> None:
    source, sound = random_input(random.Random(seed), tmp_path)
    info, target = probe(source), tmp_path / f"out{OUTPUTS[seed % len(OUTPUTS)]}"
    config = EncodeConfig(preset="8" if target.suffix == ".webm" else "ultrafast")
    channels = len(sound.tones_hz)
    try:
        writer = VideoWriter(info, target, config)
        writer.dry_run()
    except UsageError as error:
        refusal = str(error)
    else:
        refusal = ""
    if refusal:
        channels_held = {".mov": 64, ".mkv": 64, ".mp4": 16, ".mts": 6}.get(target.suffix, 8)
        assert channels > channels_held and "track 1" in refusal and "channel" in refusal and not target.exists()
        return

    if seed // len(OUTPUTS) % 2:  # as a long or resumed run writes it
        join_segments(info, encode_segments(info, target, config, (4,)), target, config)
    else:
        encode_whole(info, target, config)

    (forecast,), before, after = writer.plan.tracks, listen(source), listen(target)
    codec = forecast.codec or before.codec
    assert {after.codec, codec} in [{codec}, {"mp3", "mp2"}, {"ac3", "eac3"}]  # some containers have one code for both
    assert after.seconds == pytest.approx(before.seconds, abs=0.03 + PADDING_SAMPLES / after.rate_hz)
    found = [after.channels_with(tone_hz) for tone_hz in sound.tones_hz]
    if forecast.codec == "aac" and channels == 8 and not forecast.remix:  # FFmpeg decodes 7.1(wide) in another order
        assert sorted(found, key=sorted) == apart(sound)
    elif not forecast.remix:
        assert found == apart(sound)
    elif target.suffix == ".flv":  # a downmix to stereo has no low-frequency channels
        assert sum(map(bool, found)) >= channels - 1 - (channels > 16) and "mixed" in forecast.reason
    else:
        assert all(found) and after.samples.shape[1] >= channels and "mixed" in forecast.reason


@pytest.fixture
def lenient_table(monkeypatch):
    """A table that proposes what the MP4 muxer refuses: TrueHD in its header, PCM without a layout in its trailer."""
    for table, key in ((CONTAINERS, ".mp4"), (STREAMS, "mp4")):
        monkeypatch.setitem(table, key, replace(table[key], audio=table[key].audio | {"truehd"}, needs_layout=False))


@pytest.mark.slow
@pytest.mark.usefixtures("lenient_table")
@pytest.mark.parametrize("reason", ["unsupported channel layout", "experimental"])
def test_the_muxer_overrules_the_table_and_info_says_what_happens(reason, tmp_path, capsys):
    source = TRUEHD if reason == "experimental" else write_tones(tmp_path / "in.mkv", SONY_PCM, Sound("aac", "stereo"))
    target = tmp_path / "out.mp4"
    assert run(["info", str(source), "-o", str(target), "--json"]) == 0
    refused, *others = json.loads(capsys.readouterr().out)["tracks"]
    assert refused["converted_to"] == "alac" and reason in refused["reason"]
    assert not any(track["reason"] for track in others)

    assert run(["run", str(source), "-o", str(target), *QUICK]) == 0
    assert [track.codec for track in probe(target).tracks[1:]] == ["alac", *["aac"] * len(others)]
    np.testing.assert_array_equal(listen(target).samples, listen(source).samples)


@pytest.mark.slow
@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="needs named pipes")
@pytest.mark.parametrize("is_stream", [False, True], ids=["recording", "stream"])
@pytest.mark.parametrize("codec", ["pcm_s16be", "alac"])
def test_live_tries_the_packets_of_a_pipe_and_loses_none(is_stream, codec, tmp_path, capfdbinary, request):
    if codec == "alac":
        request.getfixturevalue("lenient_table")
    source, pipe, target = write_tones(tmp_path / "in.mkv", SONY_PCM), tmp_path / "pipe", tmp_path / "out.mp4"
    os.mkfifo(pipe)
    threading.Thread(target=pipe.write_bytes, args=[source.read_bytes()], daemon=True).start()
    output = ("--format", "mp4") if is_stream else ("-o", str(target))
    assert run(["live", str(pipe), *output, *QUICK]) == 0
    if is_stream:
        target.write_bytes(capfdbinary.readouterr().out)
    assert listen(target).codec == codec
    np.testing.assert_array_equal(listen(target).samples, listen(source).samples)


@pytest.mark.parametrize("scheme", ["rtsp", "rtp"])
def test_the_tracks_of_a_network_stream_are_tried_without_connecting(scheme, tmp_path):
    info = probe(write_tones(tmp_path / "in.mov", Sound("aac", "stereo"), SONY_PCM))
    destination = find_destination(f"{scheme}://127.0.0.1/live", None)
    with reopen(info) as source:
        writer = StreamWriter(source, destination, EncodeConfig(), (96, 64), patience_s=1, is_over=lambda: False)
    assert [(track.is_lost, track.codec) for track in writer.plan.tracks] == [(False, ""), (False, "aac")]


@pytest.mark.parametrize(
    "sound, name, suffix, codec",
    [
        (Sound("pcm_s16le", "2 channels"), "in.mkv", ".mp4", "pcm_s16le"),
        (None, "", ".mp4", "alac"),
        (None, "", ".mov", "alac"),
        (Sound("pcm_bluray", "stereo"), "in.mts", ".mts", "pcm_bluray"),
        (Sound("alac", "stereo"), "in.mov", ".nut", "pcm_s24le"),
        (Sound("wavpack", "7.1"), "in.mkv", ".mp4", "pcm_s24le"),
        (Sound("pcm_f32le", "2 channels"), "in.mov", ".avi", "pcm_s24le"),
    ],
)
def test_lossless_audio_keeps_its_samples(sound, name, suffix, codec, tmp_path):
    source, target = write_tones(tmp_path / name, sound) if sound else TRUEHD, tmp_path / f"out{suffix}"
    encode_whole(probe(source), target, EncodeConfig(preset="ultrafast"))
    assert listen(target).codec == codec
    np.testing.assert_allclose(listen(target).samples, listen(source).samples, rtol=0, atol=2**-23)


@pytest.mark.parametrize("encoder, stream_type", [("pcm_bluray", 0x80), ("aac", 0x81), ("mp2", 0x81)])
def test_m2ts_has_the_stream_types_of_blu_ray(encoder, stream_type, tmp_path):
    source = write_tones(tmp_path / ("in.mts" if encoder == "pcm_bluray" else "in.mkv"), Sound(encoder, "stereo"))
    encode_whole(probe(source), tmp_path / "out.mts", EncodeConfig(preset="ultrafast"))
    audio_pid = 0xE000 | 0x1100  # in the programme map table, after the stream type
    assert bytes([stream_type]) + audio_pid.to_bytes(2) in (tmp_path / "out.mts").read_bytes()[: 4 * 192]


@pytest.mark.parametrize("command", ["run", "info"])
def test_a_refusal_comes_before_the_analysis_and_its_advice_works(command, tmp_path, capsys):
    source = write_tones(tmp_path / "in.mkv", Sound("pcm_s24le", "16 channels"))
    assert run([command, str(source), "-o", str(tmp_path / "out.3gp")]) == 2
    (message,) = capsys.readouterr().err.splitlines()  # no progress
    assert "Unsupported channel layout" in message and ".mov" in message and "--no-audio" in message
    assert list(tmp_path.iterdir()) == [source]
    VideoWriter(source, tmp_path / "out.mov").dry_run()
    VideoWriter(source, tmp_path / "out.3gp", EncodeConfig(no_audio=True)).dry_run()


@pytest.mark.parametrize("others", [0, 1])
def test_audio_of_an_unknown_codec_is_refused_unless_other_audio_remains(others, tmp_path):
    source = write_tones(tmp_path / "in.mkv", Sound("ac3", "stereo"), *[Sound("aac", "stereo")] * others)
    source.write_bytes(source.read_bytes().replace(b"A_AC3", b"A_XYZ"))
    if others:
        warnings = encode_whole(probe(source), tmp_path / "out.mkv", EncodeConfig())
        assert [note.kind for note in warnings] == ["track_left_out"]
    else:
        with pytest.raises(UsageError, match="no decoder"):
            VideoWriter(source, tmp_path / "out.mkv")


def test_a_refusal_of_the_video_gives_the_reason_of_ffmpeg(tmp_path):
    info = probe(write_tones(tmp_path / "in.mkv"))
    plan = plan_output(info, tmp_path / "out.mov", EncodeConfig(codec="vp9"), container=CONTAINERS[".mp4"])
    with pytest.raises(OutputError, match="vp9 only supported in MP4"):
        OutputFile(info, replace(plan, container=CONTAINERS[".mov"])).dry_run()

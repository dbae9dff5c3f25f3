"""The default command takes each maker's files, and keeps their audio and extra tracks bit for bit."""

import json
from pathlib import Path

import av
import pytest

import stabilize
from stabilize.cli.boundary import run
from tests.stabilize.video.boxes import SAMPLE_ENTRY, found
from tests.stabilize.video.camera_recordings import CAMERAS, FRAMES, TIMECODE, record

pytestmark = pytest.mark.slow
OUTPUT_SUFFIXES = {".mxf": ".mov", ".360": ".mp4", ".insv": ".mp4"}
OUTPUT_CODECS = {"mpeg2video": "h264", "dnxhd": "prores"}


def video_of(path: Path) -> tuple[str, int]:
    """Return the codec and the number of frames."""
    with av.open(str(path)) as container:
        return container.streams.video[0].codec_context.codec.canonical_name, len(list(container.decode(video=0)))


def payloads(path: Path, kind: str) -> list[tuple[str, bytes]]:
    """Return the codec and the content of the tracks of a kind, except the timecode, which has 4 bytes."""
    with av.open(str(path)) as container:
        contents = {stream.index: b"" for stream in container.streams if stream.type == kind}
        for packet in container.demux():
            if packet.stream_index in contents and packet.size > 4:
                contents[packet.stream_index] += bytes(packet)
        return [(container.streams[index].name, content) for index, content in contents.items() if content]


def codes(path: Path) -> list[bytes]:
    return [body[12:16] for body in found(path, *SAMPLE_ENTRY)]


@pytest.mark.parametrize("name", CAMERAS)
def test_the_default_command_keeps_what_the_camera_has_recorded(name, tmp_path, capsys):
    camera = CAMERAS[name]
    source = record(camera, tmp_path)
    target = tmp_path / f"{source.stem}_stabilized{OUTPUT_SUFFIXES.get(source.suffix.lower(), source.suffix)}"

    assert run(["run", str(source), "--json"]) == 0

    report, (codec, _) = json.loads(capsys.readouterr().out), video_of(source)
    assert video_of(target) == (OUTPUT_CODECS.get(codec, codec), FRAMES)
    assert len(payloads(source, "audio")) == len(camera.sounds)
    assert len(payloads(source, "data")) == len(camera.data)
    assert payloads(target, "audio") == payloads(source, "audio")
    assert payloads(target, "subtitle") == payloads(source, "subtitle")
    kept = dict(zip(camera.data, payloads(source, "data"), strict=True))
    kept.pop("fdsc", None)  # GoPro's file recovery data lists the packets of the input
    assert payloads(target, "data") == list(kept.values())
    assert not kept or {code.encode() for code in kept} <= set(codes(target))
    with av.open(str(target)) as container:
        assert not camera.has_timecode or container.streams.video[0].metadata["timecode"] == TIMECODE
    assert [text for text in report["warnings"] if "track" in text] == []


def test_the_audio_of_sony_keeps_its_description_also_when_chapters_are_joined(tmp_path):
    """Older editors, and FFmpeg before 6.1, cannot decode the `ipcm` that the MP4 muxer writes."""
    first = record(CAMERAS["Sony XAVC S"], tmp_path)
    second = first.copy(tmp_path / "C0002.MP4")
    target = tmp_path / "joined.mp4"
    with stabilize.join([first, second]) as joined:
        assert run(["run", str(joined), "-o", str(target), "--encoder-preset", "ultrafast"]) == 0
    ((codec, content),) = payloads(first, "audio")
    assert payloads(target, "audio") == [(codec, 2 * content)]
    assert codes(target)[1] == codes(first)[1] == b"twos"

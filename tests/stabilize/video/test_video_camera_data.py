"""What cameras store beside the video: timed metadata, user data, trailers, further video tracks and captions."""

import io
import json
import shutil
import struct
from collections import Counter
from fractions import Fraction
from pathlib import Path

import av
import pytest
from av.sidedata.sidedata import Type as SideData

import stabilize
from stabilize.cli.boundary import run
from stabilize.errors import InputError
from stabilize.files.videos import is_own_output
from stabilize.gyro.readers import find_logs, read_log
from stabilize.gyro.readers.discovery import stated_by_camera
from stabilize.settings import EncodeConfig
from stabilize.video.chapters.manifest import read_manifest
from stabilize.video.decode.reader import read_frames
from stabilize.video.encode.containers import default_output
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import probe
from tests.gyro.readers import camera_writers, gpmf_writer
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.video import clipmaker, interlaced
from tests.stabilize.video.boxes import SAMPLE_ENTRY, add, box, boxes, found
from tests.stabilize.video.camera_files import (
    captioned,
    captions_of,
    cover_bytes,
    telemetry,
    two_videos,
    write_with_cover,
)
from tests.stabilize.video.transcoding import rewrite, transcode

pytestmark = pytest.mark.slow
QUICK = ("--encoder-preset", "ultrafast", "--set", "motion.mesh=false")
CAMERA_FILES = sorted(file for folder in ("telemetry", "cameras") for file in (TEST_DATA / folder).glob("*.*"))
# These describe the encoding of the input, and the muxer writes its own.
ENCODING_TAGS = {"encoder", "major_brand", "minor_version", "compatible_brands", "vendor_id"}
USER_DATA = (b"moov", b"udta")


def stabilised(source: Path, target: Path, *words: object) -> Path:
    assert run(["run", str(source), "-o", str(target), *QUICK, *map(str, words)]) == 0
    return target


def other_tracks(path: Path) -> Counter:
    """Count the tracks other than video by kind, codec and payloads. Timecode is compared as a tag."""
    with av.open(str(path)) as container:
        streams = [stream for stream in container.streams if stream.type != "video"]
        payloads = {stream.index: [] for stream in streams}
        for packet in container.demux():
            if packet.stream_index in payloads and packet.size > 4:  # the shorter ones end a text, or are a timecode
                payloads[packet.stream_index].append(bytes(packet))
        return Counter((one.type, one.codec_context and one.name, b"".join(payloads[one.index])) for one in streams)


def tags_of(path: Path) -> set[tuple[str, str]]:
    """Return the tags of the file and its tracks, except the tracks' dates and the tags of the timecode track."""
    with av.open(str(path)) as container:
        tracks = (one for one in container.streams if one.type != "data" or "timecode" not in one.metadata)
        of_tracks = (pair for one in tracks for pair in one.metadata.items() if pair[0] != "creation_time")
        pairs = {*container.metadata.items(), *of_tracks}
    # FFmpeg joins the times of the header and of the tags.
    pairs = {(key, one) for key, text in pairs for one in (text.split(";") if key == "creation_time" else [text])}
    return {(key.removesuffix("-eng"), text) for key, text in pairs if key not in ENCODING_TAGS}


def user_data(path: Path) -> dict[bytes, bytes]:
    return {kind: body for each in found(path, *USER_DATA) for kind, body in boxes(each)}


def data_descriptions(path: Path) -> list[bytes]:
    return [body for body in found(path, *SAMPLE_ENTRY) if body[12:16] in (b"camm", b"rtmd", b"djmd", b"mebx")]


@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.parametrize("source", CAMERA_FILES or [None], ids=lambda path: path and path.name)
def test_a_camera_file_loses_only_what_is_named_and_cannot_be_written(source, tmp_path):
    try:
        probe(source)
    except InputError:  # a bare log or a file without frames, which must be refused
        assert run(["run", str(source), "-o", str(tmp_path / "out.mp4")]) != 0 and not any(tmp_path.iterdir())
        return
    target = tmp_path / default_output(source).name
    writer = transcode(source, target, count=2, preset="ultrafast")  # the other tracks are copied whole
    named = " ".join(note for note in writer.warnings if note.kind == "camera_data_lost")

    assert probe(target).container == probe(source).container
    assert other_tracks(target) == other_tracks(source)
    assert tags_of(target) >= tags_of(source)
    assert source.stem.encode() not in target.read_bytes()
    if probe(source).container.startswith("mov"):
        assert data_descriptions(target) == data_descriptions(source)
        before, after = user_data(source), user_data(target)
        assert {kind for kind in before if after.get(kind) != before[kind]} <= {b"free", b"meta", b"\xa9xyz"}
        at_top = {kind for kind, _ in boxes(source.read_bytes())} - {b"ftyp", b"moov", b"mdat", b"free"}
        assert all((kind.decode() if kind.isalpha() else "trailer") in named for kind in at_top)
        assert bool(named) == bool(at_top) and (source.suffix != ".insv" or "trailer" in named)


@pytest.mark.parametrize("suffix", [".mp4", ".mov"])
def test_timed_metadata_keeps_its_description_and_times_in_a_run_and_when_joined(tmp_path, suffix):
    source = telemetry(tmp_path, b"mebx")
    add(source, USER_DATA, box(b"\xa9fpt", struct.pack(">HH", 5, 0), b"-1.20"))
    for target in (stabilised(source, tmp_path / f"out{suffix}"), tmp_path / f"live{suffix}"):
        assert target.exists() or run(["live", str(source), "-o", str(target), *QUICK]) == 0
        assert other_tracks(target) == other_tracks(source) and data_descriptions(target) == data_descriptions(source)
        assert user_data(target)[b"\xa9fpt"] == user_data(source)[b"\xa9fpt"]
    with stabilize.join([source, shutil.copy(source, tmp_path / "second.mp4")]) as joined, av.open(joined) as both:
        times_s = [float(packet.pts * packet.time_base) for packet in both.demux(data=0) if packet.size]
        assert times_s == pytest.approx([0, 0.15, 0.3, 0.48, 0.63, 0.78])
        assert data_descriptions(joined) == data_descriptions(source) and b"\xa9fpt" in user_data(joined)


def test_a_data_track_that_only_one_chapter_has_is_named(tmp_path):
    first = telemetry(tmp_path, b"djmd")
    with stabilize.join([first, tmp_path / "frames.mp4"]) as joined:
        assert not other_tracks(joined) and any("djmd" in note for note in read_manifest(joined).warnings)


def test_hilights_are_kept_as_long_as_their_times_hold(tmp_path):
    hilights = struct.pack(">II", 1, 320)  # one, at 320 ms
    source = add(clipmaker.write(tmp_path / "in.mp4"), USER_DATA, box(b"HMMT", hilights) + box(b"LENS", b"wide"))
    whole, part = stabilised(source, tmp_path / "all.mp4"), stabilised(source, tmp_path / "part.mp4", "--start", 0.2)
    assert user_data(whole)[b"HMMT"] == hilights and b"HMMT" not in user_data(part)
    assert user_data(whole)[b"LENS"] == user_data(part)[b"LENS"] == b"wide"
    assert probe(whole).chapters[-1].start_s == pytest.approx(0.32)
    assert probe(part).chapters[-1].start_s == pytest.approx(0.12)
    assert "camera_data_lost" in {note.kind for note in rewrite(source, tmp_path / "out.mkv").warnings}


def test_a_stream_names_the_user_data_that_it_leaves_out(tmp_path, capfdbinary):
    source = add(clipmaker.write(tmp_path / "in.mp4"), USER_DATA, box(b"LENS", b"wide"))
    assert run(["live", str(source), "--format", "mp4", *QUICK]) == 0
    stream, messages = capfdbinary.readouterr()
    assert b"LENS" not in stream and b"LENS" in messages


@pytest.mark.parametrize(
    "written, named, suffix",
    [(".mp4", ".LRV", ".mp4"), (".mov", ".bin", ".mov"), (".ts", ".tod", ".ts"), (".mp4", ".avi", ".mp4")],
)
def test_the_default_container_is_that_of_the_content(tmp_path, written, named, suffix):
    source = clipmaker.write(tmp_path / f"a{written}").rename(tmp_path / f"a{named}")
    assert default_output(source).suffix == suffix


def shown_numbers(path: Path, track: int) -> dict[Fraction, int]:
    with av.open(str(path)) as container:
        frames = container.decode(video=track)
        return {frame.pts * frame.time_base: clipmaker.number_of(frame.to_ndarray(format="gray")) for frame in frames}


@pytest.mark.parametrize("suffix", [".mp4", ".mkv"])
def test_a_second_video_track_is_cut_where_it_can_be_decoded_and_stays_in_step(tmp_path, suffix):
    target = stabilised(two_videos(tmp_path), tmp_path / f"out{suffix}", "--start", 0.12)
    assert shown_numbers(target, 1) == {Fraction(number - 3, 25): 40 + number for number in range(6, 12)}
    assert probe(target).video.index == 0


@pytest.mark.parametrize("end, last_kept", [(9, range(46, 49)), (6, ())], ids=["key frame", "no key frame"])
def test_a_second_video_track_hides_no_frame_that_was_trimmed_off(tmp_path, end, last_kept):
    target = stabilised(two_videos(tmp_path), tmp_path / "out.mp4", "--start", 0.12, "--end", end / 25)
    with av.open(str(target), options={"ignore_editlist": "1"}) as container:
        frames = container.decode(container.streams.video[1:]) if container.streams.video[1:] else ()
        numbers = {clipmaker.number_of(frame.to_ndarray(format="gray")) for frame in frames}
    assert numbers <= set(last_kept) and bool(numbers) == bool(last_kept)
    assert len(shown_numbers(target, 0)) == end - 3


HIDING = [("--vf", "drawbox=t=fill"), ("--aspect", "1:1"), ("--active-area", "0,0,64,48", "--remove-bars")]


@pytest.mark.parametrize("command, words", [*(("run", one) for one in HIDING), *(("live", one) for one in HIDING[:2])])
def test_a_second_video_track_does_not_reveal_what_the_output_hides(tmp_path, capsys, command, words):
    assert run([command, str(two_videos(tmp_path)), "-o", str(tmp_path / "out.mp4"), "--json", *QUICK, *words]) == 0
    assert "track_left_out" in {note["kind"] for note in json.loads(capsys.readouterr().out)["notes"]}
    assert [track.kind for track in probe(tmp_path / "out.mp4").tracks] == ["video"]


def test_nor_does_it_when_a_saved_window_is_rendered(tmp_path):
    source = two_videos(tmp_path)
    stabilize.render(source, stabilize.solve(stabilize.analyse(source), aspect="1:1"), tmp_path / "out.mp4")
    assert [track.kind for track in probe(tmp_path / "out.mp4").tracks] == ["video"]


@pytest.mark.parametrize("words", [(), HIDING[0], ("--start", 0.08)])
def test_a_cover_and_a_thumbnail_are_kept_only_if_nothing_is_removed(tmp_path, words):
    thumbnail = b"\xff\xd8\xff\xe1 the first frame"
    source = add(write_with_cover(tmp_path / "in.mp4"), USER_DATA, box(b"CNTH", thumbnail) + box(b"LENS", b"wide"))
    target = stabilised(source, tmp_path / "out.mp4", *words)
    assert cover_bytes(target) == ([] if words else cover_bytes(source))
    assert (thumbnail in target.read_bytes()) == (not words) and user_data(target)[b"LENS"] == b"wide"


def test_a_second_video_track_is_joined(tmp_path):
    source = two_videos(tmp_path)
    with stabilize.join([source, shutil.copy(source, tmp_path / "second.mp4")]) as joined:
        assert shown_numbers(joined, 1) == {Fraction(number, 25): 40 + number % 12 for number in range(24)}


@pytest.mark.parametrize(
    "words", [(), ("--codec", "hevc"), ("--output-size", "48x32"), ("--fps", 12.5), ("--start", 0.2)]
)
def test_captions_stay_with_their_frames(tmp_path, words):
    source = captioned(tmp_path)
    before, after = captions_of(source), captions_of(stabilised(source, tmp_path / "out.mp4", *words))
    if "--fps" in words:
        assert b"".join(before).startswith(b"".join(after)) and len(b"".join(after)) >= len(b"".join(before[:-1]))
    else:
        assert after == before[5 * ("--start" in words) :] and all(after)


def test_captions_are_not_repeated_for_the_second_field(tmp_path):
    source = captioned(tmp_path, interlaced.write(tmp_path / "fields.ts", frames=8))
    after = captions_of(stabilised(source, tmp_path / "out.mp4", "--deinterlace", "field"))
    assert after[::2] == captions_of(source) and all(after[::2]) and not any(after[1::2])


def test_captions_pass_through_live_video_and_are_written_once(tmp_path, capfdbinary):
    source = captioned(tmp_path)
    assert run(["live", str(source), "--format", "mpegts", *QUICK]) == 0
    with av.open(io.BytesIO(capfdbinary.readouterr().out)) as stream:
        assert [bytes(frame.side_data[SideData.A53_CC]) for frame in stream.decode(video=0)] == captions_of(source)
    with VideoWriter(source, tmp_path / "copy.mp4", EncodeConfig()) as writer, read_frames(source) as frames:
        for frame in frames:  # these are the decoder's own, from which x264 would take captions too
            writer.write(frame)
    assert captions_of(tmp_path / "copy.mp4") == captions_of(source)


@pytest.fixture
def gopro(tmp_path):
    packets = list(enumerate(gpmf_writer.bursts(2, True)))
    frames = clipmaker.write(tmp_path / "frames.mp4", frames=20, rate=Fraction(10))
    return camera_writers.mux(frames, tmp_path / "gopro.mp4", b"gpmd", packets, "GoPro MET")


def test_the_log_in_an_output_is_kept_but_never_applied_to_it(gopro, tmp_path):
    (original,) = find_logs(gopro)
    with stabilize.join([gopro, shutil.copy(gopro, tmp_path / "second.mp4")]) as joined:
        assert not is_own_output(joined)
        rewrite(joined, tmp_path / "joined.mp4")
    rewrite(gopro, tmp_path / "out.mp4")
    for output in (tmp_path / "out.mp4", tmp_path / "joined.mp4"):
        assert not list(find_logs(output)) and stated_by_camera(output) is None
        assert len(read_log(output).time_s) >= len(original.log.time_s)
    for command in ("run", "live"):
        assert run([command, str(output), "--gyro", str(output), "-o", str(tmp_path / "again.mp4")]) != 0
    assert not (tmp_path / "again.mp4").exists()


@pytest.mark.parametrize("name", ["gopro_stabilized.mp4", "gopro_joined_stabilized.mp4"])
def test_nor_is_the_log_in_an_output_of_an_earlier_release(name):
    output = Path(__file__).parents[2] / "released" / "d3b99be" / name
    assert len(read_log(output).time_s) and not list(find_logs(output))

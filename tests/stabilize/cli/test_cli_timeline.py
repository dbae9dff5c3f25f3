"""A timeline comes back with the same cuts, and each relinked frame shows the same moment."""

import json
from pathlib import Path
from urllib.parse import unquote, urlparse

import pytest

from stabilize.video.probe import probe
from tests.stabilize.counted_clip import NTSC, read_counts, write_counted

otio = pytest.importorskip("opentimelineio")
QUICK = "--encoder-preset", "ultrafast", "--jobs", "1"
RATE = float(NTSC)
# Two ranges of one take, whose timecode passes a minute with dropped labels, and one of a clip without a timecode.
DROP_FRAME_EDL = """TITLE: cut
FCM: DROP FRAME

001  A001     V     C        01:00:59:10 01:00:59:22 01:00:59:20 01:01:00:04
* FROM CLIP NAME: take.mov
002  AX       V     C        00:00:00:15 00:00:00:25 01:01:00:04 01:01:00:14
* FROM CLIP NAME: other.mp4
003  A001     V     C        01:01:00:22 01:01:01:02 01:01:00:14 01:01:00:24
* FROM CLIP NAME: take.mov
"""
SHOWN = [*range(10, 22), *range(15, 25), *range(50, 60)]


def frames(first, count, rate=RATE):
    return otio.opentime.TimeRange(otio.opentime.RationalTime(first, rate), otio.opentime.RationalTime(count, rate))


def first_timecode(file, rate=RATE):
    timecode = probe(file).timecode
    return otio.opentime.from_timecode(timecode, rate).value if timecode else 0


def clip_of(file, first, count):
    origin = first_timecode(file) if file.exists() else 0
    media = otio.schema.ExternalReference(file.as_uri(), frames(origin, 70))
    return otio.schema.Clip(file.name, media, frames(origin + first, count))


def write_timeline(file, *items):
    timeline = otio.schema.Timeline("cut", [otio.schema.Track(children=list(items))], frames(107892, 0).start_time)
    otio.adapters.write_to_file(timeline, str(file))
    return file


def read_timeline(file, rate=RATE):
    return otio.adapters.read_from_file(str(file), **({"rate": rate} if file.suffix == ".edl" else {}))


def media_of(clip):
    return Path(unquote(urlparse(clip.media_reference.target_url).path))


def shown_counts(timeline, rate=RATE):
    """Play the timeline as an editor does: by the timecode of each file."""
    counts = []
    for clip in timeline.find_clips():
        first = round(clip.source_range.start_time.value - first_timecode(media_of(clip), rate))
        assert first >= 0
        counts += read_counts(media_of(clip))[first : first + round(clip.duration().value)]
    return counts


def json_objects(text):
    return json.loads("[" + text.replace("\n}\n{", "\n},{") + "]")


def record_times(timeline):
    start = timeline.global_start_time.value if timeline.global_start_time else 0
    ranges = (clip.transformed_time_range(clip.trimmed_range(), timeline.tracks) for clip in timeline.find_clips())
    return [(round(start + one.start_time.value), round(one.duration.value)) for one in ranges]


@pytest.fixture(scope="module")
def card(tmp_path_factory):
    folder = tmp_path_factory.mktemp("my card")
    write_counted(folder / "take.mov", 70, timecode="01:00:59;00")
    write_counted(folder / "other.mp4", 70, seed=1)
    return folder


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:Testing an element's truth value")
@pytest.mark.parametrize("suffix", [".otio", ".xml", ".edl"])
def test_the_same_cuts_show_the_same_frames(cli, card, suffix, tmp_path):
    file, out = tmp_path / f"cut{suffix}", tmp_path / "steady"
    if suffix == ".edl":
        file.write_text(DROP_FRAME_EDL)
    else:
        take, other = card / "take.mov", card / "other.mp4"
        write_timeline(file, clip_of(take, 10, 12), clip_of(other, 15, 10), clip_of(take, 50, 10))
    result = cli("batch", file, "-o", out, "--handles", "4f", "--media", card, *QUICK)
    assert result.code == 0, result.err
    timeline = read_timeline(out / file.name)
    start = 109672 + 10 if suffix == ".edl" else 107892
    assert record_times(timeline) == [(start, 12), (start + 12, 10), (start + 22, 10)]
    assert shown_counts(timeline) == SHOWN
    assert {media_of(clip).parent for clip in timeline.find_clips()} == {out}
    assert [read_counts(media_of(clip)) for clip in timeline.find_clips()] == [
        list(range(first - 4, stop + 4)) for first, stop in ((10, 22), (15, 25), (50, 60))
    ]
    assert next(iter(timeline.find_clips())).source_range.start_time.to_timecode() == "01:00:59;10"


@pytest.mark.slow
def test_an_edl_keeps_its_dissolve_its_retimed_event_and_its_plain_timecode(cli, tmp_path):
    write_counted(tmp_path / "A001.mov", 60, timecode="10:00:59:00")
    retimed = "M2   A001           015.0                10:00:59:00"
    (tmp_path / "cut.edl").write_text(f"""TITLE: cut
FCM: NON-DROP FRAME
001  A001     AA/V  C        10:00:59:05 10:00:59:15 01:00:00:00 01:00:00:10
002  A001     V     C        10:00:59:15 10:00:59:15 01:00:00:10 01:00:00:10
002  A001     V     D    005 10:01:00:00 10:01:00:10 01:00:00:10 01:00:00:20
003  A001     V     C        10:00:59:00 10:00:59:10 01:00:00:20 01:00:01:00
{retimed}
""")
    result = cli("batch", tmp_path / "cut.edl", "-o", tmp_path / "out", "--handles", "0", "--json", *QUICK)
    *_, summary = json_objects(result.out)
    assert [note["kind"] for note in summary["notes"]] == ["timeline_clip_left", "timeline_losses"]
    assert sorted(read_counts(file) for file in (tmp_path / "out").glob("*.mov")) == [[*range(5, 20)], [*range(30, 40)]]
    written = (tmp_path / "out" / "cut.edl").read_text()
    assert retimed in written.splitlines() and "NON-DROP" in written
    events = [line.split()[-4:] for line in written.splitlines() if line[:1].isdigit()]
    assert events == [line.split()[-4:] for line in (tmp_path / "cut.edl").read_text().splitlines()[2:-1]]


@pytest.mark.slow
def test_an_edl_keeps_its_fades_from_black_and_its_freeze_frame_past_midnight(cli, tmp_path):
    write_counted(tmp_path / "late.mov", 60, rate=25, timecode="23:59:59:00")
    events = """001  BL       V     C        00:00:00:00 00:00:00:00 01:00:00:00 01:00:00:00
001  late     V     D    005 23:59:59:05 23:59:59:15 01:00:00:00 01:00:00:10
002  BL       V     C        00:00:00:00 00:00:00:00 01:00:00:20 01:00:00:20
002  late     V     D    005 00:00:00:05 00:00:00:15 01:00:00:20 01:00:01:05
003  late     V     C        00:00:01:00 00:00:01:01 01:00:01:05 01:00:01:15
M2   late           000.0                00:00:01:00"""
    (tmp_path / "cut.edl").write_text(events)
    assert cli("batch", tmp_path / "cut.edl", "-o", tmp_path / "out", "--handles", "0", *QUICK).code == 0
    assert sorted(read_counts(file) for file in (tmp_path / "out").glob("*.mov")) == [[*range(5, 15)], [*range(30, 40)]]
    written = (line for line in (tmp_path / "out" / "cut.edl").read_text().splitlines() if line[0] in "0M")
    assert [line.split()[1:] for line in written] == [line.split()[1:] for line in events.splitlines()]


@pytest.mark.slow
def test_other_clips_stay_and_are_named_and_a_second_run_keeps_the_results(cli, card, tmp_path):
    take, out = card / "take.mov", tmp_path / "steady"
    slow, nested = clip_of(take, 0, 5), otio.schema.Stack("nest", [clip_of(take, 0, 5)])
    slow.name = "slow"
    slow.effects.append(otio.schema.LinearTimeWarp(time_scalar=0.5))
    others = slow, nested, clip_of(card / "gone.mov", 0, 5)
    file = write_timeline(tmp_path / "cut.otio", clip_of(take, 2, 8), *others, clip_of(take, 14, 8))
    words = "batch", file, "-o", out, "--handles", "3f", *QUICK
    result = cli(*words)
    assert result.code == 0 and all(name in result.err for name in ("slow", "nest", "gone.mov"))
    (result_file,) = out.glob("*.mov")  # the handles overlap
    assert read_counts(result_file) == list(range(25))
    written, original = (list(read_timeline(one).tracks[0]) for one in (out / "cut.otio", file))
    assert [new.is_equivalent_to(old) for new, old in zip(written, original, strict=True)] == [0, 1, 1, 1, 0]
    assert json_objects(cli(*words, "--json").out)[0]["status"] == "kept"
    (out / "cut.otio").write_text("edited")
    assert cli(*words).code == 4 and (out / "cut.otio").read_text() == "edited"


@pytest.mark.slow
def test_a_video_with_twice_the_rate_of_the_timeline(cli, tmp_path):
    take = write_counted(tmp_path / "fast.mp4", 60, rate=50)
    clip = otio.schema.Clip("fast", otio.schema.ExternalReference("fast.mp4", frames(0, 60, 50)), frames(10, 5, 25))
    file = write_timeline(tmp_path / "cut.otio", clip)
    assert cli("batch", file, "-o", tmp_path / "out", "--handles", "3f", *QUICK).code == 0
    (relinked,) = read_timeline(tmp_path / "out" / "cut.otio").find_clips()
    assert media_of(relinked) != take and relinked.duration() == clip.duration()
    assert read_counts(media_of(relinked))[round(relinked.source_range.start_time.value_rescaled_to(50))] == 20


@pytest.mark.slow
def test_the_timecode_tells_namesakes_apart_and_relative_paths_keep_working(cli, tmp_path):
    for card, timecode in (("A", "01:00:00;00"), ("B", "02:00:00;00")):
        (tmp_path / card).mkdir()
        write_counted(tmp_path / card / "C0001.mov", 12, timecode=timecode, first=100 * (card == "B"))
    moved, disabled = clip_of(tmp_path / "B" / "C0001.mov", 2, 8), clip_of(tmp_path / "A" / "C0001.mov", 2, 8)
    moved.media_reference.target_url, disabled.media_reference.target_url = "/gone/C0001.mov", "A/C0001.mov"
    disabled.enabled = False
    file = write_timeline(tmp_path / "cut.otio", moved, disabled)
    assert cli("batch", file, "-o", tmp_path / "wrong", "--media", tmp_path / "A").code == 3
    assert cli("batch", file, "-o", tmp_path / "out", "--media", tmp_path, *QUICK).code == 0
    assert shown_counts(read_timeline(tmp_path / "out" / "cut.otio")) == [*range(102, 110), *range(2, 10)]


@pytest.mark.parametrize(
    "name, text, words, code, expected",
    [
        ("cut.edl", DROP_FRAME_EDL, "", 3, "--media"),
        ("cut.edl", DROP_FRAME_EDL, "--media CARD --slow 2", 2, "retime"),
        ("cut.edl", DROP_FRAME_EDL, "--media CARD --deinterlace field", 2, "frame rate"),
        ("cut.edl", DROP_FRAME_EDL, "--media CARD --lock-at 1", 2, "`run`"),
        ("cut.edl", DROP_FRAME_EDL, "--media CARD --handles 2x", 2, "60f"),
        ("cut.edl", DROP_FRAME_EDL, "--media CARD -o . -y", 2, "input"),
        ("cut.edl", DROP_FRAME_EDL.replace("002", "FCM: NON-DROP FRAME\n002"), "--media CARD", 3, "mixes"),
        ("cut.edl", "no event", "", 3, "cannot be read"),
        ("cut.xml", "<xmeml/>", "", 3, "cannot be read"),
        ("cut.otio", "[]", "", 3, "one timeline"),
        ("cut.fcpxml", "<fcpxml/>", "", 3, "Final Cut 7"),
    ],
    ids=lambda value: str(value)[:24],
)
def test_a_wrong_timeline_is_refused_before_any_work(  # noqa: PLR0917
    cli, card, name, text, words, code, expected, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    Path(name).write_text(text)
    result = cli("batch", name, *(card if word == "CARD" else word for word in words.split()))
    assert result.code == code and expected in result.err
    assert [file.name for file in tmp_path.iterdir()] == [name] and Path(name).read_text() == text

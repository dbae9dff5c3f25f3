"""`run --join` and `batch --join`, and the note that suggests them."""

import json

import pytest

from stabilize import Config, find_jobs, join
from stabilize.batches.run import check_jobs
from stabilize.cli.chapters import find_chapters
from stabilize.errors import UsageError
from stabilize.video.chapters.detection import continues, describe_break
from stabilize.video.chapters.manifest import read_manifest
from tests.stabilize.video import clipmaker


@pytest.fixture
def card(tmp_path):
    """A recording in two chapters, and a single clip."""
    (tmp_path / "card").mkdir()
    names = ("GX010001.MP4", "GX020001.MP4", "GX010002.MP4")
    return [clipmaker.write(tmp_path / "card" / name, audio=[{}]) for name in names]


@pytest.mark.slow
def test_run_writes_one_output_and_leaves_nothing_else(cli, card):
    result = cli("run", card[1], card[0], "--join", "--json")
    report, output = json.loads(result.out), card[0].with_stem("GX010001_stabilized")
    assert (report["source"], report["target"], report["frames"]) == (str(card[0]), str(output), 24)
    assert "joined_audio_reencoded" in {note["kind"] for note in report["notes"]}
    assert len(clipmaker.decoded(output)) == 24
    assert set(output.parent.iterdir()) == {*card, output}


@pytest.mark.slow
def test_run_suggests_it_only_for_a_chapter(cli, card):
    assert cli("run", card[0]).err.count("--join") == 1
    assert "--join" not in cli("run", card[2]).err


def test_the_first_chapter_or_a_folder_stands_for_all(card):
    assert find_chapters([card[0]], quiet=True) == card[:2]
    with pytest.raises(UsageError, match=r"GX010002\.MP4 does not continue GX020001\.MP4"):
        find_chapters([card[0].parent], quiet=True)
    card[2].rename(card[0].with_stem("GX010001_stabilized"))
    assert find_chapters([card[0].parent], quiet=True) == card[:2]


def test_a_batch_job_covers_all_its_chapters(card, tmp_path):
    joined, single = find_jobs([card[0].parent], tmp_path / "out", Config(), join=True)
    assert (joined.videos, single.videos) == (tuple(card[:2]), (card[2],))
    key = joined.key()
    clipmaker.write(card[1], frames=11, audio=[{}])
    assert joined.key() != key
    (tmp_path / "out").mkdir()
    joined.target.hardlink_to(card[1])
    with pytest.raises(UsageError, match="is the input itself"):
        check_jobs([joined], tmp_path / "out")


@pytest.mark.slow
def test_batch_joins_or_suggests_it(cli, card, tmp_path):
    result = cli("batch", *card[:2], "--join", "-o", tmp_path / "out")
    assert result.code == 0 and "--join" not in result.err
    assert [len(clipmaker.decoded(file)) for file in (tmp_path / "out").glob("*.MP4")] == [24]
    (tmp_path / "out" / "stabilize-batch.jsonl").unlink()
    (tmp_path / "out" / "stabilize-batch.jsonl").mkdir()  # ends the run after its notes
    assert cli("batch", card[0].parent, "-o", tmp_path / "out").err.count("--join") == 1


def test_a_missing_chapter_is_named(card, tmp_path):
    first, third, fifth = (card[0].with_stem(f"GX0{number}0001") for number in (1, 3, 5))
    assert describe_break(first, third) == "GX020001.MP4 is missing between GX010001.MP4 and GX030001.MP4"
    assert describe_break(first, fifth).startswith("GX020001.MP4 to GX040001.MP4 are missing")
    assert describe_break(third, first).startswith("GX010001.MP4 does not continue GX030001.MP4")
    early, late = (clipmaker.write(tmp_path / f"20240501_120{minute}00.mp4") for minute in (0, 2))
    assert describe_break(early, late).startswith("about 120 s are missing")


def write_recording(folder, names, step_s=None):
    """Write chapters of 0.48 s. With `step_s`, each has a recording time by its number, which ends its name."""

    def setup(name):
        tags = {"creation_time": f"2024-05-01T10:00:{int(name[-1]) * step_s:02}Z"} if step_s else {}
        return lambda out, _: out.metadata.update(tags)

    return [clipmaker.write(folder / f"{name}.MP4", setup=setup(name)) for name in names.split()]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "names, missing",
    [
        ("GX010123 GX020123 GX040123", "GX030123.MP4"),
        ("part1 part2 part4", "part3.MP4"),
        ("a_008_x a_009_x a_012_x", "a_010_x.MP4 to a_011_x.MP4"),
        ("part1 part2 part3", None),
        ("a1 b3 c5", None),
    ],
)
def test_a_gap_among_listed_chapters_is_named(tmp_path, names, missing):
    with join(write_recording(tmp_path, names), tmp_path) as video:
        warnings = read_manifest(video).warnings
    assert [missing in warning for warning in warnings] == [True] * bool(missing)
    assert all((one.kind, one.ranges_s) == ("chapter_gap", ((0.96, 0.96),)) for one in warnings)


@pytest.mark.slow
@pytest.mark.parametrize("is_damaged", [False, True], ids=["missing", "damaged"])
def test_a_search_that_ends_before_the_last_chapter_names_the_gap(cli, tmp_path, is_damaged):
    files = write_recording(tmp_path, "GX010123 GX020123 GX040123")
    if is_damaged:
        (tmp_path / "GX030123.MP4").write_bytes(b"no video")
    report = json.loads(cli("run", files[0], "--join", "--json").out)
    assert report["frames"] == 24 and any("GX030123.MP4" in warning for warning in report["warnings"])
    assert [note["kind"] for note in report["notes"] if "GX030123.MP4" in note["text"]] == ["chapter_left_out"]


@pytest.mark.parametrize(
    "names, step_s, missing",
    [
        ("GX010123 GX020123 GX040123", None, "GX030123.MP4"),
        ("part1 part2 part4", 1, "part3.MP4"),
        ("part1 part2 part3", 1, None),
        ("IMG_1 IMG_3", None, None),
    ],
)
def test_a_batch_names_the_gap_that_splits_a_recording(tmp_path, names, step_s, missing):
    notes = []
    find_jobs(write_recording(tmp_path, names, step_s), tmp_path / "out", Config(), note=notes.append, join=True)
    assert [(note.kind, missing in note) for note in notes] == [("chapter_left_out", True)] * bool(missing)


@pytest.mark.slow
def test_a_batch_reports_the_gap_for_the_clips_on_both_sides(cli, tmp_path):
    files, out = write_recording(tmp_path, "GOPR0077 GP020077 GOPR0078"), tmp_path / "out"
    printed = cli("batch", *files, "--join", "--json", "-o", out).out
    for text in (printed, (out / "stabilize-batch.jsonl").read_text()):
        records = json.loads("[" + text.replace("}\n{", "},{") + "]")
        done = (record for record in records if record["status"] == "done")
        # The ledger's paths are relative to its folder.
        kinds = {(out / one["source"]).resolve(): [note["kind"] for note in one["report"]["notes"]] for one in done}
        assert [kinds[file.resolve()].count("chapter_left_out") for file in files] == [1, 1, 0]
    assert (out / "stabilize-batch.html").read_text().count("GP010077.MP4 is missing") == 2


def test_names_alone_can_contradict_a_join(tmp_path):
    first, second, _ = (clipmaker.write(tmp_path / name, frames=2) for name in ("trip 1.mp4", "trip 2.mp4", "dog.mp4"))
    assert (continues(first, second), continues(second, first)) == (None, False)
    with pytest.raises(UsageError, match=r"does not continue dog\.mp4"):
        find_chapters([tmp_path], quiet=True)

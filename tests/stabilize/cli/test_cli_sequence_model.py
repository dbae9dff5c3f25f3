"""All commands see the same image sequence, and no image loses its number, its colour or a later edit."""

import json
import random
import struct
import zlib
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize import Config, batch, find_jobs
from stabilize.batches.jobs import Job
from stabilize.batches.memory import memory_bytes
from stabilize.batches.provenance import FootageCache, footage_of, has_footage
from stabilize.errors import OutputError
from stabilize.files import fingerprints
from stabilize.files.videos import hash_of_ends
from stabilize.metrics import video as metrics_video
from stabilize.metrics.dataset import layout, state
from stabilize.metrics.errors import VideoReadError
from stabilize.video.encode.sequence_writer import ImageSequenceWriter
from tests.stabilize.cli.numbered_images import SIZE, write
from tests.stabilize.video.clipmaker import number_of, picture

# The stem of the image with an index, and its number; None if the images are counted.
SCHEMES = (
    lambda i: (f"{i + 1:03}", i + 1),
    lambda i: (f"take2_{i + 7}", i + 7),
    lambda i: (f"img_time{i:09}_z000", i),
    lambda i: (f"IMG_{(9995 + i) % 9999 + 1:04}", (9995 + i) % 9999 + 1),
    lambda i: (f"{1305031102.875304 + i / 30:.6f}", None),
    lambda i: (f"IMG_20240501_18{i // 3:02}{i % 3 * 20:02}", None),
    lambda i: (f"{1403636579763555584 + i * 50_000_000}", 1403636579763555584 + i * 50_000_000),
    lambda i: (f"f{i + 7}_t{8812 + 33 * i}", i + 7),
)
SUFFIXES = (".png", ".bmp", ".tif", ".pgm", ".webp")


@pytest.fixture
def run(cli, tmp_path, monkeypatch):
    """Run without correction in an empty folder, and return the texts of the notes by their kinds."""
    monkeypatch.chdir(tmp_path)

    def notes_of_run(*words):
        result = cli("run", *words, "--max-crop", "0", "--json")
        assert result.code == 0, result.err
        return {note["kind"]: note["text"] for note in json.loads(result.out)["notes"]}

    return notes_of_run


def shown_by_number(files):
    return {int(file.stem): number_of(cv2.imread(str(file), cv2.IMREAD_GRAYSCALE)) for file in files}


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(12))
def test_any_sequence_keeps_its_files_order_and_numbers(run, tmp_path, seed):
    rng, scheme, suffix = random.Random(seed), SCHEMES[seed % len(SCHEMES)], SUFFIXES[seed % len(SUFFIXES)]
    indices = sorted(rng.sample(range(10), rng.randint(7, 10)))
    files = {index: tmp_path / f"{scheme(index)[0]}{suffix}" for index in indices}
    numbers = {index: n if scheme(index)[1] is None else scheme(index)[1] for n, index in enumerate(indices, 1)}
    for index, file in files.items():
        assert cv2.imwrite(str(file), picture(index, "gray", *SIZE).to_ndarray())
    (job,), scored = find_jobs([tmp_path], tmp_path / "out"), layout.Job("", "", "", tmp_path, tmp_path)
    keys = job.key(), state.fingerprint(scored, "robust")
    damaged = sorted(rng.sample(indices, seed % 3))
    for index in damaged:
        data = files[index].read_bytes()
        files[index].write_bytes(data[: rng.choice([1, len(data) // 2])])

    assert job.files == metrics_video.image_files(tmp_path) == tuple(files.values())
    assert (job.key() != keys[0]) == (state.fingerprint(scored, "robust") != keys[1]) == bool(damaged)
    with pytest.raises(VideoReadError, match=files[damaged[0]].name) if damaged else nullcontext():
        assert [number_of(frame.gray) for frame in metrics_video.read_gray(tmp_path)] == indices

    before = {file: file.read_bytes() for file in files.values()}
    notes = run(tmp_path, "-o", "%020d.png", "-y", "--fps", rng.choice(["25", "29.97", "7.5"]))
    assert shown_by_number(set(tmp_path.iterdir()) - set(before)) == {numbers[i]: i for i in files if i not in damaged}
    assert [index for index, file in files.items() if file.name in notes.get("damaged_images", "")] == damaged
    assert "stale_images" not in notes and all(file.read_bytes() == data for file, data in before.items())
    outputs = metrics_video.read_gray(tmp_path / "%020d.png")
    assert [number_of(frame.gray) for frame in outputs] == [index for index in indices if index not in damaged]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "fraction"), [("001.png", 0), ("004.png", 0.5), ("008.png", 0.5), ("004.jpg", 0.8)])
def test_a_damaged_image_is_named_and_moves_no_other(run, name, fraction):
    file = Path("in", name)
    write(file.parent, f"%03d{file.suffix}", range(1, 9))
    file.write_bytes(file.read_bytes()[: int(file.stat().st_size * fraction)])
    assert name in run("in", "-o", "%03d.png")["damaged_images"]
    assert shown_by_number(Path().glob("*.png")).items() >= {(n, n) for n in range(1, 9) if n != int(file.stem)}


@pytest.mark.slow
def test_a_time_range_keeps_its_numbers_and_new_frames_are_counted(run):
    write(Path("in"), "%03d.png", range(1, 7))
    run("in", "-o", "%03d.png", "--start", "0.12")
    assert shown_by_number(Path().glob("*.png")) == {4: 4, 5: 5, 6: 6}
    run("in", "-o", "%03d.tif", "--slow", "2")
    assert shown_by_number(Path().glob("*.tif")).keys() >= set(range(1, 12))


@pytest.mark.slow
@pytest.mark.parametrize("suffix", [".png", ".jpg", ".bmp", ".webp"])
def test_a_grey_first_image_does_not_remove_the_colour_of_the_others(run, suffix):
    for number, colour in enumerate([(90,), (200, 50, 20), (200, 50, 20)]):
        assert cv2.imwrite(f"{number}{suffix}", np.full((64, 96, len(colour)), colour, np.uint8))
    run(f"%d{suffix}", "-o", "out%d.png")
    pixels = [cv2.imread(f"out{number}.png", cv2.IMREAD_UNCHANGED)[30, 30].astype(int) for number in (0, 1)]
    np.testing.assert_allclose(pixels, [(90, 90, 90), (200, 50, 20)], atol=3)


@pytest.mark.slow
@pytest.mark.parametrize(("suffix", "dtype"), [(".bmp", np.uint8), (".pgm", np.uint8), (".pgm", np.uint16)])
def test_grey_frames_of_industrial_cameras_keep_every_level(run, suffix, dtype):
    image = np.random.default_rng(0).integers(0, np.iinfo(dtype).max, (64, 96), dtype)
    assert all(cv2.imwrite(f"{number}{suffix}", image) for number in range(3))
    run(f"%d{suffix}", "-o", "%d.png")
    np.testing.assert_array_equal(cv2.imread("1.png", cv2.IMREAD_UNCHANGED), image)


@pytest.mark.slow
@pytest.mark.parametrize("channels", [1, 4])
def test_the_pixel_format_gives_rgb_images(run, channels):
    assert all(cv2.imwrite(f"{number}.png", np.full((64, 96, channels), 90, np.uint8)) for number in range(3))
    assert not any("no effect" in text for text in run("%d.png", "-o", "out%d.png", "--pix-fmt", "rgb24").values())
    np.testing.assert_allclose(cv2.imread("out1.png", cv2.IMREAD_UNCHANGED), np.full((64, 96, 3), 90), atol=1)


@pytest.mark.parametrize("command", ["run", "metrics"])
def test_the_size_limit_is_named(cli, tmp_path, command):
    data = bytearray(cv2.imencode(".png", np.zeros((16, 16), np.uint8))[1])
    data[16:24] = struct.pack(">II", 16000, 16000)
    data[29:33] = struct.pack(">I", zlib.crc32(data[12:29]))
    for number in range(2):
        (tmp_path / f"{number}.png").write_bytes(data)
    result = cli(command, tmp_path / "%d.png")
    assert result.code == 3 and "16000x16000" in result.err and "128 megapixels" in result.err


@pytest.mark.slow
def test_an_unfinished_output_is_marked_until_a_run_completes_it(run, cli, monkeypatch):
    write(Path("in"), "%03d.png", range(6))
    marker, write_image = Path("%03d.png.incomplete"), ImageSequenceWriter.write

    def fail_midway(writer, frame, number, original):
        assert marker.exists()  # already, because a killed process cannot write it
        if number == 4:
            raise OutputError("the disk is full")
        write_image(writer, frame, number, original)

    with monkeypatch.context() as patch:
        patch.setattr(ImageSequenceWriter, "write", fail_midway)
        assert cli("run", "in", "-o", "%03d.png").code == 4
    assert "incomplete_sequence" in run("%03d.png", "-o", "%d.tif")
    assert "sequence is incomplete" in cli("metrics", "%03d.png", "--json").out
    run("in", "-o", "%03d.png", "-y")
    assert not marker.exists()


def test_a_batch_notices_an_edit_in_the_middle_of_a_large_image(tmp_path):
    image, job = np.full((720, 1280, 3), 99, np.uint8), Job(tmp_path, tmp_path / "out.mp4", Config())
    assert all(cv2.imwrite(str(tmp_path / f"{n}.tif"), image, [cv2.IMWRITE_TIFF_COMPRESSION, 1]) for n in (1, 2))
    key, record = job.key(), {"footage": footage_of(job)}
    size = job.files[0].stat().st_size
    with job.files[0].open("rb") as file:
        record_of_0_6 = {"footage": [[size, hash_of_ends(file, size, 1 << 20)]] * 2}
    assert has_footage(job, record) and has_footage(job, record_of_0_6)
    image[340:380, 600:680] = 0
    assert cv2.imwrite(str(tmp_path / "2.tif"), image, [cv2.IMWRITE_TIFF_COMPRESSION, 1])
    assert job.key() != key and not has_footage(job, record)


def test_a_batch_names_the_image_folders_and_code_fences_that_it_skips(tmp_path):
    write(tmp_path / "frames", "%d.png", range(2))
    (tmp_path / "a.mp4").touch()
    (tmp_path / "list.csv").write_text("```csv\nsource\na.mp4\n```\n")
    for source, kind, words in (("", "image_folders_skipped", "frames"), ("list.csv", "list_fence_skipped", "line 4")):
        notes = []
        (job,) = find_jobs([tmp_path / source], tmp_path / "out", note=notes.append)
        assert job.source.name == "a.mp4" and [(note.kind, words in note) for note in notes] == [(kind, True)]


@pytest.mark.slow
def test_batch_and_score_print_the_rate_of_images(cli, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("in").mkdir()
    write(Path("in/a"), "%d.bmp", range(6))
    result = cli("batch", "in", "-o", "out", "--max-crop", "0")
    assert result.code == 0 and "25 fps" in result.err
    assert "25 fps" in " ".join(cli("score", "in", "out", "--fps", "25", "-j", "1").out.split())
    assert cli("score", "in", "out", "--fps", "0").code == 2
    (job,) = layout.find_jobs(Path("in"), [Path("out")])
    assert state.fingerprint(job, "robust") != state.fingerprint(replace(job, fps=25), "robust")


@pytest.mark.slow
def test_a_batch_tolerates_an_empty_image_hashes_once_and_redoes_an_edit(tmp_path, monkeypatch):
    folder, hashed, stages = tmp_path / "in", [], set()
    write(folder, "%d.bmp", range(6))
    monkeypatch.setattr(fingerprints, "SAMPLE_BYTES", 64)  # so that a small image has a middle
    monkeypatch.setattr(fingerprints, "hash_of_ends", lambda *given: hashed.append(given) or hash_of_ends(*given))
    (job,) = find_jobs([folder], tmp_path / "out", max_crop=0, overwrite=True)

    def run_batch():
        hashed.clear()
        (result,) = batch([job], tmp_path / "out", progress=lambda _, stage, *counts: stages.add(stage))
        return result

    needed_bytes = memory_bytes(job)
    (folder / "0.bmp").write_bytes(b"")
    assert memory_bytes(job) == needed_bytes
    assert "damaged_images" in {note.kind for note in run_batch().report.notes}
    assert len(hashed) == 6 and "check" in stages
    assert run_batch().status == "kept" and len(hashed) == 6
    data = bytearray((folder / "3.bmp").read_bytes())
    data[len(data) // 2] ^= 0xFF
    (folder / "3.bmp").write_bytes(data)
    assert run_batch().status == "done" and len(hashed) <= 8  # only the edited image is read again


def test_an_image_that_changes_while_its_clip_waits_is_hashed_again(tmp_path):
    write(tmp_path, "%d.png", range(2))
    job, cache = Job(tmp_path, tmp_path / "out.mp4", Config()), FootageCache()
    before = cache.get(job)
    write(tmp_path, "%d.png", [1], deep=True)
    assert before != cache.get(job) == footage_of(job)


@pytest.mark.slow
def test_retimed_frames_of_a_rolled_over_counter_replace_no_lower_number(run):
    for number in (9998, 9999, 3, 4):
        assert cv2.imwrite(f"IMG_{number:04}.png", picture(1, "gray", *SIZE).to_ndarray())
    run("IMG_%04d.png", "-o", "%d.tif", "--slow", "2")
    assert min(shown_by_number(Path().glob("*.tif"))) == 3


@pytest.mark.slow
def test_the_metrics_name_an_image_whose_damage_is_concealed(cli, tmp_path):
    write(tmp_path, "%d.jpg", range(6))
    data = (tmp_path / "4.jpg").read_bytes()
    (tmp_path / "4.jpg").write_bytes(data[: int(0.8 * len(data))])
    assert "damaged images (1, such as 4.jpg)" in cli("metrics", tmp_path, "--json").out


@pytest.mark.slow
def test_the_folder_of_a_killed_run_is_an_incomplete_sequence(cli, tmp_path):
    write(tmp_path / "out", "%03d.png", range(3))
    (tmp_path / "out" / ".0.stabilize-tmp.parts").mkdir()
    for name in "%03d.png.incomplete", ".0.stabilize-tmp.parts/in 1 to 9.mov", "._clip.mp4":
        (tmp_path / "out" / name).write_text("left over")
    notes = json.loads(cli("info", tmp_path / "out", "--json").out)["typed_notes"]
    assert "incomplete_sequence" in {note["kind"] for note in notes}

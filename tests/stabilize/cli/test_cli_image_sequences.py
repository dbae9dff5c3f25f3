"""Numbered pictures in and out."""

import json
from collections.abc import Callable
from datetime import datetime, timedelta
from fractions import Fraction
from itertools import product
from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.errors import UsageError
from stabilize.video.decode.reader import read_frames, read_luma, read_rgb
from stabilize.video.image_sequence import exact_rate, find_images, write_sequence_video
from stabilize.video.probe import probe
from tests.stabilize.cli.numbered_images import SIZE, write
from tests.stabilize.video.clipmaker import number_of, picture

STILL = ("--max-crop", "0", "--quiet")


def shown(path: Path) -> list[int]:
    return [number_of(np.asarray(frame.planes[0])) for frame in read_frames(path)]


@pytest.mark.slow
@pytest.mark.parametrize(
    "pattern, numbers, deep",
    [
        ("img%03d.png", range(8), False),
        ("img%03d.png", range(17, 25), True),
        ("img%d.png", range(7, 14), False),  # 10 comes after 9
        ("take 2 %04d (steady).tif", [3, 4, 5, 9, 10], True),
        ("%02d.jpg", [1, 2, 3], False),
    ],
)
def test_all_pictures_are_read_in_the_order_of_their_numbers(pattern, numbers, deep, tmp_path, cli):
    write(tmp_path / "in", pattern, numbers, deep)
    target = tmp_path / "out.mkv"
    for source in (tmp_path / "in" / pattern, tmp_path / "in"):
        result = cli("run", source, "--fps", "29.97", "-o", target, "--codec", "ffv1", "-y", *STILL)
        assert result.code == 0, result.err
        assert shown(target) == list(numbers)
        video = probe(target).video
        assert float(video.average_rate) == pytest.approx(29.97, abs=0.2)
        assert (video.layout.bits > 8) == deep
    assert [file.name for file in tmp_path.iterdir() if file.name.startswith(".")] == []


def test_a_folder_with_two_sequences_names_them(tmp_path, cli):
    write(tmp_path / "in", "left%03d.png", range(3))
    write(tmp_path / "in", "right%03d.png", range(4))
    result = cli("run", tmp_path / "in")
    assert result.code == 2 and "left%03d.png (3 images)" in result.err and "right%03d.png (4 images)" in result.err
    assert cli("run", tmp_path / "in" / "right%03d.png", "-o", tmp_path / "r.mkv", *STILL).code == 0
    assert shown(tmp_path / "r.mkv") == [0, 1, 2, 3]


@pytest.mark.slow
def test_what_is_read_is_said_and_the_result_lies_beside_the_pictures(tmp_path, cli):
    write(tmp_path / "shot", "s_%04d.png", [1, 2, 3, 7, 8])
    result = cli("run", tmp_path / "shot")
    assert result.code == 0 and "5 images at 25 fps" in result.err and "(3 missing)" in result.err
    assert probe(tmp_path / "shot_stabilized.mp4").video.average_rate == 25


@pytest.mark.parametrize("words, message", [("no%03d.png", "no images match"), ("one7.png", "two or more")])
def test_messages(words, message, tmp_path, monkeypatch, cli):
    write(tmp_path, "one%d.png", [7])
    monkeypatch.chdir(tmp_path)
    result = cli("run", words)
    assert result.code in {2, 3} and message in result.err and result.err.count("\n") == 1


@pytest.mark.slow_after_first
@pytest.mark.parametrize("suffix, deep", [("png", False), ("png", True), ("tif", True), ("jpg", False)])
def test_pictures_are_written_with_the_numbers_of_the_input(suffix, deep, tmp_path, cli):
    write(tmp_path / "in", "a%03d.png", [5, 6, 9], deep)
    out = tmp_path / f"out%04d.{suffix}"
    result = cli("run", tmp_path / "in", "-o", out, *STILL)
    assert result.code == 0, result.err
    assert sorted(file.name for file in tmp_path.glob("out*")) == [f"out{n:04d}.{suffix}" for n in (5, 6, 9)]
    for number in (5, 6, 9):
        after = cv2.imread(str(tmp_path / f"out{number:04d}.{suffix}"), cv2.IMREAD_UNCHANGED)
        before = cv2.imread(str(tmp_path / "in" / f"a{number:03d}.png"), cv2.IMREAD_UNCHANGED)
        assert after is not None and before is not None
        assert after.dtype == before.dtype
        worst = np.abs(after.astype(float) - before).max() / (255 if before.dtype == np.uint8 else 65535)
        assert worst < (0.08 if suffix == "jpg" else 0.01)
    again = cli("run", tmp_path / "in", "-o", out, *STILL)
    assert again.code == 4 and "already exists" in again.err


@pytest.mark.slow
def test_pictures_of_a_video_begin_at_one(clip: Path, tmp_path: Path, cli: Callable[..., object]) -> None:
    result = cli("run", clip, "-o", tmp_path / "v%d.png", *STILL, "--codec", "hevc", "--bitrate", "1M")
    assert result.code == 0 and "no effect on an image sequence: remove --codec, --bitrate" in result.out + result.err
    found = find_images([tmp_path / "v%d.png"])
    assert found is not None and found.numbers == tuple(range(1, 13))


def test_rates_of_television_are_fractions():
    assert exact_rate(23.976) == Fraction(24000, 1001) and exact_rate(59.94) == Fraction(60000, 1001)
    assert exact_rate(25) == 25 and exact_rate(12.5) == Fraction(25, 2)


@pytest.mark.slow
def test_the_other_commands_read_pictures_too(tmp_path, monkeypatch, cli):
    write(tmp_path / "in", "a%03d.png", range(4))
    monkeypatch.chdir(tmp_path)
    assert "4 frames" in cli("info", "in/a%03d.png").out
    assert cli("analyse", "in/a%03d.png", "-o", "m.npz").code == 0
    assert cli("render", "in/a%03d.png", "--motion", "m.npz", "-o", "out.mkv", *STILL).code == 0
    assert shown(tmp_path / "out.mkv") == [0, 1, 2, 3]


def test_a_name_longer_than_any_file_has_is_no_picture() -> None:
    assert find_images([Path("n" * 300 + ".png")]) is None


@pytest.mark.slow
def test_images_that_a_shorter_sequence_leaves_are_named(cli, clip, tmp_path):
    def stale(*words):
        report = json.loads(cli("run", clip, "-o", tmp_path / "f%03d.png", "-y", "--json", *words).out)
        return [note["text"] for note in report["notes"] if note["kind"] == "stale_images"]

    assert stale() == []
    (text,) = stale("--end", "0.2")
    assert "f006.png" in text and "f012.png" in text
    assert len(list(tmp_path.glob("*.png"))) == 12


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "analyse", "render"])
def test_skipped_numbers_are_in_the_report(tmp_path, cli, command):
    write(tmp_path / "shot", "s_%04d.png", [1, 2, 5])
    words = [command, tmp_path / "shot", "-o", tmp_path / ("out.npz" if command == "analyse" else "out.mkv"), "-y"]
    if command == "render":
        assert cli("analyse", tmp_path / "shot", "-o", tmp_path / "motion.npz").code == 0
        words += ["--motion", tmp_path / "motion.npz"]
    assert "sequence_gaps" in [note["kind"] for note in json.loads(cli(*words, "--json").out)["notes"]]
    assert cli(*words, "-q").err.count("(2 missing)") == 1


@pytest.mark.parametrize("command, key", [("run", "source"), ("info", "path")])
def test_the_report_names_the_images_and_not_their_temporary_video(tmp_path, cli, command, key):
    write(tmp_path / "shot", "s_%04d.png", [1, 2, 3])
    source = tmp_path / "shot" / "s_%04d.png"
    assert json.loads(cli(command, source, "-o", tmp_path / "out.mkv", "--json").out)[key] == str(source)


@pytest.mark.parametrize("name", ["IMG_%Y%m%d_%H%M%S.jpg", "%Y-%m-%d %H.%M.%S.jpg", "Photo %Y-%m-%d at %H.%M.%S.jpg"])
def test_photos_that_are_named_by_time_are_all_used_in_order(tmp_path, name):
    start = datetime(2024, 12, 31, 23, 50)
    photos = [tmp_path / (start + timedelta(seconds=55 * number)).strftime(name) for number in range(30)]
    for file in (*photos, tmp_path / "cover.jpg"):
        file.touch()
    found = find_images([tmp_path])
    assert (list(found.files), found.missing, found.others) == (photos, 0, (tmp_path / "cover.jpg",))


@pytest.mark.parametrize(
    "names",
    [
        ["2024-05-01_18-58", "2024-05-01_18-59", "2024-05-01_19-00", "2024-05-01_19-01"],
        ["IMG_20240501_120050", "IMG_20240501_120055", "IMG_20240501_120100", "IMG_20240501_120105"],
        ["20240501_1858", "20240501_1859", "20240502_0700", "20240503_1900"],
        ["plant 2024-04-29", "plant 2024-04-30", "plant 2024-05-01", "plant 2024-05-02"],
        ["2024-05-01 at 9.59.58 AM", "2024-05-01 at 12.59.58 PM", "2024-05-01 at 1.00.00 PM"],
        ["20240501_183001", "20240501_183001(1)", "20240501_183002", "20240501_183002(1)"],
    ],
)
def test_other_forms_of_a_time_give_one_sequence_that_its_pattern_names(tmp_path, names):
    photos = [tmp_path / f"{name}.jpg" for name in names]
    for file in photos:
        file.touch()
    found = find_images([tmp_path])
    assert list(found.files) == photos == list(find_images([found.pattern]).files) and not found.missing


@pytest.mark.parametrize(
    "name", ["take_20240501_18300{take}_000{frame}", "take_2024050{take}_000{frame}", "20240501_18300{frame}_c{take}"]
)
def test_dated_takes_and_cameras_are_not_merged(tmp_path, name):
    for take, frame in product((1, 2), (1, 2, 3)):
        (tmp_path / f"{name.format(take=take, frame=frame)}.png").touch()
    with pytest.raises(UsageError, match="image sequences"):
        find_images([tmp_path])


def test_a_counter_after_a_date_keeps_its_numbers(tmp_path):
    for number in (101, 102, 103):
        (tmp_path / f"shot_20240501_{number:06}.png").touch()
    assert find_images([tmp_path]).numbers == (101, 102, 103)


@pytest.mark.slow
def test_images_that_are_left_out_are_in_the_report(tmp_path, cli):
    write(tmp_path / "shot", "s_%04d.png", [1, 2, 3])
    write(tmp_path / "shot", "last_%d.png", [4])
    notes = json.loads(cli("run", tmp_path / "shot", "-o", tmp_path / "out.mkv", "--json").out)["notes"]
    assert "unused_images" in [note["kind"] for note in notes]


@pytest.mark.slow
def test_images_that_a_filter_reads_are_inputs(tmp_path, cli, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in ("shot", "logo"):
        write(tmp_path / folder, "%03d.png", [1, 2, 3])
    before = (tmp_path / "logo" / "002.png").read_bytes()
    assert cli("run", "shot", "--vf", "movie=logo/%03d.png[l];[in][l]overlay=9", "-o", "logo/%03d.png", "-y").code == 2
    assert (tmp_path / "logo" / "002.png").read_bytes() == before


def write_shaken(folder, black, levels, count=12):
    """16-bit grey TIFFs of a textured scene that jumps by whole pixels. Returns the images."""
    rng = np.random.default_rng(5)
    scene = cv2.GaussianBlur(rng.random((140, 200), np.float32), (0, 0), 2)
    scene = (black + cv2.normalize(scene, None, 0, levels, cv2.NORM_MINMAX)).astype(np.uint16)
    images = [scene[y : y + 128, x : x + 192] for x, y in rng.integers(0, 5, (count, 2))]
    folder.mkdir()
    for number, image in enumerate(images):
        assert cv2.imwrite(str(folder / f"{number:03d}.tif"), image)
    return images


@pytest.mark.slow
@pytest.mark.parametrize(("black", "levels"), [(100, 220), (29000, 300), (0, 65535)])
@pytest.mark.ci_cases("29000-300")
def test_16_bit_grey_is_tracked_at_any_gain_and_keeps_its_levels(cli, tmp_path, black, levels):
    images = write_shaken(tmp_path / "in", black, levels)
    assert cli("run", tmp_path / "in", "--tripod", "-o", tmp_path / "%03d.tif").code == 0
    steady = np.array([cv2.imread(str(file), cv2.IMREAD_UNCHANGED) for file in sorted(tmp_path.glob("*.tif"))])
    assert steady.shape == np.shape(images) and steady.dtype == np.uint16
    assert steady.std(axis=0).mean() < 0.1 * np.std(images, axis=0).mean()
    assert cli("run", tmp_path / "in", "-o", tmp_path / "%03d.png", *STILL).code == 0
    np.testing.assert_array_equal(cv2.imread(str(tmp_path / "005.png"), cv2.IMREAD_UNCHANGED), images[5])


@pytest.mark.parametrize("read", [read_luma, read_rgb])
def test_the_analysis_amplifies_dim_16_bit_colour(tmp_path, read):
    ramp = np.tile(np.linspace(1000, 1220, SIZE[0])[:, None], (SIZE[1], 1, 3)).astype(np.uint16)
    assert cv2.imwrite(str(tmp_path / "1.png"), ramp)
    write_sequence_video(find_images([tmp_path / "%d.png"]), None, tmp_path / "dim.mov")
    [(_, image)] = read(tmp_path / "dim.mov", SIZE)
    assert np.ptp(image) > 100


@pytest.mark.slow
@pytest.mark.parametrize(("dtype", "tolerance"), [(np.uint8, 2), (np.uint16, 8)])
def test_colour_and_transparency_are_kept_or_their_loss_is_reported(cli, tmp_path, dtype, tolerance):
    (tmp_path / "in").mkdir()
    image = (np.random.default_rng(1).uniform(0.1, 0.9, (64, 96, 4)) * np.iinfo(dtype).max).astype(dtype)
    for number in range(4):
        assert cv2.imwrite(str(tmp_path / "in" / f"{number}.png"), image)
    assert cli("run", tmp_path / "in", "-o", tmp_path / "%d.png", *STILL).code == 0
    assert np.abs(cv2.imread(str(tmp_path / "1.png"), cv2.IMREAD_UNCHANGED).astype(int) - image).max() <= tolerance
    report = json.loads(cli("run", tmp_path / "in", "-o", tmp_path / "%d.jpg", "--max-crop", "0", "--json").out)
    kinds = {note["kind"] for note in report["notes"]}
    assert "transparency_lost" in kinds and ("depth_reduced" in kinds) == (dtype == np.uint16)


EXIF_WITH_MAKE = b"Exif\0\0II*\0\x08\0\0\0\1\0\x0f\1\2\0\2\0\0\0A" + bytes(7)


@pytest.mark.slow
@pytest.mark.parametrize("metadata", [{}, {"icc_profile": bytes(200)}, {"exif": EXIF_WITH_MAKE}])
def test_the_loss_of_image_metadata_in_jpeg_2000_is_reported(cli, tmp_path, metadata):
    from PIL import Image

    (tmp_path / "in").mkdir()
    for number in range(4):
        Image.fromarray(picture(number, "gray", *SIZE).to_ndarray()).save(tmp_path / "in" / f"{number}.jpg", **metadata)
    report = json.loads(cli("run", tmp_path / "in", "-o", tmp_path / "%d.jp2", "--max-crop", "0", "--json").out)
    assert ("image_metadata_lost" in {note["kind"] for note in report["notes"]}) == bool(metadata)


@pytest.mark.slow
def test_a_batch_reports_unused_images_and_follows_the_images_of_a_filter(cli, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write(tmp_path / "in", "%02d.png", range(5))
    write(tmp_path / "logo", "%02d.png", range(2))
    assert cv2.imwrite("in/cover.png", np.zeros((8, 8), np.uint8))
    command = "batch", "in", "-o", "out", "--max-crop", "0", "--vf", "movie=logo/%02d.png[l];[in][l]overlay"
    assert "cover.png" in cli(*command).err
    assert json.loads(cli(*command, "--json").out)["status"] == "kept"
    assert cv2.imwrite("logo/01.png", np.zeros((*SIZE[::-1], 3), np.uint8))
    assert json.loads(cli(*command, "--json").out)["status"] == "done"


@pytest.mark.slow
@pytest.mark.parametrize("suffix", [".png", ".tif"])
def test_grey_images_keep_their_brightness_in_a_video(cli, tmp_path, suffix):
    ramp = np.tile(np.linspace(0, 255, SIZE[0]).astype(np.uint8), (SIZE[1], 1))
    for number in range(3):
        assert cv2.imwrite(str(tmp_path / f"{number}{suffix}"), ramp)
    assert cli("run", tmp_path / f"%d{suffix}", "-o", tmp_path / "out.mp4", "--pix-fmt", "yuv420p", *STILL).code == 0
    _, rgb = list(read_rgb(tmp_path / "out.mp4", SIZE))[1]
    assert np.abs(rgb[..., 1].astype(int) - ramp).max() <= 4 and probe(tmp_path / "out.mp4").video.colour.matrix != 0


def test_an_image_that_ffmpeg_cannot_decode_is_named(cli, tmp_path):
    for number in range(2):
        assert cv2.imwrite(str(tmp_path / f"{number}.tif"), np.ones(SIZE, np.float32))
    done = cli("run", tmp_path / "%d.tif", "-o", tmp_path / "out.mp4")
    assert done.code in (0, 3) and (done.code == 0 or "0.tif" in done.err)  # A later FFmpeg may decode it.


def test_the_metrics_read_photos_upright(tmp_path):
    from PIL import Image

    from stabilize.metrics import video

    exif = Image.Exif()
    exif[0x0112] = 6  # the orientation of a portrait photo
    for number in range(2):
        Image.new("RGB", SIZE).save(tmp_path / f"{number}.jpg", exif=exif)
    assert video.probe(tmp_path).size == next(video.read_gray(tmp_path)).gray.shape[::-1] == SIZE[::-1]

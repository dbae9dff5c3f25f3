"""`--ignore` and `--track-region` with one mask for each frame."""

from contextlib import closing

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.batches.jobs import Job
from stabilize.errors import InputError, UsageError
from stabilize.motion.layers.moving_regions import MovingRegions
from stabilize.pipeline.analysis import analysis_key, measure
from stabilize.pipeline.source import select_video
from stabilize.video.decode.packet_times import read_timestamps
from tests.flat_scenes import film, read_gray, write_gray, write_masks
from tests.short_clips import copy_start

COUNT, SIZE = 12, (192, 112)


def large_object(image):
    height, width = image.shape
    cv2.ellipse(image, (width // 2, height // 2 + 15), (320, 225), 0, 0, 360, 255, -1)


def leaves(image):
    for x, y, angle in np.random.default_rng(5).uniform(0, 1, (150, 3)) * (*image.shape[::-1], 180):
        cv2.ellipse(image, (int(x), int(y)), (32, 16), angle, 0, 360, 255, -1)


def acceleration_px(scene, file, **options):
    shown = scene.shown_points(stabilize.solve(stabilize.analyse(write_gray(file, scene.frames), **options)))
    return np.abs(np.diff(shown, 2, axis=0)).mean()


@pytest.mark.slow
def test_true_masks_keep_the_background_steady_behind_a_large_object(tmp_path):
    scene, file = film(60, (640, 360), outline=large_object, sway_px=9), tmp_path / "clip.mkv"
    assert scene.masks.mean() / 255 > 0.85  # A smaller object needs no mask.
    limit_px = 1.5 * acceleration_px(film(60, (640, 360)), file) + 0.1
    assert acceleration_px(scene, file) > 3 * limit_px
    assert acceleration_px(scene, file, ignore=write_masks(tmp_path / "matte.mp4", scene.masks)) < limit_px
    assert acceleration_px(scene, file, track_region=scene.masks < 128) < limit_px


@pytest.mark.slow
@pytest.mark.parametrize("tripod", [False, True])
def test_a_still_camera_behind_moving_leaves_stays_still(tmp_path, tripod):
    scene = film(45, (640, 360), shake=0, outline=leaves)
    motion = stabilize.analyse(write_gray(tmp_path / "clip.mkv", scene.frames), ignore=scene.masks, tripod=tripod)
    shown = scene.shown_points(stabilize.solve(motion, tripod=tripod))
    assert motion.unmeasured == 0
    assert np.abs(shown - shown[0]).max() < 0.01


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_masks(tmp_path_factory.mktemp("masks") / "clip.mp4", film(COUNT, SIZE).frames)


def travelling_bar(size=SIZE):
    """Return masks in which frame k selects the k-th of COUNT vertical strips."""
    strip = np.arange(size[0]) * COUNT // size[0]
    return np.array([np.tile(255 * (strip == index), (size[1], 1)) for index in range(COUNT)], np.uint8)


def excluded(clip, **options):
    """Return how far the analysis excludes the blocks (n, rows, cols) of the frames that it reads."""
    config = stabilize.with_options(**options)
    info = select_video(clip, config)
    with closing(MovingRegions(info, info.video.geometry, config.motion)) as regions:
        return np.array([regions.at(pts) for pts in read_timestamps(info)])


def write_images(folder, images, suffix=".png"):
    folder.mkdir(exist_ok=True)
    for index, image in enumerate(images):
        cv2.imwrite(str(folder / f"{index + 7:03d}{suffix}"), image)
    return folder


def as_alpha(masks):
    return np.stack([np.full_like(masks, 200)] * 3 + [masks], axis=-1)


SAVED_AS = {
    "video": lambda place, masks: write_masks(place.with_suffix(".mp4"), masks),
    "larger video": lambda place, _: write_masks(place.with_suffix(".mp4"), travelling_bar((384, 224))),
    "video with alpha": lambda place, masks: write_gray(place.with_suffix(".mov"), as_alpha(masks), "png", "rgba"),
    "folder": write_images,
    "pattern": lambda place, masks: write_images(place, masks) / "%03d.png",
    "jpeg": lambda place, masks: write_images(place, masks, ".jpg"),
    "alpha": lambda place, masks: write_images(place, as_alpha(masks)),
    "labels": lambda place, masks: write_images(place, masks // 255),
    "class numbers": lambda place, masks: write_images(place, masks // 255 * 56),
    "labels in a video": lambda place, masks: write_gray(place.with_suffix(".mkv"), masks // 255),
    "deep labels": lambda place, masks: write_images(place, (masks // 255).astype(np.uint16)),
    "dark red": lambda place, masks: write_images(place, (masks[..., None] // 255 * (0, 0, 128)).astype(np.uint8)),
}


@pytest.mark.parametrize("kind", SAVED_AS)
def test_each_frame_gets_its_own_mask_however_that_is_saved(clip, tmp_path, kind):
    blocks = excluded(clip, ignore=SAVED_AS[kind](tmp_path / "masks", travelling_bar()))
    centres_px, strip_px = 8 * np.arange(SIZE[0] // 8) + 4, SIZE[0] / COUNT
    distance_px = np.abs(centres_px - (np.arange(COUNT)[:, None] + 0.5) * strip_px) - strip_px / 2
    assert (blocks.min(axis=1)[distance_px < 8] == 1).all()
    assert not blocks.max(axis=1)[distance_px > 11].any()


@pytest.mark.parametrize("kind", ["video", "folder"])
def test_masks_keep_the_numbering_of_the_whole_input(clip, tmp_path, kind):
    masks = SAVED_AS[kind](tmp_path / "masks", travelling_bar())
    assert np.array_equal(excluded(clip, ignore=masks, start=0.2, end=0.4), excluded(clip, ignore=masks)[5:10])


def test_masks_have_the_orientation_of_the_player(clip, tmp_path):
    masks = write_masks(tmp_path / "masks.mp4", travelling_bar())
    rotated = copy_start(clip, tmp_path / "rotated.mp4", COUNT, rotation=90)
    tagged_alike = copy_start(masks, tmp_path / "tagged.mp4", COUNT, rotation=90)
    upright = write_images(tmp_path / "upright", np.rot90(travelling_bar(), -1, (1, 2)))  # clockwise
    for given in (tagged_alike, upright):
        assert np.array_equal(excluded(rotated, ignore=given), excluded(clip, ignore=masks))
    with pytest.raises(UsageError, match="192x112 and the frame 112x192"):
        excluded(rotated, ignore=masks)


def test_regions_add_up_and_a_soft_mask_excludes_in_part(clip, tmp_path):
    soft = write_images(tmp_path / "soft", np.full((COUNT, *SIZE[::-1]), 56, np.uint8))
    blocks = excluded(clip, ignore=[soft, "0,0,20,100%"])
    assert (blocks[..., :3] == 1).all()
    assert blocks[..., 5:] == pytest.approx(0.25)
    assert excluded(clip, track_region=soft) == pytest.approx(0.75)


def test_an_opaque_frame_of_a_black_matte_selects_everything(clip, tmp_path):
    matte = as_alpha(travelling_bar()) * np.uint8([0, 0, 0, 1])
    matte[4, ..., 3] = 255
    assert (excluded(clip, ignore=write_images(tmp_path / "matte", matte))[4] == 1).all()


def test_a_frame_that_labels_cover_whole_does_not_hide_the_others(clip, tmp_path):
    labels = travelling_bar() // 255
    labels[4] = 1
    assert excluded(clip, ignore=write_images(tmp_path / "labels", labels)).any(axis=(1, 2)).all()


@pytest.mark.parametrize("scale", [1 / 255, np.uint8(1)], ids=["probabilities", "levels"])
def test_the_noise_of_a_soft_array_selects_nothing(clip, scale):
    clean = travelling_bar()
    clean[4] = 0
    noisy = np.maximum(clean, np.random.default_rng(0).integers(0, 6, clean.shape, np.uint8))
    with_noise, without = (stabilize.analyse(clip, ignore=masks * scale) for masks in (noisy, clean))
    assert np.array_equal(with_noise.H_next_prev, without.H_next_prev)


def test_both_views_of_a_stereo_frame_get_its_mask(tmp_path):
    frames, masks = film(COUNT, SIZE).frames, travelling_bar()
    one = stabilize.analyse(write_gray(tmp_path / "one.mkv", frames), ignore=masks)
    pair = write_gray(tmp_path / "pair.mkv", np.concatenate([frames, frames], axis=2))
    both = stabilize.analyse(pair, ignore=masks, stereo="sbs", eye_resolution="full")
    assert both.H_next_prev == pytest.approx(one.H_next_prev, abs=1e-6)


@pytest.mark.slow
def test_high_quality_does_not_follow_a_masked_object(tmp_path):
    scene = film(30, outline=lambda image: cv2.circle(image, (220, 150), 60, 255, -1))
    file = write_gray(tmp_path / "clip.mkv", scene.frames)
    config = stabilize.with_options(ignore=write_masks(tmp_path / "matte.mp4", scene.masks), quality="high")
    path = stabilize.solve(stabilize.analyse(file, config), config, video=select_video(file, config))
    assert np.abs(np.diff(scene.shown_points(path), 2, axis=0)).mean() < 0.15


def test_an_empty_mask_changes_no_pixel(clip, tmp_path):
    empty = write_masks(tmp_path / "empty.mp4", np.zeros_like(travelling_bar()))
    report = stabilize.stabilize_video(clip, tmp_path / "with.mkv", ignore=empty, codec="ffv1")
    assert "empty_mask" in [note.kind for note in report.notes]
    stabilize.stabilize_video(clip, tmp_path / "without.mkv", codec="ffv1")
    assert np.array_equal(read_gray(tmp_path / "with.mkv"), read_gray(tmp_path / "without.mkv"))


@pytest.mark.parametrize(
    "convert",
    [lambda masks: masks > 0, lambda masks: masks / 255, lambda masks: list(masks[:, None].astype(np.int64))],
    ids=["bool", "float", "list"],
)
def test_an_array_acts_like_its_images(clip, tmp_path, convert):
    expected = stabilize.analyse(clip, ignore=write_images(tmp_path / "masks", travelling_bar()))
    assert np.array_equal(stabilize.analyse(clip, ignore=convert(travelling_bar())).H_next_prev, expected.H_next_prev)
    assert not np.array_equal(stabilize.analyse(clip).H_next_prev, expected.H_next_prev)


def test_the_analysis_reports_the_masked_cells_of_each_frame(clip, tmp_path):
    config, pairs = stabilize.with_options(ignore=write_images(tmp_path / "masks", travelling_bar())), []
    measure(select_video(clip, config), config, on_pair=pairs.append)
    columns = [np.flatnonzero(pair.fit.masks[0][1]) % (SIZE[0] // 20) for pair in pairs[1:]]
    assert [one.mean() * 20 + 10 for one in columns] == pytest.approx(16 * np.arange(COUNT - 1) + 8, abs=14)


@pytest.mark.parametrize(
    ("masks", "message"),
    [
        (travelling_bar()[1:], "11 masks, but clip.mp4 has 12 frames"),
        (travelling_bar((112, 112)), "112x112 and the frame 192x112"),
        (travelling_bar() - 5.0, "outside 0 to 1"),
        (np.zeros((112, 192, 3)), r"shape \(n, h, w\)"),
    ],
    ids=["length", "aspect", "logits", "colour image"],
)
def test_masks_that_do_not_fit_are_refused(clip, tmp_path, masks, message):
    with pytest.raises(UsageError, match=message):
        stabilize.stabilize_video(clip, tmp_path / "out.mp4", ignore=masks)
    assert not list(tmp_path.iterdir())


def test_a_damaged_mask_is_named(clip, tmp_path):
    folder = write_images(tmp_path / "masks", travelling_bar())
    (folder / "010.png").write_bytes(b"\x89PNG")
    with pytest.raises(InputError, match=r"010\.png"):
        stabilize.analyse(clip, ignore=folder)


def test_a_stack_in_one_file_is_not_taken_for_its_first_page(clip, tmp_path):
    cv2.imwritemulti(str(tmp_path / "stack.tif"), list(travelling_bar()))
    with pytest.raises(InputError, match="12 pages"):
        stabilize.analyse(clip, ignore=tmp_path / "stack.tif")


def test_live_video_refuses_a_mask_video(tmp_path):
    with pytest.raises(UsageError, match="live video"):
        list(stabilize.live(film(3, SIZE).frames, ignore=write_images(tmp_path / "masks", travelling_bar())))


def test_no_mask_is_overwritten(clip, tmp_path):
    folder = write_images(tmp_path / "masks", travelling_bar())
    with pytest.raises(UsageError, match="input"):
        stabilize.stabilize_video(clip, folder / "%03d.png", ignore=folder, overwrite=True)


@pytest.mark.parametrize("kind", ["video", "folder"])
def test_an_edit_of_one_mask_invalidates_stored_results(clip, tmp_path, kind):
    def keys(masks):
        if kind == "video":  # uncompressed and large, so that the edit changes neither its size nor its ends
            path = write_gray(tmp_path / "masks.avi", masks, "rawvideo")
        else:
            path = write_images(tmp_path / "masks", masks)
        config = stabilize.with_options(ignore=path)
        return analysis_key(select_video(clip, config), config, False), Job(clip, tmp_path / "out.mp4", config).key()

    masks = travelling_bar((768, 448))
    before = keys(masks)
    assert keys(masks) == before
    masks[COUNT // 2] = 0
    assert all(new != old for new, old in zip(keys(masks), before, strict=True))

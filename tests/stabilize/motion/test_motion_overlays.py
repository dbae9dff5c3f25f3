"""What is fixed to the frame is neither background nor subject. The frames are cut from one image at known offsets."""

from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.batches.clip_list import row_config
from stabilize.config import Config
from stabilize.core import FrameGeometry
from stabilize.errors import InputError, UsageError
from stabilize.files.lists import Row
from stabilize.motion.estimate import estimate_motion
from stabilize.motion.layers.overlay_boxes import overlay_boxes
from stabilize.motion.layers.regions import excluded_blocks
from stabilize.motion.stream import MotionStream
from stabilize.pipeline.route import solve_motion
from stabilize.settings import MotionConfig
from tests.stabilize.motion.overlay_scene import FRAMES, GEOMETRY, HEIGHT, PANEL, SHAKY, TIME_BASE, WIDTH, WORLD
from tests.stabilize.motion.textures import textured

STILL = np.full((FRAMES, 2), 50)
DRIFTING = np.column_stack([10 + 2 * np.arange(FRAMES), np.full(FRAMES, 50)])


def cut(image, offset):
    x, y = offset
    return image[y : y + HEIGHT, x : x + WIDTH].copy()


def layered(back, front, where):
    """Frames of WORLD at the offsets `back`, with PANEL at the offsets `front` over a part of them."""
    frames = [cut(WORLD, offset) for offset in back]
    for frame, offset in zip(frames, front, strict=True):
        frame[where] = cut(PANEL, offset)[where]
    return [frame.astype(np.uint8) for frame in frames]


def with_text(opacity):
    """A timestamp without a space: in a cell with a space, the strongest corner may be one of the background."""
    frames = []
    for index, offset in enumerate(SHAKY):
        frame = cut(WORLD, offset).astype(np.uint8)
        drawn = cv2.putText(frame.copy(), f"2024-05-01T12:{index:02}", (40, 150), 0, 0.7, 255, 2)
        frames.append(cv2.addWeighted(drawn, opacity, frame, 1 - opacity, 0))
    return frames


def measured(frames, **settings):
    return estimate_motion(enumerate(frames), GEOMETRY, TIME_BASE, MotionConfig(**settings))


def errors_px(motions, offsets):
    return np.abs(motions[:, :2, 2] * WIDTH / 2 + np.diff(offsets, axis=0)).max(axis=1)


@pytest.mark.slow
@pytest.mark.parametrize("opacity", [1.0, 0.5])
def test_text_is_no_subject_and_does_not_bend_the_mesh(opacity):
    motion = measured(with_text(opacity))
    assert motion.subject is None
    assert not motion.ambiguity.any()
    assert errors_px(motion.H_next_prev, SHAKY).max() < 0.1
    assert np.abs(motion.mesh).max(axis=(1, 2, 3)).mean() * WIDTH / 2 < 0.3


@pytest.mark.slow
def test_a_dashboard_is_not_the_background_in_tripod_mode():
    assert errors_px(measured(layered(SHAKY, STILL, np.s_[130:]), reference=True).H_next_prev, SHAKY).max() < 0.2


@pytest.mark.slow
def test_a_dashboard_is_not_the_background_from_the_first_frame_on():
    frames = layered(SHAKY, STILL, np.s_[130:])
    assert errors_px(measured(frames).H_next_prev, SHAKY).max() < 0.1
    frames = layered(SHAKY, STILL, np.s_[:-130])  # at the top, the prior does not speak against it
    assert errors_px(measured(frames).H_next_prev, SHAKY).max() < 0.1
    assert np.median(errors_px(measured(frames, overlays="off").H_next_prev, SHAKY)) > 2


@pytest.mark.slow
def test_live_video_learns_a_dashboard_without_waiting():
    """That takes 12 frames, and 12 more until the camera no longer counts as standing."""
    stream = MotionStream(GEOMETRY, TIME_BASE, MotionConfig(), look_ahead_max=0)
    frames = [stream.push(shown)[0] for shown in enumerate(layered(SHAKY, STILL, np.s_[150:]))]
    assert errors_px(np.array([frame.motion.H_next_prev for frame in frames[1:]]), SHAKY)[24:].max() < 0.1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("front", "where"), [(SHAKY, np.s_[20:180, 45:275]), (DRIFTING, np.s_[:120])], ids=["shaking object", "clouds"]
)
def test_the_background_of_a_tripod_shot_is_no_overlay(front, where):
    frames = layered(STILL, front, where)
    assert overlay_boxes([list(enumerate(frames))], GEOMETRY) == []
    motion = measured(frames)
    assert not motion.overlay.any()
    assert errors_px(motion.H_next_prev, STILL).max() < 0.1


def test_the_horizon_ahead_of_a_steady_camera_is_no_overlay():
    frames = []
    for index in range(FRAMES):
        zoom = cv2.getRotationMatrix2D((WIDTH / 2, HEIGHT / 2), 0, 1.015**index)
        frames.append(cv2.warpAffine(cut(WORLD, (50, 50)).astype(np.uint8), zoom, (WIDTH, HEIGHT)))
        frames[-1][88:112, 90:230] = PANEL[:24, :140]
    assert overlay_boxes([list(enumerate(frames))], GEOMETRY) == []


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("rotation", "box"), [(0, (40, 134, 165, 18)), (90, (48, 40, 18, 165))])
def test_overlays_are_reported_in_the_displayed_frame(rotation, box):
    """The box is that of the text without its running digits."""
    [found] = overlay_boxes([list(enumerate(with_text(1.0)))], FrameGeometry(WIDTH, HEIGHT, rotation=rotation))
    margins = np.subtract(box[:2], found[:2]), np.add(found[:2], found[2:]) - np.add(box[:2], box[2:])
    assert -8 <= np.min(margins) <= np.max(margins) <= 24


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("settings", "offsets"),
    [
        ({"ignore": "0,0,200,200"}, SHAKY),
        ({"ignore": "0,0,62.5%,50%; 0,100,200,100"}, SHAKY),
        ({"track_region": "200,0,120,200"}, SHAKY),
        ({"track_region": "0,0,200,200"}, DRIFTING),
    ],
)
def test_regions_select_the_layer_that_is_tracked(settings, offsets):
    motion = measured(layered(SHAKY, DRIFTING, np.s_[:, :200])[:8], **settings)
    assert errors_px(motion.H_next_prev, offsets[:8]).max() < 0.2
    assert motion.support > 0.5


def blocks(geometry=GEOMETRY, **settings):
    return excluded_blocks(geometry, (WIDTH, HEIGHT), MotionConfig(**settings))


def test_regions_are_in_the_displayed_frame():
    """Turned clockwise, the stored frame's left side is the displayed top."""
    found = blocks(FrameGeometry(WIDTH, HEIGHT, rotation=90), ignore="0,0,100%,25%")
    assert found[:, :10].all()
    assert not found[:, 12:].any()


@pytest.mark.parametrize("kind", ["gray", "16 bit", "half size", "jpeg", "black on transparent", "opaque alpha"])
def test_a_mask_image_equals_its_rectangle(tmp_path, kind):
    mask = np.zeros((HEIGHT, WIDTH), np.uint8)
    mask[120:160, 40:200] = 255
    image = {
        "16 bit": mask.astype(np.uint16) * 257,
        "half size": mask[::2, ::2],
        "black on transparent": np.dstack([0 * mask] * 3 + [mask]),
        "opaque alpha": np.dstack([mask] * 3 + [np.full_like(mask, 255)]),
    }.get(kind, mask)
    file = tmp_path / ("my mask.JPG" if kind == "jpeg" else "my mask.png")
    cv2.imwrite(str(file), image)
    assert np.array_equal(blocks(ignore=str(file)), blocks(ignore="40,120,160,40"))


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"ignore": "1,2,3"}, "neither a rectangle X,Y,WIDTH,HEIGHT"),
        ({"ignore": "1,2,0,4"}, "is empty"),
        ({"ignore": "0,0.8,1,0.2"}, "use percent"),
        ({"ignore": "400,0,10,10"}, "outside the frame, which is 320x200"),
        ({"ignore": "0,0,100%,100%"}, "left to track"),
        ({"track_region": "0,0,20,20"}, "give a larger --track-region"),
    ],
)
def test_unusable_regions_are_refused(settings, message):
    with pytest.raises(UsageError, match=message):
        blocks(**settings)


def test_unusable_mask_images_are_refused(tmp_path):
    file = tmp_path / "mask.png"
    for image, message in (np.full((50, 50), 255), "the mask is 50x50"), (np.zeros((HEIGHT, WIDTH)), "selects nothing"):
        cv2.imwrite(str(file), image.astype(np.uint8))
        with pytest.raises(UsageError, match=message):
            blocks(ignore=str(file))
    file.write_text("not an image")
    with pytest.raises(InputError, match="cannot be read as a mask image"):
        blocks(ignore=str(file))


@pytest.mark.slow
@pytest.mark.parametrize("dashboard_first", [True, False])
def test_a_dashboard_in_one_shot_does_not_hide_the_ground_of_another(dashboard_first):
    dashboard = layered(SHAKY, STILL, np.s_[130:])
    tripod = [frame[:, ::-1].copy() for frame in layered(STILL - 30, 2 * DRIFTING // 3, np.s_[:110])]
    steps = measured(dashboard + tripod if dashboard_first else tripod + dashboard).H_next_prev
    alone = measured(tripod).H_next_prev[:, 0, 2].sum()
    ours = steps[FRAMES:] if dashboard_first else steps[: FRAMES - 1]
    assert abs(ours[:, 0, 2].sum()) * WIDTH / 2 < abs(alone) * WIDTH / 2 + 3


@pytest.mark.slow
@pytest.mark.parametrize("settings", [{"track_region": "0,65%,100%,35%"}, {"ignore": "0,0,100%,65%"}])
def test_what_the_user_selects_is_no_overlay(settings):
    motion = measured(layered(SHAKY, STILL, np.s_[130:]), **settings)
    assert motion.measured.all()
    assert errors_px(motion.H_next_prev, STILL).max() < 0.1


def test_a_mask_in_a_batch_list_lies_beside_the_list():
    row = Row("card/list.csv", 2, {"motion.ignore": "mask.png; 0,0,10,10"}, False)
    assert row_config(row, Config()).motion.ignore == f"{Path('card/mask.png')};0,0,10,10"


def test_a_region_without_detail_is_named_as_the_cause():
    frames = layered(SHAKY, STILL, np.s_[:0])[:8]
    for frame in frames:
        frame[100:] = 128
    config = Config(motion=MotionConfig(track_region="0,60%,100%,40%"))
    motion = estimate_motion(enumerate(frames), GEOMETRY, TIME_BASE, config.motion)
    [note] = solve_motion(motion, config).evidence.notes
    assert note.kind == "regions_too_small"


@pytest.mark.slow
def test_the_motion_records_an_overlay_and_the_texture():
    clean = layered(SHAKY, STILL, np.s_[:0])
    assert measured(with_text(1.0)).overlay[:8].min() > 0.02
    assert not measured(clean).overlay.any()
    for frame in clean:
        frame[100:] = 128
    assert measured(clean[:4]).texture == pytest.approx(0.5, abs=0.1)


@pytest.mark.slow
def test_the_detail_in_a_still_noisy_room_is_no_overlay():
    room = 90 + 0.3 * cv2.GaussianBlur(cut(WORLD, STILL[0]), (0, 0), 8)
    room[50:130, :240] = PANEL[:80, :240]
    frames = np.random.default_rng(0).normal(room, 2, (FRAMES, *room.shape)).clip(0, 255).astype(np.uint8)
    assert not measured(frames).overlay.any()


@pytest.mark.slow
def test_a_logo_on_a_fiftieth_of_the_frame_is_reported():
    world = textured(np.random.default_rng(5), 460, 740).clip(0, 255).astype(np.uint8)
    frames = [cv2.putText(world[y : y + 360, x : x + 640].copy(), "TV5", (500, 60), 0, 1.3, 255, 4) for x, y in SHAKY]
    [(left, top, width, height)] = overlay_boxes([list(enumerate(frames))], FrameGeometry(640, 360))
    assert left <= 505 and top <= 35 and 570 <= left + width < 620 and 58 <= top + height < 100

"""A clip with black bars comes out as the same clip without them, inside bars that stay as they are."""

import json
from dataclasses import replace

import av
import cv2
import numpy as np
import pytest

import stabilize
from stabilize import pipeline
from stabilize.cli import info as plan
from stabilize.config import Config, with_settings
from stabilize.core.geometry import Bars
from stabilize.errors import UsageError
from stabilize.handover.footage import Footage
from stabilize.handover.formats import ExportRequest, export_files
from stabilize.handover.inverse import render_inverse
from stabilize.handover.maps import warp_map
from stabilize.motion.layers.regions import excluded_blocks
from stabilize.notes.note import as_notes
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.source import select_video
from stabilize.rendering.renderer import FrameRenderer
from stabilize.rendering.warp.size import planned_size
from stabilize.storage.motion_file import load_motion, save_motion
from stabilize.storage.path_file import load_path, save_path
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import probe
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.note_kinds import kinds

WIDTH, HEIGHT, FRAMES = 160, 120, 12
SIDES = (40, 8, 24, 16)
AREA = np.s_[8:-16, 40:-24]


def configured(*settings):
    return with_settings(Config(), ["encode.crf=0", "encode.preset=ultrafast", *settings])


def slow(*settings):
    return pytest.param(settings, marks=pytest.mark.slow)


def shaky():
    rng = np.random.default_rng(1)
    world = cv2.GaussianBlur(rng.normal(size=(HEIGHT + 20, WIDTH + 20)), (0, 0), 1.5)
    world = (150 + 25 * world / world.std()).clip(90, 235).astype(np.uint8)
    return [world[y : y + HEIGHT, x : x + WIDTH] for x, y in rng.integers(7, 13, (FRAMES, 2))]


def padded(luma, sides=SIDES):
    return np.pad(luma, (sides[1::2], sides[0::2]), constant_values=16)


def write(file, lumas):
    with av.open(file, "w") as container:
        height, width = lumas[0].shape
        stream = container.add_stream("libx264", 25, {"qp": "0", "preset": "ultrafast"}, width=width, height=height)
        for luma in lumas:
            planes = np.vstack([luma, np.full((height // 2, width), 128, np.uint8)])
            container.mux(stream.encode(av.VideoFrame.from_ndarray(planes, "yuv420p")))
        container.mux(stream.encode())
    return file


def lumas(frames):
    return np.array([frame.planes[0] for frame in frames])


@pytest.fixture(scope="module")
def clips(tmp_path_factory):
    folder, frames = tmp_path_factory.mktemp("bars"), [padded(luma) for luma in shaky()]
    for number, frame in enumerate(frames):
        frame[-10:-4, 60 + number : 90] = 235  # a subtitle
    return write(folder / "plain.mp4", shaky()), write(folder / "bars.mp4", frames)


@pytest.fixture(scope="module")
def motions(clips):
    return [pipeline.analyse(clip) for clip in clips]


def rendered(clip, motion, config):
    info, path = select_video(clip, config), pipeline.solve(motion, config)
    return lumas(FrameRenderer(info, path, config.render).frames())


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings", [(), ("path.border=black",), ("path.solver=online",), slow("path.border=fill"), slow("render.slow=2")]
)
@pytest.mark.ci_cases("settings0", "settings1", "settings2")
def test_the_area_is_as_without_bars_and_the_bars_are_as_in_the_input(clips, motions, settings):
    plain, barred = (rendered(*one, configured(*settings)) for one in zip(clips, motions, strict=True))
    np.testing.assert_array_equal(barred[:, *AREA], plain)
    given, barred = lumas(read_frames(clips[1])), barred[:: len(barred) // FRAMES]
    assert not np.array_equal(barred, given)
    barred[:, *AREA] = given[:, *AREA]
    np.testing.assert_array_equal(barred, given)


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        ("render.remove_bars=true",),
        ("render.remove_bars=true", "render.no_enlarge=true"),
        ("path.aspect=9:16",),
        ("path.aspect=4:3",),
        slow("path.frame=expand"),
    ],
)
@pytest.mark.ci_cases("settings0", "settings1")
def test_without_its_bars_the_output_is_that_of_the_plain_clip(clips, motions, settings):
    plain, barred = (rendered(*one, configured(*settings)) for one in zip(clips, motions, strict=True))
    np.testing.assert_array_equal(barred, plain)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "size", "black_columns"),
    [
        (("render.scale=0.5",), (112, 72), 32),
        (("render.size=448x288",), (448, 288), 128),
        (("render.size=80x", "render.remove_bars=true"), (80, 60), 0),
        (("render.size=90x160",), (90, 160), 0),
    ],
)
def test_scaling_leaks_no_black(clips, motions, settings, size, black_columns):
    config = configured(*settings)
    frames, video = rendered(clips[1], motions[1], config), select_video(clips[1], config).video
    assert frames.shape[:0:-1] == size == planned_size(video, config.path, config.render)
    middle = frames[:, size[1] // 4 : size[1] // 2]
    is_black = middle < 70
    assert (is_black == is_black[0, 0]).all()
    assert is_black[0, 0].sum() == black_columns


@pytest.mark.slow
def test_an_odd_edge_stays_where_it_is_and_nothing_shakes_beside_it(tmp_path):
    clip = write(tmp_path / "odd.mp4", [padded(luma, (21, 0, 19, 0)) for luma in shaky()])
    motion = pipeline.analyse(clip)
    assert motion.geometry.bars == Bars((22, 0, 20, 0), (1, 0, 1, 0))
    frames = rendered(clip, motion, configured())
    assert (frames[..., :21] == 16).all()
    assert (frames[..., -19:] == 16).all()
    np.testing.assert_array_equal(frames[..., [21, -20]], frames[..., [22, -21]])


@pytest.mark.slow
def test_saved_files_do_not_depend_on_the_detector(clips, motions, tmp_path):
    info, config = select_video(clips[1], Config()), configured("path.aspect=4:3")
    save_motion(motions[1], tmp_path / "motion.npz")
    solution = solve_motion(load_motion(tmp_path / "motion.npz")[0], config)
    save_path(solution.path, solution.evidence, tmp_path / "path.npz")
    path = load_path(tmp_path / "path.npz")[0]
    assert path.geometry.active_area == (40, 8, WIDTH, HEIGHT)
    assert FrameRenderer(probe(clips[1]), path, Config().render).size == (WIDTH, HEIGHT)
    whole = pipeline.solve(pipeline.analyse(clips[1], configured("decode.active_area=off")))
    frames = (lumas(FrameRenderer(one, whole, Config().render).frames()) for one in (info, probe(clips[1])))
    np.testing.assert_array_equal(*frames)
    with pytest.raises(UsageError, match="measured on the area 40,8,160,120"):
        pipeline.render(clips[1], path, tmp_path / "out.mp4", configured("decode.active_area=off"))


def test_the_area_by_hand(clips):
    geometry = select_video(clips[0], configured("decode.active_area=10,20,100,80")).video.geometry
    assert geometry.bars == Bars((10, 20, 50, 20))
    with pytest.raises(UsageError, match="inside the frame, which is 160x120"):
        select_video(clips[0], configured("decode.active_area=100,0,100,80"))


@pytest.mark.slow
def test_info_and_the_report_name_the_area_and_the_mask_covers_the_bars(clips, tmp_path):
    planned = plan.plan(probe(clips[1]), tmp_path / "out.mp4", Config())
    assert json.loads(json.dumps(plan.as_dict(planned)))["active_area"] == {
        "x": 40,
        "y": 8,
        "width": 160,
        "height": 120,
    }
    assert "active area 40,8,160,120" in dict(plan.rows(planned))["black bars"]
    config, mask = configured("path.border=black"), tmp_path / "mask.mkv"
    report = pipeline.stabilize_video(clips[1], tmp_path / "out.mp4", config, mask=mask)
    assert any("40,8,160,120" in warning for warning in report.warnings)
    masks = lumas(read_frames(mask))
    assert masks[:, *AREA].min() == 0
    masks[:, *AREA] = 255
    assert (masks == 255).all()


@pytest.mark.slow
def test_an_image_in_the_bars_between_the_samples_is_reported(tmp_path):
    frames = [padded(luma) for luma in shaky()]
    for frame in frames[3:6]:
        frame[:, :40] = 120
    report = pipeline.stabilize_video(write(tmp_path / "in.mp4", frames), tmp_path / "out.mp4", configured())
    (lit,) = (note for note in report.notes if note.kind == "image_in_bars")
    np.testing.assert_allclose(lit.ranges_s, [(0.12, 0.2)])


@pytest.mark.slow
def test_live_arrays_with_an_area_by_hand():
    plain = np.array(list(stabilize.live(shaky(), look_ahead=3)))
    config = configured("decode.active_area=40,8,160,120")
    barred = list(stabilize.live(map(padded, shaky()), config, look_ahead=3))
    np.testing.assert_array_equal(barred, [padded(frame) for frame in plain])


@pytest.mark.slow
def test_handover_refers_to_the_whole_input_frame(clips, motions, tmp_path):
    plain, barred = (warp_map(pipeline.solve(motion), 3) for motion in motions)
    np.testing.assert_allclose(barred * (224, 144), plain * (WIDTH, HEIGHT) + SIDES[:2], atol=1e-6)
    footage = Footage(select_video(clips[1], Config()), Config(), saved_motion=motions[1])
    with pytest.raises(UsageError, match="--active-area off"):
        export_files(footage, ExportRequest([tmp_path / "out.trf"], [], False, False, None))


@pytest.mark.slow
@pytest.mark.parametrize("remove_bars", [False, True])
def test_the_inverse_restores_the_input(clips, motions, tmp_path, remove_bars):
    config, path = configured(), pipeline.solve(motions[1])
    config = replace(config, render=replace(config.render, remove_bars=remove_bars))
    pipeline.render(clips[1], path, tmp_path / "out.mp4", config)
    render_inverse(probe(tmp_path / "out.mp4"), path, tmp_path / "back.mp4", config, original=probe(clips[1]))
    back, given = (lumas(read_frames(file)).astype(int) for file in (tmp_path / "back.mp4", clips[1]))
    assert np.abs(back - given).mean() < 1


def test_ignored_regions_refer_to_the_whole_frame(motions):
    plain, barred = (
        excluded_blocks(motion.geometry, (WIDTH, HEIGHT), configured(f'motion.ignore="{region}"').motion)
        for motion, region in zip(motions, ("101,73,48,32", "141,81,48,32"), strict=True)
    )
    assert plain.any()
    np.testing.assert_array_equal(barred, plain)


@pytest.mark.slow
def test_bars_are_not_removed_by_a_path_of_whole_frames(clips, tmp_path):
    path = pipeline.solve(pipeline.analyse(clips[1], configured("decode.active_area=off")))
    with pytest.raises(UsageError, match="measured on the full frame"):
        pipeline.render(clips[1], path, tmp_path / "out.mp4", configured("render.remove_bars=true"))


def test_a_lens_profile_is_of_the_whole_frame(clips):
    assert select_video(clips[1], Config()).video.geometry.bars
    assert not select_video(clips[1], configured("gyro.lens=lens.json")).video.geometry.bars


@pytest.mark.slow
def test_text_across_the_edge_of_a_bar_gives_a_warning(clips, motions, tmp_path):
    path, lumas = pipeline.solve(motions[1]), [padded(frame) for frame in shaky()]
    for luma in lumas:
        cv2.putText(luma, "TV7", (SIDES[0] - 14, 60), 0, 0.6, 235, 2)
    write(tmp_path / "text.mp4", lumas)
    assert "text_split_by_bar" in kinds(as_notes(pipeline.render(tmp_path / "text.mp4", path, tmp_path / "a.mkv")))
    assert "text_split_by_bar" not in kinds(as_notes(pipeline.render(clips[1], path, tmp_path / "b.mkv")))


@pytest.mark.slow
@pytest.mark.parametrize("settings", [(), ("render.scale=0.5",)], ids=["same size", "scaled"])
def test_thin_black_padding_is_not_in_the_output(settings, tmp_path):
    clip = write(tmp_path / "in.mp4", [padded(luma, (0, 1, 0, 3)) for luma in shaky()])
    report = stabilize.stabilize_video(clip, tmp_path / "out.mp4", configured(*settings))
    output = lumas(read_frames(tmp_path / "out.mp4"))
    assert output.shape[1] == (HEIGHT + 4) // (2 if settings else 1) and output.min() > 60
    assert "black_bars" not in kinds(report.notes)


@pytest.mark.slow
def test_a_photograph_that_shakes_periodically_on_black_has_no_bars(tmp_path):
    photo, numbers = padded(shaky()[0], (20, 16, 20, 16)), np.arange(45)
    shifts = (3 * np.sin([0.9 * numbers + 1, 1.3 * numbers]).T).astype(int)
    clip = write(tmp_path / "in.mp4", [np.roll(photo, shift, (0, 1)) for shift in shifts])
    assert not select_video(clip, Config()).video.geometry.bars


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_the_dark_rows_of_a_real_clip_are_padding():
    bars = select_video(TEST_DATA / "clips/dusk.mp4", Config()).video.geometry.bars
    assert bars.sides == bars.rim == (0, 2, 0, 4)

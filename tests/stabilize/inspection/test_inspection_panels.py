"""The panels show what a run used, at the right place, for clips whose motion is known."""

import json
from contextlib import closing

import av
import cv2
import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run as run_command
from stabilize.core import FrameGeometry
from stabilize.core.geometry import Bars
from stabilize.errors import MotionError, OutputError, UsageError
from stabilize.inspection.flow import flow_colours
from stabilize.inspection.following import subject_weights
from stabilize.inspection.layout import Sheet
from stabilize.inspection.observed import observe_run
from stabilize.inspection.output_panels import crop_outline
from stabilize.inspection.sheets import SheetRenderer
from stabilize.inspection.slits import ClipScans
from stabilize.inspection.tracks import Layer, TrackRecorder
from stabilize.inspection.viewport import Viewport
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.source import select_video
from stabilize.video.buffers import plane_views
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import Colour
from stabilize.video.pixel_formats import LAYOUTS
from tests.short_clips import copy_start

WIDTH, HEIGHT, FRAMES, BAR_PX = 320, 192, 10, 32
CAMERA_PX = np.random.default_rng(0).integers(0, 7, (60, 2))


def texture(seed, width, height):
    noise = cv2.GaussianBlur(np.random.default_rng(seed).normal(size=(height, width)), (0, 0), 2)
    return (140 + 35 * noise / noise.std()).clip(50, 230).astype(np.uint8)


def shaken(count, seed=1):
    scene = texture(seed, WIDTH + 8, HEIGHT + 8)
    return [scene[y : y + HEIGHT, x : x + WIDTH].copy() for x, y in CAMERA_PX[:count]]


def write_clip(file, images, pix_fmt="yuv420p"):
    with av.open(str(file), "w") as out:
        stream = out.add_stream("libx264", rate=20, options={"crf": "12", "preset": "ultrafast"})
        stream.cctx.height, stream.cctx.width, stream.cctx.pix_fmt = *images[0].shape, pix_fmt
        for image in images:
            out.mux(stream.encode(av.VideoFrame.from_ndarray(np.dstack([image] * 3), "rgb24")))
        out.mux(stream.encode())
    return file


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_clip(tmp_path_factory.mktemp("panels") / "clip.mp4", shaken(FRAMES))


@pytest.fixture(scope="module")
def portrait(clip):
    """The same scene in 10 bits, with a bar above it, and displayed a quarter turn clockwise."""
    images = [np.pad(image, ((BAR_PX, 0), (0, 0))) for image in shaken(FRAMES)]
    stored = write_clip(clip.with_name("stored.mp4"), images, "yuv420p10le")
    return copy_start(stored, clip.with_name("portrait.mp4"), rotation=90)


PORTRAIT_AREA = f"0,0,{HEIGHT},{WIDTH}"


@pytest.mark.parametrize("rotation", [0, 90, 180, 270])
def test_a_point_is_drawn_where_its_pixel_is_shown(rotation):
    geometry = FrameGeometry(100, 80, 2.0, rotation, Bars((20, 0, 0, 40)))
    luma = np.zeros((120, 120), np.uint8)
    luma[9:12, 49:52] = 200
    view = Viewport.within(geometry, (240, 240))
    image = view.rgb(Frame(0, LAYOUTS["gray"], (luma,)), Colour())
    shown = np.argwhere(image[..., 0] > 100).mean(axis=0)[::-1]
    assert view.to_px(geometry.to_unit(np.array([30.0, 10.0]))) == pytest.approx(shown, abs=0.1)
    assert np.argwhere(view.spread(luma[:80, 20:])).mean(axis=0)[::-1] == pytest.approx(shown, abs=0.1)


@pytest.mark.parametrize("name", ["yuv420p", "nv12", "nv21", "p010le", "yuv422p10le", "yuva420p"])
@pytest.mark.parametrize("side", [8, 64])
def test_panels_have_the_colours_of_the_video(name, side):
    rgb = av.VideoFrame.from_ndarray(np.full((64, 64, 3), (200, 90, 40), np.uint8), "rgb24")
    yuv = rgb.reformat(format=name, dst_colorspace="ITU709", dst_color_range="MPEG")
    frame = Frame(0, LAYOUTS[name], plane_views(yuv, LAYOUTS[name]))
    image = Viewport(FrameGeometry(64, 64), (side, side)).rgb(frame, Colour(matrix=1))
    assert image[4, 4].tolist() == pytest.approx([200, 90, 40], abs=3)


def test_flow_has_the_middlebury_colours():
    flow = np.array([[[0, 0], [1, 0], [0, 1], [-1, 0], [0, -1], [0.5, 0], [2, 0]]], np.float32)
    expected = [(255, 255, 255), (255, 0, 0), (255, 229, 0), (0, 209, 255), (88, 0, 255), (255, 127, 127), (191, 0, 0)]
    np.testing.assert_allclose(flow_colours(flow)[0], expected, atol=2)


@pytest.mark.slow
def test_layers_and_the_followed_layer_match_the_scene(tmp_path):
    images, subject = shaken(50), texture(2, 110, 100)
    sway_px = np.rint(12 * np.sin(np.outer(np.arange(50), (0.55, 0.4)))).astype(int)
    for image, (x, y) in zip(images, sway_px, strict=True):
        image[70 + y : 170 + y, 100 + x : 210 + x] = subject
    config = stabilize.with_options(ignore="0,0,60,60")
    info = select_video(write_clip(tmp_path / "subject.mp4", images), config)
    with TrackRecorder(info.video.geometry) as recorder:
        motion, _ = measure(info, config, on_pair=recorder.add)
        tracks = recorder.tracks(motion, 40)
        assert recorder.tracks(motion, 49) is None
    x, y = motion.geometry.to_px(tracks.prev_unit).T
    assert set(tracks.layer[(x < 50) & (y < 50)]) == {Layer.IGNORED}
    assert np.mean(tracks.layer[(abs(x - 157) < 35) & (abs(y - 122) < 30)] == Layer.SUBJECT) > 0.8
    assert np.mean(tracks.layer[x > 240] == Layer.SCENE) > 0.8
    shift_px = np.median((tracks.next_unit - tracks.prev_unit)[tracks.is_inlier], axis=0) * WIDTH / 2
    assert shift_px == pytest.approx(CAMERA_PX[40] - CAMERA_PX[41], abs=0.1)
    assert subject_weights(motion, stabilize.solve(motion, stabilize_on="background"))[30] < 0.1
    assert subject_weights(motion, stabilize.solve(motion, stabilize_on="subject"))[30] > 0.8


@pytest.mark.slow
def test_observing_does_not_change_the_motion(clip):
    config, frames = stabilize.Config(), []
    info = select_video(clip, config)
    plain, _ = measure(info, config)
    observed, _ = measure(info, config, on_pair=frames.append, on_flow=lambda *_: None)
    assert np.array_equal(plain.H_next_prev, observed.H_next_prev) and np.array_equal(plain.mesh, observed.mesh)
    assert [frame.tracked.pts for frame in frames if frame.fit] == plain.timeline.pts[:-1].tolist()


@pytest.mark.slow
@pytest.mark.parametrize("solver", ["least-squares", "online", "rotation"])
def test_the_crop_window_contains_the_output(portrait, solver):
    config = stabilize.with_options(solver=solver, active_area=PORTRAIT_AREA, remove_bars=True, start=0.1, focal=900)
    run = observe_run(plan_run(portrait, config, RunRequest()), None, None, None, None)
    with closing(SheetRenderer(run, ["crop"], WIDTH).frames(slice(4, 5))) as frames:
        _, frame = next(frames)
    path = run.solution.path
    outline = Viewport.within(path.geometry, (WIDTH, WIDTH)).to_px(crop_outline(path, frame.index))
    directions = np.array([[-1, -1], [1, -1], [1, 1], [-1, 1]])
    corners = outline[(outline @ directions.T).argmax(axis=0)]
    output_corners = (directions + 1) / 2 * (HEIGHT, WIDTH) - 0.5
    H = cv2.getPerspectiveTransform(np.float32(corners), np.float32(output_corners))
    window = cv2.warpPerspective(frame.input, H, (HEIGHT, WIDTH))
    assert np.median(cv2.absdiff(window, frame.output)) <= 3
    assert np.median(cv2.absdiff(frame.input[:, :HEIGHT, 0], np.rot90(shaken(7)[6], -1).copy())) <= 3


@pytest.mark.slow
@pytest.mark.parametrize("flow", ["klt", "dis"])
def test_saved_flow_is_upright_and_numbered_like_the_input(portrait, tmp_path, flow):
    options = {"flow": flow, "active_area": PORTRAIT_AREA, "start": 0.1, "end": 0.3, "save_flow": tmp_path / "flow"}
    assert stabilize.inspect_run(portrait, tmp_path / "a.png", at="0:00.15", **options).start_s == pytest.approx(0.15)
    assert sorted(file.name for file in (tmp_path / "flow").iterdir()) == ["000002.flo", "000003.flo", "000004.flo"]
    field = cv2.readOpticalFlow(str(tmp_path / "flow" / "000003.flo"))
    is_known, (x, y) = field[..., 0] < 1e9, CAMERA_PX[3] - CAMERA_PX[4]
    assert field.shape == (WIDTH, HEIGHT, 2) and is_known.all() == (flow == "dis")
    assert np.median(field[is_known], axis=0) == pytest.approx([-y, x], abs=0.2)
    with pytest.raises(OutputError, match=r"000002\.flo"):
        stabilize.inspect_run(portrait, tmp_path / "b.png", **options)


@pytest.mark.slow
def test_the_video_has_every_frame_across_a_cut_and_blank_frames(tmp_path, capfd):
    images = [*shaken(4), *(image // 3 for image in shaken(4, seed=5)), *np.zeros((2, HEIGHT, WIDTH), np.uint8)]
    source = copy_start(write_clip(tmp_path / "a.mp4", images, "yuv420p10le"), tmp_path / "b.mp4", rotation=90)
    assert run_command(["inspect", str(source), "--border", "black", "--panel-size", "160", "--json"]) == 0
    assert "fill" in json.loads(capfd.readouterr().out)["panels"]
    with av.open(str(tmp_path / "b_inspect.mp4")) as video:
        frames = list(video.decode(video=0))
    assert [frame.time for frame in frames] == pytest.approx(np.arange(10) / 20)
    assert (frames[0].format.name, frames[0].rotation) == ("yuv420p", 0)


@pytest.mark.slow
def test_saved_files_show_tracks_only_if_they_are_reproduced(clip, portrait, tmp_path):
    motion, path = tmp_path / "motion.npz", tmp_path / "path.npz"
    assert run_command(["analyze", str(clip), "--start", "0.25", "--flow", "dis", "-qo", str(motion)]) == 0
    assert run_command(["solve", str(motion), "-qo", str(path)]) == 0

    def is_available(name, **options):
        result = stabilize.inspect_run(clip, tmp_path / name, at=0.3, panel_size=160, **options)
        return all(note.kind != "panel_unavailable" for note in result.notes)

    assert is_available("new.png", flow="dis", start=0.25) and is_available("saved.png", flow="dis", motion=motion)
    assert (tmp_path / "new.png").read_bytes() == (tmp_path / "saved.png").read_bytes()
    assert not is_available("other_flow.png", motion=motion, path=path)
    assert not is_available("path.png", path=path)
    with pytest.raises(UsageError):
        stabilize.inspect_run(clip, tmp_path / "no_frame.mp4", motion=motion, start=0.31, end=0.32)
    with pytest.raises(MotionError):
        stabilize.inspect_run(portrait, tmp_path / "other_video.png", motion=motion)


@pytest.mark.exhaustive
def test_the_page_is_one_file_with_the_video_and_the_scans(clip, tmp_path):
    stabilize.inspect_run(clip, tmp_path / "page.html", show="crop,slits", panel_size=160)
    (page,) = tmp_path.iterdir()
    text = page.read_text(encoding="utf-8")
    assert "<video" in text and text.count("<img") == 4


@pytest.mark.parametrize(
    "name, options, cause",
    [
        ("a.jpg", {}, "a.jpg"),
        ("a%03d.png", {}, "a%03d.png"),
        ("a.mp4", {"at": 0}, "png"),
        ("a.png", {"at": "soon"}, "soon"),
        ("a.png", {"at": float("nan")}, "nan"),
        ("a.png", {"at": 9}, "0.50"),
        ("a.png", {"show": "tracks,depth"}, "depth"),
        ("a.png", {"show": []}, "show"),
        ("a.png", {"panel_size": 5}, "panel.size"),
        ("a.mp4", {"slow": 2}, "slow"),
        ("a.mp4", {"stereo": "sbs"}, "stereo"),
    ],
)
def test_invalid_requests_are_refused_before_the_analysis(clip, tmp_path, name, options, cause):
    with pytest.raises(UsageError, match=cause):
        stabilize.inspect_run(clip, tmp_path / name, progress=lambda *_: pytest.fail("work began"), **options)
    assert not list(tmp_path.iterdir())


@pytest.fixture
def drawn(monkeypatch):
    """The image and the caption of each panel that is drawn."""
    panels, draw = [], Sheet.draw

    def record(sheet, heading, contents):
        panels.extend(contents)
        return draw(sheet, heading, contents)

    monkeypatch.setattr(Sheet, "draw", record)
    return panels


@pytest.mark.slow
def test_flow_files_of_an_earlier_run_are_kept_and_counted(clip, tmp_path):
    options = {"show": "flow", "panel_size": 160, "save_flow": tmp_path / "flow", "overwrite": True}
    runs = [stabilize.inspect_run(clip, tmp_path / "a.png", end=end_s, **options) for end_s in (0.4, 0.15)]
    first, second = ([note for note in run.notes if note.kind == "other_flow_files"] for run in runs)
    assert [run.flow_files for run in runs] == [7, 2] and len(list((tmp_path / "flow").iterdir())) == 7
    assert not first and " 5 " in second[0]


@pytest.mark.slow
def test_no_flow_is_drawn_across_a_cut(tmp_path, drawn):
    source = write_clip(tmp_path / "a.mp4", [*shaken(8), *(image // 2 for image in shaken(8, seed=5))])
    stabilize.inspect_run(source, tmp_path / "b.mp4", show="flow", panel_size=160)
    assert [index for index, (_, caption) in enumerate(drawn) if "cut" in caption] == [7]
    assert not np.ptp(drawn[7][0], axis=2).any()


@pytest.mark.slow
def test_an_image_has_full_scans_and_gives_their_duration_and_the_stored_size(portrait, tmp_path, drawn):
    stabilize.inspect_run(portrait, tmp_path / "a.png", show="slits,output", at=0.2, panel_size=320)
    (scans, scan_caption), (_, output_caption) = drawn
    assert np.mean(scans[len(scans) // 2] > 45) > 0.9 and "0.2 s" in scan_caption
    assert f"{WIDTH}x{HEIGHT + BAR_PX}" in output_caption and f"{HEIGHT + BAR_PX}x{WIDTH}" in output_caption


@pytest.mark.parametrize("frames", [21, 2401])
def test_scans_of_the_whole_clip_are_even_in_time_at_a_variable_frame_rate(frames):
    time_s = np.linspace(0, 1, frames) ** 2
    scans = ClipScans(3 + time_s)
    for level in np.rint(255 * time_s):
        scans.add((np.full((2, 3), level, np.uint8),) * 4)
    for _, image in scans.stills():
        np.testing.assert_allclose(image[0, :, 0], np.linspace(0, 255, image.shape[1]), atol=1)


@pytest.mark.slow
def test_only_a_lasting_fit_on_an_overlay_is_listed(tmp_path, monkeypatch):
    answers = (index == 3 or index >= 20 for index in range(39))
    monkeypatch.setattr("stabilize.inspection.motion_panels._moves_like_overlay", lambda _: next(answers))
    source = write_clip(tmp_path / "a.mp4", [image[:96, :160] for image in shaken(40)])
    result = stabilize.inspect_run(source, tmp_path / "a.png", show="mesh", at=0, panel_size=160)
    [[range_s]] = [note.ranges_s for note in result.notes if note.kind == "fit_on_overlay"]
    assert range_s == pytest.approx((1.0, 1.9), abs=0.06)


@pytest.mark.slow
def test_a_file_of_the_wrong_kind_gets_the_option_or_command_that_takes_it(clip, tmp_path, capfd):
    motion, path = str(tmp_path / "m.npz"), str(tmp_path / "p.npz")
    assert run_command(["analyze", str(clip), "--end", "0.2", "-qo", motion]) == 0
    assert run_command(["solve", motion, "-qo", path]) == 0
    for words, advice in (
        (["inspect", str(clip), "--motion", path], "--path"),
        (["inspect", str(clip), "--path", motion], "--motion"),
        (["plot", str(clip)], "stabilize analyze"),
    ):
        assert run_command(words) == 5 and advice in capfd.readouterr().err

"""The file that a sphere or its view becomes: pixels against FFmpeg's v360, and metadata as ffprobe reads it."""

import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.errors import UsageError
from stabilize.pipeline.checkpoints import segments
from stabilize.settings import RenderConfig
from tests.stabilize.rendering.sphere_files import MARKS, ffmpeg, render_turned, video_stream, write_sphere

pytestmark = MARKS
POSE_DEG = 90, -5, 12
V360_POSE = "v360=e:e:roll=-12:pitch=5:yaw=-90:rorder=rpy"  # v360 rotates the viewer, and a pose the sphere
VIEW, V360_VIEW = "170,40,90", "v360=e:flat:yaw=170:pitch=40:h_fov=90:v_fov=58.716:w=160:h=90"


@pytest.fixture(scope="module")
def sphere(tmp_path_factory):
    return write_sphere(tmp_path_factory.mktemp("sphere") / "in.mp4", "-vf", "setsar=9/8", pose_deg=POSE_DEG)


@pytest.fixture
def short_segments(monkeypatch):
    monkeypatch.setattr(segments, "ONE_PASS_S", 0.4)
    monkeypatch.setattr(segments, "SEGMENT_S", 0.4)


def luma(file, filters="null"):
    return np.frombuffer(ffmpeg("-i", file, "-vf", f"{filters},format=gray", "-frames", 1, "-f", "rawvideo", "-"), "u1")


def matches_v360(image, source, filters):
    """The source is enlarged first, because v360 misplaces its samples by up to half a pixel."""
    return np.corrcoef(image, luma(source, f"scale=2048:1024,{filters}"))[0, 1] > 0.995


def pose_of(stream):
    assert stream["projection"] == "equirectangular"
    return stream["yaw"], stream["pitch"], stream["roll"]


@pytest.mark.parametrize(
    ("settings", "size"),
    [
        ({}, (512, 256)),
        ({"scale": 0.75}, (384, 192)),
        ({"size": "400x400"}, (400, 400)),
        ({"size": "x300"}, (600, 300)),
    ],
)
@pytest.mark.ci_cases("settings0-size0", "settings1-size1")
def test_a_rotated_sphere_of_any_size_matches_v360(sphere, tmp_path, settings, size):
    render_turned(sphere, tmp_path / "out.mp4", (100, 60, 20), RenderConfig(**settings))
    filters = "v360=e:e:yaw=100:pitch=60:roll=20:w={}:h={}".format(*size)
    assert matches_v360(luma(tmp_path / "out.mp4"), sphere, filters)


@pytest.mark.usefixtures("short_segments")
@pytest.mark.parametrize(
    ("settings", "size"), [({}, (160, 90)), ({"scale": 2}, (320, 180)), ({"size": "120x200"}, (120, 200))]
)
@pytest.mark.ci_cases("settings2-size2")
def test_a_view_of_the_rotated_sphere_matches_v360_and_is_flat(sphere, tmp_path, settings, size):
    target, (width, height) = tmp_path / "out.mp4", size
    assert not render_turned(sphere, target, (10, 20, 30), RenderConfig(view=VIEW, **settings))
    view = f"yaw=170:pitch=40:h_fov=90:v_fov={2 * np.degrees(np.arctan(height / width))}:w={width}:h={height}"
    assert matches_v360(luma(target), sphere, f"v360=e:e:yaw=10:pitch=20:roll=30,{V360_POSE},v360=e:flat:{view}")
    stream = video_stream(target)
    assert "projection" not in stream and stream["sample_aspect_ratio"] == "1:1"


@pytest.mark.parametrize("view", [None, VIEW])
def test_a_small_output_does_not_alias(tmp_path, view):
    source = write_sphere(tmp_path / "in.mp4", "-vf", "geq=lum='64+128*mod(X,2)'")
    render_turned(source, tmp_path / "out.mp4", (10, 20, 30), RenderConfig(view=view, scale=0.3))
    assert luma(tmp_path / "out.mp4").std() < 4


@pytest.mark.parametrize(("view", "name"), [("400,0,90", "yaw"), ("0,91,90", "pitch"), ("0,0,180", "field of view")])
def test_an_angle_out_of_range_is_named(view, name):
    with pytest.raises(UsageError, match=f"the {name} must be from"):
        RenderConfig(view=view)


def test_every_command_gives_the_same_view(sphere, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for command in (
        f"run IN --view {VIEW} --preview 1 -o preview.mp4",
        f"run IN --view {VIEW} -o run.mp4 --compare both.mp4",
        "analyze IN -o motion.npz",
        "solve motion.npz -o path.npz",
        f"render IN --path path.npz --view {VIEW} -o render.mp4",
    ):
        assert run([str(sphere) if word == "IN" else word for word in command.split()], False) == 0
    halves = (luma("both.mp4", f"crop=160:90:{x}:0") for x in (0, 160))
    for image in (luma("preview.mp4"), luma("run.mp4"), luma("render.mp4"), *halves):
        assert matches_v360(image, sphere, f"{V360_POSE},{V360_VIEW}")


@pytest.mark.exhaustive
def test_the_functions_for_arrays_give_the_same_view(sphere):
    frames = np.tile(luma(sphere).reshape(256, 512), (4, 1, 1))
    options = {"projection": "equirect", "view": VIEW}
    of_file = list(stabilize.stabilize_frames(sphere, pixels="gray", **options))
    of_array = list(stabilize.stabilize_frames(frames, **options))
    assert matches_v360(of_file[0][1].ravel(), sphere, f"{V360_POSE},{V360_VIEW}")
    for image in (of_array[0][1], stabilize.stabilize_array(frames, **options).frames[0]):
        assert matches_v360(image.ravel(), sphere, V360_VIEW)


@pytest.mark.usefixtures("short_segments")
@pytest.mark.parametrize("suffix", [".mp4", ".mov", ".mkv", ".webm"])
@pytest.mark.ci_cases(".mp4", ".mkv")
def test_projection_pose_and_pixel_aspect_are_kept_in_joined_segments(sphere, tmp_path, suffix):
    target = tmp_path / f"out{suffix}"
    assert not {"projection_lost", "metadata_not_written"} & render_turned(sphere, target)
    stream = video_stream(target)
    assert pose_of(stream) == POSE_DEG and stream["sample_aspect_ratio"] == "9:8" and "title" not in stream["tags"]


def test_an_untagged_sphere_is_tagged_and_keeps_its_title(tmp_path):
    render_turned(write_sphere(tmp_path / "in.mkv", "-metadata:s:v", "title=Dive"), tmp_path / "out.mkv")
    stream = video_stream(tmp_path / "out.mkv")
    assert pose_of(stream) == (0, 0, 0) and stream["tags"]["title"] == "Dive"


def test_a_player_of_version_1_finds_the_projection(sphere, tmp_path):
    render_turned(sphere, target := tmp_path / "out.mp4")
    target.write_bytes(target.read_bytes().replace(b"sv3d", b"skip"))
    assert video_stream(target)["projection"] == "equirectangular"


def test_a_levelled_sphere_keeps_only_the_yaw_of_its_pose(sphere, tmp_path):
    render_turned(sphere, tmp_path / "out.mp4", is_levelled=True)
    assert pose_of(video_stream(tmp_path / "out.mp4")) == (90, 0, 0)


@pytest.mark.parametrize(("name", "flat", "cause"), [("a.ts", False, "cannot hold it"), ("a.mp4", True, "as flat")])
def test_a_lost_projection_is_reported_with_its_cause(sphere, tmp_path, name, flat, cause):
    report = stabilize.stabilize_video(sphere, tmp_path / name, flat=flat)
    (warning,) = (warning for warning in report.warnings if "360-degree metadata" in warning)
    assert cause in warning and "projection" not in video_stream(tmp_path / name)


def test_an_iterator_of_spheres_is_refused_instead_of_cropped():
    with pytest.raises(UsageError, match="360-degree"):
        next(stabilize.stabilize_frames(iter(np.zeros((3, 64, 128, 3), np.uint8)), projection="equirect"))


@pytest.mark.parametrize(
    ("pose_deg", "view", "is_levelled", "turn"),
    [
        ((0, 0, 180), "0,0,90", False, "hflip,vflip"),
        ((70, 30, 90), "70,30,90", False, "transpose=clock"),
        ((70, 30, 90), "70,0,90", True, "null"),
    ],
)
@pytest.mark.ci_cases("pose_deg1-70,30,90-False-transpose=clock", "pose_deg2-70,0,90-True-null")
def test_a_view_finds_the_centre_of_the_frame_where_the_pose_puts_it(tmp_path, pose_deg, view, is_levelled, turn):
    """By FFmpeg's spherical.h, positive angles move the front to the right and upwards, and tilt it to the right."""
    source, target = write_sphere(tmp_path / "in.mp4", pose_deg=pose_deg), tmp_path / "out.mp4"
    render_turned(source, target, render=RenderConfig(view=view, size="160x160"), is_levelled=is_levelled)
    assert matches_v360(luma(target), source, f"v360=e:flat:h_fov=90:v_fov=90:w=160:h=160,{turn}")


def test_a_filter_may_rotate_a_sphere_but_not_change_its_projection(sphere, tmp_path):
    for options in ("e:flat", "output=fisheye", "e"):
        with pytest.raises(UsageError, match=r"changes the projection.*view"):
            render_turned(sphere, tmp_path / "out.mp4", render=RenderConfig(vf=f"v360={options}:w=512:h=256"))
    render_turned(sphere, tmp_path / "out.mp4", render=RenderConfig(vf="v360=e:e:yaw=90"))

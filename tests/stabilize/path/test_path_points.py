"""Points, and other videos of the same frames, follow the pixels that `render` moves."""

import shutil
import subprocess

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.errors import MotionError, UsageError
from stabilize.handover.maps import output_size
from tests.short_clips import copy_start, write_small

pytestmark = [pytest.mark.slow, pytest.mark.skipif(shutil.which("ffmpeg") is None, reason="ffmpeg is not installed")]
SIZE, FRAMES, FRAME = (192, 108), 20, 7


def ffmpeg(*words, data=None):
    return subprocess.run(
        ["ffmpeg", "-v", "error", *map(str, words)], input=data, capture_output=True, check=True
    ).stdout


def centroid(video, size):
    """Return the centre of the bright spot in the upright frame."""
    frames = np.frombuffer(ffmpeg("-i", video, "-f", "rawvideo", "-pix_fmt", "gray", "-"), np.uint8)
    moments = cv2.moments((frames.reshape(-1, size[1], size[0])[FRAME] - 45.0).clip(0) ** 2)
    return np.array([moments["m10"], moments["m01"]]) / moments["m00"]


@pytest.fixture(scope="module")
def clips(tmp_path_factory):
    """A shaky clip, and one of the same format that shows only a spot."""
    folder = tmp_path_factory.mktemp("points")
    y, x = np.indices(SIZE[::-1])
    spot = np.uint8(40 + 200 * np.exp(-((x - 101.3) ** 2 + (y - 37.6) ** 2) / 50))
    shaky = write_small("handheld", folder / "written.mp4", FRAMES, SIZE)
    raw = "-f", "rawvideo", "-pix_fmt", "gray", "-s", "x".join(map(str, SIZE)), "-r", 30, "-i", "-"
    pixels = ffmpeg("-i", shaky, "-f", "rawvideo", "-pix_fmt", "gray", "-")
    for name, data in (("shaky", pixels), ("spot", spot.tobytes() * FRAMES)):
        ffmpeg(*raw, "-pix_fmt", "yuv420p", "-qp", 0, folder / f"{name}.mp4", data=data)
    return folder / "shaky.mp4", folder / "spot.mp4"


@pytest.mark.parametrize(
    ("rotation", "options", "in_size"), [(0, {}, SIZE), (90, {}, SIZE[::-1]), (270, {"aspect": "1:1"}, SIZE[::-1])]
)
@pytest.mark.ci_cases("0-options0-in_size0", "90-options1-in_size1")
def test_a_point_moves_with_the_rendered_pixels(clips, tmp_path, rotation, options, in_size):
    shaky, spot = (copy_start(clip, tmp_path / clip.name, FRAMES, rotation) for clip in clips)
    path = stabilize.solve(stabilize.analyse(shaky), **options)
    stabilize.render(spot, path, tmp_path / "out.mp4", check_source=False, crf=1)
    out_size = (min(SIZE),) * 2 if options else in_size
    before, after = centroid(spot, in_size), centroid(tmp_path / "out.mp4", out_size)
    assert np.linalg.norm(after - before) > 1
    assert stabilize.points_to_output(path, FRAME, before) == pytest.approx(after, abs=0.05)
    assert stabilize.points_to_input(path, FRAME, after) == pytest.approx(before, abs=0.05)


@pytest.mark.parametrize("options", [{}, {"aspect": "1:1"}])
@pytest.mark.ci_cases("options0")
def test_points_count_from_the_edge_of_black_bars(clips, tmp_path, options):
    shaky, spot = (tmp_path / clip.name for clip in clips)
    for clip, padded in zip(clips, (shaky, spot), strict=True):
        ffmpeg("-i", clip, "-vf", "pad=192:144:0:18", "-qp", 0, padded)
    path = stabilize.solve(stabilize.analyse(shaky), **options)
    assert path.geometry.bars
    stabilize.render(spot, path, tmp_path / "out.mp4", check_source=False, crf=1)
    size = output_size(path) if options else (192, 144)
    if options:  # The width of a window changes in steps of 4 px.
        assert size[1] == path.geometry.height and abs(size[0] - size[1]) <= 2
    after = centroid(tmp_path / "out.mp4", size)
    assert stabilize.points_to_output(path, FRAME, centroid(spot, (192, 144))) == pytest.approx(after, abs=0.05)


@pytest.mark.parametrize("solver", ["least-squares", "rotation"])
def test_the_path_of_a_proxy_fits_an_original_with_another_size_and_clock(clips, tmp_path, solver):
    original, out = tmp_path / "large.mkv", tmp_path / "out.mkv"
    ffmpeg("-i", clips[1], "-vf", "scale=384:216", "-qp", 0, original)
    path = stabilize.solve(stabilize.analyse(clips[0]), solver=solver)
    stabilize.render(original, path, out, check_source=False, crf=1)
    expected = stabilize.points_to_output(path, FRAME, centroid(clips[1], SIZE))
    assert (centroid(out, (384, 216)) + 0.5) / 2 - 0.5 == pytest.approx(expected, abs=0.05)
    for name, words, reason in (("a.mkv", ("-s", "192x144"), "aspect ratio"), ("b.mkv", ("-t", 0.5), "15 frames")):
        ffmpeg("-i", clips[1], *words, tmp_path / name)
        with pytest.raises(MotionError, match=reason):
            stabilize.render(tmp_path / name, path, tmp_path / "refused.mkv", check_source=False)


def test_frames_are_paired_by_index_if_the_timestamps_differ_later_on(clips, tmp_path):
    path, uneven, out = stabilize.solve(stabilize.analyse(clips[0])), tmp_path / "uneven.mp4", tmp_path / "out.mp4"
    ffmpeg("-i", clips[1], "-vf", "setpts=PTS+2*gt(N\\,3)/30/TB", "-fps_mode", "passthrough", "-qp", 0, uneven)
    stabilize.render(uneven, path, out, check_source=False, crf=1)
    assert stabilize.analyse(out).timeline.pts.tolist() == stabilize.analyse(uneven).timeline.pts.tolist()
    ffmpeg("-i", clips[1], "-s", "384x216", tmp_path / "large.mp4")
    turned = copy_start(tmp_path / "large.mp4", tmp_path / "turned.mp4", FRAMES, 180)
    with pytest.raises(MotionError, match="rotation tag"):
        stabilize.render(turned, path, tmp_path / "refused.mp4", check_source=False)


@pytest.mark.slow
def test_the_command_names_the_flag_for_another_video(clips, tmp_path, capsys):
    def command(*words):
        return run(list(map(str, words)))

    original, motion, path = tmp_path / "large.mkv", tmp_path / "motion.npz", tmp_path / "path.npz"
    ffmpeg("-i", clips[1], "-vf", "scale=384:216", "-qp", 0, original)
    assert command("analyse", clips[0], "-o", motion) == command("solve", motion, "-o", path) == 0
    words = "render", original, "--path", path, "-o", tmp_path / "out.mkv"
    assert command(*words) != 0 and "--no-check-source" in capsys.readouterr().err
    assert command(*words, "--no-check-source") == 0
    assert np.linalg.norm(centroid(tmp_path / "out.mkv", (384, 216)) - centroid(original, (384, 216))) > 2


def test_the_two_directions_are_inverses_also_outside_the_crop(clips):
    path = stabilize.solve(stabilize.analyse(clips[0]))
    points = np.random.default_rng(0).uniform(0, SIZE, (5, 40, 2))
    points[0, 0] = np.nan
    back = stabilize.points_to_input(path, FRAME, stabilize.points_to_output(path, FRAME, points))
    np.testing.assert_allclose(back, points, atol=1e-3)
    assert stabilize.points_to_output(path, FRAME, np.empty((0, 2))).shape == (0, 2)
    for frame, wrong in ((FRAMES, (1, 2)), (0.5, (1, 2)), (0, (1, 2, 3))):
        with pytest.raises(UsageError):
            stabilize.points_to_output(path, frame, wrong)


def test_analyse_names_the_function_that_takes_frames():
    with pytest.raises(TypeError, match="stabilize_array"):
        stabilize.analyse(np.zeros((5, 64, 64, 3), np.uint8))


def test_a_longer_or_shorter_video_gives_a_warning_with_both_counts(clips, tmp_path, capsys):
    analysed, out = copy_start(clips[0], tmp_path / "analysed.mp4", 12), tmp_path / "out.mp4"
    path, motion, saved = stabilize.solve(stabilize.analyse(analysed)), tmp_path / "motion.npz", tmp_path / "path.npz"
    assert run(["analyse", str(analysed), "-o", str(motion)]) == run(["solve", str(motion), "-o", str(saved)]) == 0
    for frames in (6, 12, FRAMES):
        other = copy_start(clips[1], tmp_path / f"{frames}.mp4", frames)
        warnings = stabilize.render(other, path, out, check_source=False, overwrite=True)
        assert run(["render", str(other), "--path", str(saved), "--no-check-source", "-o", str(out), "-y", "-q"]) == 0
        for printed in (" ".join(warnings), capsys.readouterr().err):
            assert (f"has {frames} frames and the path 12" in printed) == (frames != 12)


def test_a_path_of_a_later_range_fits_the_whole_matte(clips, tmp_path):
    path = stabilize.solve(stabilize.analyse(clips[0], start=0.2, end=0.5))
    assert "and the path" not in " ".join(stabilize.render(clips[1], path, tmp_path / "out.mp4", check_source=False))


def test_fields_that_become_frames_are_counted_as_frames(clips, tmp_path):
    video = tmp_path / "interlaced.mp4"
    ffmpeg("-i", clips[0], "-vf", "interlace", "-flags", "+ildct+ilme", video)
    path = stabilize.solve(stabilize.analyse(video, deinterlace="field"))
    warnings = stabilize.render(video, path, tmp_path / "out.mp4", check_source=False, deinterlace="field")
    assert len(path.timeline) == FRAMES and "and the path" not in " ".join(warnings)

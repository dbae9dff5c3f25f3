"""3-D videos: both eyes are steadied as one, and the output says how they lie."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest

from benchmarks.features.stereo import Pair, errors_px, eyes_of, steps_px, write_pair
from stabilize.core import FrameGeometry
from stabilize.motion.estimate import estimate_motion
from stabilize.settings import MotionConfig
from stabilize.video.probe import probe
from stabilize.video.stereo_packing import Packing
from tests.stabilize.nets.formula import weights_by_formula
from tests.stabilize.video.clipmaker import write

SIZE = 320, 180
slow = pytest.mark.slow


def _marked(path: Path, mode: str) -> Path:
    return write(path, frames=3, setup=lambda _, stream: stream.metadata.update(stereo_mode=mode))


@pytest.mark.slow
@pytest.mark.parametrize(
    "kind, half", [("sbs", False), pytest.param("tab", False, marks=slow), pytest.param("sbs", True, marks=slow)]
)
@pytest.mark.ci_cases("sbs-True")
def test_both_eyes_are_steady_and_see_things_in_the_same_row(tmp_path, cli, kind, half):
    pair = Pair(kind, SIZE, half, frames=16)
    source, target = write_pair(tmp_path / "in.mkv", pair), tmp_path / "out.mkv"
    assert cli("run", source, "--stereo", kind, "-o", target).code == 0
    before, after = eyes_of(source, pair), eyes_of(target, pair)
    assert all(steps_px(after[5:10], eye) < 0.2 * steps_px(before[5:10], eye) for eye in (0, 1))
    across, down = np.median(errors_px(before[::4], after[::4]), axis=0)
    assert across < 0.05 and down < 0.03  # the same warp for both leaves 0.07 down


@pytest.mark.slow_after_first
@pytest.mark.parametrize("covered", [0, 1])
def test_one_eye_tells_the_motion_where_the_other_is_covered(tmp_path, covered):
    pair = Pair(size=SIZE, frames=1)
    scene, dark = eyes_of(write_pair(tmp_path / "in.mkv", pair), pair)[0][0], np.zeros((180, 200), np.uint8)
    pictures = [np.hstack([dark if eye == covered else scene[:, x : x + 200] for eye in (0, 1)]) for x in (0, 3, 6, 9)]
    form = FrameGeometry(200, 180), Fraction(1, 30), MotionConfig()
    motion = estimate_motion(enumerate(pictures), *form, eyes=Packing(side_by_side=True))
    assert 100 * motion.H_next_prev[:, 0, 2] == pytest.approx(-3, abs=0.05)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("mode", ["left_right", "right_left", "top_bottom", "bottom_top"])
def test_the_stereo_mode_of_matroska_is_kept(tmp_path, cli, mode):
    result = cli("run", _marked(tmp_path / "in.mkv", mode), "--stereo", "mkv3d", "-o", tmp_path / "out.mkv")
    with av.open(str(tmp_path / "out.mkv")) as file:
        assert file.streams.video[0].metadata["stereo_mode"] == mode and "3-D" not in result.out


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "mode, name, options, mark",
    [
        ("left_right", "out.mov", "--codec prores", "side by side"),
        ("top_bottom", "out.mp4", "", "top and bottom"),
        ("left_right", "out.ts", "", "side by side"),
        ("right_left", "out.mp4", "", ""),
        ("left_right", "out.mkv", "--stereo off", ""),
        ("row_interleaved_lr", "out.mkv", "", ""),
    ],
)
def test_the_mark_is_kept_or_its_loss_is_said(tmp_path, cli, *, mode, name, options, mark):
    result = cli("run", _marked(tmp_path / "in.mkv", mode), "-o", tmp_path / name, *options.split())
    assert probe(tmp_path / name).video.marks.stereo == mark
    assert ("3-D metadata" in result.out) == (not mark)


@pytest.mark.parametrize(
    "options, message",
    [("--stereo mkv3d", "no 3-D metadata"), ("--stereo sbs", "multiple of 4"), ("--restore nafssr", "both views")],
)
def test_what_has_no_two_eyes_is_refused(tmp_path, cli, options, message):
    result = cli("run", write(tmp_path / "in.mp4", size=(98, 64)), *options.split())
    assert result.code == 2 and message in result.err


@pytest.mark.slow
def test_a_narrow_window_is_cut_from_each_eye_of_a_clip_that_is_searched_for_a_subject(tmp_path, cli):
    source = write(tmp_path / "in.mkv", frames=12, rate=Fraction(4), size=(320, 90))
    result = cli("run", source, "--stereo", "sbs", "--aspect", "2:3", "-o", tmp_path / "out.mkv")
    assert result.code == 0, result.err
    video = probe(tmp_path / "out.mkv").video
    assert (video.width, video.height) == (120, 90)


def test_a_motion_of_whole_frames_is_still_rendered(tmp_path, cli):
    source, motion = _marked(tmp_path / "in.mkv", "left_right"), tmp_path / "motion.npz"
    assert cli("analyse", source, "--stereo", "off", "-o", motion).code == 0
    result = cli("render", source, "--motion", motion)
    assert result.code == 0 and "as one image" in result.out


@slow
@pytest.mark.parametrize(
    "options, size",
    [
        ("--slow 2 --deblur", (320, 90)),
        ("--full-frame --mask mask.mkv --compare both.mkv", (320, 90)),
        ("--output-size 128x --tripod", (256, 72)),
        ("--aspect 1:1 --output-size 60x60", (120, 60)),
        ("--hyperlapse 2", (320, 90)),
        ("--workers 2", (320, 90)),
    ],
)
@pytest.mark.ci_cases(
    "--full-frame --mask mask.mkv --compare both.mkv-size1",
    "--output-size 128x --tripod-size2",
    "--aspect 1:1 --output-size 60x60-size3",
    "--hyperlapse 2-size4",
)
def test_other_options_are_of_each_eye(tmp_path, monkeypatch, cli, options, size):
    monkeypatch.chdir(tmp_path)
    source = write_pair(tmp_path / "in.mkv", Pair(size=(160, 90), frames=8))
    assert cli("run", source, "--stereo", "sbs", "-o", "out.mkv", *options.split()).code == 0
    video = probe("out.mkv").video
    assert (video.width, video.height, video.marks.stereo) == (*size, "side by side")


@slow
def test_what_nafssr_makes_of_each_eye_is_shown_to_that_eye(tmp_path, monkeypatch, cli):
    """With weights that add a tenth of white to the picture."""
    torch = pytest.importorskip("torch")
    from stabilize.nets.restoration.nafssr import Nafssr

    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    pair = Pair(size=(160, 90), frames=2)
    run = "run", write_pair(tmp_path / "in.mkv", pair), "--stereo", "sbs", "-o"
    assert "weights import nafssr-t-2x" in cli(*run, tmp_path / "net.mkv", "--restore", "nafssr").err
    state = weights_by_formula({name: list(one.shape) for name, one in Nafssr(4, 1, 2).state_dict().items()})
    state["up.0.weight"][:], state["up.0.bias"][:] = 0, 0.1
    torch.save({"params": state}, tmp_path / "net.pth")
    assert cli("weights", "import", "nafssr-t-2x", tmp_path / "net.pth").code == 0
    assert cli(*run, tmp_path / "net.mkv", "--restore", "nafssr").code == cli(*run, tmp_path / "plain.mkv").code == 0
    restored, plain = (np.array(eyes_of(tmp_path / name, pair), float) for name in ("net.mkv", "plain.mkv"))
    assert np.abs(restored - plain - 21.9).mean() < 1.5

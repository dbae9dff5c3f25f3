"""Outputs with times of their own, from the command line."""

from collections.abc import Iterable
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.path.crop_solver.hyperlapse import solve_hyperlapse
from stabilize.settings import PathConfig
from tests.gray import to_gray
from tests.stabilize.nets.formula import weights_by_formula
from tests.stabilize.video.clipmaker import write

WALL = 100 + 200 * cv2.GaussianBlur(np.random.default_rng(2).normal(size=(96, 400)), (0, 0), 2)


def _film(path: Path, places: Iterable[tuple[int, int]]) -> Path:
    """A wall from places along it, and a white spot at places in the picture; 30 frames a second."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", rate=30, width=160, height=96, options={"crf": "10"})
        for camera, spot in places:
            picture = WALL[:, camera : camera + 160].clip(0, 180).astype(np.uint8)
            cv2.circle(picture, (spot, 48), 10, (255,), -1)
            file.mux(stream.encode(av.VideoFrame.from_ndarray(picture, "gray")))
        file.mux(stream.encode(None))
    return path


def _shown(path: Path) -> dict[Fraction, np.ndarray]:
    with av.open(str(path)) as file:
        return {(f.pts or 0) * Fraction(f.time_base or 0): to_gray(f) for f in file.decode(video=0)}


@pytest.mark.slow
def test_fps_is_the_rate_of_a_videos_output_and_doubled_frames_do_not_stop_it(tmp_path, cli):
    source = _film(tmp_path / "in.mp4", ((0, 30 + 5 * (i * 24 // 30)) for i in range(19)))
    assert cli("run", source, "--fps", 60, "-o", tmp_path / "out.mp4").code == 0
    shown = _shown(tmp_path / "out.mp4")
    assert list(shown) == [Fraction(n, 60) for n in range(38)]
    spot = [np.nonzero(picture > 215)[1].mean() for picture in shown.values()]
    assert np.diff(spot[:31]) == pytest.approx(2, abs=0.7)


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--fps", "--output-fps"])
def test_a_rate_may_be_a_ratio(option, tmp_path, cli):
    source, target = write(tmp_path / "in.mp4", frames=4), tmp_path / "out.mp4"
    refused = cli("run", source, option, "30/0", "-o", target)
    assert refused.code == 2 and option in refused.err
    assert cli("run", source, option, "60000/1001", "-o", target).code == 0
    assert list(_shown(target))[1] == Fraction(1001, 60000)


@pytest.mark.slow
def test_at_a_variable_rate_each_frame_has_its_own_time(tmp_path, cli):
    pts, unit = (0, 3000, 9100, 11900, 15000, 21000), Fraction(1, 90000)
    source = write(tmp_path / "in.mp4", frames=len(pts), pts=pts, time_base=unit)
    assert cli("run", source, "--slow", 3, "--fps", 30, "--vfr", "-o", tmp_path / "out.mp4").code == 0
    times = list(_shown(tmp_path / "out.mp4"))
    assert {3 * one * unit for one in pts} < set(times)
    assert np.diff(np.array(times, float)) == pytest.approx(1 / 30, rel=0.1)


@pytest.mark.slow
def test_a_hyperlapse_keeps_its_cuts():
    """The shot in the middle lies between two steps."""
    timeline, shots = Timeline(np.arange(80), Fraction(1, 30)), (slice(0, 34), slice(34, 39), slice(39, 80))
    step = np.column_stack([np.ones(79), np.zeros(79), np.random.default_rng(0).normal(0, 0.01, (79, 2))])
    camera = CameraPath(timeline, FrameGeometry(160, 96), step, np.zeros((80, 2, 2, 2), np.float16), shots)
    path = solve_hyperlapse(camera, 8, PathConfig())
    first, last = (path.timeline.pts[shot] for shot in path.shots)
    assert len(first) == len(last) == 5 and first.max() < 34 and last.min() >= 39


@pytest.mark.slow
def test_a_hyperlapse_takes_the_frames_that_look_the_same_way(tmp_path, cli):
    """The camera swings with a period of 7 frames, and no crop may help."""
    source = _film(tmp_path / "in.mp4", ((20 + round(12 * np.sin(2 * np.pi * i / 7)), -99) for i in range(64)))
    assert cli("run", source, "--hyperlapse", 8, "--max-crop", 0, "-o", tmp_path / "out.mp4").code == 0
    shown = _shown(tmp_path / "out.mp4")
    assert list(shown) == [Fraction(n, 30) for n in range(8)]
    wall = WALL.clip(0, 180).astype(np.uint8)
    places = [cv2.matchTemplate(wall, picture, cv2.TM_CCOEFF_NORMED).argmax() for picture in shown.values()]
    assert np.ptp(places) <= 8  # every eighth frame: 24


@pytest.mark.slow
@pytest.mark.parametrize("times, frames", [(3, 4), (8, 2), (100, 1)])
def test_a_hyperlapse_in_stages(clip, tmp_path, cli, times, frames):
    motion, path, target = tmp_path / "motion.npz", tmp_path / "path.npz", tmp_path / "out.mp4"
    assert cli("analyse", clip, "-o", motion).code == 0
    assert cli("solve", motion, "--video", clip, "--set", f"render.hyperlapse={times}", "-o", path).code == 0
    for wrong in ((), ("--hyperlapse", 2)):
        assert "--hyperlapse" in cli("render", clip, "--path", path, "-o", target, *wrong).err
    assert cli("render", clip, "--path", path, "--hyperlapse", times, "-o", target).code == 0
    assert len(_shown(target)) == frames


@pytest.mark.parametrize("options", ["--hyperlapse 8 --slow 2", "--fps 50 --output-fps 60"])
def test_contradictions_are_refused(clip, cli, options):
    result = cli("run", clip, *options.split())
    assert result.code == 2 and all(name in result.err for name in options.split()[::2])


@pytest.mark.slow
def test_flavr_makes_the_pictures_of_a_ramp(tmp_path, monkeypatch, cli):
    torch = pytest.importorskip("torch")
    from stabilize.nets.interpolation.flavr import Flavr

    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    source, target = write(tmp_path / "in.mp4", frames=3, size=(52, 36)), tmp_path / "out.mp4"
    run = "run", source, "--speed", "0:1, 0.08:0.5", "--interpolator", "flavr", "--quiet", "-o", target
    assert "weights import flavr" in cli(*run).err
    state = weights_by_formula({name: list(one.shape) for name, one in Flavr(1).state_dict().items()})
    torch.save({"state_dict": state}, tmp_path / "net.pth")
    assert cli("weights", "import", "flavr-2x", tmp_path / "net.pth").code == cli(*run).code == 0
    assert len(_shown(target)) == 5

"""What the commands of `gyro` print, draw and export."""

import json
import os
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.charts.panels import LEFT_PX, RIGHT_PX
from stabilize.cli.boundary import run
from stabilize.cli.gyro_logs import sync_lines
from stabilize.gyro.errors import UsageError
from stabilize.gyro.estimate import Match, SyncResult, SyncSettings, Tracks, prior_settings
from stabilize.gyro.estimate.compare import compare
from stabilize.gyro.estimate.evidence import Evidence
from stabilize.gyro.export import write_gcsv
from stabilize.gyro.log import GyroLog
from stabilize.gyro.plot import PANEL_PX, WIDTH_PX, plot_sync
from stabilize.gyro.readers import read_log
from stabilize.terminal.printing import say_json
from tests.gyro.commandline import CLIPS, Command, process, profile
from tests.gyro.estimate import simulate
from tests.gyro.estimate.simulate import Scene, changed


def test_info_prints_the_axes_that_the_option_takes(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    rows = "".join(f"{5 * i},{i % 7},{i % 5},{i % 3}\n" for i in range(50))
    (tmp_path / "a.gcsv").write_text(f"GYROFLOW IMU LOG\nversion,1.3\norientation,YxZ\ngscale,0.01\nt,gx,gy,gz\n{rows}")
    assert run(["gyro", "info", str(tmp_path / "a.gcsv"), "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["axes"] == "Xyz"  # the manual's example


def test_escape_sequences_of_a_log_never_reach_the_terminal(
    tmp_path: Path, hostile: Callable[[str], Path], capsys: pytest.CaptureFixture[str]
) -> None:
    log = tmp_path / "esc.gcsv"  # with rates that change: a stuck sensor is refused
    log.write_bytes(hostile("esc.gcsv").read_bytes().replace(b",1,2,3\n1", b",1,2,4\n1"))
    broken = tmp_path / "b.gcsv"
    broken.write_bytes(log.read_bytes().replace(b"tscale,0.001", b"tscale,\x1b]52;c;cm0=\x07"))
    named = tmp_path / "\x1b[31mred.gcsv"
    shutil.copy(log, named)
    lens = tmp_path / "lens.json"
    lens.write_text(profile(distortion_model="\x1b]0;pwn\x07"))
    for words in (
        ("gyro", "info", log),
        ("gyro", "info", log, "--json"),
        ("gyro", "info", broken),
        ("gyro", "info", named),
        ("gyro", "export", named, "-o", tmp_path / "\x1b[31mout.gcsv"),
        ("gyro", "sync", CLIPS / "walk.mp4", log, "--lens", lens),
    ):
        run([str(word) for word in words])
        printed = capsys.readouterr()
        assert all(c.isprintable() or c == "\n" for c in printed.out + printed.err), words
        assert printed.out + printed.err
        if "--json" in words:
            assert json.loads(printed.out)["lens"].startswith("\x1b") and printed.out.isascii()
    assert "\x1b" not in (tmp_path / "\x1b[31mout.gcsv").read_text()


def test_json_has_no_nan(capsys: pytest.CaptureFixture[str]) -> None:
    say_json({"a": float("nan"), "b": [float("inf"), 1.5, {"c": -float("inf")}], "d": "\u00e9\x1b"})
    printed = capsys.readouterr().out
    assert printed.isascii() and json.loads(printed) == {"a": None, "b": [None, 1.5, {"c": None}], "d": "\u00e9\x1b"}


@pytest.mark.slow
def test_a_broken_pipe_is_not_an_error(log: Path) -> None:
    reading, writing = os.pipe()
    os.close(reading)
    try:
        done = process("gyro", "info", log, capture_output=False, stdout=writing, stderr=subprocess.PIPE)
    finally:
        os.close(writing)
    assert done.returncode == 0 and done.stderr == ""


@pytest.mark.slow
@pytest.mark.skipif(not Path("/dev/full").exists(), reason="this system has no /dev/full")
def test_a_full_disk_behind_stdout_is_reported(log: Path) -> None:
    for more in ((), ("--json",)):
        with Path("/dev/full").open("w") as full:
            done = process("gyro", "info", log, *more, capture_output=False, stdout=full, stderr=subprocess.PIPE)
        assert done.returncode == 4
        assert done.stderr == "stabilize: standard output cannot be written (no space left on device)\n"


SCENE = Scene(
    motion="pan",
    duration_s=12.0,
    translate=False,
    features=40,
    drift=0.014,
    offset_s=-0.4,
    seed=8,
    noise_deg_s_rthz=0.0,
)


def _true(scene: Scene) -> SyncResult:
    """Return the result of a synchronisation without error."""
    evidence = Evidence(1.0, 0.0, 1.0, 1.0, (1.0, 1.0, 1.0), 10.0, 10.0, 0.0, 3.0, 0.0, 100.0, False, 1.0, 100, 1000)
    return SyncResult(
        offset_s=scene.offset_s,
        drift=scene.drift,
        R_cam_gyro=scene.R_cam_gyro,
        improper=False,
        axes="XYZ",
        bias_rad_s=np.zeros(3),
        focal_px=scene.focal_px,
        k1=0.0,
        readout_s=scene.readout_s,
        readout_axis="rows",
        std={},
        unobservable=(),
        evidence=evidence,
        kind="turns",
        mid_s=scene.duration_s / 2,
        mid_offset_std_s=0.0,
        refusal=None,
    )


@pytest.fixture
def drifting(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Match:
    """Match of a panning camera with its log, whose clock runs 1.4 % fast; other logs are refused."""
    write_gcsv(simulate.log(SCENE), tmp_path / "truth.gcsv")
    read, tracks = read_log(tmp_path / "truth.gcsv"), simulate.tracks(SCENE)

    def sync(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> SyncResult:
        own = np.array_equal(log.gyro_rad_s, read.gyro_rad_s)
        return _true(SCENE) if own else replace(_true(SCENE), refusal="contradictory: nothing fits")

    monkeypatch.setattr("stabilize.gyro.estimate.compare.synchronize_with_ois", sync)
    monkeypatch.setattr("stabilize.cli.gyroscope.measure_tracks", lambda info: tracks)
    return Match(read, tracks, prior_settings(read, (tracks.width, tracks.height)), _true(SCENE))


@pytest.mark.slow
def test_an_exported_path_does_not_drift(tmp_path: Path, drifting: Match, command: Command) -> None:
    words = ("gyro", "export", drifting.log.source, "--video", CLIPS / "walk.mp4", "-o", tmp_path / "path.csv")
    assert command(*words) == (0, "")
    table = np.loadtxt(tmp_path / "path.csv", delimiter=",", skiprows=1)
    np.testing.assert_allclose(table[:, 0], drifting.tracks.time_s, atol=1e-6)
    found, true = Rotation.from_quat(table[:, 1:], scalar_first=True), simulate.World(SCENE).rotation(table[:, 0])
    error = ((true[0].inv() * true).inv() * (found[0].inv() * found)).magnitude()
    assert np.degrees(error.max()) < 0.02  # with the drift left out it is more than half a degree


@pytest.mark.slow
def test_a_plot_shows_both_curves_and_its_axes(tmp_path: Path, drifting: Match) -> None:
    """The log is plotted half a second late; otherwise its curve would cover that of the video."""
    late = replace(drifting, sync=replace(drifting.sync, offset_s=SCENE.offset_s + 0.5))
    plot_sync(late, tmp_path / "sync.png")
    picture = cv2.imread(str(tmp_path / "sync.png"))
    assert picture is not None and picture.shape[1] == WIDTH_PX
    values = picture.astype(int)
    grey, red = (values == 0x99).all(axis=2), values[..., 2] - values[..., 0] > 60
    dark, inside = values.max(axis=2) < 120, slice(LEFT_PX + 5, WIDTH_PX - RIGHT_PX - 5)
    *bottoms, foot = np.flatnonzero(dark[:, inside].mean(axis=1) > 0.95)  # the rows of the x axes
    tops = [bottom - PANEL_PX for bottom in bottoms]
    assert len(tops) == 3
    for curve in (grey, red):  # in the legend, and across each of the three panels
        assert curve[tops[0] - 18 : tops[0]].sum(axis=1).max() > 20
        shares = [curve[top : top + PANEL_PX, inside].any(axis=0).mean() for top in tops]
        assert min(shares) > 0.5, shares
    assert all(dark[top : top + PANEL_PX, 10 : LEFT_PX - 6].any() for top in tops)  # numbers left of each axis
    assert dark[foot + 6 : foot + 18, inside].any() and dark[-20:-6, 400:800].any()  # below, and the axis's name
    with pytest.raises(UsageError, match=r"\.png"):
        plot_sync(drifting, tmp_path / "sync.pdf")


def test_sync_names_its_log_and_tries_all_candidates(
    tmp_path: Path, drifting: Match, capsys: pytest.CaptureFixture[str]
) -> None:
    """Beside the clip: a table that is no log, the log of another clip, and the right one."""
    shutil.copy(CLIPS / "walk.mp4", tmp_path / "clip.mp4")
    write_gcsv(simulate.log(changed(SCENE, seed=99)), tmp_path / "clip.gcsv")
    (tmp_path / "clip.csv").write_text("frame,x,y,w,h\n" + "".join(f"{i},{i % 7},3,40,50\n" for i in range(60)))
    shutil.copy(drifting.log.source, tmp_path / "clip_gyro.txt")
    assert run(["gyro", "sync", str(tmp_path / "clip.mp4"), "--json"]) == 0
    facts = json.loads(capsys.readouterr().out)
    assert facts["accepted"] and facts["log"].endswith("clip_gyro.txt") and facts["format"] == "gcsv"
    assert any("clip.csv, which was found" in note for note in facts["notes"])
    assert any("clip.gcsv was not used: nothing fits" in note for note in facts["notes"])  # without the tag
    assert run(["gyro", "sync", str(tmp_path / "clip.mp4"), str(tmp_path / "clip.gcsv")]) == 1
    printed = capsys.readouterr().out
    assert f"log  {tmp_path / 'clip.gcsv'} (gcsv)" in printed and "result  nothing fits" in printed
    by_option = ["gyro", "sync", str(tmp_path / "clip.mp4"), "--gyro", str(tmp_path / "clip.gcsv")]
    assert run(by_option) == 1 and capsys.readouterr().out == printed
    assert run([*by_option, str(tmp_path / "clip_gyro.txt")]) == 2


def test_sync_uses_the_log_of_the_lens(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, command: Command, capsys: pytest.CaptureFixture[str]
) -> None:
    """With X_ois.txt beside X_gyro.txt the log is synchronised again without the lens shift."""
    (tmp_path / "v_gyro.txt").write_text("".join(f"{i * 2500} 0.1 0.{i % 5} 0.3 0 {i}\n" for i in range(400)))
    (tmp_path / "v_ois.txt").write_text("".join(f"{i} 40.32 0 {i * 10_000_000}\n" for i in range(90)))
    tracks, seen = simulate.tracks(changed(SCENE, duration_s=0.8)), []

    def sync(tracks: Tracks, log: GyroLog, settings: SyncSettings) -> SyncResult:
        seen.append(tracks)
        return replace(_true(SCENE), offset_s=0.0, drift=0.0)

    monkeypatch.setattr("stabilize.gyro.estimate.ois.shift.synchronize", sync)
    monkeypatch.setattr("stabilize.cli.gyroscope.measure_tracks", lambda info: tracks)
    assert command("gyro", "sync", CLIPS / "walk.mp4", tmp_path / "v_gyro.txt") == (0, "")
    first, held = seen
    np.testing.assert_allclose(first.prev_px - held.prev_px, np.tile([6.4, 0.0], (len(held.pair), 1)), atol=1e-6)
    assert run(["gyro", "sync", str(CLIPS / "walk.mp4"), str(tmp_path / "v_gyro.txt"), "--ois", "off"]) == 0
    printed = capsys.readouterr().out
    assert len(seen) == 3 and "ignored" in printed and "not logged" not in printed
    (tmp_path / "v_ois.txt").unlink()
    assert command("gyro", "sync", CLIPS / "walk.mp4", tmp_path / "v_gyro.txt") == (0, "")
    assert len(seen) == 4


def test_nothing_is_said_of_ois_if_the_video_could_not_show_it() -> None:
    time_s = np.arange(0, 3, 0.005)
    stated = {"first_frame_s": 0.0, "R_cam_gyro": np.eye(3), "embedded": True, "camera_stabilization": False}
    log = GyroLog("dark.mp4", "gpmf", time_s, 0.1 * np.sin(time_s[:, None] * [5, 7, 9]), **stated)
    no_matches = Tracks(np.arange(60) / 30, 640, 360, np.zeros(0, int), np.zeros((0, 2)), np.zeros((0, 2)))
    assumed = compare(no_matches, log, SyncSettings())
    assert assumed.sync.accepted and "OIS" not in "".join(sync_lines(assumed, ()))
    assert "OIS" in "".join(sync_lines(replace(assumed, is_assumed=False), ()))

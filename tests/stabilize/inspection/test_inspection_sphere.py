"""The panels and the timeline of 360-degree video, for a camera that FFmpeg rotates."""

from dataclasses import replace

import av
import cv2
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

import stabilize
from stabilize.charts.panels import Line
from stabilize.cli.boundary import run as run_command
from stabilize.errors import UsageError
from stabilize.inspection.observed import observe_run
from stabilize.inspection.path_plot import path_page
from stabilize.inspection.sphere_angles import input_curves, output_curves
from stabilize.inspection.timeline import run_panels
from stabilize.inspection.tracks import Layer, TrackRecorder
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.source import inspect_video
from tests.metrics import scenes
from tests.metrics.spheres import film, panorama, rotations

pytestmark = pytest.mark.slow
FPS, HAND_ROW = 20, 180
T_S = np.arange(4 * FPS) / FPS


def angles(t_s):
    return np.outer(t_s, (20, 0, 0)) + 3 * np.sin(np.outer(t_s, (5, 7, 9))) + np.sin(np.outer(t_s, (13, 3, 16)))


def camera(t_s):
    return Rotation.from_euler("YXZ", angles(t_s), degrees=True)


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    frames = np.array(film(camera(T_S)))
    frames[:, HAND_ROW:] = panorama(1)[::2, ::2][HAND_ROW:]
    return scenes.write(tmp_path_factory.mktemp("sphere") / "a.mp4", frames, FPS, "libx264", {"crf": "8"})


def plan_of(clip, gyro=None):
    config = stabilize.with_options(None, projection="equirect", tripod=gyro is not None)
    return plan_run(inspect_video(clip, config), config, RunRequest(gyro=gyro))


def test_the_tracks_on_the_hand_are_fixed_and_the_others_agree(clip):
    plan = plan_of(clip)
    with TrackRecorder(plan.info.video.geometry) as recorder:
        motion, _ = measure(plan.info, plan.config, on_pair=recorder.add)
        tracks = recorder.tracks(motion, 75)
    row = motion.geometry.to_px(tracks.prev_unit)[:, 1]
    assert tracks.is_inlier[row < HAND_ROW - 10].mean() > 0.8
    assert (tracks.layer[row > HAND_ROW + 10] == Layer.FIXED).mean() > 0.8


@pytest.mark.parametrize("method", ["klt", "dis"])
def test_the_flow_of_a_pan_is_the_same_over_the_whole_frame(tmp_path, method):
    clip = scenes.write(tmp_path / "a.mkv", film(rotations([(0, 0, 0), (1.5, 0, 0), (3, 0, 0)])))
    stabilize.inspect_run(clip, tmp_path / "a.png", projection="equirect", flow=method, save_flow=tmp_path)
    flow = cv2.readOpticalFlow(str(tmp_path / "000000.flo"))
    assert flow.shape == (240, 480, 2) and abs(flow[30:-30][flow[30:-30] < 1e9]).max() < 20
    for part in (flow[20:60], flow[70:170, 100:380], flow[70:170, :50], flow[180:220]):
        assert np.median(part[part[..., 0] < 1e9], axis=0) == pytest.approx((-2, 0), abs=0.25)


def test_the_timeline_has_the_angles_of_the_input_the_log_and_the_output(clip, tmp_path):
    log, log_s = tmp_path / "imu.csv", np.arange(-0.5, 4.5, 0.005)
    rates = (camera(log_s - 5e-4).inv() * camera(log_s + 5e-4)).as_rotvec() / 1e-3
    header = "time (s),gx (rad/s),gy (rad/s),gz (rad/s)"
    np.savetxt(log, np.c_[log_s + 0.5, rates], delimiter=",", header=header, comments="")
    run = observe_run(plan_of(clip, log), None, None, None, None)
    panels = run_panels(run.solution, run.motion, run.rotation)
    assert not any(word in panel.title for panel in panels for word in ("px", "Zoom", "Crop"))
    for axis, name in enumerate(("Yaw", "Pitch", "Roll")):
        lines = {mark.label: mark.y for mark in panels[axis].marks if isinstance(mark, Line)}
        assert panels[axis].title.startswith(name) and np.ptp(lines["output"]) < 1e-6
        assert lines["input"] == pytest.approx(angles(T_S)[:, axis], abs=0.5)
        assert lines["gyro log"] == pytest.approx(angles(T_S)[:, axis], abs=1)

    full_turn, loop = (rotations(np.outer(T_S, rate)).as_rotvec() for rate in ((100, 0, 0), (0, 100, 0)))
    path = replace(run.solution.path, orientation=full_turn, virtual=loop)
    assert input_curves(path)[0][:, 0] == pytest.approx(100 * T_S)
    assert abs(output_curves(path)[1][:-1] - (0, 100, 0)).max() < 1e-6


def test_saved_files_are_shown_and_plotted_as_spheres(clip, tmp_path):
    motion, path = str(tmp_path / "motion.npz"), str(tmp_path / "path.npz")
    assert run_command(["analyze", str(clip), "--projection", "equirect", "--end", "0.5", "-o", motion]) == 0
    assert run_command(["solve", motion, "-o", path]) == run_command(["plot", motion, path]) == 0
    for name, files in (("a.mp4", {"motion": motion}), ("a.html", {"motion": motion, "path": path})):
        result = stabilize.inspect_run(clip, tmp_path / name, panel_size=160, **files)
        assert result.panels == ("tracks", "flow", "output", "slits") and not result.notes
    with av.open(str(tmp_path / "a.mp4")) as sheets:
        assert next(sheets.decode(video=0)).side_data.get("SPHERICAL") is None
    for name in ("a.html", "motion.html"):
        page = (tmp_path / name).read_text("utf-8")
        assert "Yaw (°, right)" in page and "long side" not in page and "Zoom (%)" not in page
    with pytest.raises(UsageError, match=r"has no panel .?mesh"):
        stabilize.inspect_run(clip, tmp_path / "a.png", show="tracks,mesh", path=path)
    flat, sphere = (stabilize.analyse(clip, end=0.3, projection=projection) for projection in ("auto", "equirect"))
    with pytest.raises(UsageError, match="plot them separately"):
        path_page({}, motions={"flat": flat, "sphere": sphere})

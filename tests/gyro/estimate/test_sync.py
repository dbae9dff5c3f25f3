"""Synchronisation of simulated clips: values, standard errors, and refusals."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

import samples
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate import (
    LensShift,
    SyncResult,
    SyncSettings,
    Tracks,
    camera_orientation,
    estimate_shift,
    logged_shift,
    remove_lens_shift,
    self_calibrated_lens,
    synchronize,
)
from stabilize.gyro.lens import simple_lens, unproject
from stabilize.gyro.log import GyroLog, OisLog
from tests.gyro.estimate import simulate
from tests.gyro.estimate.distant_tracks import far_tracks
from tests.gyro.estimate.simulate import Scene, changed

TURNED = Rotation.from_euler("xyz", [90, 0, 180], degrees=True) * Rotation.from_rotvec([0.01, -0.02, 0.015])
BASE = Scene(duration_s=5.0, bias_deg_s=(0.5, -0.3, 0.4), offset_s=-0.73, features=60)
SCENES = {
    "walk, 1 % drift": changed(BASE, drift=0.01, R_cam_gyro=TURNED, readout_s=0.02, movers=0.15, seed=3),
    "pan, mirrored log": changed(BASE, motion="pan", translate=False, improper=True, readout_s=-0.016, seed=2),
    "hand, 100 Hz, global": changed(BASE, motion="hand", translate=False, rate_hz=100.0, readout_s=0.0, seed=3),
    "action, columns": changed(BASE, motion="action", columns=True, readout_s=0.02, rate_hz=500.0, seed=4),
}
SLOW = SCENES.keys() - {"hand, 100 Hz, global"}


@pytest.fixture(
    scope="module",
    params=[pytest.param(name, marks=[pytest.mark.slow] if name in SLOW else [], id=name) for name in SCENES],
)
def case(request: pytest.FixtureRequest) -> tuple[Scene, Tracks, GyroLog, SyncResult]:
    scene = SCENES[request.param]
    tracks, log = simulate.tracks(scene), simulate.log(scene)
    return scene, tracks, log, synchronize(tracks, log)


@pytest.mark.ci_cases("pan, mirrored log")
def test_values_are_right_within_their_standard_errors(case: tuple[Scene, Tracks, GyroLog, SyncResult]) -> None:
    scene, _, _, found = case
    assert found.accepted
    assert found.improper == scene.improper
    assert found.readout_axis == ("columns" if scene.columns else "rows")
    turn = (found.R_cam_gyro * scene.R_cam_gyro.inv()).as_rotvec()
    bias = found.bias_rad_s - np.deg2rad(scene.bias_deg_s)
    error = {
        "offset_s": found.offset_s - scene.offset_s,
        "drift": found.drift - scene.drift,
        "focal_px": found.focal_px - scene.focal_px,
        "readout_s": found.readout_s - scene.readout_s,
        **{f"rotation_{axis}": turn[i] for i, axis in enumerate("xyz")},
        **{f"bias_{axis}": bias[i] for i, axis in enumerate("xyz")},
    }
    middle = found.log_time(np.array(found.mid_s)) - (found.mid_s * (1 + scene.drift) + scene.offset_s)
    assert abs(middle) < 0.5e-3
    assert abs(error["readout_s"]) < 1e-3
    assert abs(error["focal_px"]) < 0.01 * scene.focal_px
    assert np.linalg.norm(turn) < np.deg2rad(1.5)
    assert {name: abs(value) < 3.5 * found.std[name] for name, value in error.items()} == dict.fromkeys(error, True)


def test_rows_are_where_the_camera_was(case: tuple[Scene, Tracks, GyroLog, SyncResult]) -> None:
    scene, tracks, log, found = case
    track, world = camera_orientation(log, found), simulate.World(scene)
    frame, bands = tracks.time_s[90], 9
    share = (np.arange(bands) + 0.5) / bands - 0.5
    bands_R = track.evaluate(frame + found.readout_s * share)
    truth = world.rotation(frame + scene.readout_s * share)
    turned = (truth[0].inv() * truth).inv() * (bands_R[0].inv() * bands_R)
    assert turned.magnitude().max() * scene.focal_px < 0.5  # px between the lines of one frame


def test_video_and_log_time_are_inverse(case: tuple[Scene, Tracks, GyroLog, SyncResult]) -> None:
    t = np.linspace(-3, 20, 50)
    assert np.allclose(case[3].video_time(case[3].log_time(t)), t, atol=1e-12)


def test_self_calibrated_lens_is_the_division_model(case: tuple[Scene, Tracks, GyroLog, SyncResult]) -> None:
    found = case[3]
    lens = self_calibrated_lens(found, 640, 360)
    px = np.random.default_rng(0).uniform((0, 0), (639, 359), (50, 2))
    r_d = (px - (319.5, 179.5)) / found.focal_px
    plain = np.column_stack([r_d / (1 + found.k1 * np.sum(r_d**2, axis=1, keepdims=True)), np.ones(50)])
    plain /= np.linalg.norm(plain, axis=1, keepdims=True)
    assert np.abs(unproject(lens, px) - plain).max() * found.focal_px < 0.05


@pytest.mark.slow
def test_another_log_is_refused() -> None:
    found = synchronize(simulate.tracks(BASE), simulate.log(changed(BASE, seed=77)))
    assert found.refusal is not None
    assert "contradictory" in found.refusal


@pytest.mark.exhaustive
def test_a_clip_stabilised_in_the_camera_is_refused() -> None:
    """The video has the slow pan without the shake; the log has both."""
    scene = changed(BASE, motion="pan", translate=False, readout_s=0.0)
    shaken, still = simulate.World(scene), simulate.RMS_DEG["pan"]
    simulate.RMS_DEG["pan"] = 0.02
    try:
        tracks = simulate.tracks(scene)
    finally:
        simulate.RMS_DEG["pan"] = still
    found = synchronize(tracks, simulate.log(scene))
    assert shaken.rate(np.linspace(0, 5, 50)).std() > 0.05
    assert found.refusal is not None
    assert found.evidence.explained_shake < 0.3


@pytest.mark.slow
def test_a_static_camera_determines_nothing() -> None:
    scene = changed(BASE, motion="still")
    found = synchronize(simulate.tracks(scene), simulate.log(scene))
    assert found.refusal is not None


@pytest.mark.slow
def test_a_given_lens_is_not_changed() -> None:
    scene = changed(BASE, seed=5)
    settings = SyncSettings(lens=simple_lens(640, 360, 520.0), focal_rel_std=0.0, k1_std=0.0)
    found = synchronize(simulate.tracks(scene), simulate.log(scene), settings)
    assert found.accepted
    assert found.focal_px == pytest.approx(520.0)
    assert {"focal_px", "k1"} <= set(found.unobservable)
    assert abs(found.log_time(np.array(3.0)) - (3.0 + scene.offset_s)) < 0.3e-3


def test_too_few_matches_are_an_error() -> None:
    empty = Tracks(np.arange(30) / 30, 640, 360, np.zeros(0, int), np.zeros((0, 2)), np.zeros((0, 2)))
    with pytest.raises(SyncError, match="matches"):
        synchronize(empty, simulate.log(BASE))


@pytest.mark.slow
def test_a_lens_shift_is_estimated_and_parallax_is_not() -> None:
    scene = changed(BASE, motion="hand", depth_m=(4.0, 40.0), ois_gain=0.7, seed=6)
    log, tracks = simulate.log(scene), simulate.tracks(scene)
    found = synchronize(tracks, log)
    assert found.kind == "shifts"
    lens = estimate_shift(tracks, log, found)
    assert lens.helps
    true_step = np.diff(simulate.World(scene).lens_shift(tracks.time_s) * scene.focal_px, axis=0)
    left = np.diff(lens.at(tracks.time_s), axis=0) - true_step
    assert np.sqrt(np.mean(left**2)) < 0.3 * np.sqrt(np.mean(true_step**2))
    walk = changed(BASE, seed=7)
    walked = simulate.tracks(walk)
    assert not estimate_shift(walked, simulate.log(walk), synchronize(walked, simulate.log(walk))).helps


@pytest.mark.slow
def test_logged_shift_is_that_of_the_formula() -> None:
    scene = changed(BASE, motion="hand", translate=False, seed=3)
    tracks, log = simulate.tracks(scene), simulate.log(scene)
    found = synchronize(tracks, log)
    ois = OisLog(log.time_s, np.stack([40.32 * np.sin(log.time_s), np.full(len(log.time_s), 22.72)], axis=1))
    lens = logged_shift(ois, found, 1920, 1080)
    t_video = np.linspace(1.9, 2.1, 5)
    shift_px = lens.at(t_video)
    assert np.allclose(shift_px[:, 0], 0.01 * 1920 * np.sin(found.log_time(t_video)), atol=1e-3)
    assert np.allclose(shift_px[:, 1], 0.01 * 1080, atol=1e-9)


@pytest.mark.exhaustive
def test_without_the_logged_lens_shift_the_camera_only_rotates() -> None:
    spec = samples.ClipSpec(
        "c",
        duration_s=4,
        motion=samples.MOTIONS["turning"],
        shutter=samples.Shutter(0.02),
        ois=samples.Ois(gain=0.8, wander_px=3.0),
        gyro=samples.Gyro(noise_deg_s_rthz=0.007),
        seed=4,
    )
    drawn, t = samples.sample_log(spec), np.arange(-0.5, 4.5, 0.002)
    shift_px = samples.truth(spec).lens_shift_px(t)
    log = GyroLog("c", "test", drawn.t_s, drawn.gyro_rad_s, ois=OisLog(t, shift_px))
    tracks = far_tracks(spec)
    first = synchronize(tracks, log)
    assert first.kind == "shifts"
    lens = LensShift(t, shift_px, True, 1.0, 1.0, 0.0)
    again = synchronize(remove_lens_shift(tracks, lens, first), log)
    assert again.kind == "turns"
    assert again.evidence.noise_px < 0.2  # of a tenth on both ends
    assert abs(again.offset_s) < 2e-4 and abs(again.focal_px / 520 - 1) < 0.005


@pytest.mark.slow
@pytest.mark.parametrize(
    "motion, refusal", [("jello", None), pytest.param("sinus", "ambiguous", marks=pytest.mark.slow)]
)
def test_a_periodic_shake_is_ambiguous_unless_there_is_other_motion(motion: str, refusal: str | None) -> None:
    """5 Hz fits at every fifth of a second; the tremor and drift of `jello` at one offset only."""
    shutter, gyro = samples.Shutter(0.033), samples.Gyro(offset_s=0.2, noise_deg_s_rthz=0.007)
    spec = samples.ClipSpec("c", duration_s=4, motion=samples.MOTIONS[motion], shutter=shutter, gyro=gyro, seed=3)
    drawn = samples.sample_log(spec)
    found = synchronize(far_tracks(spec, 30), GyroLog("c", "test", drawn.t_s, drawn.gyro_rad_s))
    if refusal:
        assert found.refusal is not None and refusal in found.refusal
    else:
        assert found.accepted
        assert abs(found.offset_s - 0.2) < 5e-4
        assert abs(found.readout_s - 0.033) < 1e-3

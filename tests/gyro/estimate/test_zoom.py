"""A lens that zooms is told from a camera that is driven forward, past things at all depths."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize import pipeline
from stabilize.config import Config, with_settings
from stabilize.fusion.sync.match import compare_logs
from stabilize.gyro.estimate.evidence import ZOOM_MIN
from stabilize.gyro.estimate.model import INDEX, PARAMETERS, Camera, observe
from stabilize.gyro.estimate.residuals import MotionModel
from stabilize.gyro.estimate.solve import ROUGH, Prior, solve
from stabilize.gyro.estimate.turning import integrate_to_spline
from stabilize.gyro.estimate.zoom import focal_change
from stabilize.gyro.readers import Candidate, read_log
from tests.gyro.estimate import simulate
from tests.recordings import NO_TEST_DATA, TEST_DATA

SCENE = simulate.Scene(duration_s=9.0, fps=12.0, features=24, focal_px=560.0, readout_s=0.01, outliers=0.02)


def change(**fields: object) -> float:
    """The change of the focal length that is found, where the clock and the mount are known."""
    scene = simulate.changed(SCENE, **fields)
    tracks, logged = simulate.tracks(scene), simulate.log(scene)
    log = integrate_to_spline(logged.time_s, logged.gyro_rad_s)
    flat = (np.stack([tracks.prev_px, tracks.next_px]) - tracks.centre_px) / scene.focal_px
    obs = observe(tracks, flat, np.arange(len(tracks.pair)), scene.focal_px)
    readout_s = np.array([scene.readout_s, 0.0])
    camera = Camera(scene.offset_s, 0.0, Rotation.identity(), np.zeros(3), 0.0, readout_s, 0.0)
    std = np.zeros(len(PARAMETERS))
    std[INDEX["log_focal"]] = 0.35
    return focal_change(
        obs, log, solve(obs, log, camera, Prior(camera, std), kind=MotionModel.TRANSLATION, accuracy=ROUGH)
    )


@pytest.mark.slow
def test_a_car_that_drives_forward_does_not_zoom() -> None:
    """Near things grow as by a zoom; far ones, and those ahead, do not."""
    assert 1 / ZOOM_MIN < change(motion="drive", depth_m=(4.0, 150.0)) < ZOOM_MIN


@pytest.mark.slow
def test_a_zoom_of_a_walking_camera_is_measured() -> None:
    """Between the middles of the first and the last third."""
    assert change(motion="walk", zoom=1.3) == pytest.approx(1.3 ** (2 / 3), rel=0.05)


@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.exhaustive
def test_a_short_forward_walk_does_not_zoom() -> None:
    """Parallax makes the focal lengths of its thirds differ by more than the fit's uncalibrated errors allow."""
    phone, config = TEST_DATA / "real_gyro" / "phone", with_settings(Config(), ["part.end_s=3"])
    motion = pipeline.analyse(phone / "walk301.mp4", config)
    sync = compare_logs(motion, [Candidate(read_log(phone / "imu.csv"))], config.gyro).match.sync
    assert sync.accepted and sync.evidence.zoomed == 1

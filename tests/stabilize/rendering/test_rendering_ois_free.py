"""The warp that undoes OIS, against the projections of a generated camera with and without it."""

from dataclasses import replace

import numpy as np
import pytest

import samples
from stabilize.fusion.sync.rotation import camera_rotation
from stabilize.rendering.ois_free import OisFreePath
from tests.stabilize.fusion.exact_gyro import CAMERAS, FRAMES, known_gyro, motion_of


@pytest.mark.slow
@pytest.mark.parametrize("camera", ["down", "up", "columns", "fisheye"])
@pytest.mark.ci_cases("up", "columns", "fisheye")
def test_each_ray_is_shown_where_a_camera_without_ois_records_it(camera):
    spec = replace(CAMERAS[camera], ois=samples.Ois(wander_px=4.0))
    with_ois, without_ois, motion = samples.truth(spec), samples.truth(CAMERAS[camera]), motion_of(spec)
    path = OisFreePath(motion.timeline, motion.geometry, motion.shots, camera_rotation(motion, known_gyro(spec)))
    errors_px = []
    for frame in range(FRAMES):
        source_px = path.field(frame, 0.0).source_px
        rows, cols, _ = source_px.shape
        nodes_px = np.dstack(np.meshgrid(np.linspace(0, spec.width, cols), np.linspace(0, spec.height, rows))) - 0.5
        directions = without_ois.directions_world(nodes_px.reshape(-1, 2), frame)
        expected_px = with_ois.project(1e7 * directions, frame).reshape(rows, cols, 2)
        errors_px.append((source_px - expected_px)[1:-1, 1:-1])
    assert np.sqrt(np.mean(np.square(errors_px))) < 0.02

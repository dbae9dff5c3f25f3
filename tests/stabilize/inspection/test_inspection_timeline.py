"""The timeline's curves are those of the run, for every kind of path."""

from dataclasses import replace

import numpy as np
import pytest

from stabilize.charts.panels import Line
from stabilize.fusion.gyro.blend import PairFields, blend_sources, log_weight
from stabilize.inspection.timeline import Series, frame_events, path_panels, run_panels
from stabilize.inspection.timeline_path import input_position, output_path
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.displayed import displayed_edge_crop
from tests.stabilize.inspection.eventful_clip import CUT, DARK, DUPLICATE, eventful_motion, solved
from tests.stabilize.path.jittering_camera import FRAMES, GEOMETRY, PX, SHIFT, motion_of


@pytest.mark.parametrize(
    ("rotation", "offset", "below", "above"),
    [(0, (16, -8), (48, 10), (16, 26)), (90, (8, 16), (26, 48), (10, 16))],
)
def test_the_corridor_is_the_room_of_a_known_window(rotation, offset, below, above):
    camera = solved(motion_of(0 * SHIFT, geometry=replace(GEOMETRY, rotation=rotation))).path.camera
    path = SimilarityPath(camera, np.tile([0.9, 0, 16 * PX, -8 * PX], (FRAMES, 1)))
    output = output_path(path)
    np.testing.assert_allclose(output.position[5], (*offset, 0), atol=1e-6)
    np.testing.assert_allclose((output.position - output.low)[5, :2], below)
    np.testing.assert_allclose((output.high - output.position)[5, :2], above)
    crop_px = displayed_edge_crop(path)[5] * np.repeat(path.geometry.displayed_size, 2)
    np.testing.assert_allclose(crop_px, (below[0], above[0], below[1], above[1]))
    for angle in np.radians([-output.low[5, 2], output.high[5, 2]]):  # a corner reaches the edge that is 10 px away
        assert 288 * np.sin(angle) + 162 * np.cos(angle) == pytest.approx(172)


def test_a_borrowing_window_leaves_the_corridor_and_stays_within_the_widest_strip():
    camera = solved(motion_of(0 * SHIFT)).path.camera
    inside = SimilarityPath(camera, np.tile([0.9, 0, 0, 0], (FRAMES, 1)), max_borrow=0.04)
    outside = replace(inside, crop_pose=inside.crop_pose + np.array([0, 0, 42 * PX, 0]))  # 10 px beyond the right edge
    assert output_path(inside).strip_limits is None
    output = output_path(outside)
    np.testing.assert_allclose((output.high - output.position)[:, 0], -10)
    np.testing.assert_allclose((output.strip_limits[1] - output.position)[:, 0], 0.04 * 640 - 10)
    plain_panels, panels = (path_panels(*2 * [[Series(path, "output", "red")]]) for path in (inside, outside))
    (added,) = (panel for panel in panels if panel.title not in [plain.title for plain in plain_panels])
    np.testing.assert_allclose(added.marks[0].y, 100 * 10 / 576, rtol=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["path.zoom=static", "path.solver=rotation", "path.border=black"])
def test_the_paths_are_the_true_pan_and_the_rendered_view(setting):
    shift = SHIFT + np.array([-2 * PX, 0])
    path = solved(motion_of(shift), setting, "gyro.focal_px=4000").path
    true_px = -np.vstack([[0, 0], np.cumsum(shift, axis=0)]) / PX
    window_px = np.array([path.field(i, i / 30).source_px[9, 16] for i in range(FRAMES)]) - (319.5, 179.5)
    output = output_path(path)
    np.testing.assert_allclose(input_position(path)[:, :2], true_px, atol=0.6)
    np.testing.assert_allclose(output.position[:, :2], true_px + window_px, atol=0.6)
    is_inside = (output.low <= output.position) & (output.position <= output.high)
    assert is_inside.all() if path.border == "crop" else np.isnan(output.low).all()


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["path.solver=online", "render.hyperlapse=3", "path.aspect=9:16"])
def test_every_curve_has_a_value_for_each_frame_of_the_path(setting):
    solution = solved(eventful_motion(), setting)
    panels = run_panels(solution, eventful_motion())
    for line in (mark for panel in panels for mark in panel.marks if isinstance(mark, Line)):
        assert len(line.y) == len(solution.path.timeline) and np.isfinite(line.y).mean() > 0.8
    assert np.nanmedian(panels[-2].marks[0].y) == pytest.approx(0.1)  # the standard error in px


def test_events_are_at_their_frames():
    events = frame_events(solved(eventful_motion()).path, eventful_motion())
    found = {name: np.flatnonzero(frames).tolist() for name, frames in events.items()}
    assert found == {"cut": [CUT], "duplicate": [DUPLICATE], "not tracked": [DARK - 1], "roughly tracked": []}


def test_the_weights_reproduce_the_result_of_fusion():
    random = np.random.default_rng(0)
    image, log = random.normal(0, 0.02 * PX, (2, 40, 1, 2))
    fields = PairFields(image, log, np.full((40, 1), 0.7), np.ones(40))
    arguments = fields, random.uniform(0.05, 0.3, 40) * PX, np.full(40, 0.8), 1 / 30
    fused, weight = blend_sources(*arguments), log_weight(*arguments)[1:-1, None, None]
    parallax = fused - log
    predicted = log[1:-1] + (parallax[:-2] + parallax[2:]) / 2
    assert np.ptp(weight) > 0.3
    np.testing.assert_allclose(fused[1:-1], weight * predicted + (1 - weight) * image[1:-1], atol=2e-4 * PX)

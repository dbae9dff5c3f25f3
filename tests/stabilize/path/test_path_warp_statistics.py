"""What a path says of its crop is what its warp fields do, also where the wobble holds a turn of the view."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from stabilize import cropping_ratio
from stabilize.path.expand import expanded
from stabilize.path.measure import area_fractions, window_cropping_ratio
from stabilize.path.similarity import SimilarityPath
from tests.stabilize.path.shaking_camera import camera_of, field_of_frame

FRAMES, SIZE = 6, np.array([640, 360])


def turned_path(scale, **fields):
    """Return a path whose wobble is a change of perspective of up to 20 px."""
    camera = camera_of(np.tile([1.0, 0, 0, 0], (FRAMES - 1, 1)))
    rows, cols = camera.wobble.shape[1:3]
    nodes = np.dstack(np.meshgrid(np.linspace(-1, 1, cols), np.linspace(-9 / 16, 9 / 16, rows)))
    turns = np.random.default_rng(0).uniform(-0.06, 0.06, (FRAMES, 2))
    wobble = np.array([nodes * (nodes @ turn)[..., None] for turn in turns], np.float16)
    pose = np.column_stack([np.full(FRAMES, scale), np.full(FRAMES, 0.01), -turns / 2])
    return SimilarityPath(replace(camera, wobble=wobble), pose, **fields)


def outline_px(path, frame):
    """Return the left, right, top and bottom edge of a field, from the input's upper left corner."""
    nodes = field_of_frame(path, frame).astype(float) + 0.5
    return nodes[:, 0], nodes[:, -1], nodes[0], nodes[-1]


@pytest.mark.parametrize("margin", [(0, 0), (-200, 0)])
def test_the_crop_of_each_edge_and_the_cropping_ratio_are_those_of_the_field(margin):
    path = turned_path(0.85, margin=margin)
    areas = []
    for frame in range(FRAMES):
        left, right, top, bottom = edges = outline_px(path, frame)
        middles = [(edge[(len(edge) - 1) // 2] + edge[len(edge) // 2]) / 2 for edge in edges]
        cropped_px = middles[0][0], 640 - middles[1][0], middles[2][1], 360 - middles[3][1]
        assert path.edge_crop[frame] * SIZE.repeat(2) == pytest.approx(cropped_px, abs=0.1)
        areas.append(cv2.contourArea(np.float32([*top, *right, *bottom[::-1], *left[::-1]])) / SIZE.prod())
    assert area_fractions(path) == pytest.approx(areas, abs=3e-4)
    assert cropping_ratio(path) == pytest.approx(np.mean(areas), abs=3e-4)
    assert window_cropping_ratio(path) == (pytest.approx(np.mean(areas) * 640 / 240, abs=1e-3) if margin[0] else None)


def test_the_filled_area_is_that_of_the_field():
    path = turned_path(1.0, border="fill")
    for frame in range(FRAMES):
        nodes = field_of_frame(path, frame)
        rows, cols = nodes.shape[:2]
        at = np.meshgrid(np.linspace(0, cols - 1, 640, dtype="f"), np.linspace(0, rows - 1, 360, dtype="f"))
        source_px = cv2.remap(nodes, *at, cv2.INTER_LINEAR)
        outside = (np.abs(source_px - (SIZE - 1) / 2) > SIZE / 2).any(axis=-1)
        assert path.filled[frame] == pytest.approx(outside.mean(), abs=0.004)


def test_an_expanded_canvas_cuts_nothing_off_a_turned_frame():
    path = expanded(turned_path(1.0, border="fill"))
    edges_px = np.concatenate([np.concatenate(outline_px(path, frame)) for frame in range(FRAMES)])
    depth_px = (SIZE / 2 - np.abs(edges_px - SIZE / 2)).min(axis=1)
    assert -2.5 < depth_px.max() < 0.1

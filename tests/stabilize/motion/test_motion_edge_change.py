"""The analysis sees what changes along the frame's edge, and the crop borrows nothing there."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

import stabilize
from stabilize.core import FrameGeometry
from stabilize.motion.estimate import estimate_motion
from stabilize.settings import MotionConfig
from tests.stabilize.motion.textures import textured

WIDTH, HEIGHT, FRAMES, MARGIN = 320, 180, 40, 40
TOP, RIGHT, BOTTOM, LEFT = range(4)
WORLD = textured(np.random.default_rng(3), HEIGHT + 2 * MARGIN, WIDTH + 2 * MARGIN).clip(0, 255)


def undisturbed(image, index):
    pass


def overlay(image, index):
    image[-14:, 100:220] = np.where(np.arange(120) // 12 % 2, 255, 0)


def watermark(image, index):
    ink = cv2.putText(np.zeros(image.shape, np.uint8), "watermark", (100, HEIGHT - 16), 0, 0.6, 255) > 0
    image[-40:] = 120  # a plain ground, on which a second copy would be seen
    image[ink] += 25


def passer_by(image, index):
    image[-60:, 20 + 6 * index : 50 + 6 * index] = 0 if index % 2 else 20


def flashing_light(image, index):
    image[-30:, 120:200] += 80 * (index % 3)


def motion_with(disturb):
    """Return the motion of a camera that sways up and down, with something drawn at the bottom of each frame."""
    images = []
    for index in range(FRAMES):
        top = MARGIN + round(25 * np.sin(index * 2 * np.pi / 20))
        disturb(image := WORLD[top : top + HEIGHT, MARGIN:-MARGIN].copy(), index)
        images.append(image.clip(0, 255).astype(np.uint8))
    return estimate_motion(enumerate(images), FrameGeometry(WIDTH, HEIGHT), Fraction(1, 30), MotionConfig())


def test_a_static_scene_agrees_on_all_sides_and_is_borrowed():
    motion = motion_with(undisturbed)
    assert np.percentile(motion.edge_change, 99) < 12
    assert (stabilize.solve(motion).edge_crop[:, 2:].min(axis=0) < -0.02).all()


@pytest.mark.slow_after_first
@pytest.mark.parametrize("disturb", [passer_by, overlay, watermark, flashing_light])
def test_nothing_is_borrowed_at_a_side_that_does_not_follow_the_camera(disturb):
    motion = motion_with(disturb)
    by_side = np.median(motion.edge_change.reshape(-1, 4, 12).max(axis=2), axis=0)
    assert by_side[BOTTOM] > 50
    assert by_side[TOP] < 12
    top, bottom = stabilize.solve(motion).edge_crop[:, 2:].min(axis=0)
    assert top < -0.02
    assert bottom >= 0

"""Shake and vibration in generated 3-D scenes, against the true motion of their static points."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest

from samples import CameraMotion, ClipSpec, Lens, MovingCard, generate, truth
from stabilize.metrics.robust.judge import judge_robust, motion
from stabilize.metrics.robust.measure import Track
from stabilize.metrics.video import GrayFrame, VideoInfo

pytestmark = pytest.mark.slow
SIZE, FPS, SECONDS = (320, 180), 30, 2.5
PERSON = MovingCard(centre_m=(-1.0, 0.75, 6.0), velocity_m_s=(0.8, 0.0, 0.0))
DOLLY = ClipSpec(
    "dolly",
    *SIZE,
    duration_s=SECONDS,
    world="market",
    motion=CameraMotion(velocity_m_s=(0.2, 0.0, 1.0)),
    lens=Lens(260),
    objects=(PERSON,),
    noise=2.0,
)


def measure(spec):
    grays = [cv2.cvtColor(np.ascontiguousarray(frame), cv2.COLOR_RGB2GRAY) for _, frame in generate(spec)]
    frames = ((GrayFrame(index, index / FPS, gray), None) for index, gray in enumerate(grays))
    return judge_robust(frames, VideoInfo(Path(spec.name), SIZE, FPS, len(grays), SECONDS, 0), None)


@pytest.mark.exhaustive
def test_a_smooth_dolly_through_parallax_is_stable():
    assert measure(DOLLY)["stability"].value >= 0.98


@pytest.mark.parametrize("yaw_deg", [0.1, 0.4])
@pytest.mark.exhaustive
def test_the_vibration_of_a_dolly_is_that_of_its_rotation(yaw_deg):
    spec = replace(DOLLY, motion=replace(DOLLY.motion, sinus_deg=(0.0, yaw_deg, 0.0), sinus_hz=4.0))
    yaw_rad = np.arcsin(truth(spec).R_world_cam[:, 0, 2])
    true_px = 1920 / SIZE[0] * spec.lens.f_px * yaw_rad.std()  # at the centre; towards the sides it is larger
    found = measure(spec)["vibration"]
    assert true_px < found.value < 1.2 * true_px
    assert 0 < found.uncertainty < 0.2 * found.value


def true_steps(spec):
    """Return the similarity (dx, dy, roll, log scale) of each pair that fits a grid of static scene points best."""
    scene, steps = truth(spec), []
    grid = np.mgrid[10 : SIZE[0] : 20, 10 : SIZE[1] : 20].reshape(2, -1).T.astype(float)
    position = (grid - np.subtract(SIZE, 1) / 2) @ [1, 1j] / SIZE[0]
    for frame in range(len(scene.time_s) - 1):
        points = scene.scene_points(grid, frame)
        flow = (scene.project(points.world_m, frame + 1) - grid) @ [1, 1j] / SIZE[0]
        slope, shift = np.polyfit(position[points.static], flow[points.static], 1)
        steps.append(np.array([shift.real, shift.imag, slope.imag, slope.real]))
    return steps


@pytest.mark.parametrize("world", ["market", "arcade"])
@pytest.mark.ci_cases("arcade")
def test_a_walk_has_the_shake_and_the_vibration_of_its_static_points(world):
    gait = {"bob_m": 0.015, "sway_m": 0.015, "nod_deg": 0.4, "tremor_deg": 0.3}
    spec = replace(DOLLY, world=world, motion=replace(DOLLY.motion, **gait))
    steps = true_steps(spec)
    true, found = motion(Track(list(np.arange(len(steps) + 1) / FPS), steps), SIZE), measure(spec)
    assert found["shake"].value == pytest.approx(100 * true.departure.shift, rel=0.1)
    assert found["vibration"].value == pytest.approx(1920 * true.vibration.rms(1, 12), rel=0.1)

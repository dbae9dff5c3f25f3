"""The window of `--aspect` holds the head, that of `--center` the middle: silhouettes whose place is known."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from stabilize.core import CameraPath, FrameGeometry, Subject
from stabilize.geometry.crop import output_span
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.parameters import PathParameters
from stabilize.path.prepare.framing import center_notes
from stabilize.path.prepare.head import head_boxes
from stabilize.settings import PathConfig
from tests.stabilize.path.shaking_camera import camera_of
from tests.stabilize.path.walking_subject import FRAMES, HAND, TIME_S, WALK, background_jerk_px, filmed, steps_of

UPRIGHT = PathConfig(aspect="9:16")
HEAD_UNITS = 0.2  # radius
STILL = np.zeros((FRAMES, 2))
SWING = np.outer(np.sin(1.5 * TIME_S), (1.5, 0))  # a pan to and fro, much wider than the window


def silhouette(*heads: tuple[float, float]) -> np.ndarray:
    """Cover (9, 16) of heads, each on shoulders that reach further to its left."""
    mask = np.zeros((360, 640), np.uint8)
    for head in heads:
        x, y = np.rint(320 * np.array(head) + (320, 180)).astype(int).tolist()
        cv2.circle(mask, (x, y), round(320 * HEAD_UNITS), 255, -1)
        cv2.rectangle(mask, (x - 30, y), (x + 30, 360), 255, -1)
        cv2.rectangle(mask, (x - 170, y + 130), (x + 50, 360), 255, -1)
    return cv2.resize(mask, (16, 9), interpolation=cv2.INTER_AREA)


def portrait(background: np.ndarray, head: np.ndarray) -> CameraPath:
    cover = np.array([silhouette(at) for at in head])
    subject = Subject(steps_of(head), head + np.array([-0.15, 0.2]), np.full(FRAMES, 0.15), np.ones(FRAMES - 1), cover)
    return replace(camera_of(steps_of(background)), subject=subject)


def still_subject(cover: np.ndarray) -> Subject:
    return Subject(np.zeros((0, 4)), np.zeros((1, 2)), np.ones(1), np.zeros(0), cover[None])


@pytest.mark.parametrize("rotation", [0, 90, 180, 270])
def test_the_head_is_the_top_of_the_silhouette_as_a_player_shows_it(rotation: int) -> None:
    turns = rotation // 90
    geometry = FrameGeometry(*((360, 640) if turns % 2 else (640, 360)), rotation=rotation)
    centre, _ = head_boxes(
        still_subject(np.rot90(silhouette((0.3, -0.2)), turns)),
        geometry,
        slice(0, 1),
        parameters=PathParameters().framing.head,
    )
    shown = complex(*centre[0]) * 1j**turns
    assert shown.real == pytest.approx(0.3, abs=0.03) and shown.imag == pytest.approx(-0.2, abs=0.1)


def test_of_two_people_the_larger_is_framed() -> None:
    cover = silhouette((-0.4, -0.2), (0.75, 0.2))
    assert head_boxes(
        still_subject(cover), FrameGeometry(640, 360), slice(0, 1), parameters=PathParameters().framing.head
    )[0][0, 0] == pytest.approx(-0.4, abs=0.05)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "background, head",
    [(SWING + HAND, 0.5 * WALK + (0.3, -0.15)), (STILL, np.outer(np.sin(TIME_S), (0.5, 0)) - (0, 0.15))],
    ids=["selfie in a pan", "walk before a still camera"],
)
@pytest.mark.parametrize("settings", [{}, {"zoom": "static"}, {"border": "black"}])
def test_the_window_holds_the_head_in_every_frame(background: np.ndarray, head: np.ndarray, settings: dict) -> None:
    camera = portrait(background, head)
    path = solve_path(camera, replace(UPRIGHT, **settings))
    shown = path.width_share[:, None] * output_span(camera.geometry, path.margin)
    assert (np.abs(head - path.crop_pose[:, 2:]) + HEAD_UNITS < shown).all()
    assert background_jerk_px(camera, path.crop_pose) <= background_jerk_px(camera) + 1
    assert not path.notes


def test_without_a_subject_the_window_stays_near_the_centre() -> None:
    pose = solve_path(camera_of(steps_of(np.outer(np.sin(3 * TIME_S), (0.6, 0)))), UPRIGHT).crop_pose
    assert np.abs(pose[:, 2]).max() < 0.26


@pytest.mark.slow
def test_center_reaches_a_subject_that_the_crop_has_room_for() -> None:
    camera, config = filmed(0.2 * HAND, 0.2 * HAND + np.array([0.02, 0]), 0.1), PathConfig(center=True)
    assert solve_path(camera, config).crop_pose[:, 2:].mean(axis=0) == pytest.approx((0.12, 0.05), abs=0.015)
    assert center_notes(solve_path(camera, config), config) == ()


@pytest.mark.slow
@pytest.mark.parametrize("x, option", [(0.25, "--max-crop"), (0.6, "--max-fill")])
def test_center_names_an_option_that_gives_it_room(x: float, option: str) -> None:
    camera, config = filmed(0.2 * HAND, 0.2 * HAND + np.array([x, 0]), 0.1), PathConfig(center=True)
    (note,) = center_notes(solve_path(camera, config), config)
    value = float(note.split(option)[1].split()[0])
    more = {"max_crop": value} if option == "--max-crop" else {"border": "fill", "max_fill": value}
    pose = solve_path(camera, replace(config, **more)).crop_pose
    assert pose[:, 2].mean() == pytest.approx(x + 0.1, abs=0.05)


def test_center_says_that_there_is_no_subject() -> None:
    config = PathConfig(center=True)
    (note,) = center_notes(solve_path(camera_of(steps_of(HAND)), config), config)
    assert "no subject" in note and "--subject" in note


@pytest.mark.slow
def test_a_narrow_window_centres_the_subject_or_says_what_limits_it() -> None:
    head, config = 0.2 * HAND + np.array([0.3, -0.15]), replace(UPRIGHT, center=True)
    leaning = portrait(0.2 * HAND, head)
    (note,) = center_notes(solve_path(leaning, config), config)
    assert note.kind == "subject_off_centre" and "head" in note
    assert float(note.split(" %")[0].split()[-1]) == pytest.approx(20, abs=4)
    path = solve_path(replace(leaning, subject=replace(leaning.subject, centre=head + np.array([0, 0.2]))), config)
    assert path.crop_pose[:, 2].mean() == pytest.approx(0.3, abs=0.02) and center_notes(path, config) == ()

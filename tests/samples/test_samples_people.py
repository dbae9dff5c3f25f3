"""People in front: the pixels move as the truth of the objects says, and cover as much as the clips' names say."""

from dataclasses import replace

import numpy as np
import pytest
from scipy.ndimage import map_coordinates

from samples import CLIPS, MOTIONS, CameraMotion, ClipSpec, MovingCard, truth
from samples.movers import movers
from tests.generated import generated_frames

WALKING = CameraMotion(bob_m=0.1, sway_m=0.1, roll_deg=8, drift_deg=20)


@pytest.mark.slow
def test_an_object_moves_by_its_own_homography(small: ClipSpec) -> None:
    card = MovingCard("box", (0, 0, 3.0), (6, 4), velocity_m_s=(1, 0, 0.5), motion=WALKING)
    spec = replace(small, world="sky", duration_s=0.1, motion=MOTIONS["strong"], objects=(card,))
    pictures, true = [p.astype(float).mean(axis=2) for _, p in generated_frames(spec)], truth(spec)
    y, x = np.mgrid[30:150, 40:280].reshape(2, -1).astype(float)
    for i, H in enumerate(true.H_next_prev_objects[:, 0]):
        there = np.c_[x, y, np.ones(len(x))] @ H.T
        found = map_coordinates(pictures[i + 1], (there[:, :2] / there[:, 2:]).T[::-1], order=3)
        assert np.sqrt(np.mean((found - map_coordinates(pictures[i], [y, x], order=3)) ** 2)) < 3
        centre = np.append(true.objects_px[i, 0], 1) @ H.T
        np.testing.assert_allclose(centre[:2] / centre[2], true.objects_px[i + 1, 0], atol=1e-6)


def test_centres_appear_where_they_project(small: ClipSpec) -> None:
    card = MovingCard("box", (0.5, -0.2, 4.0), velocity_m_s=(0.3, 0, 0), swing_m=(0, 0.1, 0), swing_hz=1.0)
    true = truth(replace(small, motion=MOTIONS["walk"], objects=(card,)))
    t_s = true.time_s[4]
    at = np.array([[0.5 + 0.3 * t_s, -0.2 + 0.1 * np.sin(2 * np.pi * t_s), 4.0]])
    np.testing.assert_allclose(true.objects_px[4, 0], true.project(at, 4)[0], atol=1e-9)


def test_a_head_stays_on_its_body(small: ClipSpec) -> None:
    body = MovingCard("box", (1, 0, 5), velocity_m_s=(1, 0, 0), motion=WALKING)
    head = MovingCard("box", (1, -0.5, 4.9), part_of=0)
    t_s = np.linspace(0, 3, 50)
    (R_body, at_body), (R_head, at_head) = (m.pose(t_s) for m in movers(replace(small, objects=(body, head))))
    np.testing.assert_allclose(R_head, R_body)
    expected = np.tile([0, -0.5, -0.1], (50, 1))
    np.testing.assert_allclose(np.einsum("nji,nj->ni", R_body, at_head - at_body), expected, atol=1e-12)
    assert np.ptp(R_body[:, 0, 1]) > 0.2


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.20, 0.45, 0.70])
@pytest.mark.ci_cases("0.45")
def test_people_cover_the_share_of_the_picture_that_is_in_their_name(share: float) -> None:
    spec = CLIPS[f"person-{100 * share:.0f}"]
    spec = replace(spec, width=160, height=90, lens=replace(spec.lens, f_px=130), noise=0, fps=2)
    alone = generated_frames(replace(spec, objects=()))
    pairs = zip(generated_frames(spec), alone, strict=True)
    covered = [np.abs(a.astype(float) - b).max(axis=2) > 3 for (_, a), (_, b) in pairs]
    assert np.mean(covered) == pytest.approx(share, abs=0.03)

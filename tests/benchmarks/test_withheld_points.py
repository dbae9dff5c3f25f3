"""Withheld points are really hidden from the stabiliser, and judge a warp as ground truth does."""

import shutil

import numpy as np
import pytest

import stabilize
from benchmarks import judge
from benchmarks.peers import Encoder, vidstab
from benchmarks.quality.corpus.clips import WITHHELD_POINTS, choose_withheld, track_frames
from benchmarks.quality.corpus.scores import Warps, score, score_withheld
from benchmarks.quality.corpus.warps import warp_fields, with_value
from benchmarks.quality.corpus.withholding import Withholding
from benchmarks.quality.vidstab_warps import vidstab_warps
from benchmarks.scenes import SAMPLES, Scene, bars
from benchmarks.tracks import track_acceleration
from stabilize.fusion.depth.refinement import refine
from tests.short_clips import CLIPS, copy_start

pytestmark = pytest.mark.slow
WALK = f"{SAMPLES}walk.mp4"


def tracked(video):
    frames = list(judge.frames(video))
    tracks = track_frames(frames, 30)
    return tracks, Withholding(video, choose_withheld(frames, tracks))


def distance_px(points, others):
    """The distance along x or y from each point (m, 2) to the nearest of the others, x + iy."""
    offset = points @ (1, 1j) - others[np.isfinite(others), None]
    return np.maximum(np.abs(offset.real), np.abs(offset.imag)).min(axis=0)


@pytest.mark.parametrize("edit", [None, bars((480, 240), (480, 360))], ids=["plain", "scaled, with bars"])
def test_no_match_starts_near_a_withheld_point(edit, tmp_path):
    _, withholding = tracked(Scene(WALK, frames=12, edit=edit).write(tmp_path / "in.mp4"))
    assert (np.isfinite(withholding.tracks).sum(axis=2) == WITHHELD_POINTS).all()

    def distances(motion):
        assert bool(motion.geometry.bars) == bool(edit)
        start_px = 320 * motion.matches.prev_unit + (319.5, 239.5 if edit else 179.5)
        # Both pairs of a track enter its acceleration.
        pairs = [(first + place, withholding.tracks[place, first]) for first in range(10) for place in (0, 1)]
        return np.concatenate([distance_px(start_px[motion.matches.pair == pair], points) for pair, points in pairs])

    hidden, seen = distances(withholding.analyse()), distances(stabilize.analyse(withholding.video))
    assert seen.min() < 1 and 14.5 < hidden.min() < 16
    assert len(hidden) > 0.8 * len(seen)


def test_at_most_a_fifth_of_the_corners_of_a_frame_is_chosen():
    frame = next(judge.frames(CLIPS / "walk.mp4"))
    frames = [frame] * 3 + [np.pad(frame[:120, :160], ((0, 240), (0, 480)))] * 4
    tracks = track_frames(frames, 12)
    corners, withheld = (np.isfinite(one[1, -1]).sum() for one in (tracks.short, choose_withheld(frames, tracks)))
    assert 0 < withheld <= corners / 5 < WITHHELD_POINTS


def test_high_quality_measures_nothing_near_a_withheld_point(tmp_path, monkeypatch):
    _, withholding = tracked(Scene(WALK, frames=12).write(tmp_path / "in.mp4"))
    flows, measure_flows = [], refine._measure_flows
    monkeypatch.setattr(refine, "_measure_flows", lambda *args: flows.extend(measure_flows(*args)) or iter(flows))
    withholding.solve(withholding.analyse(), stabilize.with_options(quality="high"))
    for flow, points in zip(flows[1:-1], withholding.tracks[1], strict=True):
        cell_px = 640 / (flow.weight.shape[1] - 1)
        used_px = cell_px * np.argwhere(flow.weight > 0)[:, ::-1] - 0.5  # up to the wobble, which is a few pixels
        assert len(used_px) > 1000 and distance_px(used_px, points).min() > 11


@pytest.mark.parametrize("setting", ["motion.flow=auto", "motion.reference=true", "part.end_s=0.2"])
def test_settings_that_would_show_the_points_are_refused(setting):
    withholding = Withholding(CLIPS / "walk.mp4", np.zeros((3, 238, 1), complex))
    with pytest.raises(ValueError, match="withheld"):
        withholding.analyse(stabilize.with_options(set=[setting]))


@pytest.mark.parametrize("corrected", [0, 0.75, 1])
def test_withheld_points_show_the_shake_that_a_known_warp_leaves(corrected):
    """The camera jumps between two places, so every second difference is twice their distance."""
    jump_px, zoom = 3 + 4j, 1.25
    camera_px = jump_px * (np.arange(12) % 2)
    scene_px = np.random.default_rng(0).uniform((200, 100), (440, 260), (WITHHELD_POINTS, 2)) @ (1, 1j)
    points_px = scene_px + camera_px[:, None]
    tracks = np.stack([points_px[:-2], points_px[1:-1], points_px[2:]])
    window_px = (np.linspace(-320, 320, 5) + 1j * np.linspace(-180, 180, 3)[:, None]) / zoom + (319.5 + 179.5j)
    source_px = window_px + corrected * camera_px[:, None, None]
    scores = score_withheld(tracks, Warps.from_fields(np.stack([source_px.real, source_px.imag], -1), (640, 360)))
    expected_px = 2 * abs(jump_px) * (1 - corrected) * zoom
    assert scores == pytest.approx({"withheld_acceleration": expected_px, "withheld_jerk": expected_px}, abs=1e-3)


@pytest.mark.exhaustive
def test_a_mesh_that_fits_noise_gains_only_at_points_that_it_has_seen(tmp_path):
    _, withholding = tracked(copy_start(CLIPS / "walk.mp4", tmp_path / "in.mp4"))
    usual = stabilize.Parameters()
    soft = with_value(usual, "motion.mesh.stiffness", usual.motion.mesh.stiffness / 100)

    def acceleration(motion):
        warps = Warps.from_fields(*warp_fields(stabilize.solve(motion)))
        return score_withheld(withholding.tracks, warps)["withheld_acceleration"]

    seen = [acceleration(stabilize.analyse(withholding.video, parameters=one)) for one in (usual, soft)]
    hidden = [acceleration(withholding.analyse(parameters=one)) for one in (usual, soft)]
    assert seen[1] < seen[0] and hidden[1] > hidden[0]


@pytest.mark.skipif(not shutil.which("ffmpeg"), reason="needs ffmpeg with vid.stab")
def test_the_recovered_warps_of_vidstab_predict_its_output(tmp_path):
    video = Scene(WALK, frames=24).write(tmp_path / "in.mp4")
    vidstab(video, tmp_path / "out.mp4", Encoder("ultrafast", 0))
    predicted = score(tracked(video)[0], vidstab_warps(video, 24, tmp_path))
    measured = track_acceleration(tmp_path / "out.mp4")
    assert predicted["acceleration"] == pytest.approx(measured.mean_px, rel=0.05)
    assert predicted["worst_jerk"] == pytest.approx(measured.worst_px, rel=0.1)

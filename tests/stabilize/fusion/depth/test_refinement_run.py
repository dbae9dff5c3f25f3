"""`--quality high` from a video to a path and a file."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

import stabilize
from benchmarks.tracks import track_acceleration
from stabilize.config import with_settings
from stabilize.errors import UsageError
from stabilize.fusion.depth.refinement.flow import FlowMeter
from stabilize.fusion.depth.structure.video import analysis_images
from stabilize.motion.sources import SOURCES
from stabilize.path.residual import residual_motion
from stabilize.pipeline.route import solve_motion
from stabilize.storage.path_file import load_path, save_path
from stabilize.video.probe import probe
from tests.short_clips import small_pictures, write_small
from tests.stabilize.fusion.depth.parallax_scene import camera

HIGH = with_settings(stabilize.Config(), ["fuse.quality=high"])


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_small("shutter", tmp_path_factory.mktemp("refinement") / "shutter.mp4", 24, (320, 180))


@pytest.fixture(scope="module")
def motion(clip):
    return stabilize.analyse(clip)


@pytest.mark.slow
def test_jello_is_removed_inside_the_crop_and_the_path_can_be_saved(clip, motion, tmp_path):
    stages = set()
    motion = replace(motion, edge_change=None)  # so that every solve gives a plain crop
    solution = solve_motion(motion, HIGH, video=probe(clip), progress=lambda stage, *_: stages.add(stage))
    assert {"trajectory", "refine"} <= stages and "track" not in stages
    save_path(solution.path, solution.evidence, tmp_path / "path.npz")
    loaded = load_path(tmp_path / "path.npz")[0]
    for index, time_s in enumerate(motion.timeline.time_s):
        field = solution.path.field(index, time_s).source_px
        np.testing.assert_array_equal(loaded.field(index, time_s).source_px, field)
        assert (field >= -0.55).all() and (field <= (319.55, 179.55)).all()  # nodes lie on the edges of the pixels
    standard = stabilize.solve(motion)
    of_rendered, of_standard = (stabilize.shake(one, residual_motion(motion, one))[1] for one in (loaded, standard))
    assert solution.evidence.shake_after == of_rendered != of_standard
    assert stabilize.cropping_ratio(loaded) > stabilize.cropping_ratio(standard) - 0.02
    limited = stabilize.solve(motion, with_settings(stabilize.Config(), ["fuse.wobble_limit=0.03"]))
    paths = {"high": loaded, "standard": standard, "limited": limited}
    for name, path in paths.items():
        stabilize.render(clip, path, tmp_path / f"{name}.mp4")
    high, default, with_jello = (track_acceleration(tmp_path / f"{name}.mp4").mean_px for name in paths)
    assert max(high, default) < 0.5 * with_jello


@pytest.mark.slow
def test_a_run_reads_the_frames_only_once_between_analysis_and_rendering(clip, tmp_path, monkeypatch):
    reads = []

    def counted(*arguments):
        reads.append(arguments)
        return analysis_images(*arguments)

    for module in ("pipeline.refining", "fusion.depth.structure.video"):
        monkeypatch.setattr(f"stabilize.{module}.analysis_images", counted)
    stabilize.stabilize_video(clip, tmp_path / "out.mp4", HIGH)
    assert len(reads) == 1


@pytest.mark.parametrize(
    ("setting", "reason"),
    [
        ("path.solver=online", "default solver"),
        ("render.hyperlapse=4", "hyperlapse"),
        ("fuse.wobble_limit=0", "above 0"),
        ("path.zoom=static", "`video`"),
    ],
)
def test_what_high_quality_cannot_do_is_refused(motion, setting, reason):
    with pytest.raises(UsageError, match=reason):
        stabilize.solve(motion, with_settings(HIGH, [setting]))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("flow", ["klt", "dis"])
def test_the_flow_is_what_the_step_leaves_and_ignores_what_is_not_the_scene(flow):
    """The scene moves by 6 px a frame, of which the steps know 5; a logo stays, and the right quarter is excluded."""
    scene = cv2.cvtColor(next(small_pictures("walk", 1, (640, 360))), cv2.COLOR_RGB2GRAY)
    images = [np.roll(scene, 6 * index, axis=1) for index in range(3)]
    for image in images:
        image[150:240, 100:220] = scene[40:130, 500:620]
    path = camera(3)
    path = replace(path, step=np.tile([1.0, 0, 5 / 320, 0], (2, 1)))
    meter = FlowMeter(path, SOURCES[flow].open("cpu"), excluded=np.array([[False, False, False, True]]))
    found = meter.measure(1, tuple(images))
    tracked = found.weight > 0.2
    assert tracked.mean() > 0.2
    assert np.median(np.abs(320 * found.forward[tracked] - 1)) < 0.1
    assert np.median(np.abs(320 * found.backward[tracked] + 1)) < 0.1
    assert not found.weight[6:8, 4:7].any() and not found.weight[:, 16:].any()

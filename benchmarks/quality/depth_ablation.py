"""Switch off each step of `--quality high` in turn, and measure what real clips and generated walks lose."""

from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np

import stabilize
from samples import write_clip
from stabilize.fusion.depth.refinement import refine
from stabilize.fusion.depth.structure.linking import linked_trajectory
from stabilize.pipeline import refining

from .. import judge
from ..scenes import Scene
from ..study import GUARD_TITLE, TEXT, Results, Study, guard, table
from . import depth_warps
from .corpus.clips import choose_withheld, cut_of, track_frames
from .corpus.comparing import METRICS, mean_and_margin
from .corpus.scores import Warps, score, score_withheld
from .corpus.warps import warp_fields, with_value
from .corpus.withholding import Withholding
from .depth_scores import score_warps
from .depth_truth import clip_spec, scene_tracks

REAL = ("citywalk", "corridor", "dog", "fpv", "hallway", "night", "pothole", "selfie", "snowboard", "snowmobile")
WALKS = ("near-lane", "near-market")
FRAMES = 72
NEVER, ALWAYS = (1e8, 1e9), (-2, -1)  # ramps that no value reaches, and that every value exceeds
PARTS: dict[str, tuple[str, object]] = {
    "rejection of nodes that stay in place": ("flow.static_ratio", 0),
    "calibration of the camera": ("calibration.windows", 0),
    "depth-aware correction": ("bob.confidence_range", NEVER),
    "its test for a straight walk": ("bob.straightness_range", ALWAYS),
    "smoothing of depth within surfaces": ("parallax.layer_iterations", 0),
    "dense correction": ("dense.iterations", 0),
    "its distrust of unexplained frames": ("dense.unexplained_range", NEVER),
    "keeping steady acceleration": ("dense.steady_prior_weight", 1e9),
    "its stiffness": ("dense.bending_weight", 5.0),
    "protection of a moving subject": ("correction.static_fraction_range", ALWAYS),
    "fading out for a still camera": ("correction.shake_range", ALWAYS),
}
"""For each step, a field of `Parameters.fusion.depth`, and the value that switches the step off."""
GUARDS = {
    "rejection of nodes that stay in place": "test_the_flow_is_what_the_step_leaves_and_ignores_what_is_not_the_scene",
    "calibration of the camera": "test_a_walk_is_recovered_without_a_lens",
    "its test for a straight walk": "test_an_object_that_bobs_is_left_alone_unless_the_camera_explains_it",
    "dense correction": "test_the_vibration_of_a_rolling_shutter_is_removed",
    "its distrust of unexplained frames": "test_frames_whose_tracks_are_noise_are_not_warped",
    "keeping steady acceleration": "test_the_steady_acceleration_of_an_approaching_wall_is_kept",
    "its stiffness": "test_frames_whose_tracks_are_noise_are_not_warped",
    "protection of a moving subject": "test_a_subject_is_not_bent_with_the_background",
    "fading out for a still camera": "test_nothing_is_corrected_before_a_camera_that_stands",
}
"""For each step whose gain these clips do not show, a test that fails without it."""
REAL_COLUMNS = {"withheld_acceleration": "acceleration", "withheld_jerk": "worst jerk", "curvature": "curvature"}
VISIBLE_RATIO = 1.1


def _once_per(group: Callable[[], object], function: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a function so that it is computed once for each value of the parameters that it depends on."""
    results: dict[object, Any] = {}

    def cached(*args: Any, **kwargs: Any) -> Any:
        if (key := group()) not in results:
            results[key] = function(*args, **kwargs)
        return results[key]

    return cached


def _scorer(clip: str, source: Path) -> tuple[Withholding, Callable[[Any], dict[str, float]]]:
    """Write a clip. Return its withheld points, and the function that gives the logarithm of each metric for a path."""
    if clip in REAL:
        Scene(str(cut_of(clip)), frames=FRAMES).write(source, crf=12)
        frames = list(judge.frames(source))
        tracks = track_frames(frames, judge.frame_rate(source))
        withheld = choose_withheld(frames, tracks)

        def of_real(path: Any) -> dict[str, float]:
            warps = Warps.from_fields(*warp_fields(path))
            scores = score(tracks, warps) | score_withheld(withheld, warps)
            return {name: METRICS[name].loss(0, scores[name]) for name in REAL_COLUMNS}

        return Withholding(source, withheld), of_real
    spec = clip_spec(clip)
    write_clip(spec, source, preset="veryfast", files=False)
    truth = scene_tracks(spec)

    def of_walk(path: Any) -> dict[str, float]:
        scores = asdict(score_warps(depth_warps.Warps.from_path(path), spec, truth))
        return {name: float(np.log(scores[name])) for name in ("near_bob", "bend")}

    no_points = np.zeros((3, truth[-1].frames.stop - 2, 0), complex)  # ground truth needs none
    return Withholding(source, no_points), of_walk


def measure(clip: str, folder: Path) -> dict[str, dict[str, float]]:
    """Return the logarithm of each metric's ratio without each step."""
    withholding, scores_of = _scorer(clip, folder / "input.mp4")
    motion, parameters, measure_flows = withholding.analyse(), stabilize.Parameters(), refine._measure_flows
    flows = _once_per(lambda: parameters.fusion.depth.flow, lambda *args: list(measure_flows(*args)))
    trajectory = _once_per(lambda: parameters.fusion.depth.calibration, linked_trajectory)

    def solve() -> dict[str, float]:
        return scores_of(withholding.solve(motion, stabilize.with_options(quality="high"), parameters=parameters))

    with (
        patch.object(refine, "_measure_flows", lambda *args: iter(flows(*args))),
        patch.object(refining, "linked_trajectory", trajectory),
    ):
        default, losses = solve(), {}
        for title, (name, value) in PARTS.items():
            parameters = with_value(stabilize.Parameters(), f"fusion.depth.{name}", value)
            losses[title] = {metric: result - default[metric] for metric, result in solve().items()}
    return losses


def ratios_table(results: Results) -> str:
    """Tabulate the geometric mean of each ratio, in bold if its confidence interval lies above 1."""
    columns = REAL_COLUMNS | {"near_bob": "walks: near bob", "bend": "walks: bend"}
    rows: list[list[str | float]] = []
    for title in PARTS:
        clips, cells = [losses[title] for losses in results.values()], []
        for metric in columns:
            mean, margin = mean_and_margin([one[metric] for one in clips if metric in one])
            cells.append(
                "" if np.isnan(mean) else f"**{np.exp(mean):.3f}**" if mean > margin else f"{np.exp(mean):.3f}"
            )
        harmed = sum(max(one.values()) > np.log(VISIBLE_RATIO) for one in clips)
        rows.append([title, *cells, harmed, guard(GUARDS, title)])
    return table(
        {"switched off": TEXT, **dict.fromkeys(columns.values(), 3), "clips harmed": 0, GUARD_TITLE: TEXT}, rows
    )


STUDY = Study((*REAL, *WALKS), measure, {"high-ablation": ratios_table})

"""Switch off each part of motion estimation and fusion in turn, and measure what the tuning clips lose.

Ordinary tracks cannot judge the mesh, so `local_warps.py` measures that.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal
from unittest.mock import patch

import numpy as np

import stabilize
from stabilize.core import Motion
from stabilize.motion import estimate
from stabilize.motion.tracking.view import View

from ..study import GUARD_TITLE, TEXT, Results, Study, guard, table
from . import robustness
from .corpus.clips import TUNING, cut_of, tracks_of
from .corpus.comparing import METRICS, mean_and_margin
from .corpus.scores import Scores, Warps, score
from .corpus.warps import warp_fields, with_value

COLUMNS = ("acceleration", "worst_jerk", "shake")
DISTURBED_CLIPS = ("brickpath", "citywalk", "corridor", "dog", "hippo", "plaza")
VISIBLE_RATIO = 1.25


@dataclass(frozen=True, slots=True)
class Part:
    """A mechanism, and how it is switched off."""

    stage: Literal["tracking", "fit", "fusion"]
    """The first stage that has to run again."""
    name: str
    """A field of `stabilize.Parameters`, or a function within the package `stabilize`."""
    replacement: float | Callable[..., object]
    disturbance: str | None = None
    """The disturbance of the robustness benchmark against which it is meant to help."""

    def switched_off(self) -> tuple[stabilize.Parameters, AbstractContextManager[object]]:
        """Return the parameters to use, and the context to use them in."""
        if callable(self.replacement):
            return stabilize.Parameters(), patch(f"stabilize.{self.name}", self.replacement)
        return with_value(stabilize.Parameters(), self.name, self.replacement), nullcontext()


def _nothing(*_: object, **__: object) -> None:
    return None


PARTS = {
    "correction of pixel locking": Part("tracking", "motion.lucas_kanade.pixel_locking_px", 0),
    "distrust of copied blocks": Part("tracking", "motion.lucas_kanade.copied_noise_ratio", 0, "compression"),
    "layer classifier": Part("fit", "motion.layers.assignment.LayerAssigner._decide", _nothing, "mount"),
    "test of single matches for a rider": Part("fit", "motion.classifier.outlier_odds", 1, "net"),
    "memory of each track's layer": Part("fit", "motion.layers.model.LayerModel.observe_layers", _nothing, "occluder"),
    "acceleration fit": Part("fit", "motion.fitting.two_fits.fit_acceleration", _nothing, "occluder"),
    "refit of a slanted plane": Part("fit", "motion.homography.refit_inlier_fraction", -1),
    "row term": Part("fit", "motion.vibration.outlier_fraction_min", 2, "row_vibration"),
    "test for a still camera": Part("fit", "motion.fitting.still.StillFilter._is_still", _nothing),
    "high-pass filter of the scale": Part("fusion", "fusion.pumping.jitter_sigma_s", 0),
    "removal of focus breathing": Part("fusion", "fusion.pumping.breathing.swing_min", 1),
    "protection of the subject": Part("fusion", "fusion.camera_path.protect_subject", _nothing),
    "estimate of capture times": Part("fusion", "geometry.capture_time._shot_intervals", lambda stated, *_: stated),
}

GUARDS = {
    "correction of pixel locking": "test_small_steps_have_their_true_length_with_and_without_downscaling",
    "distrust of copied blocks": "test_faint_blocks_that_an_encoder_leaves_in_place_are_no_still_background",
    "layer classifier": "test_a_rattling_layer_is_never_the_background",
    "test of single matches for a rider": "test_a_tripod_does_not_follow_a_rattling_net_that_has_most_of_the_corners",
    "memory of each track's layer": "test_the_shake_is_measured_on_a_vehicle_that_hides_the_scene",
    "refit of a slanted plane": "test_the_direct_fit_covers_a_road_and_not_only_its_horizon",
    "test for a still camera": "test_a_tripod_is_still_from_its_first_frame_at_any_frame_rate",
    "removal of focus breathing": "test_breathing_is_removed",
    "protection of the subject": "test_a_subject_is_protected_from_the_given_size",
}
"""For each part whose gain the corpus does not show, a test that fails without it."""


def measure_clip(clip: str, _: Path) -> dict[str, Scores]:
    """Return the loss of each metric, as `corpus.comparing` defines it, without each part."""
    tracks, track_views, views = tracks_of(clip), estimate._views, list[View]()

    def track_once(pictures: Iterable[Any], *args: Any, **kwargs: Any) -> Iterator[View]:
        frames = list(pictures)
        views[:] = views or track_views(frames, *args, **kwargs)
        return iter(views)

    def analyse(parameters: stabilize.Parameters, *, tracks_anew: bool) -> Motion:
        with patch.object(estimate, "_views", track_views if tracks_anew else track_once):
            return stabilize.analyse(cut_of(clip), parameters=parameters)

    def scores_of(motion: Motion, parameters: stabilize.Parameters) -> Scores:
        return score(tracks, Warps.from_fields(*warp_fields(stabilize.solve(motion, parameters=parameters))))

    default_motion = analyse(stabilize.Parameters(), tracks_anew=False)
    default, losses = scores_of(default_motion, stabilize.Parameters()), {}
    for title, part in PARTS.items():
        parameters, context = part.switched_off()
        with context:
            is_same_motion = part.stage == "fusion"
            motion = default_motion if is_same_motion else analyse(parameters, tracks_anew=part.stage == "tracking")
            scores = scores_of(motion, parameters)
        losses[title] = {name: METRICS[name].loss(default[name], scores[name]) for name in COLUMNS}
        if part.disturbance and clip in DISTURBED_CLIPS:
            losses[title]["disturbed"] = _disturbed_loss(clip, part, part.disturbance)
    return losses


def _disturbed_loss(clip: str, part: Part, disturbance: str) -> float:
    cases = [robustness.Case(clip, False, (disturbance,), "sculpture", seed=DISTURBED_CLIPS.index(clip))]
    parameters, context = part.switched_off()
    with context:
        [without] = robustness.measure(cases, parameters.motion)
    return METRICS["acceleration"].loss(robustness.measure(cases)[0].acceleration, without.acceleration)


def ablation_table(results: Results) -> str:
    """Tabulate the geometric mean of each ratio, in bold if its confidence interval lies above 1."""

    def ratio(losses: list[float]) -> str:
        mean, margin = mean_and_margin([loss for loss in losses if np.isfinite(loss)])
        return "" if not losses else f"**{np.exp(mean):.3f}**" if mean > margin else f"{np.exp(mean):.3f}"

    rows: list[list[str | float]] = []
    for title, part in PARTS.items():
        clips = [losses[title] for losses in results.values()]
        *ratios, disturbed = (ratio([one[name] for one in clips if name in one]) for name in (*COLUMNS, "disturbed"))
        harmed = sum(max(one.values()) > np.log(VISIBLE_RATIO) for one in clips)
        rows.append(
            [title, *ratios, (part.disturbance or "").replace("_", " "), disturbed, harmed, guard(GUARDS, title)]
        )
    titles = "switched off", "acceleration", "worst jerk", "shake", "disturbance", "acceleration under it"
    return table({**dict.fromkeys(titles, TEXT), "clips harmed": 0, GUARD_TITLE: TEXT}, rows)


STUDY = Study(TUNING, measure_clip, {"ablation": ablation_table})

"""Split the track acceleration that the default run leaves into its causes.

The first table explains the output's tracks by nested models and needs no ground truth. The second is exact: a
generated clip is rendered and stabilised again with one cause after the other switched off.
Lengths are px at a long side of 640; docs/benchmarks/depth.md describes the method.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from samples import ClipSpec, Shutter
from stabilize.runtime.parallel import prepare_process

from . import judge
from .arguments import make_parser
from .depth_runs import HARD, Run, stabilise
from .depth_scores import score_warps, second_differences
from .depth_truth import FOLDER, GENERATED, SHUTTER, TUNING, cached_tracks, clip_spec, fast_truth, visible_px
from .judge import Float
from .residual_models import STAGES, remaining_px, rigid_tracks
from .tracks import three_frame_tracks, track_corners

TRACKS_MIN = 40  # the models have 15 parameters
TRUE_ERROR_EVERY = 4  # frames
MODEL_COLUMNS = ("total", "moving objects", *STAGES[1:], "unexplained", "loop closure", "true error", "frames")
CAUSE_COLUMNS = ("total", "rolling shutter", "parallax", "estimation and path", "perspective")


def explain(run: Run, spec: ClipSpec | None) -> list[float]:
    """Return the values of `MODEL_COLUMNS`, with the readout by rows or by columns, whichever explains more."""
    images = list(judge.frames(run.output))
    remaining, closures, errors = [], [], []
    for frame, tracks in enumerate(three_frame_tracks(images), start=1):
        if tracks.shape[1] < TRACKS_MIN or (rigid := rigid_tracks(tracks)).sum() < TRACKS_MIN:
            continue
        total = _median_length(np.diff(tracks, 2, axis=0)[0])
        remaining.append([[total, *remaining_px(tracks[:, rigid], axis)] for axis in (0, 1)])
        direct = track_corners(images[frame - 1], images[frame + 1], tracks[0, :, None].astype(np.float32))
        # A loop has three measurements and a second difference has two.
        closures.append(_median_length(direct - tracks[2]) * np.sqrt(2 / 3))
        if spec is not None and frame % TRUE_ERROR_EVERY == 0:
            errors.append(_median_length(_tracker_errors(run, spec, frame, tracks)))
    means = np.mean(remaining, axis=0)
    left = means[means[:, -2].argmin()]
    noise = np.nanmean(closures), np.mean(errors) if errors else np.nan
    values = left[0], *-np.diff(left), left[-1], *noise, len(remaining) / (len(images) - 2)
    return [float(value) for value in values]


def _median_length(vectors: Float) -> float:
    lengths = np.hypot(*vectors[np.isfinite(vectors[:, 0])].T)
    return float(np.median(lengths)) if len(lengths) else np.nan


def _tracker_errors(run: Run, spec: ClipSpec, frame: int, tracks_px: Float) -> Float:
    """Return the errors (k, 2) of the measured second differences of static points, for a clip that is 640 px wide."""
    true = fast_truth(spec)
    points = true.scene_points(run.warps.to_source(frame, tracks_px[1]), frame)
    before, after = (
        run.warps.to_output(other, visible_px(true, points.world_m, points.surface, other))
        for other in (frame - 1, frame + 1)
    )
    return np.asarray(tracks_px[0] - before + tracks_px[2] - after)[points.static]


def switch_off(spec: ClipSpec, folder: Path) -> list[float]:
    """Return the values of `CAUSE_COLUMNS`: how much the true acceleration falls without each cause, in that order."""
    global_shutter = _variant(spec, "global", shutter=Shutter())
    no_bob = _variant(global_shutter, "smooth", motion=replace(spec.motion, bob_m=0, sway_m=0, tremor_m=0))
    left = [
        score_warps(stabilise(clip, [], folder, reuse=True).warps, clip, cached_tracks(clip, folder)).acceleration
        for clip in (spec, global_shutter, no_bob)
    ]
    tracks = cached_tracks(no_bob, folder)
    smooth_px = [np.where(np.isnan(group.input_px), np.nan, group.smooth_px) for group in tracks]
    left.append(float(np.mean([_median_length(second) for second in second_differences(tracks, smooth_px)])))
    return [left[0], *-np.diff(left), left[-1]]


def _variant(spec: ClipSpec, suffix: str, **changes: object) -> ClipSpec:
    """Return a changed clip under a new name, or the same clip if nothing changes."""
    changed = replace(spec, **changes)  # type: ignore[arg-type]
    return spec if changed == spec else replace(changed, name=f"{spec.name.removesuffix('-columns')}-{suffix}")


def _print_row(*cells: str | float) -> None:
    print("| " + " | ".join(cell if isinstance(cell, str) else f"{cell:.2f}" for cell in cells) + " |", flush=True)


def main(arguments: Sequence[str]) -> None:
    """Print both tables."""
    parser = make_parser("residual", __doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", default=[*HARD, *TUNING, *SHUTTER], help="clips")
    parser.add_argument("--folder", type=Path, default=FOLDER, help="of generated clips, outputs and cached results")
    args = parser.parse_args(arguments)
    prepare_process()
    _print_row("clip", *MODEL_COLUMNS)
    for name in args.names:
        spec = clip_spec(name) if name in GENERATED else None
        _print_row(name, *explain(stabilise(name, [], args.folder, reuse=True), spec))
    if generated := [name for name in args.names if name in GENERATED]:
        print()
        _print_row("clip", *CAUSE_COLUMNS)
        for name in generated:
            _print_row(name, *switch_off(clip_spec(name), args.folder))


if __name__ == "__main__":
    main(sys.argv[1:])

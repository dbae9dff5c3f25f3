"""Compare `--quality high` with the default run in distortion and, on generated clips, in steadiness."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict
from functools import partial
from itertools import islice
from pathlib import Path
from statistics import fmean
from unittest.mock import patch

import av
import numpy as np

from samples import write_clip
from stabilize.cli.boundary import run
from stabilize.pipeline import route
from stabilize.pipeline.stages.render import render_output

from .. import judge
from ..peers import Encoder, PeerError, run_arguments
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, table
from .depth_scores import score_warps
from .depth_truth import GENERATED, WALKS, clip_spec, scene_tracks
from .depth_warps import Warps
from .distortion import rms, warped_line_bends_px

REAL = ("citywalk", "corridor", "dog", "snowboard", "rover", "rotated180")
QUALITIES = ("standard", "high")
FRAMES = 100  # of a real clip
ENCODER = Encoder("ultrafast", 0)
REAL_COLUMNS = {"view": 3, "bend": 3}
GENERATED_COLUMNS = {"near_bob": 2, "far_bob": 2, "acceleration": 2, "pinhole": 2, "bend": 3, "view": 3}


def stabilise(source: Path, output: Path, *options: str) -> tuple[Warps, tuple[int, int]]:
    """Run `stabilize run`, and return its warp fields and the input's size as displayed. Raises PeerError.

    The command line cannot save the path of a run, so it is taken from the call that renders it.
    """
    with patch.object(route, "render_output", side_effect=render_output) as render:
        if code := run(run_arguments(source, output, ENCODER, ("--no-cache", *options))):
            raise PeerError(f"stabilize run ended with {code} for {source.name}")
    path = render.call_args.args[1].path
    size = path.geometry.width, path.geometry.height
    return Warps.from_path(path), size[::-1] if path.geometry.lies_on_its_side else size


def measure_real(source: Path, output: Path, quality: str) -> dict[str, float]:
    """Measure the crop and the warp of the input's lines, in the first frames of a clip."""
    with av.open(str(source)) as container:
        times_s = sorted(frame.time or 0.0 for frame in islice(container.decode(video=0), FRAMES + 1))
    end_s = (times_s[-2] + times_s[-1]) / 2 - times_s[0]
    warps, size = stabilise(source, output, "--quality", quality, "--end", f"{end_s:.4f}")
    inputs = list(islice(judge.frames(source), len(warps.source_px)))
    return {
        "view": float(np.median(warps.source_area_px()) / np.prod(size)),
        "bend": rms(warped_line_bends_px(inputs, warps, size[0])),
    }


def measure(clip: str, folder: Path) -> dict[str, dict[str, float]]:
    """Measure a real clip by its edges, and a generated one against its ground truth, at both qualities."""
    source, output = folder / "input.mp4", folder / "output.mp4"
    if clip in REAL:
        return {quality: measure_real(clip_file(clip), output, quality) for quality in QUALITIES}
    spec = clip_spec(clip)
    write_clip(spec, source, preset="veryfast", files=False)
    warps, tracks = {one: stabilise(source, output, "--quality", one)[0] for one in QUALITIES}, scene_tracks(spec)
    return {quality: asdict(score_warps(warps[quality], spec, tracks)) for quality in QUALITIES}


def _table(groups: Mapping[str, Sequence[str]], decimals: Mapping[str, int], results: Results) -> str:
    """Write the means of each group of clips, for both qualities."""
    titles = {"cropping ratio" if key == "view" else f"{key.replace('_', ' ')} (px)": n for key, n in decimals.items()}
    rows: list[list[str | float]] = []
    for title, clips in groups.items():
        measured = {clip: {one: results[clip][one] for one in QUALITIES} for clip in clips if clip in results}
        rows += [[title, *row] for row in method_rows(measured, list(decimals), fmean)]
    return table({"clips": TEXT, "quality": TEXT, **titles}, rows)


GENERATED_GROUPS = {"walks": WALKS, "vibration": [clip for clip in GENERATED if clip not in WALKS]}
BLOCKS = {
    "high-real": partial(_table, {"real": REAL}, REAL_COLUMNS),
    "high-generated": partial(_table, GENERATED_GROUPS, GENERATED_COLUMNS),
}
STUDY = Study((*REAL, *GENERATED), measure, BLOCKS)

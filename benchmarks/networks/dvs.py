"""Compare the DVS network with the online solver on real gyro recordings, at equal look-ahead and equal crop.

`online` sees 0.4 s ahead and may crop 20 %. The networks get its mean crop as their limit, with a static zoom, so no
frame of theirs is cropped more than that.
"""

from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path
from statistics import geometric_mean

import numpy as np

from stabilize import pipeline
from stabilize.config import Config, with_settings
from stabilize.core import Motion
from stabilize.geometry.rotation import CameraRotation
from stabilize.path.measure import SolvedPath
from stabilize.path.residual import residual_motion

from ..gyro.recordings import DATA, RECORDINGS
from ..study import TEXT, Results, Study, method_rows, table
from ..tracks import Acceleration
from .untrained import untrained_weights

CASES = ("walk301", "walk801t", "neon", "hero7_dark", "hero5")
METRICS = ("shake", "RMS acceleration", "retained width")
LOOK_AHEAD_S = 0.4
PX_PER_UNIT = 320


def solve_all(motion: Motion, rotation: CameraRotation | None) -> Iterator[tuple[str, SolvedPath]]:
    """Yield the path of each method, `online` first."""

    def solve(*settings: str) -> SolvedPath:
        return pipeline.solve(motion, with_settings(Config(), [f"path.{one}" for one in settings]), gyro=rotation)

    # `--look-ahead` counts one frame more than the solver sees.
    online = solve("solver=online", f"look_ahead={round(LOOK_AHEAD_S / motion.timeline.interval_s) + 1}")
    yield "`online`", online
    equal_crop = f"max_crop={1 - online.width_share.mean()}", "zoom=static"
    for name, solver in (("`dvs`", "dvs"), ("`dvs-gyro`", "dvs-gyro"), ("untrained", "dvs")):
        with untrained_weights(solver) if name == "untrained" else nullcontext():
            path = solve(f"solver={solver}", *equal_crop)
        yield name, path
    yield "default, with the whole clip", solve()


def score_path(motion: Motion, path: SolvedPath) -> dict[str, float]:
    """Return the `METRICS` of the output's centre by the tracked motion, in px at a long side of 640."""
    step = PX_PER_UNIT * residual_motion(motion, path).step_after[:, 1]
    change = np.append(np.abs(np.diff(step)), np.nan)
    shake = Acceleration(change, np.column_stack([step.real, step.imag])).jitter_px(1 / motion.timeline.interval_s)
    values = shake, float(np.sqrt(np.nanmean(change**2))), float(path.width_share.mean())
    return dict(zip(METRICS, values, strict=True))


def measure(name: str, _: Path) -> dict[str, dict[str, float]]:
    """Score each method on a recording."""
    video = DATA / RECORDINGS[name].video
    motion = pipeline.analyse(video)
    rotation = pipeline.gyro_rotation(video, motion, RECORDINGS[name].log_file)[0]
    return {method: score_path(motion, path) for method, path in solve_all(motion, rotation)}


def mean_ratios(results: Results) -> str:
    """Write each method's ratios to `online`."""
    ratios = {
        name: {method: {key: one[key] / own["`online`"][key] for key in METRICS} for method, one in own.items()}
        for name, own in results.items()
    }
    rows = method_rows(ratios, METRICS, geometric_mean)
    caption = f"The table has geometric means, over {len(results)} recordings, of the ratio to `online`."
    return f"{caption}\n\n{table({'solver': TEXT} | dict.fromkeys(METRICS, 2), rows)}"


STUDY = Study(CASES, measure, {"dvs-solver": mean_ratios})

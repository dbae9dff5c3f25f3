"""Measure the synchronisation of a phone whose optical image stabilisation (OIS) is not in its gyro log.

`ois_clips` makes the videos. The seeds of the lenses and of the wrong logs were not used to choose any threshold.
"""

from functools import cache
from pathlib import Path
from typing import Any

import numpy as np

from stabilize import pipeline
from stabilize.config import Config, with_settings
from stabilize.core import Motion
from stabilize.fusion.sync.match import motion_tracks
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate import Match, SyncSettings, Tracks, estimate_shift
from stabilize.gyro.estimate.compare import compare
from stabilize.gyro.estimate.problem import log_during
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import read_log
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.stages.sync import synchronise_motion

from ..scenes import Image
from ..study import TEXT, Results, Study, table
from ..tracks import track_acceleration
from .ois_clips import FRAMES, NO_LENS, PHONE_LOG, PHONE_START_S, OisClip, SimulatedLens, phone_clip, rendered_clip

LOSSLESS = ("encode.codec=h264", "encode.preset=ultrafast", "encode.crf=0", "encode.overwrite=true")
CONFIG = with_settings(Config(), LOSSLESS)
LENSES_PER_RECORDING, WRONG_LOGS_PER_LENS, SEED = 10, 10, 31
GAINS, CENTRING_S, STROKES_DEG = (0.5, 1.0), (0.08, 0.5), (0.8, 2.4)
TOLERANCES = {"offset_ms": 5, "focal_percent": 10, "readout_ms": 6}
RENDERED = {"arcade": 4.0, "lane": 1.5, "market": 5.0, "street": 3.0}  # worlds, and where each starts in the log
BLACK_FRAMES = range(52, 82)
WRONG_LOG_S = 7.0


def _synchronise(motion: Motion, log: GyroLog) -> Match:
    return compare(motion_tracks(motion), log, SyncSettings())


@cache
def _phone_log() -> GyroLog:
    return read_log(PHONE_LOG)


def measure_lenses(name: str, folder: Path) -> list[dict[str, Any]]:
    """Compare each lens's synchronisation with that of the same frames without OIS, and try wrong logs on it."""
    rng, video, log = np.random.default_rng([SEED, list(PHONE_START_S).index(name)]), folder / "clip.mp4", _phone_log()
    plain = _synchronise(pipeline.analyse(phone_clip(name, NO_LENS, video).video, CONFIG), log).sync
    results = []
    for _ in range(LENSES_PER_RECORDING):
        lens = SimulatedLens(rng.uniform(*GAINS), np.exp(rng.uniform(*np.log(CENTRING_S))), rng.uniform(*STROKES_DEG))
        motion = pipeline.analyse(phone_clip(name, lens, video).video, CONFIG)
        sync = _synchronise(motion, log).sync
        wrong_logs = [_wrong_log(log, plain.offset_s, rng) for _ in range(WRONG_LOGS_PER_LENS)]
        results.append(
            {
                "used": sync.accepted and sync.ois_model is not None,
                "offset_ms": 1000 * (sync.offset_s - plain.offset_s),
                "focal_percent": 100 * (sync.focal_px / plain.focal_px - 1),
                "readout_ms": 1000 * (sync.readout_s - plain.readout_s),
                "gain": (sync.ois_model.gain if sync.ois_model else 0.0) - lens.gain,
                "wrong_logs_accepted": sum(_accepts(motion_tracks(motion), wrong) for wrong in wrong_logs),
            }
        )
    return results


def _wrong_log(log: GyroLog, true_start_s: float, rng: np.random.Generator) -> GyroLog:
    """Return a part of the same walk that does not overlap the video."""
    starts_s = rng.uniform(log.time_s[0], log.time_s[-1] - WRONG_LOG_S, 100)
    start_s = next(one for one in starts_s if not -WRONG_LOG_S < one - true_start_s < FRAMES / 30)
    return log_during(log, start_s, start_s + WRONG_LOG_S)


def _accepts(tracks: Tracks, log: GyroLog) -> bool:
    try:
        return compare(tracks, log, SyncSettings()).sync.accepted
    except SyncError:
        return False


def measure_rendered(world: str, folder: Path) -> dict[str, float]:
    """Return the error of the estimated shift, and the effect of the log in a black second."""
    clip = rendered_clip(world, RENDERED[world], folder / "run.mp4")
    match = _synchronise(pipeline.analyse(clip.video, CONFIG), read_log(clip.log))
    estimated_px = estimate_shift(match.tracks, match.log, match.sync).at(match.capture_s)
    error_px, true_px = np.diff(estimated_px - clip.shift_px, axis=0), np.diff(clip.shift_px, axis=0)
    without_px, with_px = _black_second_px(clip, folder)
    return {"left": float(np.sqrt(np.mean(error_px**2) / np.mean(true_px**2))), "black": with_px / without_px}


def _black_second_px(clip: OisClip, folder: Path) -> list[float]:
    """Solve a copy with a black second, without and with the log, and measure that second on the intact frames."""

    def darken(image: Image, index: int) -> Image:
        return image * (index not in BLACK_FRAMES)

    motion = pipeline.analyse(clip.edited(darken, folder / "black.mp4"), CONFIG)
    output, second, results = folder / "output.mp4", slice(BLACK_FRAMES.start, BLACK_FRAMES.stop), []
    for log in (None, clip.log):
        path = solve_motion(motion, CONFIG, synchronise_motion(motion, None, log, CONFIG.gyro)).path
        pipeline.render(clip.video, path, output, CONFIG, check_source=False)
        results.append(track_acceleration(output, part=second).mean_px)
    return results


def measure(case: str, folder: Path) -> object:
    """Measure a phone recording or a rendered world."""
    return measure_rendered(case, folder) if case in RENDERED else measure_lenses(case, folder)


def lens_table(results: Results) -> str:
    """Write how many lenses meet all tolerances, and the largest errors."""
    rows: list[list[str | float]] = []
    for name in (name for name in results if name in PHONE_START_S):
        used = [one for one in results[name] if one["used"]]
        within = sum(all(abs(one[key]) <= limit for key, limit in TOLERANCES.items()) for one in used)
        worst = (max((abs(one[key]) for one in used), default=np.nan) for key in (*TOLERANCES, "gain"))
        accepted = sum(one["wrong_logs_accepted"] for one in results[name])
        rows.append([name, len(used), within, *worst, f"{accepted} of {WRONG_LOGS_PER_LENS * len(results[name])}"])
    columns = {"recording": TEXT, "log used": 0, "within the tolerances": 0, "offset error (ms)": 1}
    columns |= {"focal length error (%)": 1, "readout error (ms)": 1, "gain error": 2, "wrong logs accepted": TEXT}
    return table(columns, rows)


def rendered_table(results: Results) -> str:
    """Write the results with the real lens."""
    columns = {"scene": TEXT, "fraction of the lens's motion left": 2, "acceleration ratio in a black second": 2}
    return table(columns, ([name, one["left"], one["black"]] for name, one in results.items() if name in RENDERED))


STUDY = Study([*PHONE_START_S, *RENDERED], measure, {"ois-lenses": lens_table, "ois-rendered": rendered_table})

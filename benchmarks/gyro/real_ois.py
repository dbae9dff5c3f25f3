"""Stabilise a run that a phone recorded with optical image stabilisation (OIS), with each part of its logs.

The phone logged its gyroscope, its lens and its frame times. "gyro only" is a plain table of the rates, so the times
and the lens's motion are estimated. Its profile comes from the same recording, because there is no other one.
"""

import warnings
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from stabilize import LiveStabilizer, pipeline
from stabilize.cli.gyro_logs import sync_facts
from stabilize.config import Config, GyroConfig, MotionConfig
from stabilize.core import StablePath
from stabilize.fusion.sync.match import motion_tracks
from stabilize.gyro.estimate.diagnostics import video_start_s
from stabilize.gyro.readers import read_log
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_motion, solve_run
from stabilize.pipeline.stages.sync import synchronise_motion
from tests.gyro import dvs_recording as dvs

from .. import judge
from ..quality.corpus.clips import choose_withheld, track_frames
from ..quality.corpus.withholding import Withholding
from ..study import TEXT, Results, Study, table
from .excerpts import accepted_match, write_profile
from .live import ANALYSIS, FRAME_DELAY_S
from .log_alone import remaining_acceleration, remaining_acceleration_of_fields

CASE = "site"
LOOK_AHEAD = 30  # frames, as the command `live` has it
ROUTES = "`run`", "`run --flow none`", "live", "live, `--flow none`"
LOGS = NO_LOG, WITH_OIS, GYRO_ONLY, OIS_OFF = "no log", "gyro and OIS", "gyro only", "`--ois off`"
SYNC_KEYS = "readout_s", "focal_px", "residual_px", "residual_with_ois_px"


def _live_fields(frames: list[judge.Gray], options: dict[str, Any], *, with_ois: bool) -> np.ndarray:
    """Push the frames at their logged times, and the samples as they would arrive."""
    gyro, size = np.loadtxt(dvs.GYRO), frames[0].shape[::-1]
    stamps_ns, exposures_ns = np.loadtxt(dvs.FRAMES)[: len(frames), :2].T
    gyro_s, ois_s = gyro[:, 0] * 1e-6, np.unique(np.loadtxt(dvs.OIS)[:, 3]) * 1e-9
    ois_px = dvs.ois_counts(ois_s) * size / dvs.OIS_COUNTS
    stabilizer = LiveStabilizer(look_ahead=LOOK_AHEAD, fps=60, render=False, set=ANALYSIS, **options)
    results, sent_s = [], 0.0
    with warnings.catch_warnings(action="ignore"):
        for frame, start_s, exposure_s in zip(
            frames, (stamps_ns - exposures_ns) / 1e9, exposures_ns / 1e9, strict=True
        ):
            if options:
                is_new = (gyro_s > sent_s) & (gyro_s <= start_s + FRAME_DELAY_S)
                stabilizer.push_gyro(gyro_s[is_new], gyro[is_new, 1:4])
            if with_ois:
                is_new = (ois_s > sent_s) & (ois_s <= start_s + FRAME_DELAY_S)
                stabilizer.push_ois(ois_s[is_new], ois_px[is_new])
            sent_s = start_s + FRAME_DELAY_S
            results += stabilizer.push_frame(frame, start_s, exposure_s)
        results += stabilizer.finish()
    return np.array([frame.field.source_px for frame in results])


def _from_log_alone(log: Path, gyro: GyroConfig) -> StablePath:
    plan = plan_run(dvs.VIDEO, replace(Config(), motion=MotionConfig(flow="none"), gyro=gyro), RunRequest(gyro=log))
    return solve_run(Run(plan)).solution.path


def measure(_: str, folder: Path) -> dict[str, object]:
    """Return the synchronisation of both logs, and the remaining fraction of the acceleration by route and log."""
    frames = list(judge.frames(dvs.VIDEO))
    withheld = choose_withheld(frames, track_frames(frames, judge.frame_rate(dvs.VIDEO)))
    tracks, rates = motion_tracks(pipeline.analyse(dvs.VIDEO)), dvs.write_rates(folder / "rates.csv")
    logged, estimated = (accepted_match(tracks, read_log(log)) for log in (dvs.GYRO, rates))
    assert logged is not None and estimated is not None
    profile = write_profile(tracks, read_log(rates), folder / "phone.toml")
    calibrated = GyroConfig(lens=str(profile), start_s=video_start_s(estimated))
    routes = [*_offline(withheld, rates, calibrated), *_live(frames, withheld, profile)]
    facts = {WITH_OIS: sync_facts(logged), GYRO_ONLY: sync_facts(estimated)}
    sync = {name: [one[key] for key in SYNC_KEYS] for name, one in facts.items()}
    return {"sync": sync, "routes": dict(zip(ROUTES, routes, strict=True))}


def _offline(withheld: np.ndarray, rates: Path, calibrated: GyroConfig) -> list[dict[str, float]]:
    """Return the results of each log with the image, and without it."""
    motion = Withholding(dvs.VIDEO, withheld).analyse()
    logs = {
        WITH_OIS: (dvs.GYRO, GyroConfig()),
        GYRO_ONLY: (rates, GyroConfig()),
        OIS_OFF: (dvs.GYRO, GyroConfig(ois="off")),
    }
    fused = {NO_LOG: solve_motion(motion).path}
    for name, (log, gyro) in logs.items():
        fused[name] = solve_motion(motion, gyro=synchronise_motion(motion, None, log, gyro)).path
    alone = {name: _from_log_alone(*log) for name, log in (logs | {GYRO_ONLY: (rates, calibrated)}).items()}
    return [{name: remaining_acceleration(withheld, path) for name, path in one.items()} for one in (fused, alone)]


def _live(frames: list[judge.Gray], withheld: np.ndarray, profile: Path) -> list[dict[str, float]]:
    """Return the same for live video, whose analysis sees the withheld points."""
    size = frames[0].shape[::-1]
    stated = {"focal": size[0] / dvs.WIDTH * dvs.FOCAL_PX, "gyro_axes": "yxz", "readout": 1000 * dvs.READOUT_S}
    cameras: dict[str, dict[str, Any]] = {WITH_OIS: stated, GYRO_ONLY: {"lens": profile}}
    cameras[OIS_OFF] = stated | {"ois": "off"}
    tracked = {NO_LOG: {}, **cameras}
    alone = {name: camera | {"flow": "none"} for name, camera in cameras.items()}
    results = []
    for route in (tracked, alone):
        fields = {name: _live_fields(frames, one, with_ois=name == WITH_OIS) for name, one in route.items()}
        results.append({name: remaining_acceleration_of_fields(withheld, one, size) for name, one in fields.items()})
    return results


def sync_table(results: Results) -> str:
    """Write a row for each log."""
    columns = {"log": TEXT, "readout time (ms)": 1, "focal length (px)": 0}
    columns |= {"residual without OIS (px)": 2, "residual with OIS (px)": 2}
    return table(columns, ([log, 1000 * readout_s, *rest] for log, (readout_s, *rest) in results[CASE]["sync"].items()))


def routes_table(results: Results) -> str:
    """Write a row for each route, and a column for each log."""
    rows = ([route, *(one.get(log, np.nan) for log in LOGS)] for route, one in results[CASE]["routes"].items())
    return table({"route": TEXT, **dict.fromkeys(LOGS, 2)}, rows)


STUDY = Study([CASE], measure, {"ois-real-sync": sync_table, "ois-real": routes_table})

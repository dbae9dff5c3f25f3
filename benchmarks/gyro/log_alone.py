"""Measure what a gyro log achieves without the image, given a camera profile and the start.

A generated clip is blacked out, takes its profile from another clip of its camera, and is scored at true points. A real
recording is solved with `--flow none` and by fusion, and scored at withheld points.
"""

import subprocess
from dataclasses import replace
from pathlib import Path

import numpy as np

from samples import CLIPS, ClipSpec, sample_log, write_log
from samples.gyrolog import ois_log
from stabilize import pipeline
from stabilize.config import Config, GyroConfig, MotionConfig
from stabilize.core import Motion, StablePath
from stabilize.fusion.sync.match import motion_tracks
from stabilize.gyro.estimate.diagnostics import video_start_s
from stabilize.gyro.readers import read_log
from stabilize.gyro.readers.ois_table import select_ois
from stabilize.pipeline import Solution
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_motion, solve_run
from stabilize.pipeline.stages.sync import synchronise_motion

from .. import judge
from ..quality import depth_truth, depth_warps
from ..quality.corpus.clips import choose_withheld, track_frames
from ..quality.corpus.scores import Warps, withheld_accelerations
from ..quality.corpus.warps import warp_fields
from ..quality.corpus.withholding import Withholding
from ..quality.ground_truth import TrueClip, true_scores
from ..study import TEXT, Results, Study, table
from .excerpts import OTHER, accepted_match, phone_tracks, write_profile
from .recordings import DATA, RECORDINGS

GENERATED = {"walk": "walk", "handheld": "handheld", "shutter": "shutter", "logged OIS": "ois", "unlogged OIS": "ois"}
REAL = ("walk301", "walk801t", "neon", "hero5", "karma", "euroc")  # `pantilt` does not determine its focal length
FOG_CASE, FOG_FRAMES = "walk301 in fog", 150
FOG = "gblur=sigma=12,eq=contrast=0.08:brightness=-0.35,noise=alls=8:allf=t"
OIS_UNITS_PER_PX = (-7.0, 5.0)  # a scale that only the profile can know


def _solve_with_log(motion: Motion, log: Path, config: Config) -> Solution:
    return solve_motion(motion, config, synchronise_motion(motion, None, log, config.gyro))


def measure(case: str, folder: Path) -> dict[str, float]:
    """Return the acceleration that remains, as a fraction of the input's."""
    return _generated(case, folder) if case in GENERATED else _real(case, folder)


def _write_logs(spec: ClipSpec, folder: Path, *, logs_ois: bool) -> tuple[Path, str | None]:
    log, ois = folder / f"{spec.seed}.csv", folder / f"{spec.seed}-lens.csv"
    write_log(sample_log(spec), log)
    if logs_ois:
        time_s, shift_px = ois_log(spec)
        rows = np.column_stack([time_s, shift_px * OIS_UNITS_PER_PX])
        np.savetxt(ois, rows, delimiter=",", header="t_s,ois_x,ois_y", comments="")
    return log, str(ois) if logs_ois else None


def _generated(case: str, folder: Path) -> dict[str, float]:
    first = CLIPS[GENERATED[case]]
    second = replace(first, seed=first.seed + 100, duration_s=4)
    log, ois = _write_logs(first, folder, logs_ois=case == "logged OIS")
    tracks = motion_tracks(pipeline.analyse(TrueClip(first, crf=18 if first.ois else None).video()))
    profile = write_profile(tracks, select_ois(read_log(log), ois), folder / "camera.toml")

    log, ois = _write_logs(second, folder, logs_ois=case == "logged OIS")
    size, black = (second.width, second.height), folder / "black.mp4"
    run_ffmpeg("-f", "lavfi", "-i", f"color=s={size[0]}x{size[1]}:r={second.fps}:d={second.duration_s}", black)
    assert second.gyro is not None
    config = Config(gyro=GyroConfig(lens=str(profile), ois=ois, start_s=second.gyro.pad_s))
    path, points = (
        _solve_with_log(pipeline.analyse(black), log, config).path,
        depth_truth.scene_tracks(second),
    )
    warps = depth_warps.Warps.identity(len(path.timeline), size), depth_warps.Warps.from_path(path)
    before, after = (true_scores(one, second, points)["acceleration"] for one in warps)
    return {"alone": after / before}


def _real(case: str, folder: Path) -> dict[str, float]:
    """The phone's recordings calibrate each other. The other cameras have only one recording."""
    name = case.split(maxsplit=1)[0]
    video, log_file = DATA / RECORDINGS[name].video, RECORDINGS[name].log_file
    frames = list(judge.frames(video))
    withheld = choose_withheld(frames, track_frames(frames, judge.frame_rate(video)))
    motion, log = Withholding(video, withheld).analyse(), read_log(log_file)
    # The calibration and the start are too few values to fit the withheld points, so they may use all matches.
    tracks = motion_tracks(pipeline.analyse(video))
    profile = write_profile(phone_tracks(OTHER[name]) if name in OTHER else tracks, log, folder / "camera.toml")
    match = accepted_match(tracks, log)
    assert match is not None
    config = Config(gyro=GyroConfig(lens=str(profile), start_s=video_start_s(match)))
    if case == FOG_CASE:
        run_ffmpeg("-i", video, "-vf", FOG, "-frames:v", FOG_FRAMES, "-preset", "ultrafast", folder / "fog.mp4")
        path = _solve_with_log(pipeline.analyse(folder / "fog.mp4"), log_file, config).path
        return {"alone": remaining_acceleration(withheld[:, : FOG_FRAMES - 2], path)}
    plan = plan_run(video, replace(config, motion=MotionConfig(flow="none")), RunRequest(gyro=log_file))
    alone = solve_run(Run(plan)).solution.path
    scores = {"alone": remaining_acceleration(withheld, alone)}
    if accepted_match(motion_tracks(motion), log):  # Otherwise the result would be that of the image alone.
        scores["fused"] = remaining_acceleration(withheld, _solve_with_log(motion, log_file, Config()).path)
    return scores


def remaining_acceleration(withheld: np.ndarray, path: StablePath) -> float:
    return remaining_acceleration_of_fields(withheld, *warp_fields(path))


def remaining_acceleration_of_fields(
    withheld: np.ndarray, source_px: np.ndarray, output_size: tuple[int, int]
) -> float:
    """Return the acceleration of some points after the warps (n, rows, cols, 2), over that in the input."""
    width, height = output_size
    scale = judge.LONG_SIDE / max(width, height)
    size = round(width * scale), round(height * scale)
    fields = depth_warps.Warps.identity(len(source_px), size).source_px, (source_px + 0.5) * scale - 0.5
    both = np.array([withheld_accelerations(withheld, Warps.from_fields(one, size)) for one in fields])
    before, after = both[:, np.isfinite(both).all(axis=0)].mean(axis=1)
    return float(after / before)


def run_ffmpeg(*arguments: object) -> None:
    subprocess.run(["ffmpeg", "-nostdin", "-v", "error", "-y", *map(str, arguments)], check=True)


def alone_table(results: Results) -> str:
    """Write a row for each clip."""
    rows = ([name, one["alone"], one.get("fused", np.nan)] for name, one in results.items())
    return table({"clip": TEXT, "log alone": 2, "fusion": 2}, rows)


STUDY = Study([*GENERATED, FOG_CASE, *REAL], measure, {"gyro-alone": alone_table})

"""Time `stabilize live` into a Y4M pipe, beside FFmpeg's plain decoding and its `deshake`, and time a warp field."""

import os
import subprocess
import sys
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from statistics import median

import numpy as np

from stabilize import LiveStabilizer

from ..peers import FFMPEG, ROOT, Cost, PeerError, call
from ..study import TEXT, Results, Study, table
from .runs import alternate, as_columns, median_ratio

ROUNDS, FRAMES, FPS = 3, 720, 30
WALK = ROOT / "samples/clips/walk.mp4"
HEIGHTS = {"720p": 720, "1080p": 1080}


def piped_cost(command: Sequence[str], checkout: Path = ROOT) -> Cost:
    """Run a program whose output another one reads and discards. Only the first one's CPU time counts."""
    start_s, variables = time.perf_counter(), os.environ | {"PYTHONPATH": str(checkout)}
    with (
        subprocess.Popen(command, cwd=checkout, env=variables, stdout=subprocess.PIPE) as child,
        subprocess.Popen(["cat"], stdin=child.stdout, stdout=subprocess.DEVNULL),
    ):
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    if child.returncode:
        raise PeerError(f"{' '.join(command[:6])} ... failed ({child.returncode})")
    return Cost(time.perf_counter() - start_s, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024, "")


def write_clip(height: int, folder: Path) -> tuple[Path, list[str]]:
    """Write the sample walk, enlarged and repeated, with its log. Return it, and the options that use that log."""
    clip, log, profile = folder / "walk.mp4", folder / "imu.csv", folder / "camera.toml"
    video = ("-vf", f"scale=-2:{height}", "-frames:v", str(FRAMES), "-preset", "veryfast", "-crf", "20", "-an")
    call([*FFMPEG, "-stream_loop", "-1", "-i", str(WALK), *video, str(clip)])
    samples = np.loadtxt(WALK.with_suffix(".csv"), delimiter=",", skiprows=1)[:, :4]
    samples[:, 0] -= samples[0, 0] + 1  # the log begins a second before the clip, which lasts 8 s
    once = samples[(samples[:, 0] > -1e-6) & (samples[:, 0] < 8 - 1e-6)]
    repeats = np.vstack([once + np.array([8 * number, 0, 0, 0]) for number in range(FRAMES // (8 * FPS) + 1)])
    np.savetxt(log, repeats, "%.6f", ",", header="t_s,gx,gy,gz", comments="")
    call([sys.executable, "-m", "stabilize", "gyro", "sync", str(WALK), "--save-profile", str(profile)])
    return clip, ["--gyro", str(log), "--lens", str(profile), "--gyro-start", "0"]


def measure(case: str, folder: Path) -> object:
    """Time the programs in turns, or the fields."""
    if case not in HEIGHTS:
        return [field_ms() for _ in range(ROUNDS)]
    clip, with_log = write_clip(HEIGHTS[case], folder)
    ours, ffmpeg = [sys.executable, "-m", "stabilize", "live", str(clip), "--quiet"], [*FFMPEG, "-i", str(clip)]
    y4m = "-f", "yuv4mpegpipe", "-"
    commands = {
        "FFmpeg, decoding only": [*ffmpeg, *y4m],
        "FFmpeg's `deshake`": [*ffmpeg, "-vf", "deshake", *y4m],
        "`live`": ours,
        "`live --gyro`": [*ours, *with_log],
        "`live --gyro --flow none`": [*ours, *with_log, "--flow", "none"],
    }
    return as_columns(alternate({name: partial(piped_cost, command) for name, command in commands.items()}, ROUNDS))


def field_ms() -> float:
    """Return the CPU time of one warp field for 1080p, from a timestamp and the samples of a gyroscope at 210 Hz."""
    stabilizer = LiveStabilizer(look_ahead=10, size=(1920, 1080), flow="none", focal=1500, gyro_axes="XYZ", readout=20)
    time_s = np.arange(7 * FRAMES).reshape(FRAMES, 7) / (7 * FPS)
    rates = 0.2 * np.sin(time_s[..., None] * (11, 17, 23))
    start_s = time.process_time()
    for number in range(FRAMES):
        stabilizer.push_gyro(time_s[number], rates[number])
        stabilizer.push_timestamp(number / FPS)
    return 1000 * (time.process_time() - start_s) / FRAMES


def cost_table(results: Results) -> str:
    """Write a row for each size and program, and a sentence on the fields."""
    rows = []
    for case in (one for one in HEIGHTS if one in results):
        plain = next(iter(results[case]))
        for name, costs in results[case].items():
            per_frame_ms = (1000 * median(costs[key]) / FRAMES for key in ("wall_s", "processor_s"))
            rows.append([case, name, *per_frame_ms, median_ratio(results[case], name, plain, "processor_s")])
    columns = {"size": TEXT, "program": TEXT, "wall time per frame (ms)": 1, "CPU time per frame (ms)": 1}
    text = table(columns | {"CPU time over decoding": 2}, rows)
    if "fields" in results:
        text += (
            f"\n\nWithout pixels, `LiveStabilizer` takes {median(results['fields']):.1f} ms of CPU time per warp field."
        )
    return text


STUDY = Study([*HEIGHTS, "fields"], measure, {"live-cost": cost_table}, timed=True)

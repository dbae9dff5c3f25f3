"""Replay real and generated recordings to `LiveStabilizer`, with their samples in the order in which they would arrive.

The profile of each phone recording comes from the other one. The true timing is that of a fit to all frames.
"""

import warnings
from pathlib import Path

import numpy as np

from stabilize import LiveFrame, LiveStabilizer, pipeline
from stabilize.fusion.sync.match import motion_tracks
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import read_log
from stabilize.settings.options.calls import with_options

from .. import judge
from ..peers import ROOT
from ..quality.corpus.clips import choose_withheld, track_frames
from ..study import TEXT, Results, Study, table
from .excerpts import OTHER, accepted_match, phone_tracks, write_profile
from .log_alone import remaining_acceleration, remaining_acceleration_of_fields
from .ois_clips import PHONE, PHONE_LOG

SAMPLE, LOOK_AHEADS = "walk", (0, 3, 10)
FRAME_DELAY_S = 0.03  # from the middle of a frame until it arrives; a sample arrives at once
FRAME_CLOCK_S = 1e6
SYNCHRONISED_FRAME = 75  # from which the acceleration is compared
TRIALS, TRIAL_FRAMES, TOLERANCE_S = 10, 120, 0.005
ANALYSIS = "motion.long_side=480"  # as the command `live` has it


def replay(
    stabilizer: LiveStabilizer, frames: list[judge.Gray], times_s: np.ndarray, log: GyroLog, start_s: float
) -> list[LiveFrame]:
    """Push frames, and a log that begins `start_s` before them.

    `times_s` (n, 2) are the frames' timestamps, whose clock is unrelated to the log's, and their true times in the log.
    """
    results, sent = [], int(np.searchsorted(log.time_s, times_s[0, 1] - start_s))
    with warnings.catch_warnings(action="ignore"):
        for frame, (stamp_s, captured_s) in zip(frames, times_s, strict=True):
            new = slice(sent, sent := max(int(np.searchsorted(log.time_s, captured_s + FRAME_DELAY_S)), sent))
            stabilizer.push_gyro(log.time_s[new], log.gyro_rad_s[new])
            results += stabilizer.push_frame(frame, stamp_s)
        return results + stabilizer.finish()


def measure(name: str, folder: Path) -> dict[str, object]:
    """Return the acceleration of live video over that of `run` at each look-ahead, and the error of each start."""
    video = ROOT / f"samples/clips/{name}.mp4" if name == SAMPLE else PHONE / f"{name}.mp4"
    log_file = video.with_suffix(".csv") if name == SAMPLE else PHONE_LOG
    log, motion = read_log(log_file), pipeline.analyse(video, set=ANALYSIS)
    tracks = motion_tracks(pipeline.analyse(video)) if name == SAMPLE else phone_tracks(name)
    profile = write_profile(tracks if name == SAMPLE else phone_tracks(OTHER[name]), log, folder / "camera.toml")
    whole, config = accepted_match(tracks, log), with_options(None, lens=profile, set=ANALYSIS)
    assert whole is not None
    captured_s, frames, fps = whole.sync.log_time(whole.capture_s), list(judge.frames(video)), judge.frame_rate(video)
    times_s = np.column_stack([FRAME_CLOCK_S + motion.timeline.time_s, captured_s])
    withheld = choose_withheld(frames, track_frames(frames, fps))
    withheld[:, :SYNCHRONISED_FRAME] = np.nan
    rotation, size = pipeline.gyro_rotation(video, motion, log_file, config)[0], frames[0].shape[::-1]

    ratios = []
    for look_ahead in LOOK_AHEADS:
        live = replay(LiveStabilizer(config, look_ahead=look_ahead, fps=fps, render=False), frames, times_s, log, 0.5)
        fields = np.array([frame.field.source_px for frame in live])
        path = pipeline.solve(motion, config, gyro=rotation, solver="online", look_ahead=look_ahead)
        ratios.append(remaining_acceleration_of_fields(withheld, fields, size) / remaining_acceleration(withheld, path))

    errors_s = []
    firsts = np.random.default_rng(0).integers(len(frames) - TRIAL_FRAMES, size=TRIALS)
    for first, start_s in zip(firsts, np.linspace(-1, 1, TRIALS), strict=True):
        stabilizer, part = (
            LiveStabilizer(config, look_ahead=0, fps=fps, render=False),
            slice(first, first + TRIAL_FRAMES),
        )
        replay(stabilizer, frames[part], times_s[part], log, start_s)
        first_sample_s = log.time_s[np.searchsorted(log.time_s, captured_s[first] - start_s)]
        last_frame_s = first_sample_s + (stabilizer.gyro_start_s or np.inf) + np.ptp(times_s[part, 0])
        errors_s.append(min(abs(last_frame_s - captured_s[part][-1]), 1.0))
    return {"ratios": ratios, "errors_s": errors_s}


def live_table(results: Results) -> str:
    """Write a row for each recording."""
    columns = {"recording": TEXT} | {f"acceleration at a look-ahead of {frames}": 2 for frames in LOOK_AHEADS}
    rows = []
    for name, one in results.items():
        errors_s = np.array(one["errors_s"])
        right = f"{np.sum(errors_s <= TOLERANCE_S)} of {TRIALS}"
        rows.append([name, *one["ratios"], right, 1000 * np.median(errors_s), 1000 * errors_s.max()])
    return table(columns | {"starts within 5 ms": TEXT, "median error (ms)": 1, "largest error (ms)": 1}, rows)


STUDY = Study([SAMPLE, *OTHER], measure, {"gyro-live": live_table})

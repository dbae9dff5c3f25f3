"""Measure how a camera profile helps to synchronise two seconds of a real phone, and whether it lets wrong logs in.

The profile of each recording comes from the other one. A wrong log is another part of the same walk.
"""

from dataclasses import replace
from functools import cache
from pathlib import Path

import numpy as np

from stabilize import pipeline
from stabilize.fusion.sync.match import motion_tracks
from stabilize.gyro.estimate import Match, StatedValues, Tracks, match_logs
from stabilize.gyro.estimate.problem import log_during
from stabilize.gyro.lens import save_camera_profile
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import Candidate, read_log
from stabilize.notes.note import notes_of_kind

from ..study import TEXT, Results, Study, table
from .ois_clips import PHONE, PHONE_LOG

OTHER = {"walk301": "walk801t", "walk801t": "walk301"}
EXCERPTS, EXCERPT_FRAMES, TOLERANCE_MS = 10, 60, 5
WRONG_LOGS, WRONG_LOG_S, WRONG_FRAMES = 100, 7.0, (60, 90, 150)


@cache
def phone_tracks(name: str) -> Tracks:
    """Return the feature matches of a whole recording."""
    return motion_tracks(pipeline.analyse(PHONE / f"{name}.mp4"))


def accepted_match(
    tracks: Tracks, log: GyroLog, profile: Path | None = None, start_s: float | None = None
) -> Match | None:
    """Synchronise a log; None if it is refused."""
    match, _ = match_logs([Candidate(log)], lambda: tracks, lens=profile, stated=StatedValues(start_s))
    return match if match and match.sync.accepted else None


def write_profile(tracks: Tracks, log: GyroLog, file: Path) -> Path:
    """Calibrate a camera."""
    match = accepted_match(tracks, log)
    assert match is not None and match.profile is not None
    save_camera_profile(match.profile, file, overwrite=True)
    return file


def excerpt(tracks: Tracks, first: int, count: int) -> Tracks:
    """Return `count` frames as a video of their own."""
    assert tracks.image_motion_px is not None and tracks.image_error_px is not None
    pairs = slice(first, first + count - 1)
    inside = slice(*np.searchsorted(tracks.pair, (pairs.start, pairs.stop)))
    return replace(
        tracks,
        time_s=tracks.time_s[first : first + count] - tracks.time_s[first],
        pair=tracks.pair[inside] - first,
        prev_px=tracks.prev_px[inside],
        next_px=tracks.next_px[inside],
        image_motion_px=tracks.image_motion_px[pairs],
        image_error_px=tracks.image_error_px[pairs],
    )


def measure(name: str, folder: Path) -> dict[str, object]:
    """Return the timing error of each excerpt without and with the profile, and counts of wrong outcomes."""
    tracks, log = phone_tracks(name), read_log(PHONE_LOG)
    profile, whole = write_profile(phone_tracks(OTHER[name]), log, folder / "phone.toml"), accepted_match(tracks, log)
    assert whole is not None
    true_s = whole.sync.log_time(whole.capture_s)
    errors_ms: dict[str, list[float]] = {"without": [], "with": []}
    warned = 0
    for first in np.linspace(0, len(true_s) - EXCERPT_FRAMES, EXCERPTS, dtype=int):
        for kind, lens in (("without", None), ("with", profile)):
            match = accepted_match(excerpt(tracks, first, EXCERPT_FRAMES), log, lens)
            found_s = match.sync.log_time(match.capture_s) if match else np.nan
            errors_ms[kind].append(1000 * float(np.mean(found_s - true_s[first : first + EXCERPT_FRAMES])))
            warned += match is not None and bool(notes_of_kind(match.notes, "gyro_contradicted"))
    return {**errors_ms, "warned": warned, "wrong": _wrong_logs_accepted(tracks, log, profile, true_s)}


def _wrong_logs_accepted(tracks: Tracks, log: GyroLog, profile: Path, true_s: np.ndarray) -> int:
    """Every second wrong log also comes with a stated start."""
    rng, accepted = np.random.default_rng(1), 0
    for trial in range(WRONG_LOGS):
        count = rng.choice(WRONG_FRAMES)
        first = rng.integers(len(true_s) - count)
        starts_s = rng.uniform(log.time_s[0], log.time_s[-1] - WRONG_LOG_S, 100)
        start_s = next(one for one in starts_s if not true_s[first] - WRONG_LOG_S < one < true_s[first + count])
        wrong, stated_s = log_during(log, start_s, start_s + WRONG_LOG_S), 1.0 if trial % 2 else None
        accepted += accepted_match(excerpt(tracks, int(first), int(count)), wrong, profile, stated_s) is not None
    return accepted


def excerpt_table(results: Results) -> str:
    """Count the excerpts whose mean timing error is within the tolerance."""
    columns = {"recording": TEXT, "right without a profile": TEXT, "with it": TEXT, "false warnings": 0}
    rows = []
    for name, one in results.items():
        right = (f"{np.sum(np.abs(one[kind]) <= TOLERANCE_MS)} of {EXCERPTS}" for kind in ("without", "with"))
        rows.append([name, *right, one["warned"], f"{one['wrong']} of {WRONG_LOGS}"])
    return table(columns | {"wrong logs accepted": TEXT}, rows)


STUDY = Study(list(OTHER), measure, {"gyro-excerpts": excerpt_table})

"""Measure how `--flow none` copes with wrong values on a real phone, and whether right ones draw a warning.

The profile of each recording comes from the other one, and the right start from a synchronisation of all its frames.
"""

from pathlib import Path
from typing import Any

import numpy as np

from stabilize.gyro.errors import SyncError
from stabilize.gyro.readers import read_log
from stabilize.notes.note import as_notes
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.route import solve_run
from stabilize.reporting.solution import Solution
from stabilize.settings.options.calls import with_options

from .. import judge
from ..quality.corpus.clips import choose_withheld, track_frames
from ..study import TEXT, Results, Study, table
from .excerpts import OTHER, accepted_match, phone_tracks, write_profile
from .log_alone import remaining_acceleration, run_ffmpeg
from .ois_clips import PHONE, PHONE_LOG

START_ERRORS_S = (-0.1, -0.04, -0.02, -0.01, 0.01, 0.02, 0.04, 0.1)
EXCERPTS, EXCERPT_FRAMES = 20, (60, 90, 150, 210)


def solve(video: Path, *, check: bool = True, **options: Any) -> Solution | None:
    """Solve a video from the phone's log alone; None if the log is refused."""
    config = with_options(None, flow="none", set=f"gyro.check={str(check).lower()}", **options)
    try:
        return solve_run(Run(plan_run(video, config, RunRequest(gyro=PHONE_LOG)))).solution
    except SyncError:
        return None


def measure(name: str, folder: Path) -> dict[str, object]:
    """Return the remaining acceleration of each case, without and with the check, and the excerpts' counts."""
    video, log = PHONE / f"{name}.mp4", read_log(PHONE_LOG)
    profile = write_profile(phone_tracks(OTHER[name]), log, folder / "phone.toml")
    whole = accepted_match(phone_tracks(name), log)
    assert whole is not None
    starts_s = (whole.sync.log_time(whole.capture_s) - log.time_s[0]).tolist()
    frames = list(judge.frames(video))
    withheld = choose_withheld(frames, track_frames(frames, judge.frame_rate(video)))

    def remaining(*, check: bool, **wrong: Any) -> float:
        solution = solve(video, check=check, **{"lens": profile, "gyro_start": starts_s[0]} | wrong)
        return np.nan if solution is None else remaining_acceleration(withheld, solution.path)

    cases: dict[str, list[dict[str, object]]] = {
        "right values": [{}],
        "start 10 to 100 ms off": [{"gyro_start": starts_s[0] + error_s} for error_s in START_ERRORS_S],
        "wrong axes": [{"gyro_axes": axes} for axes in ("XYZ", "yxZ")],
        "wrong unit": [{"gyro_units": unit} for unit in ("deg/s", "10")],
    }
    results = {
        case: {key: [remaining(check=key == "checked", **wrong) for wrong in values] for key in ("plain", "checked")}
        for case, values in cases.items()
    }
    return {"cases": results, **_excerpt_counts(video, starts_s, profile, folder)}


def _excerpt_counts(video: Path, starts_s: list[float], profile: Path, folder: Path) -> dict[str, int]:
    """Count the excerpts with right values that draw a warning or are refused, and those that stay unchecked."""
    rng, warned, unchecked = np.random.default_rng(1), 0, 0
    for count in np.resize(EXCERPT_FRAMES, EXCERPTS):
        first = int(rng.integers(len(starts_s) - count))
        trim = f"trim=start_frame={first}:end_frame={first + count},setpts=PTS-STARTPTS"
        run_ffmpeg("-i", video, "-vf", trim, "-fps_mode", "passthrough", "-crf", 18, folder / "excerpt.mp4")
        solution = solve(folder / "excerpt.mp4", lens=profile, gyro_start=starts_s[first])
        kinds = ["gyro_contradicted"] if solution is None else [note.kind for note in as_notes(solution.evidence.notes)]
        warned += "gyro_contradicted" in kinds
        unchecked += "gyro_unchecked" in kinds
    return {"warned": warned, "unchecked": unchecked}


def check_table(results: Results) -> str:
    """Write the worst result of each kind of value, and a sentence on the excerpts."""
    rows = []
    for name, one in results.items():
        for case, values in one["cases"].items():
            rows.append([name, case, *(np.nanmax(np.array(values[key], float)) for key in ("plain", "checked"))])
    warned, unchecked = (sum(one[key] for one in results.values()) for key in ("warned", "unchecked"))
    return (
        table({"recording": TEXT, "given": TEXT, "unchecked": 2, "checked": 2}, rows)
        + f"\n\nOf {EXCERPTS * len(results)} excerpts of 2 to 7 s with right values, {warned} draw a warning or are "
        f"refused, and {unchecked} cannot be checked."
    )


STUDY = Study(list(OTHER), measure, {"gyro-check": check_table})

"""Take the camera's rotation from a gyro log alone, for `--flow none`.

There is no visual motion to synchronise the log with, or to fall back to. Its timing, axes and lens must therefore be
known, and a log that cannot be used is an error instead of a note. A few seconds of the video check those values.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Motion, Timeline
from stabilize.fusion.gyro.parameters import DEFAULT_LOG_PARAMETERS, LogParameters
from stabilize.fusion.sync.match import (
    Comparison,
    estimate_unlogged_ois,
    motion_tracks,
    stated_values,
    synced_gyro,
)
from stabilize.fusion.sync.rotation import camera_rotation
from stabilize.fusion.sync.synchronised import summarize_sync
from stabilize.fusion.uncertainty import DEFAULT_UNCERTAINTY, UncertaintyParameters
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.smoothing import true_runs
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate import Tracks
from stabilize.gyro.estimate.known.check import check_recording
from stabilize.gyro.estimate.known.fit import assume_recording
from stabilize.gyro.estimate.known.sources import describe_recording
from stabilize.gyro.readers import Candidate
from stabilize.gyro.readers.ois_table import OIS_OFF
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note, as_notes, describe_ranges, kind_of
from stabilize.settings import GyroConfig

type AnalyseFrames = Callable[[slice], Motion | None]
"""Estimates the motion of a range of a run's frames; None if they cannot be read."""

# A log with a longer gap, or with gaps in a larger fraction of the frames, does not cover the video.
GAP_MAX_S, GAP_FRACTION_MAX = 0.5, 0.25
SILENT_GAP_FRAMES = 2  # cameras start and stop their own logs up to so many frames inside the video


def assume_first_log(
    motion: Motion,
    candidates: Iterable[Candidate],
    config: GyroConfig,
    *,
    parameters: LogParameters = DEFAULT_LOG_PARAMETERS,
    uncertainty: UncertaintyParameters = DEFAULT_UNCERTAINTY,
    skipped_s: float = 0.0,
    analyse: AnalyseFrames | None = None,
) -> Comparison:
    """Accept the first candidate for which all values are known. It takes the place of `compare_logs`.

    With `analyse`, the log must also fit excerpts of the video.

    Raises SyncError with the reason why the preferred log cannot be used, if none can.
    """

    def track(excerpt: slice) -> Tracks | None:
        measured = None if analyse is None else analyse(excerpt)
        return None if measured is None else motion_tracks(measured, parameters=parameters, uncertainty=uncertainty)

    frames = replace(motion_tracks(motion, skipped_s=skipped_s), image_motion_px=None)
    problems: list[str] = []
    errors: list[SyncError] = []
    for candidate in candidates:
        if candidate.log is None:
            problems.append(candidate.problem)
            continue
        recording = describe_recording(frames, candidate.log, config.focal_px, config.lens, stated_values(config))
        try:
            match = assume_recording(recording) if analyse is None else check_recording(recording, track)
        except SyncError as error:
            errors.append(error)
            problems.append(Message(f"the gyroscope log {candidate.log.source} was not used: ", error))
            continue
        notes = [one if isinstance(one, Note) else gyro_notes.log_passed_over(one) for one in problems]
        notes += map(_classify_message, match.notes)
        notes += [gyro_notes.unit_guessed()] if match.log.possible_units else []
        shift = None if config.ois == OIS_OFF else estimate_unlogged_ois(match, parameters.matching)
        return Comparison(tuple(notes), match, shift, skipped_s)
    raise errors[0] if errors else SyncError(Message(Option("--flow", "none"), " has no usable log: ", *problems[:1]))


def _classify_message(message: str) -> Note:
    is_typed = kind_of(message) in ("gyro_contradicted", "gyro_unchecked")
    return as_notes([message])[0] if is_typed else gyro_notes.sync_adjusted(message)


def unchecked_rotation(
    motion: Motion, comparison: Comparison, nudge_ms: float, *, parameters: LogParameters = DEFAULT_LOG_PARAMETERS
) -> tuple[CameraRotation, tuple[Note, ...]]:
    """Return the rotation of the log from `assume_first_log`, and notes. Raises SyncError if the log is too short."""
    synced = synced_gyro(comparison, nudge_ms, parameters=parameters)
    assert synced is not None
    rotation = camera_rotation(motion, synced, parameters=parameters)
    notes = _check_coverage(rotation.known, motion.timeline, comparison.skipped_s)
    return replace(rotation, sync=summarize_sync(comparison, nudge_ms)), (*comparison.notes, *notes)


def _check_coverage(is_known: NDArray[np.bool_], timeline: Timeline, skipped_s: float) -> tuple[Note, ...]:
    """Return a warning about short runs of frames (n,) without samples, and raise SyncError for longer ones."""
    gaps = true_runs(~is_known)
    longest = max((gap.stop - gap.start for gap in gaps), default=0)
    if longest * timeline.interval_s > GAP_MAX_S or np.mean(~is_known) > GAP_FRACTION_MAX:
        ranges_s = [(start_s + skipped_s, end_s + skipped_s) for start_s, end_s in timeline.ranges_s(gaps)]
        raise SyncError(
            Message(
                f"the gyroscope log does not cover the video {describe_ranges(ranges_s)}: check ",
                Option("--gyro-start"),
                ", trim the video with ",
                Option("--start"),
                " and ",
                Option("--end"),
                ", or remove ",
                Option("--flow", "none"),
            )
        )
    return (gyro_notes.frames_without_log(timeline.ranges_s(gaps)),) if longest > SILENT_GAP_FRAMES else ()

"""Selection of the log that agrees with the video."""

import logging
from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path

from stabilize.gyro.errors import SyncError
from stabilize.gyro.readers import Candidate
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import kind_of, remark

from .compare import Match, is_contradicted
from .known.fit import match_recording
from .known.missing import obstacle
from .known.sources import Recording, StatedValues, describe_recording
from .ois.shift import SyncWithOis
from .residuals import MotionModel
from .result import SyncResult
from .tracks import Tracks

logger = logging.getLogger("stabilize.gyro.estimate")


def match_logs(
    candidates: Iterable[Candidate],
    track_features: Callable[[], Tracks],
    focal_px: float | None = None,
    lens: Path | str | None = None,
    *,
    stated: StatedValues | None = None,
) -> tuple[Match | None, tuple[str, ...]]:
    """Synchronise candidate logs with a video until one matches.

    Args:
        candidates: The logs to try, in order, as from `stabilize.gyro.readers.find_logs`.
        track_features: Returns the video's feature matches. It is called at most once, and only if there is a log.
        focal_px: Focal length in pixels, if it is known.
        lens: Path of a camera or lens profile, or of a folder of lens profiles. None: the folder in `STABILIZE_LENSES`.
        stated: The start, axes, readout time and exposure time, where they are known.

    Returns:
        match: The first log that matches, else the first that could be compared, else None. Check
            `match.sync.accepted`.
        notes: Messages for the user, including why other logs were not used.

    Raises:
        UsageError: The focal length is out of range.
        InputError: The lens profile cannot be read.
        LensError: The lens profile is unusable.
        SyncError: `track_features` found no features.
    """
    tracks: Tracks | None = None
    refused: Match | None = None
    notes: list[str] = []
    for candidate in candidates:
        if candidate.log is None:
            logger.info("%s", candidate.problem)
            notes.append(candidate.problem)
            continue
        tracks = track_features() if tracks is None else tracks
        recording = describe_recording(tracks, candidate.log, focal_px, lens, stated)
        try:
            match = match_recording(recording)
        except SyncError as error:
            logger.info("could not compare %s with the video: %s", candidate.log.source, error)
            notes.append(Message("the gyroscope log was not used: ", error, _remedy(recording, None)))
            continue
        if match.sync.refusal is not None:
            refusal = Message(match.sync.refusal, _remedy(recording, match))
            match = replace(match, sync=replace(match.sync, refusal=refusal))
        if logger.isEnabledFor(logging.INFO):
            _log_decision(match)
        notes += [_attribute_note(note, match) for note in match.notes]
        if match.sync.accepted:
            return match, (*notes, *([_refusal_note(refused)] if refused else []))
        if refused:
            notes.append(_refusal_note(match))
        refused = refused or match
    return refused, tuple(notes)


def _attribute_note(note: str, match: Match) -> str:
    """Return a note of a match with the name of its file, and with a kind that tells whether the log is used."""
    if kind_of(note) == "gyro_contradicted":
        return note
    is_named = kind_of(note) == "ois_calibration"  # by the file of the samples, which need not be the gyro log
    named = Message(note) if is_named else Message(Path(match.log.source).name, ": ", note)
    return remark("gyro_adjusted", named) if match.sync.accepted else named


def _remedy(recording: Recording, refused: Match | None) -> str:
    """Return the end of a refusal, which says how known values can replace a video that shows too little."""
    if recording.log.camera_stabilization or (refused is not None and is_contradicted(refused)):
        return ""
    return Message("; ", obstacle(recording) or Message("to use the log alone, run with ", Option("--flow", "none")))


def _refusal_note(match: Match) -> str:
    return Message(f"the gyroscope log {match.log.source} was not used: ", match.sync.refusal_text)


def _log_decision(match: Match) -> None:
    """Tell the logger whether a gyro log was accepted, and on which evidence."""
    source, sync = match.log.source, match.sync
    if not sync.accepted:
        logger.info("refused %s: %s", source, sync.refusal_text)
        return
    evidence = sync.evidence
    if evidence.correlation:
        logger.info(
            "accepted %s: correlation score %.2f (best rival: %.2f); it explains %.0f %% of the rotation and "
            "%.0f %% of the shake; residual noise %.2f px over %d pairs with the %s model",
            source,
            evidence.correlation,
            evidence.rival,
            100 * evidence.explained,
            100 * evidence.explained_shake,
            evidence.noise_px,
            evidence.pairs,
            MotionModel(sync.kind).name.lower(),
        )
    else:
        logger.info("accepted %s on its known timing and axes", source)
    _log_calibration(sync)
    for note in (*match.notes, *sync.notes):
        logger.info("%s", note)


def _log_calibration(sync: SyncResult) -> None:
    """Tell the logger the estimated clock, axes, lens and shutter, with their standard errors."""

    def with_error(name: str, unit: str, factor: float) -> str:
        value = f"{getattr(sync, name) * factor:.2f}"
        if not sync.std.get(name):
            return f"{value} {unit} (fixed)"
        return f"{value} +- {sync.std[name] * factor:.2f} {unit}"

    logger.info(
        "offset %s, drift %s, axes %s, focal length %s, readout of %s %s",
        with_error("offset_s", "ms", 1e3),
        with_error("drift", "ppm", 1e6),
        sync.axes,
        with_error("focal_px", "px", 1),
        sync.readout_axis,
        with_error("readout_s", "ms", 1e3),
    )
    if isinstance(sync, SyncWithOis):
        logger.info("the angular rates lag the frame times and the OIS samples by %.2f ms", sync.gyro_delay_s * 1e3)

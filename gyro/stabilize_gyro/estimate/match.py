"""Selection of the log that agrees with the video."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path

from stabilize_gyro.errors import SyncError
from stabilize_gyro.lens.library import choose_lens, video_mode
from stabilize_gyro.readers import Candidate

from .compare import Match, compare
from .priors import priors_with_lens
from .tracks import Tracks


def match_logs(
    candidates: Iterable[Candidate],
    track_features: Callable[[], Tracks],
    focal_px: float | None = None,
    lens: Path | str | None = None,
) -> tuple[Match | None, tuple[str, ...]]:
    """Synchronise candidate logs with a video until one matches.

    Args:
        candidates: The logs to try, in order, as from `stabilize_gyro.readers.find_logs`.
        track_features: Returns the video's feature matches. It is called at most once, and only if there is a log.
        focal_px: Focal length in pixels, if it is known.
        lens: Path of a lens profile or of a folder of profiles. None: the folder in `STABILIZE_LENSES`, if it is set.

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
            notes.append(candidate.problem)
            continue
        tracks = track_features() if tracks is None else tracks
        size = tracks.width, tracks.height
        choice = choose_lens(lens, video_mode(size, 1 / tracks.interval_s, candidate.log))
        settings = priors_with_lens(candidate.log, size, focal_px, choice.lens)
        try:
            match = compare(tracks, candidate.log, settings)
        except SyncError as error:
            notes.append(f"the gyroscope log was not used: {error}")
            continue
        if choice.note and match.sync.accepted:
            match = replace(match, notes=(*match.notes, choice.note))
        notes += [f"{Path(match.log.source).name}: {note}" for note in match.notes]
        if match.sync.accepted:
            return match, (*notes, *([_refusal_note(refused)] if refused else []))
        if refused:
            notes.append(_refusal_note(match))
        refused = refused or match
    return refused, tuple(notes)


def _refusal_note(match: Match) -> str:
    return f"the gyroscope log {match.log.source} was not used: {match.sync.refusal_text}"

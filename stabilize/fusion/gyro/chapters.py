"""Find the gyroscope logs of the chapters of a joined video, and offer them as one log."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from stabilize.notes import gyro as gyro_notes
from stabilize.video.chapters.manifest import read_manifest
from stabilize_gyro.errors import LogError
from stabilize_gyro.log import GyroLog
from stabilize_gyro.readers import Candidate, ReadOptions, embedded_log, find_logs

CLOCK_ERROR_S_MAX = 0.1  # of GPMF in one chapter; a larger difference shows that the chapters are not contiguous
COVERED_FRACTION_MIN = 0.95  # of the video, from which one chapter's log is taken to be that of the whole recording


def chapter_logs(video: Path, options: ReadOptions) -> Iterator[Candidate]:
    """Yield the concatenated logs beside the chapters, then those inside them, and notes on what is missing."""
    chapters = read_manifest(video).chapters
    found = [list(find_logs(chapter.file, options)) for chapter in chapters]
    yield from (one for candidates in found for one in candidates if one.log is None)
    for embedded in (False, True):
        logs = [next((c.log for c in one if c.log and c.log.embedded == embedded), None) for one in found]
        present = [(log, chapter.start_s) for log, chapter in zip(logs, chapters, strict=True) if log is not None]
        if not present:
            continue
        from stabilize_gyro.concatenate import concatenate_logs

        try:
            joined = concatenate_logs([log for log, _ in present], [start_s for _, start_s in present])
        except LogError as error:
            yield Candidate(None, gyro_notes.chapter_logs_not_used(str(error)))
            continue
        if options.preview:  # the checks below need the complete logs
            yield Candidate(joined)
            continue
        missing = [Path(chapter.file).name for log, chapter in zip(logs, chapters, strict=True) if log is None]
        logged_s = sum(float(log.time_s[-1] - log.time_s[0]) for log, _ in present)
        if missing and logged_s < COVERED_FRACTION_MIN * chapters[-1].end_s:
            yield Candidate(None, gyro_notes.chapters_without_log(missing))
        yield Candidate(_with_track_clock(joined, video, sum(len(log.time_s) for log, _ in present)))


def _with_track_clock(log: GyroLog, video: Path, samples: int) -> GyroLog:
    """Return a GPMF log with the samples of the joined video's own track, if that holds the same ones.

    GPMF timestamps come from a fit to many payloads, which a short chapter alone determines badly. The rest of the
    log stays that of the first chapter, because only its header states the lens and the in-camera stabilisation.
    """
    track = embedded_log(video) if log.embedded and log.format == "gpmf" else None
    if track is None or len(track.time_s) != samples:
        return log
    if max(abs(track.time_s[end] - log.time_s[end]) for end in (0, -1)) > CLOCK_ERROR_S_MAX:
        return log
    return replace(
        log, time_s=track.time_s, gyro_rad_s=track.gyro_rad_s, accel_m_s2=track.accel_m_s2, gaps_s=track.gaps_s
    )

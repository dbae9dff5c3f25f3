"""Find the gyro logs of a recording that the camera split into several files (chapters), and concatenate them.

The chapters have already been joined into one temporary video, whose manifest lists the original files.
"""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from stabilize.gyro.errors import LogError
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import Candidate, ReadOptions, embedded_log, find_logs
from stabilize.notes import gyro as gyro_notes
from stabilize.notes.messages import Message
from stabilize.video.chapters.manifest import read_manifest

# Largest timing error of one chapter's GPMF, GoPro's metadata track. A larger one means a pause between the chapters.
CLOCK_ERROR_S_MAX = 0.1
# If the logs cover this fraction of the video, chapters without a log are not reported: one log spans the recording.
COVERED_FRACTION_MIN = 0.95


def chapter_logs(video: Path, options: ReadOptions) -> Iterator[Candidate]:
    """Yield the concatenation of the chapters' sidecar logs, then that of their embedded logs.

    Unreadable and missing logs are reported as candidates that have a message instead of a log.
    """
    chapters = read_manifest(video).chapters
    by_chapter = [list(find_logs(chapter.file, options)) for chapter in chapters]
    yield from (candidate for candidates in by_chapter for candidate in candidates if candidate.log is None)
    for embedded in (False, True):
        logs = [_first_log(candidates, embedded=embedded) for candidates in by_chapter]
        present = [(log, chapter.start_s) for log, chapter in zip(logs, chapters, strict=True) if log is not None]
        if not present:
            continue
        from stabilize.gyro.concatenate import concatenate_logs

        try:
            joined = concatenate_logs([log for log, _ in present], [start_s for _, start_s in present])
        except LogError as error:
            yield Candidate(None, gyro_notes.chapter_logs_not_used(Message(error)))
            continue
        if options.preview:  # the checks below need the complete logs
            yield Candidate(joined)
            continue
        missing = [Path(chapter.file).name for log, chapter in zip(logs, chapters, strict=True) if log is None]
        logged_s = sum(float(log.time_s[-1] - log.time_s[0]) for log, _ in present)
        if missing and logged_s < COVERED_FRACTION_MIN * chapters[-1].end_s:
            yield Candidate(None, gyro_notes.chapters_without_log(missing))
        sample_count = sum(len(log.time_s) for log, _ in present)
        yield Candidate(_retime_from_joined_track(joined, video, sample_count))


def _first_log(candidates: list[Candidate], *, embedded: bool) -> GyroLog | None:
    """Return a chapter's first readable log of one kind, embedded or sidecar, or None."""
    logs = (candidate.log for candidate in candidates if candidate.log is not None)
    return next((log for log in logs if log.embedded == embedded), None)


def _retime_from_joined_track(log: GyroLog, video: Path, sample_count: int) -> GyroLog:
    """Replace a GPMF log's samples by those of the joined video's track, if their number and time range agree.

    GPMF stores samples in packets, and their timestamps are fitted to the times of all packets. That fit is poor for a
    short chapter alone, and better for the joined track.

    The other fields stay those of the first chapter: only its header states the lens and the in-camera stabilisation.
    """
    track_log = embedded_log(video) if log.embedded and log.format == "gpmf" else None
    if track_log is None or len(track_log.time_s) != sample_count:
        return log
    if max(abs(track_log.time_s[end] - log.time_s[end]) for end in (0, -1)) > CLOCK_ERROR_S_MAX:
        return log
    return replace(
        log,
        time_s=track_log.time_s,
        gyro_rad_s=track_log.gyro_rad_s,
        accel_m_s2=track_log.accel_m_s2,
        gaps_s=track_log.gaps_s,
    )

"""Find the gyroscope logs of the chapters of a joined video, and offer them as one log."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path

from gyro.errors import LogError
from gyro.readers import Candidate, ReadOptions, find_logs
from stabilize.video.chapters.manifest import JoinedChapter

COVERED_FRACTION_MIN = 0.95  # of the video, from which one chapter's log is taken to be that of the whole recording


def chapter_logs(chapters: Sequence[JoinedChapter], options: ReadOptions) -> Iterator[Candidate]:
    """Yield the concatenated logs beside the chapters, then those inside them, and notes on what is missing."""
    found = [list(find_logs(chapter.file, options)) for chapter in chapters]
    yield from (one for candidates in found for one in candidates if one.log is None)
    for embedded in (False, True):
        logs = [next((c.log for c in one if c.log and c.log.embedded == embedded), None) for one in found]
        present = [(log, chapter.start_s) for log, chapter in zip(logs, chapters, strict=True) if log is not None]
        if not present:
            continue
        from gyro.concatenate import concatenate_logs

        try:
            joined = concatenate_logs([log for log, _ in present], [start_s for _, start_s in present])
        except LogError as error:
            yield Candidate(None, f"the gyroscope logs of the chapters were not used: {error}")
            continue
        missing = [Path(chapter.file).name for log, chapter in zip(logs, chapters, strict=True) if log is None]
        logged_s = sum(float(log.time_s[-1] - log.time_s[0]) for log, _ in present)
        if missing and logged_s < COVERED_FRACTION_MIN * chapters[-1].end_s:
            yield Candidate(None, f"no gyroscope log was found for {', '.join(missing)}; visual motion is used there")
        yield Candidate(joined)

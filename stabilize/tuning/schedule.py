"""Which analysis of a clip runs. Only one does at a time, although each browser tab may have other settings.

A tab needs the analysis of the whole clip. With in and out points, it then needs that of the part between them too,
because that is what `stabilize run` analyses.
"""

import threading
import time
from collections.abc import Hashable
from dataclasses import dataclass, replace
from pathlib import Path

from stabilize.pipeline.analysis import motion_look_ahead
from stabilize.settings.config import Config
from stabilize.tuning.analysis import Analysis
from stabilize.video.probe import MediaInfo

KEPT_MAX = 4  # analyses: those of two tabs with in and out points
CLOSED_S = 5.0  # A tab that has not asked for so long counts as closed. In the background, it asks once a second.


@dataclass(frozen=True, slots=True)
class Need:
    """An analysis that a tab needs."""

    info: MediaInfo
    config: Config

    @property
    def key(self) -> Hashable:
        """What the analysis depends on."""
        config = self.config
        return config.motion, replace(config.gyro, nudge_ms=0.0), motion_look_ahead(config), config.part


@dataclass(frozen=True, slots=True)
class Status:
    """The analyses that a tab needs, as far as they have started."""

    whole: Analysis | None
    part: Analysis | None
    is_trimmed: bool
    is_waiting: bool
    """Whether the next one cannot start because that of another tab is running."""

    @property
    def current(self) -> Analysis | None:
        """The one that started last."""
        return self.part or self.whole

    @property
    def is_final(self) -> bool:
        """Whether all of them have their whole result."""
        last = self.part if self.is_trimmed else self.whole
        return last is not None and last.known is not None and last.known.is_whole

    @property
    def version(self) -> str:
        """A text that changes whenever solving again would give another path."""
        known = self.whole.known if self.whole else None
        frames = 0 if known is None else len(known.motion.timeline)
        return f"{self.whole and self.whole.number} {frames} {bool(known and known.is_whole)} {self.is_final}"


class Schedule:
    """Starts and keeps the analyses of one clip. Several threads may call it."""

    def __init__(self, first: Need, gyro: Path | None) -> None:
        self._gyro, self._lock = gyro, threading.Lock()
        self.latest = Analysis(first.info, first.config, gyro)
        """The analysis of the whole clip that was asked for last."""
        self._kept = {first.key: self.latest}  # the one that was asked for last is at the end
        self._first = first
        self._needs: dict[str, tuple[Need, ...]] = {}
        self._asked_s: dict[str, float] = {}

    def request(self, tab: str, whole: Need, part: Need | None) -> Status:
        """Record what a tab needs from now on. The part starts in `poll`, and thus not at each step of a drag."""
        with self._lock:
            self._needs[tab] = (whole,) if part is None else (whole, part)
            return self._advance(tab, may_start_part=False)

    def poll(self, tab: str) -> Status:
        """Start the next analysis that a tab needs, if it is that tab's turn."""
        with self._lock:
            self._needs.setdefault(tab, (self._first,))
            return self._advance(tab, may_start_part=True)

    def find(self, need: Need) -> Analysis | None:
        """Return an analysis that is running or has ended, and start none."""
        with self._lock:
            return self._kept.get(need.key)

    def of_tab(self, tab: str) -> Analysis:
        """Return the tab's analysis of the whole clip, or the latest one while it has none."""
        with self._lock:
            return self._kept.get(self._needs[tab][0].key, self.latest) if tab in self._needs else self.latest

    def close(self) -> None:
        """Stop the running analysis."""
        with self._lock:
            for analysis in self._kept.values():
                analysis.stop()

    def _advance(self, tab: str, *, may_start_part: bool) -> Status:
        self._asked_s[tab] = time.monotonic()
        needs, is_waiting = self._needs[tab], False
        found: list[Analysis] = []
        for need in needs:
            if need.key not in self._kept:
                is_due = not found or (may_start_part and found[0].ended.is_set() and not found[0].error)
                is_waiting = is_due and self._is_taken(tab)
                if is_waiting or not is_due:
                    break
                self._start(need)
            self._kept[need.key] = self._kept.pop(need.key)
            found.append(self._kept[need.key])
        whole, part, *_ = *found, None, None
        self.latest = whole or self.latest
        return Status(whole, part, len(needs) > 1, is_waiting)

    def _is_taken(self, tab: str) -> bool:
        """Return whether another open tab needs the running analysis."""
        running = {key for key, analysis in self._kept.items() if not analysis.ended.is_set()}
        others = (other for other, at_s in self._asked_s.items() if other != tab and time.monotonic() - at_s < CLOSED_S)
        return any(need.key in running for other in others for need in self._needs[other])

    def _start(self, need: Need) -> None:
        for key, analysis in list(self._kept.items()):
            if not analysis.ended.is_set() or analysis.error:  # a failed one gets another try when it is needed again
                self._kept.pop(key).stop()
        for key in list(self._kept)[: 1 - KEPT_MAX]:
            del self._kept[key]
        self._kept[need.key] = Analysis(need.info, need.config, self._gyro)

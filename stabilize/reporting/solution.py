"""A solved path with its evidence and timings, from which the report of a run is made."""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, fields, replace

import numpy as np

from stabilize.core import Float, Float32
from stabilize.files.reading import PathLike
from stabilize.notes.note import as_notes, merge_notes
from stabilize.path.measure import SolvedPath
from stabilize.reporting.evidence import Evidence
from stabilize.reporting.report import Report
from stabilize.reporting.summary import verdict
from stabilize.settings import RenderConfig
from stabilize.video.chapters.manifest import read_manifest
from stabilize.video.probe import MediaInfo


@dataclass(frozen=True, slots=True)
class Solution:
    """A solved path with the measurements and timings that its report needs."""

    path: SolvedPath
    """The path to render."""
    evidence: Evidence
    """Shake, crop and warnings of the path."""
    seconds: dict[str, float]
    """Duration of each stage, in seconds."""
    gyro_weight: Float | None = field(default=None, compare=False)
    """(n,) weight of the gyro log in each frame of the motion, after any repair; None without a log or if loaded."""

    def after(self, seconds: dict[str, float], notes: tuple[str, ...]) -> Solution:
        """Prepend the durations and notes of earlier stages."""
        evidence = replace(self.evidence, notes=(*notes, *self.evidence.notes))
        return replace(self, seconds=seconds | self.seconds, evidence=evidence)

    def without_notes(self, *kinds: str) -> Solution:
        """Leave out the notes that do not apply to the way in which the path is used."""
        notes = tuple(note for note in as_notes(self.evidence.notes) if note.kind not in kinds)
        return replace(self, evidence=replace(self.evidence, notes=notes))

    def as_rendered(self, config: RenderConfig) -> Solution:
        """Leave out the faults that these render settings correct: their notes, and the stutter in the shake."""
        evidence = self.evidence
        if config.has_new_pictures and (shake := evidence.interpolated):
            evidence = replace(evidence, **{fact.name: getattr(shake, fact.name) for fact in fields(shake)})
        is_corrected = {
            "overlay": config.pin_overlays,
            "sharpness_flickers": config.deblur,
            "duplicates_stutter": config.has_new_pictures,
            "skips_stutter": config.has_new_pictures,
        }
        kinds = (kind for kind, corrected in is_corrected.items() if corrected)
        return replace(self, evidence=evidence).without_notes(*kinds)

    def report(
        self,
        info: MediaInfo,
        target: PathLike,
        seconds: dict[str, float],
        notes: tuple[str, ...],
        mask: PathLike | None = None,
        *,
        frames: int | None = None,
        invented: Float32 | None = None,
        uncropped: bool = False,
        deblur: bool = False,
    ) -> Report:
        """Return the report, given the duration, warnings and frame count (by default the path's) of the rendering.

        `invented` (n,) is the invented fraction of each frame of the path, or NaN where it was not measured.
        """
        path, summary = self.path, self.evidence
        joined = read_manifest(info.path)
        all_notes = as_notes((*joined.warnings, *summary.notes, *notes))
        shared = (fact.name for fact in fields(summary) if fact.name not in ("notes", "interpolated"))
        report = Report(
            source=joined.chapters[0].file if joined.chapters else os.fspath(info.path),
            target=os.fspath(target),
            mask=None if mask is None else os.fspath(mask),
            frames=len(path.timeline) if frames is None else frames,
            path_frames=len(path.timeline),
            shots=len(path.shots),
            margin=path.margin,
            **{name: getattr(summary, name) for name in shared},
            seconds=self.seconds | seconds,
            warnings=merge_notes(all_notes),
            notes=all_notes,
            uncropped=uncropped,
            deblur=deblur,
        )
        if invented is not None and np.isfinite(invented).any():
            worst = int(np.nanargmax(invented))
            report = replace(
                report,
                invented=float(np.nanmean(invented)),
                most_invented=float(invented[worst]),
                most_invented_s=path.timeline.time_at(worst) if invented[worst] > 0 else None,
            )
        return replace(report, verdict=verdict(report))


@contextmanager
def timed(seconds: dict[str, float], stage: str) -> Iterator[None]:
    """Record the duration of the block under the name of a stage."""
    start = time.perf_counter()
    yield
    seconds[stage] = time.perf_counter() - start

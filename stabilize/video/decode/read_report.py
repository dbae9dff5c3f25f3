"""Counts of the frames and defects that a reader has found, and their warnings."""

from collections.abc import Callable
from dataclasses import dataclass, field

from stabilize.notes import input as input_notes
from stabilize.notes.note import Note


@dataclass(frozen=True, slots=True)
class ReadReport:
    """Numbers of frames that were read so far, and of defects."""

    frames: int = 0
    """Frames."""
    damaged: int = 0
    """Frames decoded with errors."""
    lost: int = 0
    """Frames that could not be decoded."""
    gaps: int = 0
    """Frames missing in gaps next to damage, an estimate."""
    hidden: int = 0
    """Frames that the file marks as not to be shown, if they are many."""
    repaired_pts: int = 0
    """Frames whose time was missing, repeated or decreasing."""
    rescaled: int = 0
    """Frames of another size than the first."""
    converted: int = 0
    """Frames of another pixel format than the layout."""
    missing: int = 0
    """Frames missing at the end, by the count or duration in the header."""
    failure: str = ""
    """Why reading stopped before the end of the file."""
    conversion: Note | None = field(default=None, compare=False)
    """What the conversion of the pixel format does, if any frame is converted."""

    @property
    def warnings(self) -> tuple[Note, ...]:
        """One message for each defect; none for an intact file."""
        is_whole_video = self.converted >= self.frames
        conversion = self.conversion if is_whole_video else None
        defects: list[tuple[int, Callable[[int], Note]]] = [
            (self.damaged, input_notes.damaged_frames),
            (self.lost, input_notes.undecodable_frames),
            (self.gaps, input_notes.frames_missing_in_gaps),
            (self.hidden, input_notes.hidden_frames),
            (self.repaired_pts, input_notes.repaired_timestamps),
            (self.rescaled, input_notes.rescaled_frames),
            (self.converted, lambda n: conversion or input_notes.converted_frames(n, is_whole_video=is_whole_video)),
        ]
        notes = [describe(count) for count, describe in defects if count]
        if self.failure or self.missing:
            notes.append(input_notes.ends_early(self.missing, self.failure))
        return tuple(notes)

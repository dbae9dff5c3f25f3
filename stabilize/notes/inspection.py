"""Warnings and notes of `inspect`."""

from pathlib import Path

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note, TimeRanges, describe_ranges


def motion_missing() -> Note:
    remedy = Message("add ", Option("--motion"), " with the file from which it was solved")
    return Note("panel_unavailable", "warning", "a saved path has no tracks, flow or mesh", remedy)


def motion_not_reproduced() -> Note:
    text = "tracks and flow are not shown, because a new analysis differs from the saved motion"
    remedy = Message("give the options that it was analysed with, such as ", Option("--flow"), ", or analyse it again")
    return Note("panel_unavailable", "warning", text, remedy)


def other_flow_files(folder: Path, count: int) -> Note:
    text = f"{folder} also holds {count} numbered .flo {'file' if count == 1 else 'files'} that this run did not write"
    remedy = Message("give ", Option("--save-flow"), " an empty folder to keep the runs apart")
    return Note("other_flow_files", "warning", text, remedy)


def fit_on_overlay(ranges_s: TimeRanges) -> Note:
    text = f"the scene's tracks move like the overlay {describe_ranges(ranges_s)}, so the fit may be on the wrong layer"
    return Note("fit_on_overlay", "warning", text, "look at the tracks panel there", ranges_s)

"""Warnings of `inspect` about panels that it cannot show."""

from __future__ import annotations

from stabilize.notes.note import Note
from stabilize_system.messages import Message, Option


def motion_missing() -> Note:
    remedy = Message("add ", Option("--motion"), " with the file from which it was solved")
    return Note("panel_unavailable", "warning", "a saved path has no tracks, flow or mesh", remedy)


def motion_not_reproduced() -> Note:
    text = "tracks and flow are not shown, because a new analysis differs from the saved motion"
    remedy = Message("give the options that it was analysed with, such as ", Option("--flow"), ", or analyse it again")
    return Note("panel_unavailable", "warning", text, remedy)

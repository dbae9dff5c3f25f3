"""Which kind of output each published script expects, and what to say about an output of the other kind.

The scripts of DVS and NNDVS measure the empty borders of uncropped video, and cannot see a zoom. Those of DIFRINT
measure the zoom, and cannot see empty borders. The wrong kind of output gets a perfect score from either.
"""

from __future__ import annotations

from collections.abc import Iterable

from stabilize.text.messages import Message, Option

UNCROPPED_MODES = frozenset({"dvs", "nndvs"})
# Stored scores contain these notes, and are recognised by them.
ZOOMED_NOTE = "zoomed in, but the script expects uncropped video and does not count the area lost to a zoom"
BORDERS_NOTE = "bordered with black, but the script expects cropped or filled video and does not count borders"
REMEDIES = {
    ZOOMED_NOTE: Message("Stabilise with ", Option("--uncropped", True), ", or use ", Option("--mode", "robust")),
    BORDERS_NOTE: Message("Measure the cropped video, or use ", Option("--mode", "robust")),
}


def violation(notes: Iterable[str]) -> str:
    """Return the note that says how an output violates the protocol of its mode; empty if there is none."""
    return next((note for note in notes if note in REMEDIES), "")


def violation_warning(output: str, mode: str, note: str) -> str:
    """Return the warning for an output with this `violation`."""
    return Message(f"warning: mode {mode}: {output} is {note}. ", REMEDIES[note])

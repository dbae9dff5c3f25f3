"""The one type of a warning or note, which `gyro` and `metrics` use too, and its forms in a summary and in JSON."""

from collections.abc import Iterable, Sequence
from typing import Any, Literal, Self, TypedDict

from stabilize.notes.messages import Message

type Severity = Literal["warning", "note"]
type TimeRanges = Sequence[tuple[float, float]]
"""Start and end of each range, in seconds since the first frame."""

NOTE_PREFIX = "note: "
UNTYPED = "other"  # the kind of a message from a plug-in, or from a file saved by an earlier version
RANGES_LISTED = 5
_RUN_LABELS = {"warning": "", "note": "note"}


class NoteRecord(TypedDict):
    """A `Note` as JSON holds it."""

    kind: str
    severity: Severity
    text: str
    remedy: str | None
    ranges_s: list[tuple[float, float]]


class Note(Message):
    """A warning or note.

    It is also a string, the whole message: the text, then the remedy, and "note: " in front if it needs no action.
    The wording may change between versions; the kind does not.

    Example:
        ```python
        report = stabilize.stabilize_video("walk.mp4", "walk_stabilized.mp4")
        untracked_s = [note.ranges_s for note in report.notes if note.kind == "untracked"]
        ```
    """

    kind: str
    """What the message is about, such as "untracked"."""
    severity: Severity
    """A "warning" asks for action; a "note" reports an expected change."""
    text: str
    """What happened."""
    remedy: str | None
    """What the user can do about it, if anything."""
    ranges_s: tuple[tuple[float, float], ...]
    """Start and end of the parts that it concerns, in seconds since the first frame; empty for the whole clip."""
    label: str
    """What precedes the text in the string. In a run it is "note", or empty for a warning. In the results of `gyro`
    and `metrics` it names the file or video that the text is about, or is empty."""

    def __new__(  # noqa: PLR0917
        cls,
        kind: str,
        severity: Severity,
        text: str,
        remedy: str | None = None,
        ranges_s: TimeRanges = (),
        label: str | None = None,
    ) -> Self:
        label = _RUN_LABELS[severity] if label is None else label
        prefix = f"{label}: " if label else ""
        note = super().__new__(cls, prefix, text if remedy is None else Message(text, ": ", remedy))
        ranges = tuple((float(start), float(end)) for start, end in ranges_s)
        plain_remedy = None if remedy is None else str(remedy)
        vars(note).update(
            kind=kind, severity=severity, text=str(text), remedy=plain_remedy, ranges_s=ranges, label=label
        )
        return note

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError("a Note cannot be changed")

    def __reduce__(self) -> tuple[Any, ...]:
        fields = self.kind, self.severity, self.text, self.remedy, self.ranges_s, self.label
        return Note, fields, {"parts": self.parts}

    @property
    def message(self) -> str:
        """The text and the remedy, without the label."""
        return self.text if self.remedy is None else f"{self.text}: {self.remedy}"

    def record(self) -> NoteRecord:
        """Return the fields for JSON. `Note(**record)` is the inverse."""
        return NoteRecord(
            kind=self.kind, severity=self.severity, text=self.text, remedy=self.remedy, ranges_s=list(self.ranges_s)
        )


def remark(kind: str, text: str, about: str = "", severity: Severity = "note") -> Note:
    """Return a note for a result of `gyro` or `metrics`. Its string is the text, after what it is `about`."""
    return Note(kind, severity, text, label=about)


def kind_of(message: str) -> str:
    """Return the kind of a note; "other" for a plain string."""
    return message.kind if isinstance(message, Note) else UNTYPED


def notes_of_kind(messages: Iterable[str], *kinds: str) -> list[str]:
    """Return the messages that have one of these kinds."""
    return [message for message in messages if kind_of(message) in kinds]


def without_label(note: Note) -> Note:
    """Return the same note with a string that is only its message."""
    return Note(note.kind, note.severity, note.text, note.remedy, note.ranges_s, label="")


def as_notes(messages: Iterable[str]) -> tuple[Note, ...]:
    """Return the distinct messages as the `Note`s of a run. A plain string gets the kind "other"."""
    return tuple(dict.fromkeys(_as_note(message) for message in messages))


def _as_note(message: str) -> Note:
    if isinstance(message, Note):
        is_remark = message.label != _RUN_LABELS[message.severity]
        return Note(message.kind, message.severity, message, None, message.ranges_s) if is_remark else message
    if message.startswith(NOTE_PREFIX):  # Plug-ins and old files have no other way to state a severity.
        return Note(UNTYPED, "note", message.removeprefix(NOTE_PREFIX))
    return Note(UNTYPED, "warning", message)


def merge_notes(messages: Iterable[str]) -> tuple[str, ...]:
    """Return the lines of `warnings`: the distinct warnings in their order, then one line with all notes."""
    notes = as_notes(messages)
    warnings = tuple(note for note in notes if note.severity == "warning")
    expected = "; ".join(note.message for note in notes if note.severity == "note")
    return (*warnings, NOTE_PREFIX + expected) if expected else warnings


def notes_json(messages: Iterable[str]) -> dict[str, Any]:
    """Return the JSON keys of a command's messages: the lines in `warnings`, and their typed form in `notes`."""
    notes = as_notes(messages)
    return {"warnings": [str(line) for line in merge_notes(notes)], "notes": [note.record() for note in notes]}


def describe_ranges(ranges_s: TimeRanges) -> str:
    """Format time ranges for a message: "from 1.00 to 2.50 s, from 4.00 to 4.20 s, and 3 more"."""
    more = len(ranges_s) - RANGES_LISTED
    listed = ", ".join(f"from {start:.2f} to {end:.2f} s" for start, end in ranges_s[:RANGES_LISTED])
    return listed + (f", and {more} more" if more > 0 else "")

"""The notes of a result that the commands act on. They are recognised by their kind, so their wording may change."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Literal, Self

NoteKind = Literal[
    "span",
    "skipped",
    "retimed",
    "assumed_rate",
    "competing_layers",
    "storage_undone",
    "swapped",
    "flat_sphere",
    "zoomed",
    "black_borders",
    "script_caveat",
    "input_swamped",
    "output_swamped",
    "lens_corrected",
    "graded",
    "other",
]
PARTIAL_KINDS: tuple[NoteKind, ...] = ("span", "skipped")  # some frames were not measured


class TypedNote(str):
    """The text of a note, with its kind."""

    __slots__ = ("kind",)
    kind: NoteKind

    def __new__(cls, kind: NoteKind, text: str) -> Self:
        note = super().__new__(cls, text)
        note.kind = kind
        return note

    def __reduce__(self) -> tuple[Any, ...]:
        return TypedNote, (self.kind, str(self))


def kind_of(note: str) -> NoteKind:
    """Return the kind of a note; "other" for plain text."""
    return note.kind if isinstance(note, TypedNote) else "other"


def notes_of_kind(notes: Iterable[str], *kinds: NoteKind) -> list[str]:
    """Return the notes that have one of these kinds."""
    return [note for note in notes if kind_of(note) in kinds]

"""The form in which `find_jobs` has always passed a note to its callback."""

from __future__ import annotations

from typing import Any, Self

from stabilize.notes.note import Note


class UnprefixedNote(Note):
    """A note whose string does not begin with "note: ", because callers of version 0.3 add their own label."""

    def __new__(cls, note: Note) -> Self:
        unprefixed = str.__new__(cls, note.message)
        vars(unprefixed).update(vars(note), parts=note.parts[1:])  # the first part is the prefix
        return unprefixed

    def __reduce__(self) -> tuple[Any, ...]:
        return UnprefixedNote, (Note(**self.record()),)

"""Notes: expected changes that the user cannot act on. They travel with the warnings, and a run shows one line."""

from __future__ import annotations

from collections.abc import Iterable

NOTE = "note: "


def merge_notes(messages: Iterable[str]) -> tuple[str, ...]:
    """Return the warnings in their order, then one line with all distinct messages that start with `NOTE`."""
    messages = tuple(messages)
    notes = dict.fromkeys(part for text in messages if text.startswith(NOTE) for part in text[len(NOTE) :].split("; "))
    warnings = tuple(text for text in messages if not text.startswith(NOTE))
    return (*warnings, NOTE + "; ".join(notes)) if notes else warnings

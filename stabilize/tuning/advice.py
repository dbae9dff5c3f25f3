"""Messages in the page's terms: an option or a setting that has a control is called by that control's label."""

from __future__ import annotations

import re
from functools import cache

from stabilize.settings.config import Entry, entries
from stabilize.tuning.labels import FULL_FRAME, LABELS, choices_of
from stabilize.tuning.text import page_text

# Options that are not exactly one setting's control.
_PHRASES = {
    "--subject X,Y@TIME": "a click on it in the input frame",
    "--start": "the in point",
    "--end": "the out point",
    "--strength": "the strength sliders",
    "--tripod": f"“{LABELS['path.tripod']}”",
    FULL_FRAME["option"]: f"“{FULL_FRAME['label']}”",
}
_NUMBER = r"\d+(?:[.:x]\d+)*[kM]?"


def advice_text(message: object) -> str:
    """Return a message as safe text that names controls: "try --max-crop 0.3" becomes "try “Maximum crop: 0.3”".

    Commands in backquotes stay as they are, and so do options that only the command line has.
    """
    return _pattern().sub(_replace, page_text(message))


def _replace(found: re.Match[str]) -> str:
    if found[0].startswith("`"):
        return found[0]
    if found[0] in _PHRASES:
        return _PHRASES[found[0]]
    word, _, value = found[0].partition(" ")
    label = LABELS[_settings()[word].name]
    return f"“{label}: {value}”" if value else f"“{label}”"


@cache
def _settings() -> dict[str, Entry]:
    """The settings that have a control, by their options and by their dotted names."""
    shown = [entry for entry in entries() if entry.name in LABELS]
    return {word: entry for entry in shown for word in (entry.extra["option"], entry.name) if word}


@cache
def _pattern() -> re.Pattern[str]:
    words = [*map(re.escape, _PHRASES)]
    words += [f"{re.escape(word)}(?: (?:{_values(entry)}))?" for word, entry in _settings().items()]
    # Whole words only, because a file may be called "my --zoom.mp4".
    return re.compile(rf"`[^`]*`|(?<![^\s(])(?:{'|'.join(words)})(?![\w-]|\.\w)")


def _values(entry: Entry) -> str:
    """The pattern of a value after the setting's option."""
    return "|".join(re.escape(entry.shown(choice)) for choice in choices_of(entry)) or _NUMBER

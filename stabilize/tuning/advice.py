"""Show messages on the page of `stabilize tune`: an option that has a control is called by that control's label."""

from contextlib import suppress
from functools import cache

from stabilize.notes.messages import Message, Option
from stabilize.settings.config import entries
from stabilize.tuning.labels import FULL_FRAME, LABELS, PERCENT_SETTINGS
from stabilize.tuning.text import page_text

# What the page calls the options that do not correspond to exactly one setting's control.
_PHRASES = {
    "--subject X,Y@TIME": "a click on it in the input frame",
    "--start": "the in point",
    "--end": "the out point",
    "--strength": "the strength sliders",
    "--tripod": f"“{LABELS['path.tripod']}”",
    FULL_FRAME["option"]: f"“{FULL_FRAME['label']}”",
}


def advice_text(message: str | BaseException) -> str:
    """Return a message as safe text that names controls: "try --max-crop 0.3" becomes "try “Maximum crop: 30 %”".

    Only the `Option`s of a `Message` change. Plain text stays as it is, and so do options that have no control.
    """
    return page_text(Message(message).spell_options(_spell_as_control))


def _spell_as_control(option: Option) -> str:
    """Return the page's name for an option, followed by the option's value if it has one."""
    if option in _PHRASES:
        return _PHRASES[option]
    if option.flag in _PHRASES:
        return f"{_PHRASES[option.flag]} {option.value}"
    name = _control_names().get(option.flag)
    if name is None:
        return option
    if option.value is None or option.value is True:
        return f"“{LABELS[name]}”"
    value = str(option.value)
    if name in PERCENT_SETTINGS:
        with suppress(ValueError):  # keyframes stay as they are
            value = f"{100 * float(value):g} %"
    return f"“{LABELS[name]}: {value}”"


@cache
def _control_names() -> dict[str, str]:
    """Return the dotted name of each setting that has a control, both by its flag and by that name."""
    settings = [entry for entry in entries() if entry.name in LABELS]
    return {name: entry.name for entry in settings for name in (entry.extra["option"], entry.name) if name}

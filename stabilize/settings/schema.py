"""Describe settings, and validate values against their descriptions. `--help` needs it, so it has no heavy imports."""

import re
import types
import typing
from collections.abc import Hashable, Mapping
from functools import cache
from itertools import pairwise
from typing import Any, Literal

import msgspec
from msgspec import Meta

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option

MAX_KEY_FRAMES = 100_000
MAX_SHOWN_CHARACTERS = 60  # of a value in a message
NUMBER_AS_TEXT = re.compile(r"([+-]?\d{1,9}(?:[.,]\d{1,9})?)(\s?%)?", re.ASCII)
THOUSANDS = re.compile(r"[1-9]\d{0,2}(,\d{3})+\D*", re.ASCII)
PLUGIN_NAME = re.compile(r"[\w-]+(\.[\w-]+)+")
KEY_FRAMES_TEXT = "a list of keyframes [seconds, value]"

type KeyFrames = tuple[tuple[float, float], ...]


def about(  # noqa: PLR0917
    text: str,
    option: str = "",
    unit: str = "",
    metavar: str = "",
    none: str = "",
    choices: Mapping[str, str] | None = None,
    plugins: bool = False,
    suffix: tuple[str, ...] = (),
    separator: str = "",
    *,
    details: str = "",
    deprecated: tuple[str, ...] = (),
    aliases: Mapping[str, str] | None = None,
) -> Meta:
    """Return the annotation that describes a setting.

    Args:
        text: The summary, which is all that `-h` shows.
        option: The command-line option. A setting without one is set by `--set` or a file.
        unit: The unit of a number.
        metavar: The placeholder for the option's value in the help.
        none: What None means. It may be a `Message` that names options.
        choices: Value -> what it does, in the order of the type.
        plugins: Whether the name of a plug-in (`runtime.plugins`) is accepted too.
        suffix: If given, the path of a file with one of these suffixes is accepted too.
        separator: If given, the option is repeatable and its values are joined by this.
        details: Further sentences, for `--help-all` and the reference.
        deprecated: Values that are accepted but not shown.
        aliases: Another program's name for a value, in lower case -> the value. It is accepted but not shown.
    """
    shown = {"unit": unit, "none": str(none), "choices": dict(choices or {})}
    extra: dict[str, Any] = shown | {"summary": text, "details": details, "option": option}
    extra |= {"metavar": metavar, "plugins": plugins, "suffix": suffix, "separator": separator}
    extra |= {"none": none, "deprecated": deprecated, "aliases": dict(aliases or {})}
    whole = f"{text} {details}".strip()
    return Meta(description=whole, extra=extra, extra_json_schema={k: v for k, v in shown.items() if v})


class SettingError(UsageError, ValueError):
    """A setting has a value that it does not accept. It is a usage error wherever the settings are constructed."""


class Settings:
    """Base of every stage's settings: a frozen dataclass whose values are checked on construction.

    Raises SettingError with the name of the setting and the values it accepts.
    """

    __slots__ = ()

    @staticmethod
    def with_implied(values: Mapping[str, Any]) -> Mapping[str, Any]:
        """Return values that were given for some fields, with those of other fields that they imply."""
        return values

    def __post_init__(self) -> None:
        for name, hint in hints(type(self)).items():
            value = getattr(self, name)
            object.__setattr__(self, name, checked(value, hint, name))


def hints(kind: type) -> dict[str, Any]:
    """Return the annotations of a settings class, including their descriptions."""
    return _hints(typing.cast(Hashable, kind))


@cache
def _hints(kind: Any) -> dict[str, Any]:
    return typing.get_type_hints(kind, include_extras=True)


def checked(value: Any, hint: Any, name: str, typed: str | None = None) -> Any:
    """Convert `value` to the annotated type: integers become float, lists tuples. Raises SettingError.

    Choices are lower case, so a text that is refused is tried again in lower case. Aliases are resolved, and a
    fraction may be a percentage.
    `typed` is the text of the option that the value was parsed from. The error then uses the syntax of options.
    """
    if isinstance(value, Settings):
        return value  # checked on construction
    if isinstance(value, str) and is_plugin_or_file(value, hint):
        return value
    meant = value
    if isinstance(value, str) and not _accepts(hint, value):
        meant = _extra(hint).get("aliases", {}).get(value.lower(), value.lower())
    if isinstance(value, str | list | tuple) and _is_fraction(hint):
        meant = _without_percentages(meant)
    try:
        result = msgspec.convert(meant, hint)
    except (msgspec.ValidationError, OverflowError) as error:
        raise SettingError(_wrong_keyframe(meant, hint, name) or _wrong_value(value, hint, name, typed)) from error
    if isinstance(result, tuple) and not _are_increasing(result):
        raise SettingError(Message(Option(name), f": needs 1 to {MAX_KEY_FRAMES} keyframes with increasing times"))
    return result


def _is_fraction(hint: Any) -> bool:
    limits = [getattr(note, "le", None) for kind in kinds(hint) for note in getattr(kind, "__metadata__", ())]
    return any(limit is not None and limit <= 1 for limit in limits)


def _without_percentages(value: Any) -> Any:
    """Replace "10%" by 0.1, in a value or in the values of its keyframes."""
    if not isinstance(value, list | tuple):
        return _percentage(value)
    return [[p[0], _percentage(p[1])] if isinstance(p, list | tuple) and len(p) == 2 else p for p in value]


def _percentage(value: Any) -> Any:
    found = NUMBER_AS_TEXT.fullmatch(value) if isinstance(value, str) else None
    return float(f"{found[1].replace(',', '.')}e-2") if found and found[2] else value  # 0.7 / 100 is not 0.007


def _wrong_value(value: Any, hint: Any, name: str, typed: str | None) -> str:
    wanted, given = requirement(hint), brief(value)
    if typed is not None:
        wanted = wanted.replace(KEY_FRAMES_TEXT, "keyframes written as SECONDS:VALUE")
        given = given if isinstance(value, str) else brief(typed).strip("'")
    return Message(Option(name), f" must be {wanted}, not {given}{_number_hint(value, hint)}")


def _wrong_keyframe(value: Any, hint: Any, name: str) -> str:
    """Name the first keyframe with a number that is out of range; "" if something else is wrong."""
    lists = [kind for kind in kinds(hint) if typing.get_origin(kind) is tuple]
    if not lists or not isinstance(value, list | tuple):
        return ""
    time_kind, value_kind = typing.get_args(typing.get_args(lists[0])[0])
    for pair in value:
        if not isinstance(pair, list | tuple) or len(pair) != 2 or {type(part) for part in pair} - {int, float}:
            break
        if not _accepts(time_kind, pair[0]):
            return Message(
                Option(name), f": the keyframe time {brief(pair[0])} is out of range; times are seconds from 0"
            )
        if not _accepts(value_kind, pair[1]):
            wanted = f"{_type_text(value_kind, _extra(hint))}{_number_hint(pair[1], hint)}"
            return Message(
                Option(name), f": the value {brief(pair[1])} at {pair[0]:g} s is out of range; it must be {wanted}"
            )
    return ""


def _accepts(hint: Any, value: Any) -> bool:
    try:
        msgspec.convert(value, hint)
    except (msgspec.ValidationError, OverflowError):
        return False
    return True


def _extra(hint: Any) -> dict[str, Any]:
    return (description(hint).extra or {}) if is_described(hint) else {}


def is_plugin_or_file(value: str, hint: Any) -> bool:
    """Return whether a text names a plug-in or a file that a setting accepts in place of its choices."""
    extra = _extra(hint)
    is_file = extra.get("suffix") and value.lower().endswith(extra["suffix"])
    return bool(is_file or (extra.get("plugins") and PLUGIN_NAME.fullmatch(value)))


def _number_hint(value: Any, hint: Any) -> str:
    """Suggest how to write a number that was given as a percentage or with a decimal comma; otherwise ""."""
    found = NUMBER_AS_TEXT.fullmatch(value) if isinstance(value, str) else None
    number = value if found is None else float(found[1].replace(",", "."))
    if not isinstance(number, int | float):
        return _comma_hint(value, hint) if isinstance(value, str) else ""
    if _is_fraction(hint) and (1 < number <= 100 or (found is not None and found[2])):
        return f"; it is a fraction: {number:g} % is {number / 100:g}"
    is_valid = found is not None and any(_accepts(hint, one) for one in (number, round(number), f"{number:g}"))
    return f"; write {number:g}" if is_valid else ""


def _comma_hint(text: str, hint: Any) -> str:
    """Suggest 1.5M for 1,5M and 2500k for 2,500k, if the setting accepts the result; otherwise ""."""
    if "," not in text or len(text) > MAX_SHOWN_CHARACTERS:
        return ""
    corrected = text.replace(",", "" if THOUSANDS.fullmatch(text) else ".")
    return f"; write {corrected}" if _accepts(hint, corrected) else ""


def brief(value: Any) -> str:
    """Format a value for a message, truncated if it is long."""
    try:
        text = repr(value)
    except (ValueError, RecursionError):  # integers of thousands of digits, nested lists
        return "a value too large to show"
    return text if len(text) <= MAX_SHOWN_CHARACTERS else f"{text[:MAX_SHOWN_CHARACTERS]}..."


def _are_increasing(key_frames: KeyFrames) -> bool:
    return 0 < len(key_frames) <= MAX_KEY_FRAMES and all(a[0] < b[0] for a, b in pairwise(key_frames))


def is_described(hint: Any) -> bool:
    """Return whether an annotation carries an `about` description."""
    return any(isinstance(note, Meta) and note.description for note in getattr(hint, "__metadata__", ()))


def description(hint: Any) -> Meta:
    """Return the `about` description of an annotated setting."""
    return next(note for note in hint.__metadata__ if isinstance(note, Meta) and note.description)


@cache
def requirement(hint: Any) -> str:
    """Describe the values that a setting accepts, such as "a number above 0 and at most 60 s, or keyframes"."""
    texts = [_type_text(kind, _extra(hint)) for kind in kinds(hint)]
    return " or ".join(filter(None, texts))


def kinds(hint: Any) -> list[Any]:
    """Return the types that a hint allows: each member of a union, with its numeric bounds."""
    while hasattr(hint, "__metadata__") and typing.get_origin(typing.get_args(hint)[0]) is not None:
        hint = typing.get_args(hint)[0]
    if typing.get_origin(hint) in (typing.Union, types.UnionType):
        return [kind for part in typing.get_args(hint) for kind in kinds(part)]
    return [hint]


def _type_text(kind: Any, extra: Mapping[str, Any]) -> str:
    if typing.get_origin(kind) is Literal:
        hidden = extra.get("deprecated", ())
        return f"one of {', '.join(str(one) for one in typing.get_args(kind) if one not in hidden)}"
    info = msgspec.inspect.type_info(kind)
    if isinstance(info, msgspec.inspect.Metadata):
        if examples := (info.extra_json_schema or {}).get("examples"):
            return f"{(info.extra or {}).get('noun', 'text')} such as {' or '.join(examples)}"
        info = info.type
    if isinstance(info, msgspec.inspect.FloatType | msgspec.inspect.IntType):
        return _number_text(info, extra.get("unit", ""))
    names = {
        "BoolType": "true or false",
        "StrType": "text without control characters",
        "NoneType": "",
        "VarTupleType": KEY_FRAMES_TEXT,
    }
    return names.get(type(info).__name__, "a table")


def _number_text(info: Any, unit: str) -> str:
    bounds = [
        f"{word} {limit:.10g}"
        for word, limit in (("above", info.gt), ("at least", info.ge), ("below", info.lt), ("at most", info.le))
        if limit is not None
    ]
    kind = "a whole number" if isinstance(info, msgspec.inspect.IntType) else "a number"
    is_closed = info.ge is not None and info.le is not None
    limits = f"from {info.ge:.10g} to {info.le:.10g}" if is_closed else " and ".join(bounds)
    return " ".join(filter(None, [kind, limits, "of" if unit and not limits else "", unit]))

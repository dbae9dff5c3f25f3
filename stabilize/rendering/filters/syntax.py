"""Parse FFmpeg's filtergraph syntax, for which PyAV has no function. FFmpeg itself parses each filter's options."""

import re
from collections.abc import Collection
from typing import NamedTuple

from stabilize.errors import UsageError
from stabilize.notes.messages import Message, Option
from stabilize.settings.schema import brief

_PROTECTED = r"\\.|'[^']*'"  # an escaped character, or quoted text
_LABELS = r"(?:\s*\[[^\[\]]+\])*+"
_FILTER = re.compile(
    rf"(?P<inputs>{_LABELS})\s*(?P<text>(?P<name>\w+)(?P<instance>@\w+)?"
    rf"(?:\s*=\s*+(?P<arguments>(?:\s*+(?:{_PROTECTED}|[^\\'\[\],;\s]))*+))?)"
    rf"(?P<outputs>{_LABELS})\s*(?P<separator>[,;]|\Z)\s*",
    re.DOTALL | re.ASCII,
)
_SCALER_FLAGS = re.compile(r"\s*sws_flags=(?:flags=)?([\w+]+)\s*;", re.ASCII)
_OPTION = re.compile(rf"(?!\Z)(?:\s*(\w+)\s*=)?((?:{_PROTECTED}|[^:])*):?", re.DOTALL | re.ASCII)


class FilterSpec(NamedTuple):
    """One filter of a graph."""

    name: str
    instance: str
    """Its name for `sendcmd`, such as hue@warm."""
    arguments: str
    """Its options, without the graph's level of quoting."""
    inputs: tuple[str, ...]
    """The labels before it."""
    outputs: tuple[str, ...]
    """The labels after it."""
    feeds_next: bool
    """Whether a comma follows, which links its outputs without a label to the next filter."""
    text: str
    """Its name and options as they were written."""

    @property
    def values(self) -> list[str]:
        """The values of its options, without quoting."""
        return [_unquote(value.strip()) for _, value in _OPTION.findall(self.arguments)]

    def option(self, keys: Collection[int | str]) -> str | None:
        """Return the last value of an option, or None. `keys` are its names, and its position if it is not named."""
        options = enumerate(_OPTION.findall(self.arguments))
        values = [value for position, (name, value) in options if (name or position) in keys]
        return _unquote(values[-1].strip()) if values else None


def parse_chain(chain: str) -> list[FilterSpec]:
    """Return the filters of a chain, or of several chains with labels. Raises UsageError."""
    if re.search("[\ud800-\udfff]", chain):
        raise chain_error("the chain is not valid Unicode text: rename the file that it names")
    scaler = _SCALER_FLAGS.match(chain)
    filters, position = [], scaler.end() if scaler else 0
    while position < len(chain):
        found = _FILTER.match(chain, position)
        if found is None:
            raise chain_error(
                f"cannot parse {brief(chain[position:])}: write NAME=OPTIONS with commas between the filters, "
                "close every quote, and quote values that contain , ; [ or ]"
            )
        inputs, outputs = (tuple(re.findall(r"\[([^\]]+)\]", found[side])) for side in ("inputs", "outputs"))
        name, arguments = found["name"], _unquote(found["arguments"] or "")
        instance = name + (found["instance"] or "")
        filters.append(FilterSpec(name, instance, arguments, inputs, outputs, found["separator"] == ",", found["text"]))
        position = found.end()
    if scaler and not filters:
        raise chain_error("sws_flags must be followed by a filter")
    return [_with_scaler_flags(spec, scaler[1]) for spec in filters] if scaler else filters


def _with_scaler_flags(spec: FilterSpec, flags: str) -> FilterSpec:
    """Give the graph's `sws_flags` to a scale filter that has no flags of its own."""
    if spec.name != "scale" or spec.option((2, "flags")) is not None:
        return spec
    return spec._replace(arguments=f"{spec.arguments.removesuffix(':')}:flags={flags}".removeprefix(":"))


def chain_error(*parts: str) -> UsageError:
    """Return an error whose message begins with the option of the chain."""
    return UsageError(Message(Option("--vf"), ": ", *parts))


def _unquote(text: str) -> str:
    """Remove one level of quotes and backslashes."""
    return re.sub(r"\\(.)|'([^']*)'", lambda found: found[1] or found[2], text, flags=re.DOTALL)

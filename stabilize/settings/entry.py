"""A setting together with its description and a value."""

import typing
from dataclasses import asdict, dataclass, is_dataclass
from typing import Any

from stabilize.settings.path import SMOOTHNESS_S
from stabilize.settings.schema import description
from stabilize.settings.toml import toml_value


@dataclass(frozen=True, slots=True)
class Entry:
    """One setting with its description, as the documentation and the command line show it."""

    name: str
    """Dotted name, for example path.smoothness_s."""
    hint: Any
    """Annotated type."""
    default: Any
    """Its value in the config that was passed to `entries`."""

    @property
    def text(self) -> str:
        """Its description, and that of each choice."""
        note = description(self.hint)
        choices = "; ".join(f"`{value}`: {meaning}" for value, meaning in self.extra["choices"].items())
        return f"{note.description}{f' {choices}.' if choices else ''}"

    @property
    def extra(self) -> dict[str, Any]:
        """The other arguments of `settings.about`: option, unit, metavar, none, choices."""
        return typing.cast("dict[str, Any]", description(self.hint).extra)

    @property
    def default_text(self) -> str:
        """The default as text."""
        if self.default is None:
            return str(self.extra["none"])
        if self.name == "path.smoothness_s" and self.default == SMOOTHNESS_S:
            return "auto"
        if is_dataclass(self.default):
            return ", ".join(f"{name}={value:g}" for name, value in asdict(self.default).items())  # type: ignore[call-overload, arg-type, unused-ignore]
        return f"{self.default:g}" if isinstance(self.default, float) else toml_value(self.default).strip('"')

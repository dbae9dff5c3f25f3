"""Let one setting of a section imply another, however the section is created."""

from collections.abc import Callable
from functools import wraps
from typing import Any

from stabilize.settings.schema import Settings


def sets_implied[Section: Settings](kind: type[Section]) -> type[Section]:
    """Decorate a keyword-only settings class, so that its constructor applies `with_implied`."""
    create: Callable[..., None] = kind.__init__

    @wraps(create)
    def initialise(self: Section, **named: Any) -> None:
        create(self, **kind.with_implied(named))

    kind.__init__ = initialise  # type: ignore[assignment, method-assign]
    return kind

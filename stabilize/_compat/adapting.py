"""Wrap the classes and functions that `adapted` lists."""

from __future__ import annotations

from collections.abc import Callable
from types import ModuleType
from typing import Any

from stabilize._compat.adapted import WITH_ADDED_PARAMETERS, WITH_OLD_NAMES
from stabilize._compat.added_parameters import released_without_parameters
from stabilize._compat.old_names import takes_old_keywords, takes_old_names


def adapt_definitions(module: ModuleType) -> None:
    """Replace the listed definitions of a module, which has just run, by ones that accept the released calls too."""

    def add_default_parameters(function: Any) -> Any:
        return released_without_parameters(getattr(module, function.__annotations__["parameters"]))(function)

    def add_old_names(definition: Any) -> Any:
        return takes_old_names(definition) if isinstance(definition, type) else takes_old_keywords(definition)

    _decorate(module, WITH_OLD_NAMES, add_old_names)
    _decorate(module, WITH_ADDED_PARAMETERS, add_default_parameters)


def _decorate(module: ModuleType, listed: dict[str, str], decorator: Callable[[Any], Any]) -> None:
    for path in listed.get(module.__name__, "").split():
        class_name, _, name = path.rpartition(".")
        owner = vars(module)[class_name] if class_name else module
        setattr(owner, name, decorator(vars(owner)[name]))

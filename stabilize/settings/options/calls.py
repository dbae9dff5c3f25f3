"""Give the public functions the options of the commands as keywords."""

from __future__ import annotations

import inspect
import os
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from difflib import get_close_matches
from functools import wraps
from typing import Any, ParamSpec, TypeVar, Unpack, cast

from stabilize.settings.config import Config
from stabilize.settings.options.advice import keyword_advice
from stabilize.settings.options.choices import Choices, keyword_of
from stabilize.settings.options.choices import options as setting_options
from stabilize.settings.options.keywords import Options
from stabilize.settings.schema import brief

P = ParamSpec("P")
T = TypeVar("T")
_HABITS = {"input": "source", "output": "target", "ss": "start", "to": "end", "t": "duration"}
_HABITS |= {"input_path": "source", "output_path": "target"}


def with_options(config: Config | None = None, **options: Unpack[Options]) -> Config:
    """Return a copy of a config with options of `stabilize run`, to use the same settings in several calls.

    Args:
        config: The settings to start from; None for the defaults. They are not modified.
        **options: Options with underscores for dashes. As on the command line, `preset` is applied first and `set`,
            which takes `KEY=VALUE` strings for the settings without an option, last. `tripod=False` and
            `full_frame=False` are the same as leaving them out.

    Returns:
        The changed settings.

    Raises:
        TypeError: `config` is not a `Config`, or a keyword is unknown.
        UsageError: A value is invalid.

    Example:
        ```python
        config = stabilize.with_options(preset="walk", max_crop="10%", set=["fuse.wobble_s=0.5"])
        print(config.path.max_crop)
        ```
    """
    _check_keywords("with_options", options, Options.__annotations__)
    config = _checked_config(config)
    if not options:
        return config
    if options.get("overwrite") is False:  # a command has no way to say so
        config = replace(config, encode=replace(config.encode, overwrite=False))
    with keyword_advice():
        return Choices.of(options).applied_to(config)


def takes_options(keywords: type) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Decorate a public function whose `**options` are this TypedDict: refuse others, and reword its errors."""

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        known = {*inspect.signature(function).parameters, *keywords.__annotations__} - {"options"}

        @wraps(function)
        def call(*values: P.args, **named: P.kwargs) -> T:
            _check_keywords(function.__name__, named, known)
            paths = (os.fsdecode(one) for one in (*values, *named.values()) if isinstance(one, str | os.PathLike))
            names = [name for path in paths for name in (path, os.path.basename(path))]
            with keyword_advice(names):
                result = function(*values, **named)
            return cast(T, _advising(result, names)) if inspect.isgenerator(result) else result

        return call

    return decorate


def _advising(items: Iterator[Any], names: list[str]) -> Iterator[Any]:
    with keyword_advice(names):
        yield from items


def _checked_config(config: object) -> Config:
    if config is None or isinstance(config, Config):
        return config or Config()
    if isinstance(config, str | os.PathLike):
        advice = "choose a preset with preset=NAME, or read a file with stabilize.config.load_config"
    else:
        advice = "pass single settings as keywords, such as max_crop=0.1"
    raise TypeError(f"config must be a stabilize.Config or None, not {brief(config)}; {advice}")


def _check_keywords(function: str, given: Collection[str], known: Collection[str]) -> None:
    for name in given:
        if name not in known:
            raise TypeError(f"{function}() got an unexpected keyword argument {name!r}{_suggestion(name, known)}")


def _suggestion(name: str, known: Collection[str]) -> str:
    if name in Options.__annotations__:
        return "; that option has no effect here"
    spellings = {other: keyword for other, keyword in _HABITS.items() if keyword in known}
    spellings |= {keyword: keyword for keyword in sorted(known)}
    for keyword, entry in setting_options().items():
        others = (entry.name.rpartition(".")[2], keyword_of(entry.extra["old_option"]))
        spellings = dict.fromkeys(others if keyword in known else (), keyword) | spellings
    similar = get_close_matches(name, spellings, n=1, cutoff=0.7)
    return f"; did you mean {spellings[similar[0]]!r}?" if similar else ""

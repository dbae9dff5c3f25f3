"""Let the public functions accept the command line's options as keyword arguments: `max_crop=0.1` for `--max-crop`."""

import inspect
import os
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import replace
from difflib import get_close_matches
from functools import wraps
from typing import Any, Unpack, cast

from stabilize.settings.config import Config
from stabilize.settings.options.advice import keyword_advice
from stabilize.settings.options.choices import Choices
from stabilize.settings.options.choices import options as setting_options
from stabilize.settings.options.keywords import Options
from stabilize.settings.options.times import OpenClock
from stabilize.settings.schema import brief

# Names that users know from FFmpeg and other libraries, each with the keyword that is suggested in its place.
_FOREIGN_KEYWORDS = {
    "input": "source",
    "output": "target",
    "ss": "start",
    "start_s": "start",  # the field of `part`, which is meant more often than that of `gyro`
    "to": "end",
    "t": "duration",
    "input_path": "source",
    "output_path": "target",
}
_SIMILARITY_MIN = 0.7  # `difflib` ratio from which an unknown keyword counts as a misspelling of a known one


def with_options(config: Config | None = None, **options: Unpack[Options]) -> Config:
    """Return a copy of a config with options of `stabilize run`, to use the same settings in several calls.

    Args:
        config: The settings to start from; None for the defaults. They are not modified.
        **options: Options with underscores for dashes. As on the command line, `preset` is applied first and `set`,
            which takes `KEY=VALUE` strings for the settings without an option, last. `tripod=False` and
            `full_frame=False` are the same as leaving them out. Give a frame number or a timecode to the function that
            reads the video, because the settings hold seconds.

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
    check_keywords("with_options", options, Options.__annotations__)
    return apply_options(config, options, lambda _: None)


def apply_options(config: Config | None, options: Mapping[str, Any], open_clock: OpenClock) -> Config:
    """Return `with_options`, for a function whose input gives a meaning to frame numbers and timecodes."""
    config = _config_or_default(config)
    if not options:
        return config
    if options.get("overwrite") is False:  # `Choices`, like the command line, can only turn overwriting on
        config = replace(config, encode=replace(config.encode, overwrite=False))
    with keyword_advice():
        return replace(Choices.of(options), open_clock=open_clock).applied_to(config)


def takes_options[**P, T](keywords: type) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Return a decorator for a public function that accepts options as `**options`.

    The decorated function raises TypeError for an unknown keyword, and its errors name options as keyword arguments
    instead of flags. It still has to apply the options itself, by calling `with_options`.

    Args:
        keywords: The TypedDict that lists the function's options, such as `SolveOptions`.
    """

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        accepted = {*inspect.signature(function).parameters, *keywords.__annotations__} - {"options"}

        @wraps(function)
        def call(*args: P.args, **kwargs: P.kwargs) -> T:
            check_keywords(function.__name__, kwargs, accepted)
            with keyword_advice():
                result = function(*args, **kwargs)
            return cast(T, _iterate_with_keyword_advice(result)) if inspect.isgenerator(result) else result

        return call

    return decorate


def _iterate_with_keyword_advice(items: Iterator[Any]) -> Iterator[Any]:
    """Yield the items of a generator, whose errors arise only during iteration and must name keywords too."""
    with keyword_advice():
        yield from items


def _config_or_default(config: object) -> Config:
    """Return the caller's `config` argument, or the defaults for None. Raises TypeError for any other type."""
    if config is None or isinstance(config, Config):
        return config or Config()
    if isinstance(config, str | os.PathLike):
        advice = "choose a preset with preset=NAME, or read a file with stabilize.config.load_config"
    else:
        advice = "pass single settings as keywords, such as max_crop=0.1"
    raise TypeError(f"config must be a stabilize.Config or None, not {brief(config)}; {advice}")


def check_keywords(function: str, given: Collection[str], accepted: Collection[str]) -> None:
    """Raise TypeError, worded like Python's own, for the first keyword that the named function does not accept."""
    for name in given:
        if name not in accepted:
            hint = _unknown_keyword_hint(name, accepted)
            raise TypeError(f"{function}() got an unexpected keyword argument {name!r}{hint}")


def _unknown_keyword_hint(name: str, accepted: Collection[str]) -> str:
    """Return the end of the error message for an unknown keyword: what the caller may have meant, or ""."""
    if name in Options.__annotations__:  # it belongs to another function
        return "; that option has no effect here"
    keyword_by_spelling = {foreign: keyword for foreign, keyword in _FOREIGN_KEYWORDS.items() if keyword in accepted}
    keyword_by_spelling |= {keyword: keyword for keyword in sorted(accepted)}
    for keyword, setting in setting_options().items():
        if keyword in accepted:
            field_name = setting.name.rpartition(".")[2]
            keyword_by_spelling.setdefault(field_name, keyword)
    similar = get_close_matches(name, keyword_by_spelling, n=1, cutoff=_SIMILARITY_MIN)
    return f"; did you mean {keyword_by_spelling[similar[0]]!r}?" if similar else ""

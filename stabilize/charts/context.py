"""Use matplotlib without depending on the user's configuration of it, and without changing that configuration."""

import logging
import os
import sys
import threading
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

_LOCK = threading.Lock()  # matplotlib's settings are process-wide


@contextmanager
def matplotlib_context(settings: dict[str, Any]) -> Iterator[None]:
    """Import matplotlib, and apply its defaults and `settings` inside the block, for one thread at a time.

    Messages about the font cache, the configuration folder and missing glyphs are suppressed.
    """
    with _LOCK, _quiet_logger(), warnings.catch_warnings():
        warnings.filterwarnings("ignore", message="Glyph .* missing from|Matplotlib currently does not support")
        _import_matplotlib()
        from matplotlib import style

        with style.context(["default", settings]):
            yield


@contextmanager
def _quiet_logger() -> Iterator[None]:
    logger = logging.getLogger("matplotlib")
    level = logger.level
    logger.setLevel(logging.ERROR)
    try:
        yield
    finally:
        logger.setLevel(level)


def _import_matplotlib() -> None:
    """Import matplotlib even if MPLBACKEND names a backend that is not installed.

    Jupyter sets that variable for every command that a notebook starts, including those of other environments.
    """
    if "matplotlib" in sys.modules or "MPLBACKEND" not in os.environ:
        return
    backend = os.environ.pop("MPLBACKEND")
    try:
        import matplotlib
    finally:
        os.environ["MPLBACKEND"] = backend
    with suppress(ValueError):
        matplotlib.rcParams["backend"] = backend

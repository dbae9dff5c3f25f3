"""The location of files that are kept between runs."""

import os
import sys
from pathlib import Path

APPLICATION = "stabilize"


def cache_folder(name: str, variable: str) -> Path:
    """Return the folder that the environment variable names, or else `name` in the user's cache folder."""
    if chosen := os.environ.get(variable):
        return Path(chosen)
    from platformdirs import user_cache_path

    former = _former_caches()
    if former and os.path.isdir(kept := Path(former, APPLICATION, name)):
        return kept
    return user_cache_path(APPLICATION, appauthor=False, opinion=False) / name


def _former_caches() -> str | None:
    """Return the cache folder of version 0.2 on the systems where platformdirs may choose another.

    On macOS it follows XDG_CACHE_HOME, and on Windows it ignores a changed LOCALAPPDATA.
    """
    return {"darwin": os.path.expanduser("~/Library/Caches"), "win32": os.environ.get("LOCALAPPDATA")}.get(sys.platform)

"""The location of files that are kept between runs."""

from __future__ import annotations

import os
import sys
from pathlib import Path


def cache_folder(name: str, variable: str) -> Path:
    """Return the folder that the environment variable names, or else `name` in the user's cache folder."""
    if chosen := os.environ.get(variable):
        return Path(chosen)
    if sys.platform == "win32":
        caches = os.environ.get("LOCALAPPDATA") or "~/AppData/Local"
    elif sys.platform == "darwin":
        caches = "~/Library/Caches"
    else:
        caches = os.environ.get("XDG_CACHE_HOME", "")
        caches = caches if os.path.isabs(caches) else "~/.cache"  # the XDG standard ignores relative paths
    return Path(os.path.expanduser(caches), "stabilize", name)

"""Where this program keeps files between runs: the user's folder for caches."""

from __future__ import annotations

import os
import sys
from pathlib import Path


def cache_folder(name: str, variable: str) -> Path:
    """The folder of one kind of files: that of an environment variable, else `name` among the user's caches."""
    if chosen := os.environ.get(variable):
        return Path(chosen)
    if sys.platform == "win32":
        caches = os.environ.get("LOCALAPPDATA") or "~/AppData/Local"
    elif sys.platform == "darwin":
        caches = "~/Library/Caches"
    else:
        caches = os.environ.get("XDG_CACHE_HOME", "")
        caches = caches if os.path.isabs(caches) else "~/.cache"  # the standard has relative ones ignored
    return Path(os.path.expanduser(caches), "stabilize", name)

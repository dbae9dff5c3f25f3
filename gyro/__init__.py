"""Reading, integration, synchronisation and calibration of gyroscope logs.

Import this package as `stabilize.gyro`. It offers the main functions, such as `read_log`, `integrate`, `synchronize`
and `load_lens`, and loads each on first use. The rest of the public API is in its modules `readers`, `log`, `estimate`,
`lens` and `errors`. It imports neither the stabiliser nor the metrics.
"""

from __future__ import annotations

import os
import sys
from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from stabilize.gyro.errors import GyroError
    from stabilize.gyro.estimate import (
        OrientationTrack,
        SyncResult,
        SyncSettings,
        Tracks,
        integrate,
        match_logs,
        synchronize,
        synchronize_with_ois,
    )
    from stabilize.gyro.lens import Lens, calibrate, load_lens, save_lens, simple_lens
    from stabilize.gyro.log import GyroLog, OisLog
    from stabilize.gyro.readers import ReadOptions, embedded_log, find_log, find_logs, read_log

__all__ = [
    "GyroError",
    "GyroLog",
    "Lens",
    "OisLog",
    "OrientationTrack",
    "ReadOptions",
    "SyncResult",
    "SyncSettings",
    "Tracks",
    "calibrate",
    "embedded_log",
    "find_log",
    "find_logs",
    "integrate",
    "load_lens",
    "match_logs",
    "read_log",
    "save_lens",
    "simple_lens",
    "synchronize",
    "synchronize_with_ois",
]
_MODULES = {
    "GyroError": "errors",
    "GyroLog": "log",
    "Lens": "lens",
    "OisLog": "log",
    "OrientationTrack": "estimate",
    "ReadOptions": "readers",
    "SyncResult": "estimate",
    "SyncSettings": "estimate",
    "Tracks": "estimate",
    "calibrate": "lens",
    "embedded_log": "readers",
    "find_log": "readers",
    "find_logs": "readers",
    "integrate": "estimate",
    "load_lens": "lens",
    "match_logs": "estimate",
    "read_log": "readers",
    "save_lens": "lens",
    "simple_lens": "lens",
    "synchronize": "estimate",
    "synchronize_with_ois": "estimate",
}


def __getattr__(name: str) -> Any:
    if name in _MODULES:
        return getattr(import_module(f"{__name__}.{_MODULES[name]}"), name)
    if name in _MODULES.values():
        return import_module(f"{__name__}.{name}")
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})


if __name__ == "gyro":  # in a clone, the released top-level name finds this folder; it must not load a second copy
    sys.path.append(os.path.join(os.path.dirname(__path__[0]), "stabilize", "_compat", "top_level"))
    from _stabilize_old_imports import replace_module

    replace_module(__name__)

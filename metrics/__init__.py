"""Quality metrics for video that was stabilised by any program.

`judge` measures a video and returns a `Judgement` of `Score`s, `MODES` lists the metric definitions, and `report_page`
builds a self-contained HTML report. The package imports neither the stabiliser nor the gyro package, and it loads
OpenCV only when one of its names is first used.
"""

from __future__ import annotations

import importlib
import os
import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from stabilize.metrics.errors import DatasetError, MetricsError, MismatchError, VideoReadError
    from stabilize.metrics.judging import MODES, judge
    from stabilize.metrics.model import Judgement, Score
    from stabilize.metrics.report.page import report_page

__all__ = [
    "MODES",
    "DatasetError",
    "Judgement",
    "MetricsError",
    "MismatchError",
    "Score",
    "VideoReadError",
    "judge",
    "report_page",
]

# Nothing is imported before a name is used: `python -m` first has to leave the current folder.
_MODULES = {
    "DatasetError": "stabilize.metrics.errors",
    "Judgement": "stabilize.metrics.model",
    "MODES": "stabilize.metrics.judging",
    "MetricsError": "stabilize.metrics.errors",
    "MismatchError": "stabilize.metrics.errors",
    "Score": "stabilize.metrics.model",
    "VideoReadError": "stabilize.metrics.errors",
    "judge": "stabilize.metrics.judging",
    "report_page": "stabilize.metrics.report.page",
}


def __getattr__(name: str) -> Any:
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(_MODULES[name]), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})


if __name__ == "metrics":  # in a clone, the released top-level name finds this folder; it must not load a second copy
    sys.path.append(os.path.join(os.path.dirname(__path__[0]), "stabilize", "_compat", "top_level"))
    from _stabilize_old_imports import replace_module

    replace_module(__name__)

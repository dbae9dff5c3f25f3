"""Quality metrics for video that was stabilised by any program.

`judge` measures a video and returns a `Judgement` of `Score`s, `MODES` lists the metric definitions, and `report_page`
builds a self-contained HTML report. The package imports neither the stabiliser nor the gyro package, and it loads
OpenCV only when one of its names is first used.
"""

from __future__ import annotations

import importlib
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from stabilize_metrics.errors import DatasetError, MetricsError, MismatchError, VideoReadError
    from stabilize_metrics.judging import MODES, judge
    from stabilize_metrics.model import Judgement, Score
    from stabilize_metrics.report.page import report_page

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
    "DatasetError": "stabilize_metrics.errors",
    "Judgement": "stabilize_metrics.model",
    "MODES": "stabilize_metrics.judging",
    "MetricsError": "stabilize_metrics.errors",
    "MismatchError": "stabilize_metrics.errors",
    "Score": "stabilize_metrics.model",
    "VideoReadError": "stabilize_metrics.errors",
    "judge": "stabilize_metrics.judging",
    "report_page": "stabilize_metrics.report.page",
}


def __getattr__(name: str) -> Any:
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(importlib.import_module(_MODULES[name]), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})

"""stabilize: a shaky clip made steady.

`stabilize_video(source, target)` does all of it. Its three steps, each of use alone: `analyse` (video -> motion),
`solve` (motion -> path), `render` (path -> video); `rotation_of` is what a gyroscope log adds to a motion, `shake` and
`kept` say what a path brings before it is rendered. `Config` has every setting, `Report` is what a run says.
`steady_frames(source)` and `live(pictures)` give arrays instead of a file.
`with join(chapters) as source` makes one video of the files into which a camera has split a recording.
`batch(find_jobs(sources, folder, config), folder)` steadies many clips, each a `Job`. The library is loaded with the
first of these names that is used.
"""

from __future__ import annotations

import sys

TYPE_CHECKING = False  # `typing` itself is slow to load, and until the program catches signals every moment counts
if TYPE_CHECKING:
    from importlib.machinery import ModuleSpec
    from typing import Any

    from stabilize.batches.jobs import Job, find_jobs
    from stabilize.batches.run import batch
    from stabilize.config import Config
    from stabilize.path.measure import kept, shake
    from stabilize.pipeline import analyse, render, rotation_of, solve, stabilize_video
    from stabilize.reporting.report import Report
    from stabilize.streaming.arrays import live, steady_frames
    from stabilize.video.chapters.joining import join

__version__ = "0.2.0"
__all__ = [
    "Config",
    "Job",
    "Report",
    "__version__",
    "analyse",
    "batch",
    "find_jobs",
    "join",
    "kept",
    "live",
    "render",
    "rotation_of",
    "shake",
    "solve",
    "stabilize_video",
    "steady_frames",
]
_WHERE = {
    "Config": "stabilize.config",
    "Job": "stabilize.batches.jobs",
    "Report": "stabilize.reporting.report",
    "analyse": "stabilize.pipeline",
    "batch": "stabilize.batches.run",
    "find_jobs": "stabilize.batches.jobs",
    "join": "stabilize.video.chapters.joining",
    "kept": "stabilize.path.measure",
    "live": "stabilize.streaming.arrays",
    "render": "stabilize.pipeline",
    "rotation_of": "stabilize.pipeline",
    "shake": "stabilize.path.measure",
    "solve": "stabilize.pipeline",
    "stabilize_video": "stabilize.pipeline",
    "steady_frames": "stabilize.streaming.arrays",
}


def __getattr__(name: str) -> Any:
    """Load the library when something of it is asked for: `stabilize --help` needs none of it."""
    if name not in _WHERE:
        raise AttributeError(f"module 'stabilize' has no attribute {name!r}")
    from importlib import import_module

    return getattr(import_module(_WHERE[name]), name)


def __dir__() -> list[str]:
    """What is public, loaded or not: `help` shows it."""
    return sorted(__all__)


class _MovedModules:
    """Find released modules that have moved. It runs first, or a moved package would load its modules twice."""

    @staticmethod
    def find_spec(name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not name.startswith("stabilize.") or name.endswith(".__main__"):  # the current folder is still in sys.path
            return None
        from localfiles.old_names import moved_module_spec

        return moved_module_spec(name)


sys.meta_path.insert(0, _MovedModules())

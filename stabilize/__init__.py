"""Video stabilisation from visual motion and gyroscope logs.

`stabilize_video` stabilises a file. Its three stages are also available separately: `analyse` estimates the motion,
`solve` computes the stabilised camera path, and `render` writes the video. `stabilize_array` stabilises frames in
memory, `stabilize_frames` and `live` yield frames one by one, and `batch` processes many clips. They take the command's
options as keywords, or a `Config`, which holds all settings. `stabilize.gyro` reads and synchronises gyro logs, and
`stabilize.metrics` rates stabilised video.

The package is loaded lazily, when one of these names is first used.
"""

from __future__ import annotations

from stabilize import _compat  # noqa: F401  # installs the finder of submodules and their released names

TYPE_CHECKING = False  # `typing` itself is slow to load, and until the program catches signals every moment counts
if TYPE_CHECKING:
    from typing import Any

    from stabilize import gyro as gyro
    from stabilize import metrics as metrics
    from stabilize.batches.jobs import Job, find_jobs
    from stabilize.batches.run import batch
    from stabilize.inspection.run import inspect_run
    from stabilize.notes.note import Note
    from stabilize.path.measure import cropping_ratio, kept, shake
    from stabilize.path.points import points_to_input, points_to_output
    from stabilize.path.whole_frame import ActiveAreaWarning, whole_frame_field
    from stabilize.pipeline import analyse, analyze, gyro_rotation, render, rotation_of, solve, stabilize_video
    from stabilize.pipeline.parameters import Parameters
    from stabilize.reporting.report import Report
    from stabilize.settings.config import Config
    from stabilize.settings.options.calls import with_options
    from stabilize.streaming.arrays import live, stabilize_frames, steady_frames
    from stabilize.streaming.sequences import stabilize_array
    from stabilize.video.chapters.joining import join

__version__ = "0.6.0"
__all__ = [
    "ActiveAreaWarning",
    "Config",
    "Job",
    "Note",
    "Parameters",
    "Report",
    "__version__",
    "analyse",
    "analyze",
    "batch",
    "cropping_ratio",
    "find_jobs",
    "gyro_rotation",
    "inspect_run",
    "join",
    "kept",
    "live",
    "points_to_input",
    "points_to_output",
    "render",
    "rotation_of",
    "shake",
    "solve",
    "stabilize_array",
    "stabilize_frames",
    "stabilize_video",
    "steady_frames",
    "whole_frame_field",
    "with_options",
]
_WHERE = {
    "ActiveAreaWarning": "stabilize.path.whole_frame",
    "Config": "stabilize.settings.config",
    "Job": "stabilize.batches.jobs",
    "Note": "stabilize.notes.note",
    "Parameters": "stabilize.pipeline.parameters",
    "Report": "stabilize.reporting.report",
    "analyse": "stabilize.pipeline",
    "analyze": "stabilize.pipeline",
    "batch": "stabilize.batches.run",
    "cropping_ratio": "stabilize.path.measure",
    "find_jobs": "stabilize.batches.jobs",
    "gyro_rotation": "stabilize.pipeline",
    "inspect_run": "stabilize.inspection.run",
    "join": "stabilize.video.chapters.joining",
    "kept": "stabilize.path.measure",
    "live": "stabilize.streaming.arrays",
    "points_to_input": "stabilize.path.points",
    "points_to_output": "stabilize.path.points",
    "render": "stabilize.pipeline",
    "rotation_of": "stabilize.pipeline",
    "shake": "stabilize.path.measure",
    "solve": "stabilize.pipeline",
    "stabilize_array": "stabilize.streaming.sequences",
    "stabilize_frames": "stabilize.streaming.arrays",
    "stabilize_video": "stabilize.pipeline",
    "steady_frames": "stabilize.streaming.arrays",
    "whole_frame_field": "stabilize.path.whole_frame",
    "with_options": "stabilize.settings.options.calls",
}


def __getattr__(name: str) -> Any:
    """Load the library when something of it is asked for: `stabilize --help` needs none of it."""
    from importlib import import_module

    if name in ("config", "gyro", "metrics"):
        return import_module(f"stabilize.{name}")
    if name not in _WHERE:
        raise AttributeError(f"module 'stabilize' has no attribute {name!r}")
    return getattr(import_module(_WHERE[name]), name)


def __dir__() -> list[str]:
    """What is public, loaded or not: `help` shows it."""
    return sorted(__all__)

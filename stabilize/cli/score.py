"""The command `score` of `metrics`, also on the workers of a cluster."""

from __future__ import annotations

from pathlib import Path

from stabilize.cli.arguments import Scheduler
from stabilize.metrics.cli import Flat, Mode, Quiet
from stabilize.metrics.dataset import cli as scoring
from stabilize.metrics.dataset.cli import (
    Dataset,
    ImageRate,
    OverwriteScores,
    Processes,
    Results,
    ScoresFolder,
    TablesAsJson,
)


def score(
    dataset: Dataset,
    results: Results = None,
    *,
    mode: Mode = None,
    flat: Flat = False,
    fps: ImageRate = None,
    to: ScoresFolder = Path("scores"),
    jobs: Processes = 0,
    scheduler: Scheduler = None,
    as_json: TablesAsJson = False,
    overwrite: OverwriteScores = False,
    quiet: Quiet = False,
) -> None:
    """Compare stabilisation methods on a dataset such as NUS, DeepStab or the DVS dataset.

    Reports stability, distortion, cropping ratio, residual shake and worst jerk per method and category, and writes the
    tables as Markdown, LaTeX and CSV. Results inside the dataset are included: NUS's 0stb.avi is the method "stb". An
    interrupted run resumes where it stopped.
    """
    from stabilize.batches.workers import cluster_executor
    from stabilize.metrics.dataset.run import processes
    from stabilize.runtime.parallel import usable_cores

    count, modes = jobs or usable_cores(), mode or ()
    workers = processes(count) if scheduler is None else lambda _: cluster_executor(scheduler, count)
    scoring.score(
        dataset,
        modes,
        to,
        workers,
        as_json=as_json,
        overwrite=overwrite,
        quiet=quiet,
        results=results or (),
        flat=flat,
        fps=fps,
    )

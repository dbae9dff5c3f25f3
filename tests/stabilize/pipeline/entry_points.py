"""Call parts of the pipeline as the command line does."""

from stabilize.pipeline import analysis
from stabilize.pipeline.checkpoints.motion_cache import through_cache
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.writing import write_run


def stabilize_in_parts(source, target, config, executor, *, segments):
    """Run as with `--workers`, on the given executor."""
    return write_run(Run(plan_run(source, config, RunRequest(target, workers=segments)), executor=executor))


def measure_cached(info, config):
    return through_cache(info, config, True, lambda: analysis.measure(info, config))

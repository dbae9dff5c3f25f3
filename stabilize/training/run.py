"""Run a training job: check its files, build its task, train, and save the weights and the log."""

import os
import warnings
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from stabilize.errors import InputError, OutputError, file_errors
from stabilize.files import ReadError, check_distinct, check_files, read_text, write_text
from stabilize.files.errors import reason
from stabilize.files.reading import PathLike
from stabilize.fusion.sync.folder import logs_at_risk
from stabilize.nets.devices import launched_as, require_package, require_torch
from stabilize.nets.weights import stored_files, weights_name
from stabilize.runtime.progress import StageProgress
from stabilize.settings.deprecated import deprecation_warnings
from stabilize.training.clip_loader import footage_files
from stabilize.training.history import history_csv, history_html, is_history_of
from stabilize.training.job import DEFAULT_STEPS, Say, TrainingJob
from stabilize.training.stored_options import options_of, with_stored_options
from stabilize.training.task import Entry, Plan, Snapshot, Task

HISTORY_BYTES_MAX = 1 << 26
EVENT_FILE = "events.out.tfevents.stabilize"  # TensorBoard reads the files with "tfevents" in their names


def train_network(
    job: TrainingJob,
    *,
    warn: Say = warnings.warn,
    note: Say = lambda _: None,
    progress: StageProgress | None = None,
    explicit: Collection[str] = (),
    on_entry: Callable[[Task, Entry], None] = lambda task, entry: None,
) -> tuple[Task, Snapshot]:
    """Train a network, saving the outputs at every log entry. Under `torchrun` only the first process writes.

    Args:
        job: What to train and how.
        warn: Called with each warning, such as a clip that was skipped.
        note: Called with a description of each image dataset.
        progress: Called with clips in the stage "read" and with steps in the stage "train".
        explicit: Fields of a resumed job that replace the stored options even if they have their default value.
        on_entry: Called with the task and each new log entry, after the outputs are saved.

    Returns:
        The task, which names the weights and the validation metric, and the final weights with the log.

    Raises:
        StabilizeError: An option is invalid, an input is unusable, an output cannot be written, or training diverges.
    """
    require_torch("training")
    if job.tensorboard:
        require_package("tensorboard", "logging to TensorBoard")
    start = None
    if job.resume:
        from stabilize.training.checkpoint_file import read_snapshot

        start = read_snapshot(job.output, weights_name(job.net))
        job = with_stored_options(job, start.options, warn, explicit)
    _check_files(job)  # before PyTorch is imported, which takes seconds
    from stabilize.nets.weights.state_dict import UnusableWeightsError
    from stabilize.training.checkpoint_file import read_weights
    from stabilize.training.recipes import build_task
    from stabilize.training.trainer import train

    for warning in deprecation_warnings(job.net):
        warn(f"warning: {warning}")
    task = build_task(job, warn, note, progress)
    task = replace(task, learning_rate=job.lr or task.learning_rate)
    steps = job.steps or (None if job.minutes else DEFAULT_STEPS)
    plan = Plan(steps, job.minutes and 60 * job.minutes, job.seed, job.device, job.bf16, job.int8)
    if start is None and job.init:
        start = read_weights(job.init)

    def keep(snapshot: Snapshot) -> None:
        _save(job, task, snapshot)
        on_entry(task, snapshot.log[-1])

    try:
        result = train(task, plan, start, keep, partial(progress or (lambda *_: None), "train"))
    except UnusableWeightsError as error:  # its own advice is for installed weights
        advice = "give the --net, --channels, --yuv and --pixel-shuffle with which they were trained"
        raise InputError(f"{job.output if job.resume else job.init}: {error.args[0]}; {advice}") from error
    if start and len(start.log) == len(result.log) and not launched_as().rank:
        warn(f"warning: {job.output}: training had already ended; raise --steps or --minutes, which are totals")
    return task, result


def _check_files(job: TrainingJob) -> None:
    outputs = [file for file in (job.output, job.history, job.plot) if file]
    if job.tensorboard:
        _create_log_folder(job.tensorboard, outputs)
        outputs.append(job.tensorboard / EVENT_FILE)
    inputs = [job.init]
    if any(map(os.path.exists, outputs)):  # otherwise no input is at risk, and a dataset can have a million files
        inputs += footage_files(filter(None, (*job.data, job.logs, job.features)))
        inputs += [*(logs_at_risk(job.logs, outputs) if job.logs else ()), *(stored_files() if job.teacher else ())]
    resumed = [job.output, *_own_histories(job)] if job.resume and not job.overwrite else []
    with file_errors():
        check_files(inputs, outputs, job.overwrite, resumed)


def _create_log_folder(folder: Path, outputs: Collection[Path]) -> None:
    with file_errors():
        check_distinct([], [*outputs, folder])
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise OutputError(f"{folder}: cannot be created as a folder ({reason(error)}); choose another name") from error


def _own_histories(job: TrainingJob) -> Iterator[PathLike]:
    """Yield the history, plot and event files if the run that is being resumed wrote them."""
    from stabilize.training.checkpoint_file import read_history

    for file in filter(None, (job.history, job.plot)):
        with suppress(ReadError):
            if is_history_of(read_text(file, HISTORY_BYTES_MAX, "training log"), *read_history(job.output)):
                yield file
    if job.tensorboard:
        from stabilize.training.event_file import read_own_events

        if read_own_events(job.tensorboard / EVENT_FILE, read_history(job.output)[1]):
            yield job.tensorboard / EVENT_FILE


def _save(job: TrainingJob, task: Task, snapshot: Snapshot) -> None:
    from stabilize.training.checkpoint_file import write_snapshot

    if launched_as().rank:
        return
    write_snapshot(job.output, task.name, replace(snapshot, options=options_of(job, task)))
    with file_errors():
        if job.history:
            write_text(job.history, history_csv(snapshot.log), overwrite=True)
        if job.plot:
            write_text(job.plot, history_html(task, snapshot.log), overwrite=True)
        if job.tensorboard:
            from stabilize.training.event_file import write_events

            write_events(job.tensorboard / EVENT_FILE, task, snapshot.log)

"""The options that a checkpoint stores, so that `--resume` continues with the same objective and data."""

from collections.abc import Collection, Mapping
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

import msgspec

from stabilize.errors import InputError
from stabilize.training.job import Say, TrainingJob
from stabilize.training.task import Task

_PER_CALL = {"net", "output", "resume", "init", "device", "history", "plot", "tensorboard", "overwrite"}
STORED = tuple(field.name for field in fields(TrainingJob) if field.name not in _PER_CALL)
LIMITS = ("steps", "minutes")
ENABLED_LOSSES = {"teacher": ("distillation",), "features": ("perceptual", "gram")}  # option -> its losses


def options_of(job: TrainingJob, task: Task) -> dict[str, Any]:
    """Return a job's options as plain values. Loss weights and learning rate are explicit, as defaults may change."""
    explicit = replace(job, loss=dict(task.weights), lr=task.learning_rate)
    return {name: _plain(getattr(explicit, name)) for name in STORED}


def with_stored_options(
    job: TrainingJob, stored: Mapping[str, Any], warn: Say, explicit: Collection[str] = ()
) -> TrainingJob:
    """Return the job with the stored value for each option that was not given, and warn of each that differs.

    An option counts as given if it is not at its default, or is named in `explicit`. Raises InputError if the stored
    options are invalid.
    """
    if not stored:
        advice = "repeat any that you gave then, such as --loss"
        warn(f"warning: {job.output}: was saved by an earlier version, without its training options; {advice}")
        return job
    try:
        named = {**stored, "net": job.net, "output": job.output}
        earlier = msgspec.convert(named, TrainingJob, dec_hook=lambda kind, value: kind(value))
    except msgspec.ValidationError as error:
        raise InputError(f"{job.output}: its training options are damaged ({error}); use --init instead") from error
    defaults = TrainingJob(job.net, job.output)
    given = {name for name in STORED if name in explicit or getattr(job, name) != getattr(defaults, name)}
    if given.intersection(LIMITS):  # a new limit replaces both
        given.update(LIMITS)
    restored = {name: getattr(earlier, name) for name in STORED if name not in given}
    loss = job.loss_weights({name: float(weight) for name, weight in earlier.loss.items()})
    for option, names in ENABLED_LOSSES.items():
        if getattr(job, option) and not getattr(earlier, option):  # their stored weight of 0 would make it useless
            loss = {name: weight for name, weight in loss.items() if name not in names or name in job.loss}
    merged = replace(replace(job, **restored), loss=loss)
    if changes := _changes(earlier, merged):
        warn(f"warning: {job.output}: resuming with other options than before: {'; '.join(changes)}")
    return merged


def _changes(earlier: TrainingJob, job: TrainingJob) -> list[str]:
    before, now = ({name: _plain(getattr(one, name)) for name in STORED} for one in (earlier, job))
    for options in (before, now):
        options.update({f"loss {name}": weight for name, weight in options.pop("loss").items()})
    changed = [name for name in now if name not in LIMITS and now[name] != before[name]]
    return [f"{name.replace('_', ' ')} is {now[name]} instead of {before[name]}" for name in changed]


def _plain(value: object) -> Any:
    """Convert an option to built-in types. Paths become absolute, so that training resumes from any folder."""
    plain = msgspec.to_builtins(value, enc_hook=lambda path: str(Path(path).resolve()))
    return list(plain) if isinstance(plain, tuple) else plain

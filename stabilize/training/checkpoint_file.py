"""Training checkpoints: the weights, as `weights import` reads them, and the state that `--resume` needs."""

import io
from dataclasses import asdict
from pathlib import Path
from typing import Any

import msgspec
import torch

from stabilize.errors import InputError, file_errors
from stabilize.files import read_bytes, write_bytes
from stabilize.nets.weights.file_format import MAX_BYTES, UnreadableError
from stabilize.nets.weights.reader import read_content, state_dict_of, tensors_of
from stabilize.training.task import Entry, Snapshot


class _Training(msgspec.Struct):
    network: str
    optimiser: dict[str, Any]
    log: tuple[Entry, ...]
    options: dict[str, Any] = msgspec.field(default_factory=dict)


def write_snapshot(file: Path, network: str, snapshot: Snapshot) -> None:
    """Replace the checkpoint atomically. Raises OutputError."""
    training = {"network": network, "optimiser": snapshot.optimiser, "log": [asdict(line) for line in snapshot.log]}
    training["options"] = dict(snapshot.options)
    data = io.BytesIO()
    torch.save({"state_dict": snapshot.weights, "training": training}, data)
    with file_errors():
        write_bytes(file, data.getvalue(), overwrite=True)


def read_snapshot(file: Path, network: str) -> Snapshot:
    """Read a training run to resume. Raises InputError if the file holds none, or one of another network."""
    content = _content(file)
    training = _training(content, file)
    if training.network != network:
        raise InputError(f"{file}: is a checkpoint of {training.network}, not of {network}")
    return Snapshot(tensors_of(content), training.optimiser, training.log, training.options)


def read_history(file: Path) -> tuple[str, tuple[Entry, ...]]:
    """Return the network's name and the log of a training. Raises InputError if the file holds none."""
    training = _training(_content(file), file)
    return training.network, training.log


def _training(content: dict[str, Any], file: Path) -> _Training:
    try:
        return msgspec.convert(content.get("training"), _Training)
    except msgspec.ValidationError as error:
        raise InputError(f"{file}: has no training state to resume; use --init to start from its weights") from error


def read_weights(file: Path) -> Snapshot:
    """Read only the weights of any checkpoint. Raises InputError."""
    return Snapshot(tensors_of(_content(file)))


def _content(file: Path) -> dict[str, Any]:
    with file_errors():
        data = read_bytes(file, MAX_BYTES, "checkpoint")
    try:
        content: dict[str, Any] = read_content(data)
        state_dict_of(content)
    except UnreadableError as error:
        raise InputError(f"{file}: {error}") from error
    return content

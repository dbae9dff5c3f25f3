"""Write the training log as a TensorBoard event file (`--tensorboard`). Importing this module needs tensorboard.

The file mirrors the checkpoint's log, so each step appears once however often training is interrupted and resumed.
"""

import hashlib
import io
import struct
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

from tensorboard.compat.proto.event_pb2 import Event
from tensorboard.summary.writer.record_writer import RecordWriter

from stabilize.files import ReadError, WriteError, read_bytes, write_bytes
from stabilize.files.errors import reason
from stabilize.training.task import Entry, Task

FILE_BYTES_MAX = 1 << 28
# The first record has 12 bytes of length and checksum, one byte of field tag, and then `Event.wall_time`.
_START_TIME = struct.Struct("<13xd")


def write_events(file: Path, task: Task, log: Sequence[Entry]) -> None:
    """Bring the file up to date with the log, replacing that of another run. Raises WriteError."""
    written = read_own_events(file, log)
    start_s = _START_TIME.unpack_from(written)[0] if written else time.time() - log[-1].seconds
    content = _encode([_header(start_s, log), *(_scalars(start_s, task, entry) for entry in log)])
    if not (written and content.startswith(written)):
        write_bytes(file, content, overwrite=True)
        return
    try:
        with file.open("ab") as stream:  # a running TensorBoard keeps the file open, and would not see a new one
            stream.write(content[len(written) :])
    except OSError as error:
        raise WriteError(f"{file}: cannot be written ({reason(error)})") from error


def read_own_events(file: Path, log: Sequence[Entry]) -> bytes:
    """Return the file's content if the run with this log wrote it, and otherwise no bytes."""
    try:
        content = read_bytes(file, FILE_BYTES_MAX, "TensorBoard log")
        [start_s] = _START_TIME.unpack_from(content)
    except (ReadError, struct.error):
        return b""
    return content if content.startswith(_encode([_header(start_s, log)])) else b""


def _header(start_s: float, log: Sequence[Entry]) -> Event:
    """Return the first event. It identifies the run by the two entries of its first save."""
    first_save = [(float(entry.seconds), float(entry.held_out)) for entry in log[:2]]
    event = Event(wall_time=start_s, file_version="brain.Event:2")
    event.source_metadata.writer = f"stabilize {hashlib.sha256(repr(first_save).encode()).hexdigest()}"
    return event


def _scalars(start_s: float, task: Task, entry: Entry) -> Event:
    scalars = {f"loss/{name}": value for name, value in entry.losses.items()}
    scalars[f"validation/{task.val_metric_name}"] = entry.held_out
    if (psnr_db := task.psnr_db(entry.held_out)) is not None:
        scalars["validation/PSNR, dB"] = psnr_db
    event = Event(wall_time=start_s + entry.seconds, step=entry.round)
    for tag, value in scalars.items():
        event.summary.value.add(tag=tag, simple_value=value)
    return event


def _encode(events: Iterable[Event]) -> bytes:
    stream = io.BytesIO()
    writer = RecordWriter(stream)
    for event in events:
        writer.write(event.SerializeToString())
    return stream.getvalue()

"""Receipts prove that a file is a worker's output, between its completion and its record in the ledger.

Only the batch writes the ledger, and it may be killed just after a worker, possibly on another machine, has finished.
So the worker saves the checksum of its output in a hidden file, before the output gets its name.
"""

import hashlib
import json
import os
from contextlib import suppress
from pathlib import Path

import msgspec

from stabilize.batches.provenance import output_change, output_state
from stabilize.files import LocalFileError, read_bytes, write_text

RECEIPT_BYTES_MAX = 1024


def write_receipt(target: Path, finished: Path) -> None:
    """Save the state of the `finished` temporary file that is about to become `target`. Raises OSError, WriteError."""
    write_text(_receipt_file(target), json.dumps(output_state(finished)), overwrite=True)


def read_receipt(target: Path) -> dict[str, int] | None:
    """Return the `output_state` that a worker has saved for a target, or None if there is none."""
    try:
        content = read_bytes(_receipt_file(target), RECEIPT_BYTES_MAX, "a receipt")
        state = msgspec.json.decode(content, type=dict[str, int])
    except (LocalFileError, msgspec.MsgspecError, ValueError):
        return None
    return state if state.keys() == {"bytes", "mtime_ns", "crc32"} else None


def matches_receipt(target: Path) -> bool:
    """Return whether the file at `target` is the one that its receipt describes."""
    receipt = read_receipt(target)
    try:
        return receipt is not None and output_change(receipt, target) is None
    except OSError:
        return False


def remove_receipt(target: Path) -> None:
    """Remove the receipt of a target, if there is one."""
    with suppress(OSError, ValueError):
        _receipt_file(target).unlink()


def _receipt_file(target: Path) -> Path:
    digest = hashlib.sha256(os.fsencode(target.name)).hexdigest()  # the name itself may leave no room for a suffix
    return target.parent / f".{digest[:16]}.stabilize-receipt"

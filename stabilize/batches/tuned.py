"""Settings that were chosen by eye for single clips of a batch. They lie in its folder, by the name of the output.

They are not written into the user's list: a batch of folders has none, and rewriting a spreadsheet loses its
formatting.
"""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from stabilize.errors import UsageError, file_errors
from stabilize.files import read_text, write_text
from stabilize.files.lists import relative_name
from stabilize.notes.messages import Message
from stabilize.settings.config import Config
from stabilize.settings.migrations import migrate_value

TUNED = "stabilize-tuned.json"
BYTES_MAX = 1 << 24
type Tuned = dict[str, dict[str, Any]]
"""Output -> full name of a setting -> value."""


def output_name(target: Path, folder: Path) -> str:
    """Seen from the batch's folder: the same from wherever the batch is started."""
    return relative_name(target, folder)


def read_tuned(folder: Path) -> Tuned:
    """Nothing where no clip was tuned. Raises InputError, and UsageError for what are no settings."""
    file = folder / TUNED
    if not os.path.exists(file):
        return {}
    with file_errors():
        text = read_text(file, BYTES_MAX, "list of settings")
    try:
        tuned = json.loads(text)
        if not (isinstance(tuned, dict) and all(isinstance(values, dict) for values in tuned.values())):
            raise UsageError("expected an object with the settings of each output")
        for values in tuned.values():
            values.update({name: migrate_value(name, value) for name, value in values.items()})
            with_values(Config(), values)
    except (ValueError, RecursionError, UsageError) as error:
        raise UsageError(Message(f"{file}: ", error, "; correct the file, or remove it")) from error
    return tuned


def with_values(config: Config, values: Mapping[str, Any]) -> Config:
    """Apply settings by their full names. Raises UsageError.

    Only what the page may change, so no plug-in and no file: the list is read without being named by the user.
    """
    from stabilize.tuning.form import changed  # imported late: most batches have no tuned clip

    return changed(config, values)


def put_back(folder: Path, target: Path, values: Mapping[str, Any]) -> None:
    """Keep these settings for a clip, beside those that it has. Raises like `read_tuned`, and OutputError."""
    tuned = read_tuned(folder)
    tuned.setdefault(output_name(target, folder), {}).update(values)
    with file_errors():
        write_text(folder / TUNED, json.dumps(tuned, indent=1) + "\n", overwrite=True)

"""Paths in a ledger are relative to its folder, so that results can be shared without the names of private folders."""

import os
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

from stabilize.batches.jobs import Job
from stabilize.files.lists import relative_name
from stabilize.storage.input_files import setting_files


def with_relative_paths(record: dict[str, Any], job: Job, folder: Path) -> dict[str, Any]:
    """Return a job's record with its paths relative to `folder`, also those inside messages."""
    files = [*job.videos, job.target, *setting_files(job.config), *filter(None, [job.gyro])]
    parents = {parent for file in files for parent in Path(os.path.abspath(file)).parents[:1] if parent.name}
    replacements = {f"{parent}{os.sep}": f"{relative_name(parent, folder)}{os.sep}" for parent in parents}
    if replacements:
        longest_first = "|".join(map(re.escape, sorted(replacements, key=len, reverse=True)))
        path_start = re.compile(rf"(?<![\w.])(?:{longest_first})")
        record = _map_strings(record, lambda text: path_start.sub(lambda found: replacements[found[0]], text))
    names = {"source": relative_name(job.source, folder), "target": relative_name(job.target, folder)}
    return record | names | ({"report": record["report"] | names} if record.get("report") else {})


def _map_strings(value: Any, change: Callable[[str], str]) -> Any:
    if isinstance(value, dict):
        return {key: _map_strings(item, change) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_map_strings(item, change) for item in value]
    return change(value) if isinstance(value, str) else value

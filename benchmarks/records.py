"""The files of results: one per study, with the version and the machine that produced it."""

import json
import math
from dataclasses import asdict, is_dataclass
from pathlib import Path
from typing import Any

from .peers import unfinished

RESULTS = Path("benchmarks", "results")
"""Relative to the root of a clone, or to the folder of a trial."""


def to_json(value: object) -> str:
    """Serialise results with six significant digits. NaN and infinities, which JSON lacks, become null."""

    def plain(other: Any) -> object:
        return asdict(other) if is_dataclass(other) and not isinstance(other, type) else other.tolist()

    text = json.dumps(value, default=plain)
    return json.dumps(
        json.loads(text, parse_float=lambda one: float(f"{float(one):.6g}"), parse_constant=lambda _: None)
    )


def save_record(root: Path, study: str, source: dict[str, str], cases: dict[str, Any]) -> None:
    """Write a study's results, one case per line so that a diff shows which have changed."""
    lines = ",\n".join(f"  {json.dumps(case)}: {json.dumps(result)}" for case, result in cases.items())
    (root / RESULTS).mkdir(parents=True, exist_ok=True)
    with unfinished(root / RESULTS / f"{study}.json") as part:
        part.write_text(f'{{\n "source": {json.dumps(source)},\n "cases": {{\n{lines}\n }}\n}}\n')


def load_record(root: Path, study: str) -> dict[str, Any] | None:
    """Read the "source" and the "cases" of a study, with NaN for null. Returns None if it has not been measured."""
    file = root / RESULTS / f"{study}.json"
    return dict(_with_nan(json.loads(file.read_text()))) if file.exists() else None


def _with_nan(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _with_nan(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_with_nan(item) for item in value]
    return math.nan if value is None else value

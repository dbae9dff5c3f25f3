"""Score one version of the stabiliser on clips of the corpus."""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import numpy as np

from ...peers import ROOT, PeerError
from .clips import CRFS, cut_of, tracks_of, withheld_file, withheld_of
from .scores import Scores, Warps, score, score_withheld


@dataclass(frozen=True, slots=True)
class Version:
    """A checkout, and what it is run with."""

    checkout: Path = ROOT
    preset: str | None = None
    settings: Sequence[str] = ()
    """As for `--set`."""
    parameters: Mapping[str, str] = field(default_factory=dict)
    """Python literals, by the dotted name of a field of `stabilize.Parameters`."""
    withholds: bool = True
    """Whether the withheld points of a real clip are hidden from it, and scored."""


def measure_clips(version: Version, names: Sequence[str], jobs: int, crf: int = CRFS[0]) -> dict[str, Scores]:
    """Return the scores by clip. Raises PeerError if the version fails."""
    print(f"Measuring {len(names)} real clips. The first run also cuts and tracks them.", file=sys.stderr)
    groups = [names[index::jobs] for index in range(min(jobs, len(names)))]
    with ThreadPoolExecutor(jobs) as pool:
        parts = list(pool.map(partial(_measure_group, version, crf), groups))
    print(file=sys.stderr)
    return {name: parts[index % jobs][index // jobs] for index, name in enumerate(names)}


def _measure_group(version: Version, crf: int, names: Sequence[str]) -> list[Scores]:
    """Solve some clips in one process of the version, and score each as it is finished."""
    results = []
    # This package is imported as `corpus`, because the checkout has a `benchmarks` of its own.
    python_path = os.pathsep.join(map(str, (version.checkout, Path(__file__).parents[1])))
    environment = os.environ | {"PYTHONPATH": python_path, "OPENBLAS_NUM_THREADS": "1"}
    with tempfile.TemporaryDirectory() as folder:
        job = {
            "clips": [str(cut_of(name, crf)) for name in names],
            "withheld": [str(withheld_file(name)) if version.withholds else None for name in names],
            "folder": folder,
            "preset": version.preset,
            "settings": version.settings,
            "parameters": version.parameters,
        }
        command = [sys.executable, "-P", "-m", "corpus.warps", json.dumps(job)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment) as process:
            for name, line in zip(names, process.stdout or (), strict=False):
                with np.load(line.strip()) as saved:
                    warps = Warps.from_fields(saved["source_px"], tuple(saved["size"].tolist()))
                    results.append(score(tracks_of(name), warps) | {"cpu_s": float(saved["cpu_s"])})
                if version.withholds:
                    results[-1] |= score_withheld(withheld_of(name), warps)
                print(".", end="", file=sys.stderr, flush=True)
    if len(results) < len(names):
        raise PeerError(f"the version in {version.checkout} failed on {names[len(results)]}")
    return results

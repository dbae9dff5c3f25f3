"""Measure the cases of a study, each in a new process, and cache their results so that an interrupted run continues.

The cache is keyed by the content of all source files, kernels, bundled weights and test data, by the versions of the
libraries and by the machine. Nothing else is reused: every case starts with an empty folder, and without the user's
cached analyses or installed weights.
"""

import hashlib
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import date
from importlib.metadata import distributions
from pathlib import Path
from tempfile import TemporaryDirectory
from time import perf_counter
from typing import Any

from tests import recordings

from .peers import ROOT, WORK, PeerError, ffmpeg_version, machine, unfinished
from .records import RESULTS, to_json
from .study import load_study

PACKAGES = (
    *("stabilize", "gyro", "metrics", "samples", "benchmarks"),
    *("tests/stabilize/nets", "tests/gyro/readers"),
)
"""The folders whose files can change a result. Some studies use helpers of the tests."""
WORKER = "import sys; from benchmarks.runner import measure_case; measure_case(*sys.argv[1:])"
RESULT = "result.json"


class CodeChangedError(Exception):
    """The code was edited while it was being measured."""


def code_digest(root: Path = ROOT) -> str:
    """Hash the files of the packages, apart from what running them or documenting them writes."""
    files = (file for package in PACKAGES for file in (root / package).rglob("*") if file.suffix != ".md")
    written = (root / "benchmarks" / "work", root / "benchmarks" / "results")
    sources = (file for file in files if "__pycache__" not in file.parts and not any(map(file.is_relative_to, written)))
    return _digest(root, sources)


def measured_commit(root: Path = ROOT) -> str:
    """Return the commit of a clone, with "-dirty" if its packages have been edited since; "" outside a repository."""

    def git(*arguments: str) -> str:
        return subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False).stdout.strip()

    if not shutil.which("git"):
        return ""
    is_edited = git("status", "--porcelain", "--", *PACKAGES, f":!{RESULTS}", ":!*.md")
    return git("rev-parse", "--short=7", "HEAD") + ("-dirty" if is_edited else "")


def environment_digest() -> str:
    """Hash the test data, the versions of Python, its libraries and FFmpeg, and the machine."""
    libraries = sorted(f"{one.name} {one.version}" for one in distributions())
    test_data = _digest(recordings.TEST_DATA, recordings.TEST_DATA.rglob("*"))
    parts = [test_data, sys.version, *libraries, ffmpeg_version(), machine()]
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()[:16]


def _digest(root: Path, files: Iterable[Path]) -> str:
    sha = hashlib.sha256()
    for file in sorted(filter(Path.is_file, files)):
        sha.update(bytes(file.relative_to(root)) + hashlib.sha256(file.read_bytes()).digest())
    return sha.hexdigest()[:16]


def measure_case(name: str, case: str, folder: str) -> None:
    """Measure a case in this process, and write its result into the folder."""
    study = load_study(name)
    if not study.timed:
        import cv2  # here, because the peak memory of a timed program includes that of its parent

        cv2.setNumThreads(1)
    Path(folder, RESULT).write_text(to_json(study.measure(case, Path(folder))))


@dataclass(frozen=True, slots=True)
class Runner:
    """Measures one state of the code."""

    code: str
    """Its `code_digest`."""
    cache: Path
    """A folder for this code and environment alone."""
    jobs: int

    @classmethod
    def for_this_clone(cls, jobs: int) -> Runner:
        """Create the runner of the code as it is now."""
        code = code_digest()
        return cls(code, WORK / "cases" / f"{code}-{environment_digest()}", jobs)

    def run(self, name: str, cases: Sequence[str]) -> dict[str, Any]:
        """Return the results of some cases of a study.

        Raises:
            PeerError: A case failed. The others have been measured and cached.
            CodeChangedError: The result of a case might be that of other code.
        """
        timed = load_study(name).timed
        pool = ThreadPoolExecutor(1 if timed else self.jobs)
        try:
            failures = list(filter(None, pool.map(lambda case: self._measure(name, case, timed), cases)))
        finally:
            pool.shutdown(cancel_futures=True)
        if failures:
            raise PeerError("\n".join(failures))
        return {case: json.loads(self._store(name, case).read_text()) for case in cases}

    def source(self, name: str, cases: Sequence[str]) -> dict[str, str]:
        """Describe the code and the machine that measured some cases, and the day on which the last one ended."""
        from stabilize import __version__  # here, to keep the workers small

        day = date.fromtimestamp(max(self._store(name, case).stat().st_mtime for case in cases)).isoformat()
        versions = {"version": __version__, "commit": measured_commit(), "code": self.code}
        return versions | {"ffmpeg": ffmpeg_version(), "date": day, "machine": machine()}

    def _store(self, name: str, case: str) -> Path:
        return self.cache / name / f"{case}.json"

    def _measure(self, name: str, case: str, timed: bool) -> str:
        """Cache the result of a case unless it is cached; return the error message if that fails."""
        store, start_s = self._store(name, case), perf_counter()
        if store.exists():
            return ""
        store.parent.mkdir(parents=True, exist_ok=True)
        with TemporaryDirectory(dir=self.cache) as folder:
            variables = {key: value for key, value in os.environ.items() if not key.startswith("STABILIZE_")}
            variables[recordings.VARIABLE] = str(recordings.TEST_DATA)
            variables["STABILIZE_WEIGHTS"] = str(Path(folder, "weights"))
            variables |= {} if timed else {"OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"}
            command = [sys.executable, "-c", WORKER, name, case, folder]
            done = subprocess.run(command, cwd=ROOT, env=variables, capture_output=True, text=True, check=False)
            if code_digest() != self.code:
                raise CodeChangedError(f"the code in {ROOT} changed during the run; measure a clone that nobody edits")
            if done.returncode:
                return f"{name}, {case}: ended with {done.returncode}\n{done.stderr[-1500:]}"
            with unfinished(store) as part:
                part.write_bytes(Path(folder, RESULT).read_bytes())
        print(f"  {case}: {perf_counter() - start_s:.0f} s", flush=True)
        return ""

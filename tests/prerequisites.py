"""A pytest plug-in that accounts for every skipped test.

The reason of a skip is looked up in the two tables below. With `CI` set, a skip is a failure unless `OPTIONAL` lists
it, so a reason that neither table knows fails too. The run ends with one line for each missing prerequisite.

The test data is a special case. Without its folder, CI skips the tests that need it. With the folder, such a skip is a
failure in CI, and no test runs anywhere if the folder is incomplete.
"""

import os
import re
from collections import defaultdict
from dataclasses import dataclass

import pytest

from tests.recordings import HOW_TO_GET, TEST_DATA, IncompleteDataError, has_test_data


@dataclass(frozen=True)
class Prerequisite:
    """Something without which tests are skipped."""

    name: str
    pattern: str
    """Regular expression that is searched for in the reason of a skip."""
    remedy: str


RECORDINGS = Prerequisite("test data", re.escape(str(TEST_DATA)), HOW_TO_GET)
# CI cannot have these. Keep the patterns narrow: whatever they match is never reported as a failure.
OPTIONAL = (
    Prerequisite("a GPU", r"^PyTorch finds no CUDA device$", "use a machine with CUDA"),
    Prerequisite("Blender", r"^BPY_PYTHON names", "set BPY_PYTHON to a Python that has bpy"),
    # It changes what the readers accept, so the suite runs without it.
    Prerequisite("telemetry-parser", r"could not import 'telemetry_parser'", "build a wheel of it, and install that"),
    Prerequisite("AVX2", r"^the processor has no AVX2$", "use an x86-64 machine"),
    Prerequisite("published flow weights", r"^no weights of \S+ are here$", "the test data has none"),
    Prerequisite("an ordinary user", r"^root (reads|writes|may read) every", "do not run the tests as root"),
    Prerequisite("root", r"^only root may", "run the tests as root"),
    Prerequisite("not applicable", r"^not applicable: ", "nothing to install"),
)
REQUIRED = (
    Prerequisite("PyTorch, ONNX", r"could not import '(torch|onnx|safetensors|stabilize\.nets)", "make install-nets"),
    Prerequisite("TensorBoard", r"could not import 'tensorboard", "make install-nets"),
    Prerequisite("person segmentation weights", r"weights `people`", "make test-weights"),
    Prerequisite("FFmpeg", r"\bff(mpeg|probe)\b|vid\.stab", "apt-get install ffmpeg"),
    Prerequisite("Chromium", r"Chromium", "apt-get install chromium"),
    Prerequisite("MLT", r"^needs melt\b", "apt-get install --no-install-recommends melt frei0r-plugins"),
    Prerequisite("OpenTimelineIO", r"could not import 'opentimelineio'", "make install-otio"),
    Prerequisite("Node.js", r"^needs node$", "apt-get install nodejs"),
    Prerequisite("compiled kernels", r"kernels are not built", "install gcc, then make clean install"),
    Prerequisite("an encoder in PyAV", r"has no encoder", "install PyAV from its wheel"),
    Prerequisite(
        "development environment",
        r"could not import '(mkdocs|mkdocstrings|distributed|starlette|uvicorn)'|extra \[ui\]|Dask"
        r"|not installed beside|virtual environment",
        "make install",
    ),
    Prerequisite("a git clone", r"needs the git clone", "run the tests in a clone"),
    Prerequisite("Linux", r"Linux|/proc\b|/dev/|^this (file )?system|loopback interface", "run the tests on Linux"),
)


def _in_ci() -> bool:
    return os.environ.get("CI", "").lower() not in ("", "0", "false")


def _skip_reason(report: pytest.TestReport | pytest.CollectReport) -> str:
    return report.longrepr[2].removeprefix("Skipped: ")


def _prerequisite(reason: str) -> Prerequisite:
    unknown = Prerequisite(reason, "", "add this reason to tests/prerequisites.py")
    return next((one for one in (*OPTIONAL, RECORDINGS, *REQUIRED) if re.search(one.pattern, reason)), unknown)


def _ci_may_lack(missing: Prerequisite) -> bool:
    return missing in OPTIONAL or (missing is RECORDINGS and not TEST_DATA.is_dir())


def _fail_skip_in_ci(report):
    if _in_ci() and report.skipped and not hasattr(report, "wasxfail"):
        reason = _skip_reason(report)
        missing = _prerequisite(reason)
        if not _ci_may_lack(missing):
            report.outcome = "failed"
            report.longrepr = f"CI may not skip this test: {reason}. To fix it: {missing.remedy}"
    return report


def pytest_configure() -> None:
    """Stop with one message if the test data is incomplete, instead of skipping some tests and failing others."""
    try:
        has_test_data()
    except IncompleteDataError as error:
        raise pytest.UsageError(str(error)) from None


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    return _fail_skip_in_ci((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    """`importorskip` at the top of a module or a conftest.py skips it during collection."""
    return _fail_skip_in_ci((yield))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    skipped = defaultdict(list)
    for report in terminalreporter.stats.get("skipped", ()):
        skipped[_prerequisite(_skip_reason(report))].append(report)
    if skipped:
        terminalreporter.section("skipped for lack of (pytest -rs lists the tests)")
    for missing, reports in sorted(skipped.items(), key=lambda item: (item[0] in OPTIONAL, item[0].name)):
        files = len({report.nodeid for report in reports if report.when == "collect"})
        tests = sum(report.when != "collect" for report in reports)
        counts = [f"{n} {noun}{'s' * (n > 1)}" for n, noun in ((files, "whole file"), (tests, "test")) if n]
        terminalreporter.line(f"{missing.name} ({', '.join(counts)}): {missing.remedy}")

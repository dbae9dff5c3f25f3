"""Skips are failures in CI, and a short summary elsewhere."""

import pytest

from tests import prerequisites, recordings
from tests.recordings import HOW_TO_GET

TESTS = """
import pytest
from tests.recordings import NO_TEST_DATA

def test_passes():
    assert True

@pytest.mark.skipif(True, reason="needs headless Chromium")
@pytest.mark.parametrize("page", "ab")
def test_skipped_by_a_mark(page): ...

@pytest.fixture
def clip():
    pytest.skip(NO_TEST_DATA)

def test_skipped_by_a_fixture(clip): ...

def test_skipped_for_a_new_reason():
    pytest.skip("flaky")

@pytest.mark.parametrize("file", [])
def test_without_cases(file): ...

def test_on_a_gpu():
    pytest.skip("PyTorch finds no CUDA device")
"""


@pytest.fixture
def run_suite(pytester, monkeypatch):
    pytester.makepyfile(
        test_skips=TESTS,
        test_module="import pytest; pytest.importorskip('torch_is_absent')",
        **{"page/conftest": "import pytest; pytest.skip('needs the extra [ui]', allow_module_level=True)"},
    )
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    return lambda: pytester.runpytest("-p", "tests.prerequisites", "--continue-on-collection-errors")


@pytest.mark.parametrize(("has_data", "skipped", "errors"), [(True, 1, 6), (False, 2, 5)])
def test_ci_accepts_only_the_listed_skips(run_suite, monkeypatch, tmp_path, *, has_data, skipped, errors):
    monkeypatch.setattr(prerequisites, "TEST_DATA", tmp_path if has_data else tmp_path / "absent")
    monkeypatch.setenv("CI", "true")
    result = run_suite()
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    result.assert_outcomes(passed=1, skipped=skipped, failed=1, errors=errors)
    assert (f"test data (1 test): {HOW_TO_GET}" in result.outlines) == (not has_data)
    result.stdout.fnmatch_lines(["*needs headless Chromium*apt-get install chromium", "*flaky*tests/prerequisites.py"])


def test_incomplete_test_data_stops_the_run(run_suite, monkeypatch, tmp_path):
    monkeypatch.setattr(recordings, "TEST_DATA", tmp_path)
    result = run_suite()
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*lacks * files of tests/recordings.toml*STABILIZE_TEST_DATA=off*"])


def test_elsewhere_each_prerequisite_gets_one_line(run_suite, monkeypatch):
    monkeypatch.delenv("CI", raising=False)
    result = run_suite()
    assert result.ret == pytest.ExitCode.OK
    result.assert_outcomes(passed=1, skipped=8)
    assert {
        "Chromium (2 tests): apt-get install chromium",
        "PyTorch, ONNX (1 whole file): make install-nets",
        "development environment (1 whole file): make install",
        f"test data (1 test): {HOW_TO_GET}",
        "flaky (1 test): add this reason to tests/prerequisites.py",
        "a GPU (1 test): use a machine with CUDA",
    } <= set(result.outlines)

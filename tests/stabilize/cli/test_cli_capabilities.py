"""`--version` and `info` name the kernels and encoders, and a run without kernels says once how to get them."""

import json
import platform
import shutil
import subprocess
import sys

import cv2
import pytest

from stabilize import __version__, kernels
from stabilize.kernels.status import kernel_status
from tests.stabilize.cli.result import ROOT

NOT_BUILT = ModuleNotFoundError("No module named 'stabilize.kernels._compiled'")
REFUSED = ImportError("the processor has no AVX2")


@pytest.fixture
def without_kernels(monkeypatch):
    def pretend(error=NOT_BUILT, *, wanted=True, machine="x86_64", avx2=True, system=sys.platform, version=""):
        for name, value in {"USED": False, "WANTED": wanted, "LOAD_ERROR": error}.items():
            monkeypatch.setattr(kernels, name, value)
        monkeypatch.setattr(platform, "machine", lambda: machine)
        monkeypatch.setattr(platform, "version", lambda: version)
        monkeypatch.setattr(sys, "platform", system)
        monkeypatch.setattr(cv2, "checkHardwareSupport", lambda one: avx2 and cv2.getHardwareFeatureName(one) == "AVX2")

    return pretend


@pytest.mark.slow
def test_version_and_info_name_kernels_and_encoders(cli, clip):
    first, *rest = cli("--version").out.splitlines()
    facts, table = json.loads(cli("info", clip, "--json").out), cli("info", clip).out
    assert first == f"stabilize {__version__}"
    assert facts["kernels"]["instruction_set"] in ({"AVX2", "NEON"} if kernels.USED else {None})
    assert facts["output"]["encoder"] in facts["encoders"]["software"]
    for name in (facts["kernels"]["instruction_set"] or "none", "libx264", *facts["encoders"]["hardware"]):
        assert name in table and name in "".join(rest)


@pytest.mark.parametrize(
    ("state", "reason", "remedy"),
    [
        ({"system": "linux"}, "not built", "gcc"),
        ({"system": "win32", "machine": "AMD64"}, "not built", "Visual Studio"),
        ({"system": "darwin", "machine": "arm64", "avx2": False}, "not built", "xcode-select"),
        ({"system": "darwin", "version": "RELEASE_ARM64_T6000", "error": REFUSED}, "Rosetta", "arm64"),
        ({"error": None}, "another version", "reinstall"),
        ({"error": ImportError("invalid ELF header")}, "invalid ELF header", "reinstall"),
        ({"error": REFUSED}, "no AVX2", None),
        ({"avx2": False}, "no AVX2", None),
        ({"machine": "riscv64"}, "riscv64", None),
        ({"wanted": False}, "STABILIZE_KERNELS", None),
    ],
)
def test_missing_kernels_have_a_reason_and_a_remedy_if_there_is_one(without_kernels, state, reason, remedy):
    without_kernels(**state)
    status = kernel_status()
    assert status.instruction_set is None and reason in status.reason and reason in str(status)
    assert status.remedy is None if remedy is None else remedy in status.remedy


@pytest.mark.slow
def test_an_installation_without_the_module_is_recognised(tmp_path):
    (tmp_path / "stabilize").mkdir()
    (tmp_path / "stabilize/__init__.py").touch()
    built = shutil.ignore_patterns("*.so", "*.pyd", "__pycache__")
    shutil.copytree(ROOT / "stabilize/kernels", tmp_path / "stabilize/kernels", ignore=built)
    code = "from stabilize import kernels; print(kernels.USED, type(kernels.LOAD_ERROR).__name__)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True, cwd=tmp_path)
    assert done.stdout.split() == ["False", "ModuleNotFoundError"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "wanted", "count"),
    [
        ("run clip.mp4", True, 1),
        ("run clip.mp4 -q", True, 0),
        ("run clip.mp4", False, 0),
        ("analyze clip.mp4", True, 1),
        pytest.param("batch clip.mp4 copy.mp4 -j 1", True, 1, marks=pytest.mark.slow),
    ],
)
@pytest.mark.ci_cases("run clip.mp4-True-1", "run clip.mp4 -q-True-0", "run clip.mp4-False-0")
def test_a_command_says_once_how_to_get_the_kernels(cli, clip, monkeypatch, without_kernels, *, words, wanted, count):
    monkeypatch.chdir(clip.parent)
    shutil.copy(clip, "copy.mp4")
    without_kernels(wanted=wanted)
    done = cli(*words.split())
    assert done.code == 0 and done.err.count("without the compiled kernels") == count


def test_info_gives_its_messages_as_lines_and_typed(cli, clip):
    facts = json.loads(cli("info", clip, "--json", "--frame", "expand", "--speed", "2").out)
    graded = {(note["kind"], note["severity"]) for note in facts["typed_notes"]}
    assert graded == {("size_depends_on_shake", "warning"), ("track_converted", "note")}
    assert [line.startswith("note: ") for line in facts["warnings"]] == [False, True]
    assert all(isinstance(line, str) for line in facts["notes"])


def test_two_opencv_packages_are_named_with_the_remedy(cli, tmp_path, monkeypatch):
    assert "pip uninstall" not in cli("--version").out
    (tmp_path / "opencv_python-4.10.0.dist-info").mkdir()
    (tmp_path / "opencv_python-4.10.0.dist-info" / "METADATA").write_text("Name: opencv-python\nVersion: 4.10.0\n")
    monkeypatch.syspath_prepend(tmp_path)
    text = " ".join(cli("--version").out.split())
    assert "opencv-python 4.10.0" in text and "pip uninstall" in text

"""The command starts fast: it imports only what the command needs."""

import resource
import shutil
import subprocess
import sys
from importlib.util import find_spec
from itertools import product
from pathlib import Path

import pytest

from stabilize import kernels
from stabilize.cli.boundary import run
from tests.products import every_value_once
from tests.short_clips import write_small
from tests.stabilize.cli.result import ROOT

HEAVY = {"cv2", "torch", "scipy", "av", "numpy", "stabilize.gyro", "stabilize.metrics", "kornia", "clarabel"}
SCRIPT = """
import sys
from stabilize.cli.boundary import run
for words in {lines!r}:
    try:
        run(words)
    finally:
        print("loaded", *sys.modules, file=sys.__stdout__)
"""


def loaded(*lines: str) -> dict[str, set[str]]:
    """The modules after each of some command lines, run one after the other in a new process."""
    script = SCRIPT.format(lines=[line.split() for line in lines])
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=False, cwd=ROOT)
    modules = [set(line.split()) for line in done.stdout.splitlines() if line.startswith("loaded ")]
    assert len(modules) == len(lines), done.stderr
    return dict(zip(lines, modules, strict=True))


@pytest.mark.slow
def test_help_loads_nothing_heavy():
    modules = loaded("--help", "", "run --help", "render --help", "info --help", "live --help")
    assert {line: found & HEAVY for line, found in modules.items() if found & HEAVY} == {}


@pytest.mark.slow
def test_help_of_other_packages_loads_no_libraries():
    modules = loaded("gyro --help", "metrics --help", "score --help", "calibrate --help", "weights list")
    libraries = {"cv2", "torch", "scipy", "av", "kornia"}
    assert {line: found & libraries for line, found in modules.items() if found & libraries} == {}


@pytest.mark.slow
def test_a_plain_run_loads_only_what_it_needs(tmp_path):
    shaky = shutil.copy(ROOT / "samples/clips/walk.mp4", tmp_path)  # without its log
    (modules,) = loaded(f"run {shaky} --end 0.4 -q").values()
    assert "cv2" in modules
    assert ("scipy.linalg" in modules) != kernels.USED
    assert not modules & {
        "torch",
        "kornia",
        "stabilize.gyro.estimate",
        "stabilize.rendering.fill.neighbours",
        "stabilize.metrics",
        "scipy.ndimage",
        "scipy.spatial",
        "yaml",
    }
    assert ("stabilize.gyro.readers" in modules) == (find_spec("telemetry_parser") is not None)


@pytest.mark.slow
def test_metrics_loads_neither_the_statistics_of_score_nor_other_commands(tmp_path):
    clip, steady = write_small("walk", tmp_path / "walk.mp4", 36, (160, 90)), tmp_path / "steady.mp4"
    assert run(["run", str(clip), "-o", str(steady)]) == 0
    (modules,) = loaded(f"metrics {steady} -q").values()
    assert "numpy.fft" in modules  # it came as far as the spectra
    assert not modules & {"scipy.stats", "stabilize.cli.run"}


@pytest.mark.slow
@pytest.mark.exhaustive
def test_help_costs_little_more_than_that_of_an_empty_application():
    """As a ratio, since processors differ: most of the time goes to Typer and rich, which draw the help."""
    empty = "import typer; app = typer.Typer(); app.command()(lambda: None); app(['--help'])"

    def cost(*words: str) -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run([sys.executable, *words], check=True, capture_output=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    pairs = [(cost("-m", "stabilize", "--help"), cost("-c", empty)) for _ in range(5)]
    ours, floor = (min(column) for column in zip(*pairs, strict=True))
    assert ours < 1.75 * floor, (ours, floor)


def test_exit_codes_are_in_the_help_and_the_documentation(cli):
    from stabilize import errors

    help_text, document = cli("--help").out, (ROOT / "docs/reference/cli.md").read_text()
    codes = {e.exit_code for e in vars(errors).values() if hasattr(e, "exit_code")} | {0, 70, 129, 130, 143}
    for code in codes:
        assert f"{code}" in help_text.split("Exit codes")[1]
        assert f"| {code} |" in document


def installed(program: str) -> list[str]:
    """The script beside this Python, if the project is installed there."""
    script = Path(sys.executable).with_name(program)
    if not script.exists():
        pytest.skip(f"{program} is not installed beside {sys.executable}")
    return [str(script)]


STARTS = list(product(("script", "stabilize"), ("gyro", "metrics", "calibrate", "run")))


@pytest.mark.slow
@pytest.mark.parametrize("program, word", every_value_once(STARTS))
def test_files_in_the_current_folder_are_never_run(program, word, tmp_path):
    """A folder of clips may contain an unrelated gyro.py."""
    command = installed("stabilize") if program == "script" else [sys.executable, "-m", program]
    for name in {"gyro", "metrics", "stabilize", "samples"} - {program}:
        (tmp_path / f"{name}.py").write_text("raise SystemExit('run from the current folder')\n")
    done = subprocess.run([*command, word, "--help"], capture_output=True, text=True, check=False, cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    assert "Usage" in done.stdout
    assert "run from the current folder" not in done.stderr


@pytest.mark.slow
def test_a_clone_runs_its_own_code(tmp_path):
    """`python -m` in another clone than the installed one."""
    for package in ("stabilize", "gyro", "metrics"):
        shutil.copytree(ROOT / package, tmp_path / package, ignore=shutil.ignore_patterns("__pycache__"))
    folder = tmp_path / "stabilize"
    shutil.rmtree(folder / "cli", ignore_errors=True)
    (folder / "cli.py").write_text("raise SystemExit('the clone')\n")
    done = subprocess.run(
        [sys.executable, "-m", "stabilize"], capture_output=True, text=True, check=False, cwd=tmp_path
    )
    assert done.stderr == "the clone\n"


COMPLETIONS = [
    ("stabilize ", {"run", "analyze", "solve", "render", "info", "metrics", "score", "gyro", "calibrate"}),
    ("stabilize re", {"render"}),
    ("stabilize run --smo", {"--smoothness"}),
    ("stabilize run --preset ", {"handheld", "walk", "action", "drone", "tripod"}),
    ("stabilize run --solver l", {"least-squares"}),
    ("stabilize gyro ", {"info", "sync", "export"}),
]


@pytest.mark.parametrize("line, completions", COMPLETIONS, ids=lambda v: v if isinstance(v, str) else "")
def test_bash_completion(line, completions, forked):
    words = line.split(" ")
    request = {"_STABILIZE_COMPLETE": "complete_bash", "COMP_WORDS": line, "COMP_CWORD": str(len(words) - 1)}
    result = forked(env=request)
    assert completions <= set(result.out.split())
    assert result.err == ""


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_the_completion_script_is_printed(shell, forked):
    variables = {"_TYPER_COMPLETE_TEST_DISABLE_SHELL_DETECTION": "1"}
    result = forked("--show-completion", shell, env=variables)
    assert result.code == 0
    assert "_STABILIZE_COMPLETE" in result.out

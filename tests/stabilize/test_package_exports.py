"""What `import stabilize` offers, before any of it is loaded."""

import subprocess
import sys
from pathlib import Path

import pytest

import stabilize

ROOT = Path(__file__).parents[2]
FUNCTIONS = {
    *("analyse", "batch", "find_jobs", "live", "render", "shake", "solve", "stabilize_video"),
    *("join", "analyze", "cropping_ratio", "gyro_rotation", "stabilize_frames", "whole_frame_field"),
    *("with_options", "stabilize_array", "inspect_run", "points_to_input", "points_to_output"),
    *("save_motion", "load_motion", "save_path", "load_path", "path_from_warps", "optical_flow"),
}
ALIASES = {"analyze": "analyse"}


def said(script: str) -> str:
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True, cwd=ROOT)
    return done.stdout


def test_dir_lists_the_public_names_and_loads_nothing() -> None:
    script = "import sys, stabilize; print(*dir(stabilize), '|', *{'numpy', 'cv2', 'av', 'scipy'} & set(sys.modules))"
    names, _, loaded = said(script).partition("|")
    classes = {"ActiveAreaWarning", "Config", "Job", "LiveFrame", "LiveStabilizer", "Note", "Parameters", "Report"}
    assert {*FUNCTIONS, *classes, "__version__"} == set(names.split())
    assert not loaded.strip()


@pytest.mark.slow
def test_help_describes_the_public_functions() -> None:
    text = said("import stabilize; help(stabilize)")
    functions = text.split("\nFUNCTIONS\n")[1]
    titles = (f"{name} = {ALIASES[name]}" if name in ALIASES else name for name in FUNCTIONS)
    assert all(f"\n    {title}(" in f"\n{functions}" for title in titles)
    assert stabilize.__version__ in text.split("\nVERSION\n")[1]


@pytest.mark.slow
def test_the_command_and_the_package_name_one_version() -> None:
    done = subprocess.run([sys.executable, "-m", "stabilize", "--version"], capture_output=True, text=True, check=True)
    assert done.stdout.splitlines()[0] == f"stabilize {stabilize.__version__}"

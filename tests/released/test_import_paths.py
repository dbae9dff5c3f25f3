"""Released modules can be imported by their old paths, and still have their functions and classes."""

import importlib
import json
import pickle
import subprocess
import sys
import warnings
from pathlib import Path

import pytest

from localfiles.aliases import OLD_MODULES
from localfiles.old_names import OldNameWarning

RELEASED = json.loads((Path(__file__).parent / "0b6750e" / "modules.json").read_text())
# A step of the fusion that no longer exists: the log now always corrects rolling shutter.
WITHDRAWN = {"stabilize.gyroscope.agreement": {"without_needless_shutter"}}


@pytest.mark.parametrize("package", sorted({(*module.split("."), "")[1] for module in RELEASED}))
def test_released_modules_keep_their_names(package):
    if package == "nets":
        pytest.importorskip("torch")
    missing = []
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", OldNameWarning)
        for path, names in RELEASED.items():
            if (*path.split("."), "")[1] == package:
                module = importlib.import_module(path)
                wanted = set() if package == "cli" else set(names.split())  # its interface is the command line
                wanted -= WITHDRAWN.get(path, set())
                missing += [f"{path}.{name}" for name in wanted if not hasattr(module, name)]
    assert missing == []


def test_the_table_lists_only_released_modules_that_have_moved():
    root = Path(__file__).parents[2]
    assert set(OLD_MODULES) <= set(RELEASED)
    assert [old for old in OLD_MODULES if (root / f"{old.replace('.', '/')}.py").exists()] == []


def test_an_old_path_is_the_same_module_and_warns_at_the_importing_line():
    program = (
        "import stabilize.verdict as old\n"
        "from stabilize import spool\n"
        "import stabilize.reporting.summary as new, stabilize.runtime.spool\n"
        "assert old is new and spool is stabilize.runtime.spool and new.__spec__.name == new.__name__"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert done.stderr.splitlines() == [
        "<string>:1: OldNameWarning: stabilize.verdict is now called stabilize.reporting.summary",
        "<string>:2: OldNameWarning: stabilize.spool is now called stabilize.runtime.spool",
    ]


@pytest.mark.filterwarnings("ignore::localfiles.old_names.OldNameWarning")
def test_pickles_that_name_an_old_path_load():
    from stabilize.reporting.report import Report

    assert pickle.loads(b"cstabilize.report\nReport\n.") is Report  # noqa: S301


@pytest.mark.filterwarnings("ignore::localfiles.old_names.OldNameWarning")
def test_a_module_of_a_moved_package_is_loaded_once():
    from stabilize.nets.training.task import Plan as OldPlan

    from stabilize.training.task import Plan

    assert OldPlan is Plan
    assert Plan(rounds=4).share(1, 0.0) == Plan(steps=4).fraction_done(1, 0.0) == 0.25


def test_an_unknown_module_is_an_import_error():
    with pytest.raises(ModuleNotFoundError, match=r"stabilize\.video\.nothing"):
        importlib.import_module("stabilize.video.nothing")

"""The modules and names of versions up to 0.5.0, internal ones too, exist, have an alias, or are in `removed.toml`."""

import importlib
import inspect
import pickle
import subprocess
import sys

import pytest

from stabilize._compat.adapted import WITH_ADDED_PARAMETERS, WITH_OLD_NAMES
from stabilize._compat.modules import OLD_MODULES, OLD_PACKAGES
from stabilize._compat.names import AREAS, OLD_NAMES
from stabilize._compat.packages import own_name
from stabilize._compat.retiring import held_retired_class
from tests.released.public_names import module_paths
from tests.released.records import (
    REMOVED,
    VERSIONS,
    exists,
    is_removed,
    is_within,
    lost_before_0_3,
    recorded,
    released_definitions,
    resolve,
)

LOST = lost_before_0_3()
INTERNAL = {module: names for module, names in released_definitions().items() if module not in LOST}
MODULES = {*INTERNAL, *(path for version in VERSIONS for path in recorded(version, "modules").get("", ()))}
PUBLIC_MODULES = {module for version in VERSIONS for module in recorded(version, "names")}
# Internal modules of later versions, which the pickles of public classes name
PICKLED_MODULES = {"stabilize.gyro.estimate.known_values", "stabilize.gyro.estimate.contradictions"}
ALIASES = {
    (owner, name) for version in VERSIONS for owner, names in recorded(version, "aliases").items() for name in names
}
SCORES = "stabilize.metrics.model.Judgement.scores"  # a group of keys, not of attributes: test_old_names.py uses them
REMEDY = "add a row to stabilize/_compat/ if it moved, or to tests/released/removed.toml if its mechanism is gone"
uses_old_names = pytest.mark.filterwarnings("ignore::stabilize._compat.old_names.OldNameWarning")


def package_of(path):
    return ".".join(path.split(".")[:2])


def current_path(path):
    """Return a dotted path with the current name of its module."""
    for name in (path, own_name(path)):
        if old := max((old for old in OLD_MODULES if is_within(name, old)), key=len, default=None):
            return OLD_MODULES[old] + name.removeprefix(old)
    return own_name(path)


def test_every_released_module_is_accounted_for():
    current, without_row = module_paths() | set(OLD_MODULES), MODULES - set(OLD_MODULES) - OLD_PACKAGES
    missing = {path for path in without_row if own_name(path) not in current and not is_removed(path)}
    assert {path for path in missing if not held_retired_class(path)} == set(), REMEDY


@uses_old_names
@pytest.mark.parametrize("package", sorted({package_of(module) for module in INTERNAL}))
def test_released_modules_keep_their_names(package):
    modules = {module for module in INTERNAL if package_of(module) == package}
    paths = modules | {f"{module}.{name}" for module in modules for name in INTERNAL[module]}
    assert [path for path in sorted(paths - LOST) if not is_removed(path) and not exists(path)] == [], REMEDY


def test_no_table_of_names_replaces_the_rows_of_another():
    assert sum(len(area.NAMES) for area in AREAS) == len(OLD_NAMES)


def test_the_adapted_definitions_are_those_with_old_members_or_keywords():
    owners = {owner for owner in set(OLD_NAMES) - module_paths() if not owner.endswith("Parameters")}
    adapted = {f"{module}.{name}" for module, names in WITH_OLD_NAMES.items() for name in names.split()}
    assert adapted == owners - {SCORES, "stabilize.pipeline.stages.solve"}  # these two look up their own rows
    assert {*WITH_OLD_NAMES, *WITH_ADDED_PARAMETERS} <= module_paths()


@uses_old_names
def test_only_internal_code_that_is_gone_is_listed_as_removed():
    names = (item for version in VERSIONS for item in recorded(version, "names").items())
    public = {f"{module}.{name}" for module, found in names for name in found}
    for path, reason in REMOVED.items():
        assert reason.strip(), path
        assert any(is_within(path, module) for module in MODULES if "." in module), f"{path} was not released"
        assert [name for name in public if is_within(name, path)] == [], f"{path} is public"
        assert not exists(path) or (held_retired_class(path) and path not in module_paths()), f"{path} still exists"


def test_the_table_leads_from_released_modules_that_have_moved_to_current_ones():
    released = MODULES | PUBLIC_MODULES | PICKLED_MODULES
    released |= set(map(own_name, MODULES))  # `gyro.X` is also `stabilize.gyro.X`
    assert {*OLD_MODULES, *OLD_PACKAGES} <= released - module_paths()
    assert set(OLD_MODULES.values()) <= module_paths()


@uses_old_names
@pytest.mark.parametrize("package", sorted({package_of(owner) for owner in OLD_NAMES}))
def test_every_alias_leads_to_a_current_name(package):
    for path in (path for path in OLD_NAMES if package_of(path) == package and path != SCORES):
        owner = resolve(path)
        for old, today in OLD_NAMES[path].items():
            if inspect.ismodule(owner):
                home, _, name = today.name.rpartition(":")
                assert getattr(owner, old) is getattr(importlib.import_module(home or path), name), f"{path}.{old}"
            elif path.endswith("Parameters"):
                assert getattr(owner(), old) == getattr(owner(), today.name), f"{path}.{old}"
            elif today.name:
                assert hasattr(owner, today.name) or today.name in inspect.signature(owner).parameters, f"{path}.{old}"


@uses_old_names
def test_every_released_alias_remains():
    def has_row(owner, name):
        if name in OLD_NAMES.get(current_path(owner), {}):
            return True
        moved = resolve(owner) if exists(owner) else None
        return hasattr(moved, "__qualname__") and name in OLD_NAMES.get(f"{moved.__module__}.{moved.__qualname__}", {})

    assert ALIASES
    assert {alias for alias in ALIASES if not is_removed(".".join(alias)) and not has_row(*alias)} == set(), REMEDY


@pytest.mark.slow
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


@uses_old_names
def test_pickles_that_name_an_old_path_load():
    from stabilize.reporting.report import Report

    assert pickle.loads(b"cstabilize.report\nReport\n.") is Report  # noqa: S301


@uses_old_names
def test_stated_values_and_warnings_that_0_7_pickled_load():
    from stabilize.gyro.estimate import StatedValues
    from stabilize.gyro.estimate.known.contradictions import Contradiction

    stated = b"cstabilize.gyro.estimate.known_values\nStatedValues\n)\x81(F1.5\nVXYZ\nF0.02\nlb."
    assert pickle.loads(stated) == StatedValues(1.5, "XYZ", 0.02)  # noqa: S301
    assert pickle.loads(b"cstabilize.gyro.estimate.contradictions\nContradiction\n.") is Contradiction  # noqa: S301


@uses_old_names
def test_a_module_of_a_moved_package_is_loaded_once():
    from stabilize.nets.training.task import Plan as OldPlan
    from stabilize.training.task import Plan

    assert OldPlan is Plan
    assert Plan(rounds=4).share(1, 0.0) == Plan(steps=4).fraction_done(1, 0.0) == 0.25


def test_an_unknown_module_is_an_import_error():
    with pytest.raises(ModuleNotFoundError, match=r"stabilize\.video\.nothing"):
        importlib.import_module("stabilize.video.nothing")

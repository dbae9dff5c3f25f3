"""Importing the package is ordinary: it changes nothing else, and works beside a user's own `gyro` and `metrics`."""

import shutil

import pytest

from tests.source_tree import PACKAGES, ROOT
from tests.user_scripts import MINE, check_beside_users_modules, run_script


@pytest.mark.slow
def test_importing_changes_no_import_machinery_and_no_class(tmp_path):
    script = """
import dataclasses, sys
from importlib.machinery import SourceFileLoader
before = list(sys.meta_path), list(sys.path_hooks), list(sys.path)
import stabilize, stabilize.core.timeline, stabilize.gyro.errors, stabilize.metrics.errors
assert (sys.meta_path, sys.path_hooks, sys.path) == before
for module in (stabilize.core.timeline, stabilize.gyro.errors):
    assert type(module.__loader__) is SourceFileLoader and "__getattr__" not in vars(module)
assert stabilize.core.timeline.Timeline.__setstate__.__module__ == "dataclasses"
"""
    run_script(tmp_path, {}, script)


@pytest.mark.slow
def test_a_second_clone_runs_its_own_code(tmp_path):
    for package in PACKAGES:
        shutil.copytree(
            ROOT / package, tmp_path / package, ignore=shutil.ignore_patterns("__pycache__", "*.safetensors")
        )
    script = "import stabilize.gyro.errors as a, stabilize.metrics.errors as b; print(a.__file__); print(b.__file__)"
    files = run_script(tmp_path, {}, script, installed_in="").splitlines()
    assert files == [str(tmp_path / package / "errors.py") for package in ("gyro", "metrics")]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["metrics", "gyro info"])
def test_commands_import_none_of_the_users_modules(tmp_path, command):
    files = dict.fromkeys(["gyro.py", "metrics.py"], "raise SystemExit('imported')")
    assert "Usage" in run_script(tmp_path, files, "", arguments=["-m", "stabilize", *command.split(), "--help"])


def test_our_modules_do_not_appear_in_a_users_package(tmp_path):
    script = "import stabilize, importlib.util; assert importlib.util.find_spec('gyro.readers') is None"
    run_script(tmp_path, {"gyro/__init__.py": MINE}, script)


@pytest.mark.slow
def test_threads_can_make_the_first_import_together(tmp_path):
    script = """
import time
from concurrent.futures import ThreadPoolExecutor

def load(statement, index):
    time.sleep(0.002 * index)
    exec(statement)

with ThreadPoolExecutor(16) as pool:
    for module, name in (("metrics", "MetricsError"), ("gyro", "GyroError"), ("gyro.log", "GyroLog")):
        list(pool.map(load, [f"from stabilize.{module} import {name}"] * 16, range(16)))
"""
    run_script(tmp_path, {}, script)


@pytest.mark.exhaustive
def test_the_editable_install_works_beside_a_users_modules(tmp_path):
    check_beside_users_modules(tmp_path, installed_in="")


def test_every_main_function_of_the_gyro_package_loads():
    from stabilize import gyro

    assert [name for name in gyro.__all__ if getattr(gyro, name).__name__ != name] == []

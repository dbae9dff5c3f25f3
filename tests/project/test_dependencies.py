"""The list of dependencies for an installation that keeps the user's OpenCV. `.ci/smoke opencv` installs it."""

import re
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from stabilize import dependencies

PROJECT = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())["project"]


def names(requirements):
    return {re.match(r"[\w-]+", line)[0] for line in requirements}


def test_the_installed_opencv_replaces_ours_and_extras_are_expanded(monkeypatch):
    monkeypatch.setattr(dependencies, "installed_opencv_packages", lambda: {"opencv-python": "4.12.0.88"})
    listed = dependencies.requirements(["tensorboard"])
    expected = names([*PROJECT["dependencies"], *PROJECT["optional-dependencies"]["nets"], "tensorboard"])
    assert names(listed) == expected - {"opencv-contrib-python-headless"} | {"opencv-python"}
    assert "opencv-python==4.12.0.88" in listed and not any("extra" in line for line in listed)


def test_an_old_opencv_and_an_unknown_extra_are_refused(monkeypatch):
    with pytest.raises(ValueError, match="unknown extra"):
        dependencies.requirements(["net"])
    monkeypatch.setattr(dependencies, "installed_opencv_packages", lambda: {"opencv-python": "4.9.0.80"})
    with pytest.raises(ValueError, match="too old"):
        dependencies.requirements()


def test_ci_installs_every_extra():
    makefile = (Path(__file__).parents[2] / "Makefile").read_text()
    installed = " ".join(re.findall(r"^install-.*call extras,(.*?)\)", makefile, re.MULTILINE)).split()
    offered = [extra for extra in PROJECT["optional-dependencies"] if not extra.startswith("dev")]
    assert set(dependencies.requirements(offered)) <= set(dependencies.requirements([*installed, "dev-test"]))


def test_the_module_loads_before_any_dependency_is_installed():
    without_site_packages = [sys.executable, "-S", "-c", "import stabilize.dependencies"]
    subprocess.run(without_site_packages, check=True, cwd=Path(__file__).parents[2])

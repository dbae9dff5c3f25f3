"""What would be published: the source archive and the wheel."""

import email
import json
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile
import tomllib
import zipfile
from dataclasses import dataclass
from pathlib import Path

import pytest

from stabilize import kernels
from stabilize.nets.weights.checkpoints import BUNDLED
from stabilize.video.probe import probe
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.short_clips import write_small
from tests.user_scripts import check_beside_users_modules

ROOT = Path(__file__).parents[2]
KERNELS = "stabilize/kernels/_compiled.abi3.so"
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]


@dataclass(frozen=True)
class Built:
    """The two archives, and the names of the files in them."""

    folder: Path
    sdist: frozenset[str]
    wheel: frozenset[str]


def committed() -> list[str]:
    done = subprocess.run(["git", "ls-files", "-z"], capture_output=True, text=True, check=False, cwd=ROOT)
    if done.returncode:
        pytest.skip("needs the git clone: which files are the project's is asked of git")
    return [name for name in done.stdout.split("\0") if name and (ROOT / name).exists()]


def has_build_requirements() -> bool:
    """Whether a build can skip installing its own environment. .ci/smoke always builds in an isolated one."""
    from build import ProjectBuilder, check_dependency

    return not any(any(check_dependency(wanted)) for wanted in ProjectBuilder(ROOT).build_system_requires)


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Built:
    source, out = tmp_path_factory.mktemp("source"), tmp_path_factory.mktemp("dist")
    for name in committed():  # building leaves its folders beside the sources
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, source / name)
    command = [sys.executable, "-m", "build", "--outdir", str(out), str(source)]
    if has_build_requirements():
        command += ["--no-isolation", "--skip-dependency-check"]
    # Optimising the kernels would take most of the time, and .ci/smoke installs an optimised build. CFLAGS cannot
    # turn it off, because the flags of setup.py come later.
    compiler = os.environ.get("CC") or sysconfig.get_config_var("CC")
    wrapper = tmp_path_factory.mktemp("compiler") / "cc"
    wrapper.write_text(f'#!/bin/sh\nexec {compiler} "$@" -O0\n')
    wrapper.chmod(0o755)
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=os.environ | {"CC": str(wrapper)})
    assert done.returncode == 0, done.stderr[-2000:] + done.stdout[-2000:]
    with tarfile.open(next(out.glob("*.tar.gz"))) as archive:
        sdist = {name.partition("/")[2] for name in archive.getnames()}
    with zipfile.ZipFile(next(out.glob("*.whl"))) as wheel:
        return Built(out, frozenset(sdist), frozenset(wheel.namelist()))


@pytest.fixture(scope="module")
def site(built: Built, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The unpacked wheel. Tests share it, so that its modules are compiled once."""
    folder = tmp_path_factory.mktemp("site")
    with zipfile.ZipFile(next(built.folder.glob("*.whl"))) as wheel:
        wheel.extractall(folder)
    return folder


@pytest.mark.slow
def test_the_source_archive_is_the_project(built: Built) -> None:
    missing = {name for name in committed() if name not in built.sdist}
    assert missing <= {".gitignore"}


@pytest.mark.slow
def test_the_wheel_has_every_package_and_nothing_else(built: Built) -> None:
    files = {f"stabilize/{name}" if name.startswith(("gyro/", "metrics/")) else name for name in committed()}
    wanted = {name for name in files if name.startswith("stabilize/")}
    assert wanted == {name for name in built.wheel if ".dist-info/" not in name} - {KERNELS}
    assert KERNELS in built.wheel or not kernels.USED


@pytest.mark.slow
def test_the_metadata_can_be_published(built: Built) -> None:
    with zipfile.ZipFile(next(built.folder.glob("*.whl"))) as wheel:
        text = wheel.read(next(name for name in built.wheel if name.endswith("/METADATA"))).decode()
    told = email.message_from_string(text)
    assert told["Name"] == "stabilize-video" and told["Author"] == "The stabilize developers"
    assert told["License-Expression"] == "MIT" and told["Keywords"] and told.get_all("Classifier")
    check = [sys.executable, "-m", "twine", "check", "--strict", *map(str, built.folder.iterdir())]
    done = subprocess.run(check, capture_output=True, text=True, check=False, env=os.environ | {"NO_COLOR": "1"})
    assert done.returncode == 0 and done.stdout.count("PASSED") == 2, done.stdout + done.stderr


@pytest.mark.slow
def test_the_wheel_works_beside_a_users_modules(site: Path, tmp_path: Path) -> None:
    check_beside_users_modules(tmp_path, installed_in=site)


BUNDLED_RUNS = (
    "--flow pwc-small --solver dvs --slow 2 --interpolator film",
    "--flow multigrid --solver xu2018 --restore sttn",
    "--solver yu2020 --full-frame --fill-net ovs",
)
OFFLINE_PROGRAM = """
import sys

def refuse_network(event, arguments):
    assert event not in ("socket.connect", "socket.getaddrinfo"), event

sys.addaudithook(refuse_network)
from stabilize.cli.boundary import run_process

for index, options in enumerate(sys.argv[1:]):
    assert run_process(["run", "in.mp4", "-o", f"{index}.mp4", "--json", *options.split()]) == 0
    print("\\0")
print(sys.modules["stabilize.nets.weights"].BUNDLED_FOLDER)
"""


@pytest.mark.exhaustive  # CI checks that the wheel has these files, and runs the networks from the clone
def test_every_bundled_network_runs_from_the_wheel_offline(site: Path, tmp_path: Path) -> None:
    pytest.importorskip("torch")
    if not (clip := TEST_DATA / "clips" / "hippo.mp4").exists():
        pytest.skip(NO_TEST_DATA)
    write_small(clip, tmp_path / "in.mp4", 8, (160, 120))
    folders = {"XDG_CACHE_HOME": "cache", "STABILIZE_WEIGHTS": "cache/weights"}
    environment = os.environ | {name: str(tmp_path / folder) for name, folder in folders.items()}
    environment["PYTHONPATH"] = str(site)
    command = [sys.executable, "-c", OFFLINE_PROGRAM, *BUNDLED_RUNS]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=tmp_path, env=environment)
    assert done.returncode == 0, done.stderr
    *printed, folder = done.stdout.split("\0")
    reports = [json.loads(text) for text in printed]
    assert Path(folder.strip()).is_relative_to(site)
    assert {name for report in reports for name in report["weights"]} == {entry.name for entry in BUNDLED}
    for report in reports:
        assert probe(tmp_path / report["target"]).video.frames == report["frames"] >= 8 and not report["unmeasured"]


@pytest.mark.slow
def test_a_wheel_is_built_without_a_compiler(built: Built, tmp_path: Path) -> None:
    command = [sys.executable, "-m", "pip", "wheel", "--no-deps", "--no-cache-dir", *built.folder.glob("*.tar.gz")]
    if has_build_requirements():
        command.append("--no-build-isolation")
    subprocess.run(command, check=True, cwd=tmp_path, env=os.environ | {"CC": "false"})
    with zipfile.ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        assert set(wheel.namelist()) == built.wheel - {KERNELS}


def test_the_index_page_links_nothing_that_it_lacks() -> None:
    links = re.findall(r"\]\(([^)]*)\)", (ROOT / PROJECT["readme"]).read_text())
    assert [link for link in links if not link.startswith(("https://", "#"))] == []


def test_every_direct_dependency_is_bounded_and_pinned() -> None:
    """For use: no next major version by itself. For use and development: constraints.txt says what was tested."""

    def name_of(requirement: str) -> str:
        return re.split(r"[^A-Za-z0-9._-]", requirement)[0]

    pinned = {name_of(line) for line in (ROOT / "constraints.txt").read_text().splitlines() if "==" in line}
    assert all("<" in wanted for wanted in PROJECT["dependencies"])
    tools = [tool for group in PROJECT["optional-dependencies"].values() for tool in group]
    direct = {name_of(wanted) for wanted in (*PROJECT["dependencies"], *tools)} - {PROJECT["name"]}
    assert tools and direct <= pinned

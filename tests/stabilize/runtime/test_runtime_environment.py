"""What depends on where the program is installed: container limits, cache folders and the command to add a package."""

import sys
import sysconfig
from pathlib import Path

import psutil
import pytest

from stabilize.batches.memory import usable_memory_bytes
from stabilize.batches.workers import default_worker_count
from stabilize.runtime import resources
from stabilize.runtime.caches import cache_folder
from stabilize.runtime.parallel import cores
from stabilize.terminal import installing
from stabilize.video.encode import codecs

MB = 1 << 20
V2 = "30 20 0:26 / {0} rw - cgroup2 cgroup2 rw\n"
V1 = (
    "31 20 0:27 {1} {0}/cpu rw shared:9 - cgroup cgroup rw,cpu,cpuacct\n"
    "32 20 0:28 {1} {0}/memory rw - cgroup cgroup rw,memory\n"
)
V1_GROUPS = "4:memory:/docker/a\n3:cpuset:/\n2:cpu,cpuacct:/docker/a\n0::/\n"


def v1_files(group, quota_us, limit):
    values = {"cpu/{}cpu.cfs_quota_us": quota_us, "cpu/{}cpu.cfs_period_us": 100000}
    return {name.format(group): value for name, value in (values | {"memory/{}memory.limit_in_bytes": limit}).items()}


NESTED = {"a/cpu.max": "50000 100000", "a/b/cpu.max": "max 100000", "a/memory.max": 200 * MB, "a/b/memory.max": "max"}
SYSTEMS = {  # mounts, root of the mounts, groups, files; the expected cores of 32, and memory
    "v2 container": (V2, "/", "0::/\n", {"cpu.max": "250000 100000", "memory.max": 300 * MB}, 3, 300 * MB),
    "v2 limit of a parent": (V2, "/", "0::/a/b\n", NESTED, 1, 200 * MB),
    "v2 quota above the cores": (V2, "/", "0::/\n", {"cpu.max": "6400000 100000"}, 32, None),
    "v1 container": (V1, "/docker/a", V1_GROUPS, v1_files("", 400000, 100 * MB), 4, 100 * MB),
    "v1 host": (V1, "/", V1_GROUPS, v1_files("docker/a/", 200000, 100 * MB), 2, 100 * MB),
    "v1 unlimited": (V1, "/", V1_GROUPS, v1_files("", -1, 2**63 - 4096), 32, None),
    "unreadable": ("?\n", "/", "?\n", {}, 32, None),
}


@pytest.mark.skipif(sys.platform != "linux", reason="not applicable: control groups exist only on Linux")
@pytest.mark.parametrize("name", SYSTEMS)
def test_container_limits_apply_to_threads_clips_and_memory(name, tmp_path, monkeypatch, request):
    mounts, root, groups, files, expected_cores, expected_bytes = SYSTEMS[name]
    for file, text in (files | {"mountinfo": mounts.format(tmp_path, root), "cgroup": groups}).items():
        (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / file).write_text(str(text))
    monkeypatch.setattr(resources, "PROCESS", tmp_path)
    monkeypatch.setattr("os.process_cpu_count", lambda: 32)
    resources.cpu_quota.cache_clear()
    request.addfinalizer(resources.cpu_quota.cache_clear)
    assert resources.usable_cores() == expected_cores
    assert max(cores(), default_worker_count()) <= expected_cores
    assert codecs._default_threads() == min(expected_cores, 16)
    assert usable_memory_bytes() == int(0.8 * (expected_bytes or psutil.virtual_memory().total))


@pytest.mark.parametrize("system", ["darwin", "win32"])
def test_the_cache_folder_of_version_0_2_stays_in_use(system, tmp_path, monkeypatch):
    former = tmp_path / "Library" / "Caches"
    for variable, value in {"HOME": tmp_path, "USERPROFILE": tmp_path, "LOCALAPPDATA": former}.items():
        monkeypatch.setenv(variable, str(value))
    monkeypatch.setattr("platformdirs.user_cache_path", lambda *_, **__: Path("new"))
    monkeypatch.setattr(sys, "platform", system)
    assert cache_folder("weights", "NOT_SET") == Path("new", "weights")
    (former / "stabilize" / "weights").mkdir(parents=True)
    assert cache_folder("weights", "NOT_SET") == former / "stabilize" / "weights"


def test_the_install_command_reaches_this_environment(tmp_path, monkeypatch):
    environment = tmp_path / "stabilize-video"
    environment.mkdir()
    monkeypatch.setattr(sys, "prefix", str(environment))
    monkeypatch.setattr(sys, "executable", "env/python")
    monkeypatch.setattr(installing, "find_spec", lambda name: name)
    monkeypatch.setattr("shutil.which", lambda name: str(Path(sysconfig.get_path("scripts"), name)))
    assert installing.install_command("a") == "pip install a"
    monkeypatch.setattr("shutil.which", lambda name: "/elsewhere/pip")
    assert installing.install_command("a", "b") == "env/python -m pip install a b"
    monkeypatch.setattr(installing, "find_spec", lambda name: None)
    assert installing.install_command("a") == "uv pip install --python env/python a"
    (environment / "pipx_metadata.json").touch()
    assert installing.install_command("a") == "pipx inject stabilize-video a"

"""The CPU cores and the memory that this process may use, within the limits of its container.

Linux states those limits in control groups (cgroups), of version 1 or 2. Those of all parent groups apply as well.
`loky.cpu_count` is not used, because it reads only the root group, and loading it would delay every run.
"""

import math
import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path, PurePosixPath

PROCESS = Path("/proc/self")
# On other systems temporary folders are on disk. Wine can read this file too, but has no device numbers to match.
MOUNT_TABLE = "/proc/self/mountinfo" if sys.platform == "linux" else None


def usable_cores() -> int:
    """Return the number of CPU cores that this process may use, by its affinity and its CPU quota."""
    quota = cpu_quota()
    return scheduled_cores() if quota is None else min(scheduled_cores(), math.ceil(quota))


def scheduled_cores() -> int:
    """Return the number of cores that this process may run on. Libraries that ignore quotas start as many threads."""
    return os.process_cpu_count() or 1


@cache
def cpu_quota() -> float | None:
    """Return the CPU time that this process may use, in cores; None if there is no limit."""
    pairs = (
        _numbers(group / "cpu.max") or _numbers(group / "cpu.cfs_quota_us") + _numbers(group / "cpu.cfs_period_us")
        for group in _control_groups("cpu")
    )
    return min((pair[0] / pair[1] for pair in pairs if len(pair) == 2), default=None)


def total_memory_bytes() -> int:
    """Return the machine's physical memory, or the limit of this process's container if that is lower."""
    import psutil

    names = ("memory.max", "memory.high", "memory.limit_in_bytes")
    limits = [limit for group in _control_groups("memory") for name in names for limit in _numbers(group / name)]
    return min([int(psutil.virtual_memory().total), *limits])


def _numbers(file: Path) -> list[int]:
    """Return the positive numbers that a file consists of; none if it is missing or says "max" or -1 (no limit)."""
    try:
        numbers = [int(word) for word in file.read_bytes().split()]
    except (OSError, ValueError):
        return []
    return numbers if all(number > 0 for number in numbers) else []


def _control_groups(controller: str) -> Iterator[Path]:
    """Yield the folders of this process's control groups for a controller, and of their visible parents."""
    if sys.platform != "linux":
        return
    try:
        memberships, mounts = (os.fsdecode((PROCESS / name).read_bytes()) for name in ("cgroup", "mountinfo"))
        # Lines are ID:CONTROLLERS:PATH, without controllers for version 2.
        fields = (line.split(":", 2) for line in memberships.splitlines())
        groups = {name: PurePosixPath(path) for _, names, path in fields for name in names.split(",")}
    except (OSError, ValueError):
        return
    for line in mounts.splitlines():
        mount, _, system = (part.split() for part in line.partition(" - "))
        is_v1 = system[:1] == ["cgroup"] and controller in system[-1].split(",")
        group = groups.get(controller) if is_v1 else groups.get("") if system[:1] == ["cgroup2"] else None
        if group is not None:
            root, folder = mount[3:5]  # a container may see only its own part of the hierarchy
            inside = group.relative_to(root) if group.is_relative_to(root) else PurePosixPath()
            yield from (Path(folder, part) for part in (inside, *inside.parents))


def memory_file_systems(mount_table: str | None) -> set[int]:
    """Return the device numbers of file systems in memory, such as a tmpfs, from the `MOUNT_TABLE`."""
    if mount_table is None:
        return set()
    try:
        lines = Path(mount_table).read_text(errors="replace").splitlines()
    except OSError:
        return set()
    mounts = [line.partition(" - ") for line in lines]
    kinds = [(mount.split()[2], kind.split()[0]) for mount, _, kind in mounts if kind]
    return {os.makedev(*map(int, device.split(":"))) for device, kind in kinds if kind in ("tmpfs", "ramfs")}


def resident_memory_bytes() -> int:
    """Return the resident memory that this process has now."""
    import psutil

    return int(psutil.Process().memory_info().rss)


def reset_peak_memory() -> None:
    """Make `peak_memory_bytes` count from now on. Only Linux can do this."""
    if sys.platform == "linux":
        with suppress(OSError):
            (PROCESS / "clear_refs").write_text("5")  # the request to reset the peak; see proc(5)


def peak_memory_bytes() -> int | None:
    """Return the largest resident memory that this process has had; None if the system does not state it."""
    if sys.platform == "win32":
        import psutil

        return int(psutil.Process().memory_info().peak_wset) or None
    if sys.platform == "darwin":
        import resource

        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    try:  # on Linux, `ru_maxrss` would include the memory of the parent process
        lines = (PROCESS / "status").read_bytes().splitlines()
    except OSError:
        return None
    return next((1024 * int(line.split()[1]) for line in lines if line.startswith(b"VmHWM:")), None)

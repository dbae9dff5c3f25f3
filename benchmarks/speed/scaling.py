"""Project the wall time of a run to more cores than this machine has. The result is a projection, not a measurement.

The run and a plain transcode start the threads that they would start on so many cores. No phase can be shorter than
its CPU time divided by the cores, than its busiest thread, or than the time for which it holds the interpreter lock.
The projection is the largest of the three, summed over the phases. It ignores waiting and memory bandwidth, in both
programs. Only the main process's lock is sampled, not those of its helper processes.

Needs Linux and `py-spy`, which samples the lock. Arguments after `--` go to `stabilize run`.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from select import select

import psutil

from .. import peers
from ..arguments import make_parser, split_options
from ..peers import ROOT, WORK, Encoder, peak_memory_mb
from ..study import TEXT, Results, Study, table
from .inputs import SELFIE, scaled

CORES, SECONDS = 16, 60  # of the published projection
ENCODER, OUTPUT = Encoder("veryfast"), WORK / "scaling.mp4"
TITLES = {"start": "start-up", "analyse": "analysis", "solve": "solving", "render": "rendering", "all": "a transcode"}
POLL_S = 0.05  # a thread that ends loses at most so much of its CPU time
SAMPLES_PER_S = 50
PY_SPY = shutil.which("py-spy", path=Path(sys.executable).parent) or "py-spy"  # `make` does not activate .venv
# The command line, on a machine with more cores. It announces each phase and waits for an answer.
PROGRAM = """
import os, sys
import stabilize.runtime.resources as resources
cores = int(sys.argv.pop(1))
resources.scheduled_cores, resources.cpu_quota = lambda: cores + 1, lambda: cores  # a quota reaches the encoder, too
from stabilize.cli import main
def announce(module, name, phase=None):
    function = getattr(module, name)
    def announced(*args, **kwargs):
        os.write(1, (phase or args[-1]).encode() + b"\\n")
        os.read(0, 1)
        return function(*args, **kwargs)
    setattr(module, name, announced)
import stabilize.pipeline.route as route
announce(route, "analyse_motion", "analyse")
announce(route, "synchronise_run", "gyro")
announce(route, "fuse_and_smooth", "solve")
announce(route, "render_output", "render")
main()
"""


@dataclass(frozen=True, slots=True)
class Phase:
    """What a phase of a program has used, in seconds of CPU time."""

    name: str
    total_s: float
    main_s: float
    """Of the main thread."""
    busiest_s: float
    """Of the thread that has used most."""
    lock_s: float
    """With the interpreter lock held."""

    def projected_s(self, cores: int) -> float:
        """Return the shortest wall time that is possible on so many cores."""
        return max(self.total_s / cores, self.busiest_s, self.lock_s)


def with_children(pid: int) -> list[int]:
    """Return a process and its living descendants."""
    with suppress(psutil.Error):
        return [pid, *(child.pid for child in psutil.Process(pid).children(recursive=True))]
    return [pid]


def thread_times(pid: int) -> dict[int, float]:
    """Return the CPU time in s of each living thread of a process."""
    times = {}
    with suppress(OSError):
        for folder in Path(f"/proc/{pid}/task").iterdir():
            with suppress(OSError):
                times[int(folder.name)] = int((folder / "schedstat").read_text().split()[0]) / 1e9
    return times


class LockSampler:
    """Samples in which fraction of its active time each thread holds the lock.

    The plain count of `py-spy --gil` would include the time in which the holder waits for one of too few cores.
    """

    def __init__(self, pid: int) -> None:
        self._files = WORK / "scaling-lock.txt", WORK / "scaling-active.txt"
        command = [PY_SPY, "record", f"--pid={pid}", f"--rate={SAMPLES_PER_S}", "-fraw", "--threads", "--nonblocking"]
        self._spies = []
        for file, only in zip(self._files, (["--gil"], []), strict=True):
            file.write_text("")
            spy = subprocess.Popen([*command, *only, "-o", file], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            assert spy.stdout
            spy.stdout.readline()  # it has attached
            self._spies.append(spy)

    def stop(self) -> dict[int, float]:
        """Return the fraction for each thread."""
        for spy in self._spies:
            spy.send_signal(signal.SIGINT)
            spy.communicate()
        held, active = Counter[int](), Counter[int]()
        for counts, file in zip((held, active), self._files, strict=True):
            for thread, samples in re.findall(r"^thread \((\d+)\).* (\d+)$", file.read_text(), re.MULTILINE):
                counts[int(thread)] += int(samples)
        return {thread: held[thread] / max(active[thread], held[thread]) for thread in held}


def observe(command: Sequence[str], checkout: Path, first: str) -> tuple[list[Phase], float]:
    """Run a program, and return its phases, of which the `first` is not announced, and its peak memory in MB."""
    variables = os.environ | {"STABILIZE_MOTIONS": "", "PYTHONPATH": str(checkout)}
    phases, name, times, peak_mb = [], first, dict[int, float](), 0.0
    sampler: LockSampler | None = None
    pipe = subprocess.PIPE
    with subprocess.Popen(command, bufsize=0, stdin=pipe, stdout=pipe, cwd=checkout, env=variables) as child:
        assert child.stdin and child.stdout
        while name:
            before, has_ended = dict(times), False
            while not has_ended:
                has_ended = bool(select([child.stdout], [], [], POLL_S)[0])
                processes = with_children(child.pid)
                for pid in processes:
                    times |= thread_times(pid)
                peak_mb = max(peak_mb, sum(map(peak_memory_mb, processes)))
            used = {thread: time_s - before.get(thread, 0) for thread, time_s in times.items()}
            held = sampler.stop() if sampler else {}
            lock_s = sum(time_s * held.get(thread, 0) for thread, time_s in used.items())
            phases.append(Phase(name, sum(used.values()), used[child.pid], max(used.values()), lock_s))
            if name := child.stdout.readline().decode().strip():
                sampler = LockSampler(child.pid)
                child.stdin.write(b"\n")
    if child.returncode:
        raise peers.PeerError(f"{command[0]} failed ({child.returncode})")
    return phases, peak_mb


def observe_transcode(source: Path, cores: int) -> tuple[list[Phase], float]:
    """Observe a plain transcode with the threads of so many cores."""
    threads = "-threads", str(cores)
    command = [*peers.FFMPEG, *threads, "-i", str(source), "-map", "0:v:0", *ENCODER.ffmpeg, *threads, str(OUTPUT)]
    return observe(command, ROOT, "all")


def observe_run(source: Path, cores: int, checkout: Path, options: Sequence[str] = ()) -> tuple[list[Phase], float]:
    """Observe `stabilize run` with the threads of so many cores."""
    command = [sys.executable, "-c", PROGRAM, str(cores), *peers.run_arguments(source, OUTPUT, ENCODER, options)]
    return observe(command, checkout, "start")


def measure(*_: object) -> dict[str, object]:
    """Observe both programs on the published case."""
    source = scaled(SELFIE, 1080, 30 * SECONDS)
    phases, peak_mb = observe_run(source, CORES, ROOT)
    return {"phases": phases, "peak_mb": peak_mb, "transcode": observe_transcode(source, CORES)[0][0]}


def projection(results: Results) -> str:
    """Write a row for each phase, and the projected ratio."""
    (result,) = results.values()
    *phases, transcode = (Phase(**one) for one in (*result["phases"], result["transcode"]))
    rows: list[list[str | float]] = []
    for one in (*phases, transcode):
        lock_s = "not sampled" if one.name in ("start", "all") else one.lock_s
        rows.append([TITLES.get(one.name, one.name), one.total_s, one.busiest_s, lock_s, one.projected_s(CORES)])
    columns = {"phase": TEXT, "CPU time (s)": 1, "busiest thread (s)": 1, "lock held (s)": 1, "projected (s)": 1}
    ratio = sum(one.projected_s(CORES) for one in phases) / transcode.projected_s(CORES)
    return (
        f"{table(columns, rows)}\n\nThe run projects to {ratio:.1f} times a transcode, "
        f"and its measured peak memory was {result['peak_mb']:.0f} MB."
    )


STUDY = Study([f"{CORES}-cores"], measure, {"scaling": projection}, timed=True)


def report(name: str, phases: Sequence[Phase], peak_mb: float, cores: int, transcode_s: float) -> None:
    """Print the phases of a program and its projection."""
    wall_s = sum(phase.projected_s(cores) for phase in phases)
    print(f"  {name}: projected {wall_s:.2f} s, {wall_s / transcode_s:.2f}x; measured peak memory {peak_mb:.0f} MB")
    for phase in phases:
        print(
            f"    {phase.name:10} CPU {phase.total_s:6.2f} s, main thread {phase.main_s:5.2f},",
            f"busiest thread {phase.busiest_s:5.2f}, lock {phase.lock_s:5.2f};",
            f"projected {phase.projected_s(cores):5.2f}",
            flush=True,
        )


def main(arguments: Sequence[str]) -> int:
    """Print the projection for each number of cores."""
    own_arguments, options = split_options(arguments)
    parser = make_parser("speed.scaling", __doc__)
    parser.add_argument("--cores", type=int, nargs="+", default=[8, 16], help="default: %(default)s")
    parser.add_argument(
        "--seconds", type=float, default=SECONDS, help="length of the 1080p clip (default: %(default)s)"
    )
    parser.add_argument("--video", type=Path, help="another clip")
    parser.add_argument("--before", type=Path, help="also project this checkout of the project")
    args = parser.parse_args(own_arguments)
    if not shutil.which(PY_SPY):
        parser.error("py-spy is missing: pip install py-spy")
    WORK.mkdir(exist_ok=True)
    source = args.video.resolve() if args.video else scaled(SELFIE, 1080, round(30 * args.seconds))
    checkouts = {"ours": ROOT} | ({"before": args.before.resolve()} if args.before else {})
    for cores in args.cores:
        print(f"{cores} cores")
        phases, peak_mb = observe_transcode(source, cores)
        transcode_s = phases[0].projected_s(cores)
        report("transcode", phases, peak_mb, cores, transcode_s)
        for name, checkout in checkouts.items():
            report(name, *observe_run(source, cores, checkout, options), cores, transcode_s)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

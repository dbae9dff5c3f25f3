"""Run `stabilize` and its baselines, a plain transcode and two-pass vid.stab, with the same encoder settings."""

import hashlib
import json
import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from time import perf_counter

from tests.recordings import TEST_DATA

ROOT = Path(__file__).parents[1]
WORK = Path(__file__).parent / "work"
CLIPS = TEST_DATA / "clips"
HARD_CLIPS = CLIPS.with_name("hard")
REAL_CLIPS = (
    *("brickpath", "cat", "citywalk", "corridor", "courtyard", "cup", "dog", "dusk", "flamingos", "fpv", "hippo"),
    *("noticeboards", "plaza", "rotated180", "rover", "sculpture", "selfie", "slowrot", "snowboard", "static_box"),
    "walkin",
)
FFMPEG = ("ffmpeg", "-nostdin", "-hide_banner", "-loglevel", "error", "-y")


@dataclass(frozen=True, slots=True)
class Encoder:
    """libx264's settings, the same for everybody."""

    preset: str = "medium"
    crf: int = 18

    @property
    def ffmpeg(self) -> tuple[str, ...]:
        """As ffmpeg's arguments; every frame keeps its own time stamp."""
        return ("-fps_mode", "passthrough", "-c:v", "libx264", "-preset", self.preset, "-crf", str(self.crf), "-an")


class PeerError(Exception):
    """A program ended with an error; the message is what it said."""


def call(command: Sequence[str]) -> str:
    """Run a program to its end and return what it printed. Raises PeerError."""
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        raise PeerError(f"{' '.join(command[:6])} ... ended with {done.returncode}: {done.stderr.strip()[-600:]}")
    return done.stdout


def timed(work: Callable[[], object]) -> float:
    """Wall seconds."""
    start = perf_counter()
    work()
    return perf_counter() - start


@dataclass(frozen=True, slots=True)
class Cost:
    """What a program took, according to the kernel, and what it printed."""

    wall_s: float
    processor_s: float
    peak_mb: float
    printed: str
    main_thread_s: float = 0.0
    """Its part of `processor_s`; 0 except on Linux."""


def cost(command: Sequence[str], checkout: Path = ROOT) -> Cost:
    """Run a program, with the packages of a checkout and no analysis of an earlier run. Raises PeerError."""
    start, variables = perf_counter(), os.environ | {"STABILIZE_MOTIONS": "", "PYTHONPATH": str(checkout)}
    with subprocess.Popen(command, cwd=checkout, env=variables, stdout=subprocess.PIPE, text=True) as child:
        printed = child.stdout.read() if child.stdout else ""
        main_thread_s = _main_thread_s(child.pid)
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    if child.returncode:
        raise PeerError(f"{' '.join(command[:6])} ... failed ({child.returncode})")
    return Cost(perf_counter() - start, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024, printed, main_thread_s)


def _main_thread_s(pid: int) -> float:
    """Wait for a child to end, without reaping it, and return the CPU time of its main thread."""
    if sys.platform != "linux":
        return 0.0
    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
    return int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e9


def peak_memory_mb(pid: int) -> float:
    """Return the peak resident memory of a living process. `wait4` would count that of its parent, too."""
    with suppress(OSError):
        if peak := re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text()):
            return int(peak[1]) / 1024
    return 0.0


def transcode(source: Path, target: Path, encoder: Encoder) -> Cost:
    """Decode and encode, nothing between."""
    return cost([*FFMPEG, "-i", str(source), "-map", "0:v:0", *encoder.ffmpeg, str(target)])


def vidstab(source: Path, target: Path, encoder: Encoder, smoothing: int = 30) -> None:
    """ffmpeg's vid.stab as its manual gives it: detect with defaults, transform with smoothing 30 frames, bicubic,
    default zoom.
    """
    motions = target.with_suffix(".trf")
    detect_with_vidstab(source, motions)
    transform = vidstab_filter(motions, smoothing)
    call([*FFMPEG, "-i", str(source), "-map", "0:v:0", "-vf", transform, *encoder.ffmpeg, str(target)])
    motions.unlink()


def detect_with_vidstab(source: Path, motions: Path) -> None:
    """Run vid.stab's first pass with its defaults, which writes the file `motions`."""
    detect = f"vidstabdetect=result={motions}"
    call([*FFMPEG, "-i", str(source), "-map", "0:v:0", "-fps_mode", "passthrough", "-vf", detect, "-f", "null", "-"])


def vidstab_filter(motions: Path, smoothing: int = 30, interpolation: str = "bicubic") -> str:
    """Return FFmpeg's filter for vid.stab's second pass."""
    return f"vidstabtransform=input={motions}:smoothing={smoothing}:interpol={interpolation}"


def cut_clip(source: Path, folder: Path, frames: int) -> Path:
    """Write the first frames of a clip into a folder, nearly losslessly and with a long side of at most 640 px."""
    target = folder / "cut.mp4"
    scale = "scale='min(640,iw)':'min(640,ih)':force_original_aspect_ratio=decrease:force_divisible_by=2"
    output = ["-map", "0:v:0", "-vf", scale, "-frames:v", str(frames), *Encoder("veryfast", 14).ffmpeg, str(target)]
    call([*FFMPEG, "-i", str(source), *output])
    return target


def ours(source: Path, target: Path, encoder: Encoder, options: Sequence[str] = ()) -> str:
    """`stabilize run`, in a fresh process; returns what it printed."""
    return call(our_command(source, target, encoder, options))


def our_command(source: Path, target: Path, encoder: Encoder, options: Sequence[str] = ()) -> list[str]:
    """The command line; STABILIZE_COMMAND replaces `python -m stabilize`."""
    program = os.environ.get("STABILIZE_COMMAND", f"{sys.executable} -m stabilize").split()
    return [*program, *run_arguments(source, target, encoder, options)]


def run_arguments(source: Path, target: Path, encoder: Encoder, options: Sequence[str] = ()) -> list[str]:
    """The arguments of `stabilize` for a run."""
    settings = ("encode.codec=h264", f"encode.crf={encoder.crf}", f"encode.preset={encoder.preset}")
    encode = [word for setting in settings for word in ("--set", setting)]
    return ["run", str(source), "-o", str(target), "--overwrite", "--quiet", *encode, *options]


@contextmanager
def unfinished(target: Path) -> Iterator[Path]:
    """A name of this process's own beside the target; takes the target's place when the block ends well."""
    part = target.with_name(f"{target.stem}.{os.getpid()}.part{target.suffix}")
    try:
        yield part
        part.replace(target)
    finally:
        part.unlink(missing_ok=True)


def fingerprint(source: Path, *settings: object) -> str:
    """Of a file's content and the settings that were applied to it."""
    content = hashlib.sha256(source.read_bytes()).hexdigest()
    return hashlib.sha256(json.dumps([content, *map(str, settings)]).encode()).hexdigest()[:16]


def ffmpeg_version() -> str:
    """First line of `ffmpeg -version`."""
    return call(["ffmpeg", "-version"]).splitlines()[0]


def machine() -> str:
    """Processor and number of cores, for the record."""
    info = Path("/proc/cpuinfo")
    names = [line.split(":", 1)[1].strip() for line in info.read_text().splitlines() if line.startswith("model name")]
    return f"{names[0] if names else 'unknown processor'}, {os.cpu_count()} cores"

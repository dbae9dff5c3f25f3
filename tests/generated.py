"""What takes longer to make than to test: generated clips, and the motion of one that is often solved for.

They are made once for all workers and kept for later runs in `tests/.generated`, by the hash of the source that makes
them and of what is asked; `make clean` removes them.
"""

import hashlib
import shutil
from collections.abc import Callable, Iterator
from functools import cache
from importlib.metadata import version
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
from filelock import FileLock

from samples.spec import ClipSpec

if TYPE_CHECKING:
    from stabilize.core import Motion

ROOT = Path(__file__).parents[1]
KEPT = ROOT / "tests" / ".generated"


def generated_clip(spec: ClipSpec, suffix: str = ".mp4", **options: Any) -> Path:
    """The video alone, as `samples.write_clip` encodes it. Only for reading: copy it to write beside it."""

    def write(path: Path) -> None:
        from samples import write_clip

        write_clip(spec, path, files=False, **options)

    return _kept("samples", f"{spec} {sorted(options.items())}", suffix, write)


def generated_frames(spec: ClipSpec) -> Iterator[tuple[float, np.ndarray]]:
    """What `samples.generate` yields: (time in s, RGB picture)."""

    def write(path: Path) -> None:
        from samples import generate

        with path.open("wb") as file:
            np.save(file, np.stack([picture for _, picture in generate(spec)]))

    from samples.motion import timestamps

    pictures = np.asarray(np.load(_kept("samples", str(spec), ".npy", write), mmap_mode="c"))
    return zip(timestamps(spec).tolist(), pictures, strict=True)


def motion_of(clip: Path) -> Motion:
    """What `analyse` measures of a clip by default, for tests of what comes after it."""
    from stabilize import analyse
    from stabilize.storage.motion_file import load_motion, save_motion

    content = hashlib.sha256(clip.read_bytes()).hexdigest()
    return load_motion(_kept("stabilize", content, ".npz", lambda path: save_motion(analyse(clip), path)))[0]


def _kept(package: str, asked: str, suffix: str, write: Callable[[Path], None]) -> Path:
    """The file that `write` makes with a package, made now if no worker and no earlier run has made it."""
    folder = KEPT / _maker(package)
    path = folder / f"{hashlib.sha256(asked.encode()).hexdigest()[:16]}{suffix}"
    folder.mkdir(parents=True, exist_ok=True)
    with FileLock(path.with_suffix(".lock")):
        if not path.exists():
            unfinished = path.with_name(f"unfinished-{path.name}")
            write(unfinished)
            unfinished.rename(path)
    return path


@cache
def _maker(package: str) -> str:
    """Name of the folder of a package as it is now, with its libraries; those of other states are removed."""
    source = b"".join(file.read_bytes() for file in sorted((ROOT / package).rglob("*.py")))
    libraries = [version(name) for name in ("av", "numpy", "opencv-contrib-python-headless")]
    name = f"{package}-{hashlib.sha256(source + str(libraries).encode()).hexdigest()[:16]}"
    for other in KEPT.glob(f"{package}-*"):
        if other.name != name:
            shutil.rmtree(other, ignore_errors=True)
    return name

"""Run the program on Windows Python, and on Linux for comparison."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import av
import numpy as np

ROOT = Path(__file__).parents[2]
PYTHON = (str(ROOT / ".ci" / "wine"), "python")
STABILIZE = (*PYTHON, "-m", "stabilize")
NAME = "día 日本 Ж"
VIDEO, LOG = f"{NAME}.mp4", f"log {NAME}.csv"  # a log with the name of the video would always be used
FRAMES = 61
TIMEOUT_S = 240


def run(*command: object, code: int = 0, data: bytes = b"") -> subprocess.CompletedProcess[bytes]:
    """Run a command with `data` on standard input, and check its exit code."""
    done = subprocess.run(list(map(str, command)), input=data, capture_output=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == code, (done.stdout[-3000:] + done.stderr).decode(errors="replace")
    return done


@contextmanager
def started(*words: object, **streams: Any) -> Iterator[subprocess.Popen[bytes]]:
    """Start `stabilize` on Windows, by default with pipes. It is killed if it outlasts the context."""
    streams = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE) | streams
    with subprocess.Popen([*STABILIZE, *map(str, words)], **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def on_windows(*words: object) -> Any:
    """Return the JSON result of a `stabilize` command."""
    return json.loads(run(*STABILIZE, *words, "--json").stdout)


def on_linux(*words: object) -> Any:
    """Like `on_windows`."""
    return json.loads(run("env", f"PYTHONPATH={ROOT}", sys.executable, "-m", "stabilize", *words, "--json").stdout)


def windows_path(path: Path) -> str:
    """Return the absolute Windows path of a file."""
    _, is_on_c, rest = str(path).partition("/drive_c/")
    return (f"C:/{rest}" if is_on_c else f"Z:{path}").replace("/", "\\")


def luma(video: Any) -> np.ndarray:
    """Return all frames (n, h, w) of a file or stream."""
    with av.open(os.fspath(video) if isinstance(video, Path) else video) as container:
        return np.array([frame.to_ndarray(format="gray") for frame in container.decode(video=0)], float)


def psnr_db(one: np.ndarray, other: np.ndarray) -> float:
    """Return the PSNR of the frame that differs most."""
    assert one.shape == other.shape
    return float(10 * np.log10(255**2 / max(((one - other) ** 2).mean(axis=(1, 2)).max(), 1e-6)))


def names(folder: Path) -> set[str]:
    """Return the names of everything in a folder, temporary files included."""
    return {file.name for file in folder.iterdir()}

"""Check an installed wheel: its kernels are in use, and it stabilises a clip. cibuildwheel runs this on each wheel.

setup.py builds a wheel even if the kernels do not compile, so this is what keeps such a wheel from being released.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from stabilize import kernels

ROOT = Path(__file__).resolve().parents[1]
CLIP = ROOT / "samples" / "clips" / "walk.mp4"

if Path(kernels.__file__).resolve().parent == ROOT / "stabilize" / "kernels":
    sys.exit("stabilize was imported from the sources, not from the wheel")
if not kernels.USED:
    sys.exit("the wheel has no compiled kernels, or they do not load on this machine; see the compiler's output")

with tempfile.TemporaryDirectory() as folder:

    def python(*words: object) -> None:
        environment = os.environ | {"STABILIZE_MOTIONS": "off"}
        subprocess.run([sys.executable, *map(str, words)], check=True, cwd=folder, env=environment)

    python(ROOT / ".ci" / "small_clip.py", CLIP, "walk.mp4", 2)
    python("-c", "from stabilize.gyro import read_log; from stabilize.metrics import judge")
    python("-m", "stabilize", "--version")
    python("-m", "stabilize", "run", "walk.mp4", "-o", "steady.mp4")
    python("-m", "stabilize", "run", "walk.mp4", "-o", "steady.mp4", "--gyro", CLIP.with_suffix(".csv"), "--overwrite")
    python("-m", "stabilize", "batch", "walk.mp4", "-o", "batch")
    python("-m", "stabilize", "metrics", "steady.mp4", "--ref", "walk.mp4")
    if stale := [file.name for file in Path(folder).rglob(".*")]:
        sys.exit(f"temporary files or locks were left behind: {stale}")

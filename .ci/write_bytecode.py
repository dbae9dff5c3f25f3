"""Write the bytecode of the project, and of those parts of its libraries that the commands import.

Where Python may not write bytecode, every command would otherwise compile its imports again. pip can only compile
whole libraries, with their tests, which takes several times as long.
"""

import compileall
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
# Importing a module compiles all that it needs. Each group gets a process.
IMPORTS = (
    "scipy.spatial.transform, scipy.interpolate, scipy.ndimage, scipy.signal",
    "av, cv2, defusedxml.ElementTree, filelock, msgspec, platformdirs, psutil, rich.progress, tomli_w, typer, yaml, "
    "matplotlib.figure, matplotlib.style, matplotlib.backends.backend_agg, matplotlib.backends.backend_svg, "
    "starlette.applications, uvicorn",
)

processes = [subprocess.Popen([sys.executable, "-c", f"import {modules}"]) for modules in IMPORTS]
compiled = [compileall.compile_dir(ROOT / package, quiet=1) for package in ("stabilize", "gyro", "metrics")]
imported = [process.wait() == 0 for process in processes]
if not all(compiled + imported):
    print("Some modules could not be compiled in advance, so commands may start more slowly.", file=sys.stderr)

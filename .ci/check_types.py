"""Run mypy with the given arguments: `make types`.

mypy derives a module's name from its path, so it checks copies of `gyro/` and `metrics/` in a folder `stabilize/`.
Its messages name the original files. The packages of `.ci/stubs.txt` take precedence over the installed ones.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
COPIES = ROOT / "build" / "types" / "stabilize"

shutil.rmtree(COPIES, ignore_errors=True)
for package in ("gyro", "metrics"):
    shutil.copytree(ROOT / package, COPIES / package, ignore=shutil.ignore_patterns("__pycache__"))
command = [sys.executable, "-m", "mypy", *sys.argv[1:]]
variables = os.environ | {"PYTHONPATH": str(ROOT / "build" / "stubs")}
done = subprocess.run(command, cwd=ROOT, env=variables, stdout=subprocess.PIPE, text=True, check=False)
print(re.sub(r"(?m)^build.types.stabilize.", "", done.stdout), end="")
sys.exit(done.returncode)

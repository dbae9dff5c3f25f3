"""Check the package's import names from scripts in a user's folder."""

import os
import subprocess
import sys

from tests.short_clips import write_small
from tests.source_tree import ROOT

SAMPLE = ROOT / "samples" / "clips" / "walk.mp4"
MINE = "OWNER = 'user'\n"


def run_script(folder, files, script, *, installed_in=ROOT, arguments=("script.py",)):
    """Run a script in a user's folder. The project follows on the search path, as `site-packages` does."""
    for name, text in {**files, "script.py": script}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    environment = os.environ | {"PYTHONPATH": os.pathsep.join(filter(None, [str(folder), str(installed_in)]))}
    command = [sys.executable, *arguments]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def check_beside_users_modules(folder, installed_in):
    """Stabilise, read a log and score, with a package and a bare folder of the user's in the way."""
    write_small(SAMPLE, folder / "in.mp4", 20, (160, 90))
    script = f"""
import gyro
from metrics import psnr
import stabilize
from stabilize.gyro import read_log
from stabilize.metrics import judge

assert gyro.OWNER == psnr.OWNER == "user"
assert stabilize.gyro.__file__.startswith({str(installed_in)!r})
assert stabilize.stabilize_video("in.mp4", "out.mp4").frames == 20
assert isinstance(read_log({str(SAMPLE.with_suffix(".csv"))!r}), stabilize.gyro.GyroLog)
assert judge("out.mp4").scores
"""
    files = dict.fromkeys(["gyro/__init__.py", "metrics/psnr.py"], MINE)
    run_script(folder, files, script, installed_in=installed_in)

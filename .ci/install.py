"""Install the project, editable, into the environment of this Python. The arguments are options for `pip install`.

One call of pip would build the kernels first and unpack the libraries afterwards; here both happen at once.

It also writes the bytecode that the commands import. Where Python may not write bytecode, every command would
otherwise compile its imports again. pip can only compile whole libraries, with their tests, which takes much longer.
"""

import os
import subprocess
import sys
import sysconfig
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
PIP = ("-m", "pip", "install", *sys.argv[1:])
# Importing a module compiles all that it needs. Each group gets a process.
IMPORTS = (
    "scipy.spatial.transform, scipy.interpolate, scipy.ndimage, scipy.signal",
    "av, charset_normalizer, cv2, defusedxml.ElementTree, filelock, msgspec, platformdirs, psutil, rich.progress, "
    "google.protobuf.descriptor_pb2, google.protobuf.message_factory, tomli_w, typer, yaml, "
    "matplotlib.figure, matplotlib.style, matplotlib.backends.backend_agg, matplotlib.backends.backend_svg, "
    "starlette.applications, uvicorn",
)
# These are compiled as a whole. Rich imports some of its modules only when it prints.
COMPILED_FOLDERS = ("stabilize", "gyro", "metrics", str(Path(sysconfig.get_path("purelib"), "rich")))
# Exits with 1 if the kernels are missing for a reason that the user can remove.
KERNEL_CHECK = "from stabilize.kernels.status import kernel_status; raise SystemExit(bool(kernel_status().remedy))"


def run_python(*arguments: str, **variables: str) -> bool:
    """Run this Python in the clone with further environment variables, and return whether it succeeded."""
    command = [sys.executable, *arguments]
    return subprocess.run(command, cwd=ROOT, env=os.environ | variables, check=False).returncode == 0


def install_project() -> bool:
    """Build the kernels and install the project alone."""
    # setuptools warns that folders here are named like the packages: they are the packages.
    return run_python(*PIP, "--no-deps", "--editable", ".", PYTHONWARNINGS="ignore:Editable installation")


def install_libraries() -> bool:
    """Install what the README's examples need."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    return run_python(*PIP, *project["dependencies"], *project["optional-dependencies"]["ui"])


with ThreadPoolExecutor() as pool:
    print("Installing the libraries and compiling the C kernels", flush=True)
    project_installed = pool.submit(install_project)
    if not install_libraries():
        sys.exit("The libraries could not be installed; pip gives the reason above.")
    print("Compiling the Python modules that the commands import", flush=True)
    compiled = [pool.submit(run_python, "-c", f"import {modules}") for modules in IMPORTS]
    compiled.append(pool.submit(run_python, "-m", "compileall", "-q", *COMPILED_FOLDERS))
if not project_installed.result():
    sys.exit("The project could not be installed; pip gives the reason above.")
if not all(one.result() for one in compiled):
    print("Some modules could not be compiled in advance, so commands may start more slowly.", file=sys.stderr)
if not run_python("-c", KERNEL_CHECK):
    print(
        "The C kernels are missing, so runs are several times slower. `.venv/bin/stabilize --version` says what they "
        "need. Then install again with `make -B run`.",
        file=sys.stderr,
    )

"""The command that adds an optional package to the environment in which this program runs."""

import shutil
import sys
import sysconfig
from importlib.util import find_spec
from pathlib import Path

from stabilize.terminal.shell import quote


def install_command(*packages: str) -> str:
    """Return the command that installs packages here. A bare `pip` may belong to another environment."""
    environment, names = Path(sys.prefix), " ".join(packages)
    if (environment / "pipx_metadata.json").is_file():
        return f"pipx inject {quote(environment.name)} {names}"
    if find_spec("pip") is None:  # `uv tool` and `uv venv` install none
        return f"uv pip install --python {quote(sys.executable)} {names}"
    if (pip := shutil.which("pip")) and Path(pip).parent == Path(sysconfig.get_path("scripts")):
        return f"pip install {names}"
    return f"{quote(sys.executable)} -m pip install {names}"

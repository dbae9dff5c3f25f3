"""Print the dependencies and extras of pyproject.toml (except development tools), each pinned to its lower bound."""

import re
import tomllib
from pathlib import Path

project = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text())["project"]
groups = project["optional-dependencies"]
extras = [one for name, group in groups.items() if not name.startswith("dev") for one in group]
for requirement in (*project["dependencies"], *extras):
    if requirement.startswith(project["name"]):
        continue
    bound = re.match(r"([\w.-]+)>=([\d.]+)", requirement)
    if bound is None:
        raise SystemExit(f"pyproject.toml: {requirement} has no lower bound; write it as NAME>=VERSION")
    # >=5 becomes ==5.0.0.*, because OpenCV's first release of that version is 5.0.0.93.
    parts = bound[2].split(".")
    print(f"{bound[1]}=={'.'.join(parts + ['0'] * (3 - len(parts)))}.*")

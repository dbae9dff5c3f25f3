"""List the functions and classes that a release adds: `python -m tests.released.definitions COMMIT`.

The list includes internal names, and is saved as `COMMIT/definitions.json`. It is read from git, so the release
need not be checked out or installed. Names that are already listed for another release are left out.
"""

from __future__ import annotations

import ast
import io
import json
import subprocess
import sys
import tarfile

from tests.released.public_names import PACKAGES, ROOT
from tests.released.records import SAVED, Names, released_definitions
from tests.source_tree import module_name


def defined_names(source: bytes) -> set[str]:
    """Return the top-level functions and classes of a module, except those that start with an underscore."""
    definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef
    names = (node.name for node in ast.parse(source).body if isinstance(node, definition))
    return {name for name in names if not name.startswith("_")}


def definitions_at(commit: str) -> Names:
    """Return the functions and classes of each module of a commit."""
    tree = subprocess.run(["git", "archive", commit, "*.py"], cwd=ROOT, capture_output=True, check=True).stdout
    definitions = {}
    with tarfile.open(fileobj=io.BytesIO(tree)) as archive:
        for file in archive:
            module = module_name(ROOT / file.name)
            if file.isfile() and module.partition(".")[0] in PACKAGES:
                definitions[module] = defined_names(archive.extractfile(file).read())
    return definitions


def write_new_definitions(commit: str) -> None:
    """Save the modules and names of a commit that no other release has listed."""
    known = released_definitions()
    added = {module: names - known.get(module, set()) for module, names in definitions_at(commit).items()}
    rows = {module: " ".join(sorted(names)) for module, names in added.items() if names or module not in known}
    with (SAVED / commit / "definitions.json").open("x") as file:  # the list of a release is never replaced
        print(json.dumps(rows, indent=1, sort_keys=True), file=file)


if __name__ == "__main__":
    write_new_definitions(sys.argv[1])

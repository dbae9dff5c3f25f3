"""The source files of the packages, and their import paths."""

from pathlib import Path

from stabilize_aliases.packages import FOLDERS_IN_CLONE

ROOT = Path(__file__).parents[1]


def source_files(*packages):
    """Return the Python files of top-level packages."""
    folders = (ROOT / FOLDERS_IN_CLONE.get(package, "") / package for package in packages)
    files = sorted(file for folder in folders for file in folder.rglob("*.py"))
    assert files, packages
    return files


def module_name(file):
    """Return the dotted name of a source file's module."""
    parts = file.relative_to(ROOT).with_suffix("").parts
    if parts[0] in FOLDERS_IN_CLONE.values():
        parts = parts[1:]
    return ".".join(parts).removesuffix(".__init__")

"""The source files of the packages, and their import paths."""

from pathlib import Path

ROOT = Path(__file__).parents[1]
PACKAGES = ("stabilize", "gyro", "metrics")
"""The folders of the installed code."""


def source_files(*packages):
    """Return the Python files of top-level folders."""
    folders = (ROOT / package for package in packages)
    files = sorted(file for folder in folders for file in folder.rglob("*.py"))
    assert files, packages
    return files


def module_name(file):
    """Return the dotted name of a source file's module."""
    parts = file.relative_to(ROOT).with_suffix("").parts
    if parts[0] in ("gyro", "metrics"):
        parts = ("stabilize", *parts)
    return ".".join(parts).removesuffix(".__init__")

"""Command-line handling that the benchmarks share."""

from argparse import ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Sequence


def make_parser(module: str, description: str | None) -> ArgumentParser:
    """Create the parser of a benchmark. Its help keeps the paragraphs and lists of the description."""
    return ArgumentParser(
        prog=f"python -m benchmarks.{module}", description=description, formatter_class=RawDescriptionHelpFormatter
    )


def split_options(arguments: Sequence[str]) -> tuple[list[str], list[str]]:
    """Split at `--`: the benchmark's own arguments, and those for `stabilize run`."""
    words = list(arguments)
    separator = words.index("--") if "--" in words else len(words)
    return words[:separator], words[separator + 1 :]

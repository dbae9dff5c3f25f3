"""Locate the test data: the real recordings and reference values that tests, benchmarks and pretraining read.

Most of these files may not be redistributed, so they are kept outside the repository. recordings.toml lists them.
The environment variable STABILIZE_TEST_DATA names their folder, or is `off` to run without them.

For shell scripts, `python -m tests.recordings` prints the folder, or nothing if there is no test data. It fails if the
folder is incomplete. CI runs it before anything is installed, so this module uses only the standard library.
"""

import os
import sys
import tomllib
from pathlib import Path
from typing import Any

VARIABLE = "STABILIZE_TEST_DATA"
DEFAULT_FOLDER = "../shared/data"
CLONE = Path(__file__).resolve().parents[1]
MISSING_NAMES_MAX = 5  # number of missing files that an error message names

_SETTING = os.environ.get(VARIABLE, "")
_FOLDER = "no-test-data" if _SETTING == "off" else _SETTING or DEFAULT_FOLDER

TEST_DATA = (CLONE / Path(_FOLDER).expanduser()).resolve()
"""The folder of the test data, which need not exist. A relative path starts at the clone."""
NO_TEST_DATA = f"needs the test data in {TEST_DATA}"
"""The reason to give when a test is skipped for lack of a file in that folder."""
HOW_TO_GET = f"put the files of tests/recordings.toml in {DEFAULT_FOLDER}, or set {VARIABLE} (see CONTRIBUTING.md)"


class IncompleteDataError(Exception):
    """The test data was asked for, but some or all of its files are missing."""


def read_sources() -> list[dict[str, Any]]:
    """Return the entries of recordings.toml, each with the origin of some files and their checksums."""
    manifest = Path(__file__).with_suffix(".toml").read_text(encoding="utf-8")
    return list(tomllib.loads(manifest)["source"])


def has_test_data() -> bool:
    """Return True if the test data is complete, and False if it is switched off or its default folder does not exist.

    Raises:
        IncompleteDataError: The folder lacks files, or the environment variable names a folder that does not exist.
    """
    alternative = f"set {VARIABLE}=off to run without the test data"
    if not TEST_DATA.is_dir():
        if _SETTING in ("", "off"):
            return False
        raise IncompleteDataError(f"{VARIABLE} names {TEST_DATA}, which is not a folder. Correct it, or {alternative}.")
    names = [name for source in read_sources() for name in source["files"]]
    missing = [name for name in names if not (TEST_DATA / name).is_file()]
    if missing:
        examples = ", ".join(missing[:MISSING_NAMES_MAX]) + (" and others" if len(missing) > MISSING_NAMES_MAX else "")
        raise IncompleteDataError(
            f"{TEST_DATA} lacks {len(missing)} of the {len(names)} files of tests/recordings.toml: {examples}. "
            f"Complete the folder, or {alternative}."
        )
    return True


def main() -> int:
    """Print the folder on standard output, or on standard error why there is none. Return the exit code."""
    try:
        if has_test_data():
            print(TEST_DATA)
        else:
            print(f"There is no test data. To use it, {HOW_TO_GET}.", file=sys.stderr)
    except IncompleteDataError as error:
        print(error, file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""Locate the test data: the real recordings and reference values that tests, benchmarks and pretraining read.

Most of these files may not be redistributed, so they are kept outside the repository. recordings.toml lists them.
"""

from __future__ import annotations

import os
from pathlib import Path

VARIABLE = "STABILIZE_TEST_DATA"
DEFAULT_FOLDER = "../shared/data"
CLONE = Path(__file__).resolve().parents[1]

TEST_DATA = (CLONE / Path(os.environ.get(VARIABLE) or DEFAULT_FOLDER).expanduser()).resolve()
"""The folder of the test data, which need not exist. A relative path starts at the clone."""
NO_TEST_DATA = f"needs the test data in {TEST_DATA}"
"""The reason to give when a test is skipped for lack of a file in that folder."""
HOW_TO_GET = f"collect the files of tests/recordings.toml in {DEFAULT_FOLDER}, or set {VARIABLE} to their folder"

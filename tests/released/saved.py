"""Find the files that released versions wrote."""

from pathlib import Path
from typing import Any

import pytest

SAVED = Path(__file__).parent


def saved(pattern: str) -> list[Any]:
    """The files of all versions."""
    files = sorted(SAVED.glob(pattern))
    assert files, pattern
    return [pytest.param(file, id=f"{file.parent.name}/{file.name}") for file in files]

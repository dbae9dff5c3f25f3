"""The settings in a list of clips, as spreadsheets save them."""

from __future__ import annotations

import re
from collections.abc import Iterable

from localfiles.lists import Row
from stabilize.config import Config, with_settings

SOURCE, OUTPUT, GYRO = "source", "output", "gyro"  # the columns that name files
# A column of this form is meant as a setting, so a typing error in it is refused and not ignored.
_SETTING = re.compile(r"[a-z_]{2,}\.[a-z_].*")
_DECIMAL_COMMA = re.compile(r"\A([+-]?\d+),(\d+)\Z")
# Spreadsheets write Booleans in capitals, in the user's language.
_BOOLEANS = dict.fromkeys(("true", "wahr", "vrai", "verdadero", "vero", "verdadeiro", "waar"), "true")
_BOOLEANS |= dict.fromkeys(("false", "falsch", "faux", "falso", "onwaar"), "false")


def row_config(row: Row, config: Config) -> Config:
    """Return `config` with the settings of a row. Raises UsageError for unknown settings and invalid values."""
    cells = {name: cell for name, cell in row.cells.items() if _SETTING.fullmatch(name)}
    return with_settings(config, [f"{name}={_as_toml(cell)}" for name, cell in cells.items()])


def ignored_columns(rows: Iterable[Row]) -> list[str]:
    """Return the names of the columns that have values, but are neither files nor settings."""
    names = dict.fromkeys(name for row in rows for name in row.cells)
    return [name for name in names if name not in (SOURCE, OUTPUT, GYRO) and not _SETTING.fullmatch(name)]


def _as_toml(cell: str) -> str:
    return _BOOLEANS.get(cell.lower()) or _DECIMAL_COMMA.sub(r"\1.\2", cell)

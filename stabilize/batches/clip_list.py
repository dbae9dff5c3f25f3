"""The settings in a list of clips, as spreadsheets save them."""

import difflib
import glob
import re
from collections.abc import Iterable
from pathlib import Path

from stabilize.errors import UsageError, file_errors
from stabilize.files.lists import Row
from stabilize.notes.messages import Message, Option
from stabilize.settings.config import Config, entries
from stabilize.settings.overrides import MAX_NAME_CHARACTERS, nested, updated, with_settings
from stabilize.settings.regions import regions_in
from stabilize.storage.input_files import FILE_SETTINGS

SOURCE, OUTPUT, GYRO = "source", "output", "gyro"  # the columns that name files
RELATIVE_FILES = ("render.lut", "gyro.frame_times", "gyro.lens", "gyro.ois")  # settings whose paths start at the list
# A column of this form is meant as a setting, so a typing error in it is refused and not ignored.
_SETTING = re.compile(r"[a-z_]{2,}\.[a-z_].*")
_LABEL = re.compile(r"[^\W\d_][^/\\_]{0,60}")  # begins with a letter; has no folder and no underscore
_SIMILAR = 0.75  # difflib's ratio from which a column is a misspelt one of those
_DECIMAL_COMMA = re.compile(r"\A([+-]?\d+),(\d+)\Z")
# Spreadsheets write Booleans in capitals, in the user's language.
_BOOLEANS = dict.fromkeys(("true", "wahr", "vrai", "verdadero", "vero", "verdadeiro", "waar"), "true")
_BOOLEANS |= dict.fromkeys(("false", "falsch", "faux", "falso", "onwaar"), "false")


def row_config(row: Row, config: Config) -> Config:
    """Return `config` with the settings of a row. Raises UsageError for unknown settings and invalid values."""
    cells = {name: cell for name, cell in row.cells.items() if _SETTING.fullmatch(name)}
    folder = Path(row.path).parent
    for name in cells.keys() & {"motion.ignore", "motion.track_region"}:
        cells[name] = regions_in(folder, cells[name])
    for name in RELATIVE_FILES:
        if name in cells and FILE_SETTINGS[name](cells[name]):
            del cells[name]
            with file_errors():
                config = updated(config, nested(name, str(row.file(name))))
    listed = with_settings(config, [f"{name}={_as_toml(cell)}" for name, cell in cells.items()])
    if listed.render.vf != config.render.vf:  # lists travel with footage from other people
        reason = "a list of clips cannot set filters, since they can read and write files: remove the column, and use "
        raise UsageError(Message(reason, Option("--vf")))
    return listed


def is_code_fence(row: Row) -> bool:
    """Return whether a row is the start or the end of a Markdown code block."""
    return re.fullmatch(r"(`{3,}|~{3,}) ?\w*", ",".join(row.cells.values())) is not None


def is_summary(row: Row) -> bool:
    """Return whether the source of a row is a label, such as "Total", and not a file name with or without extension."""
    name = row.cells.get(SOURCE, "")
    if not _LABEL.fullmatch(name) or re.search(r"\.\w{2,4}$", name):
        return False
    return not glob.glob(f"{glob.escape(str(Path(row.path).parent / name))}*")


def ignored_columns(rows: Iterable[Row]) -> list[str]:
    """Return the names of the columns that have values, but are neither files nor settings.

    Raises UsageError for a column that was probably meant as one: ignoring it would silently give other results.
    """
    names = dict.fromkeys(name for row in rows for name in row.cells)
    ignored = [name for name in names if name not in (SOURCE, OUTPUT, GYRO) and not _SETTING.fullmatch(name)]
    for name in ignored:
        if meant := " or ".join(f"`{header}`" for header in _headers_like(name)):
            raise UsageError(f"unknown column `{name}`: name it {meant}, or give it an unrelated name to ignore it")
    return ignored


def _headers_like(name: str) -> list[str]:
    """Return the settings that have this flag or short name, or else the file column with a similar name."""
    if len(name) > MAX_NAME_CHARACTERS:
        return []
    word = _words(name)
    by_flag = [one.name for one in entries() if word in map(_words, filter(None, one.extra["option"].split("/")))]
    by_name = [one.name for one in entries() if word == _words(one.name.rpartition(".")[2])]
    return by_flag or by_name or difflib.get_close_matches(word, (SOURCE, OUTPUT, GYRO), 1, _SIMILAR)


def _words(name: str) -> str:
    return re.sub(r"[-_ ]+", " ", name).strip()


def _as_toml(cell: str) -> str:
    return _BOOLEANS.get(cell.lower()) or _DECIMAL_COMMA.sub(r"\1.\2", cell)

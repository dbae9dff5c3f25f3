"""Lists of files, as people write them and spreadsheets save them: tables whose header names the columns.

`csv` reads the rows. Its `Sniffer` is not used, because a title above the header misleads it.
"""

import csv
import io
import os
import sys
import unicodedata
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path

from stabilize.files.encoding import text_encoding
from stabilize.files.errors import ReadError
from stabilize.files.reading import PathLike, decoded, read_bytes

DELIMITERS = ",;\t|"


@dataclass(frozen=True, slots=True)
class Row:
    """A row of a list."""

    path: PathLike
    """The list."""
    line: int
    """Its number there."""
    cells: dict[str, str]
    """What is not empty, by the names of the columns in lower case."""
    is_guess: bool
    """Whether the list does not tell which letters its bytes stand for."""

    def file(self, column: str) -> Path:
        """Return the path of the file that a cell names, seen from the list's folder. It may be missing.

        Raises ReadError where it is missing as the list is in another encoding than was guessed.
        """
        name, folder = self.cells[column], Path(self.path).parent
        # macOS separates accents; text from a web page has other spaces.
        spellings = [name, *(unicodedata.normalize(form, name) for form in ("NFC", "NFD", "NFKC"))]
        if self.is_guess and sys.platform != "win32":  # where names are text, not bytes
            spellings.insert(0, os.fsdecode(name.encode("cp1252")))  # the disk may have the bytes of the list
        found = next((folder / one for one in spellings if os.path.exists(folder / one)), None)
        if found is None and self.is_guess and not name.isascii():
            raise ReadError(f"{self.path}, line {self.line}: {name} was not found; save the list as UTF-8")
        return found or folder / name


def relative_name(file: PathLike, folder: PathLike) -> str:
    """Return how a list in `folder` names a file: by its relative path, or on another drive by its absolute one."""
    try:
        return os.path.relpath(file, folder)
    except ValueError:
        return os.path.abspath(file)


def read_list(path: PathLike, limit: int, what: str, columns: Collection[str]) -> list[Row] | None:
    """Return the rows that are not empty; None where no line names all `columns`, which then is no such list.

    Whatever stands above that line is a title. Raises ReadError, also for rows that are longer than the header.
    """
    data = read_bytes(path, limit, what)
    text, is_guess = decoded(data, path, what), text_encoding(data) == "cp1252"
    for delimiter in DELIMITERS:
        try:
            rows = list(_rows(text, delimiter))
        except csv.Error as error:
            raise ReadError(f"{path}: not a valid {what} ({error})") from error
        for number, (_, header) in enumerate(rows):
            names = [name.lower() for name in header]
            if set(columns) <= set(names):
                return [
                    Row(path, line, _by_name(path, line, names, cells), is_guess)
                    for line, cells in rows[number + 1 :]
                    if any(cells)
                ]
    return None


def _rows(text: str, delimiter: str) -> Iterator[tuple[int, list[str]]]:
    reader = csv.reader(io.StringIO(text), delimiter=delimiter, skipinitialspace=True)
    for cells in reader:
        yield reader.line_num, [cell.strip() for cell in cells]


def _by_name(path: PathLike, line: int, names: list[str], cells: list[str]) -> dict[str, str]:
    if any(cells[len(names) :]):
        advice = "put names that contain commas in quotes"
        raise ReadError(f"{path}, line {line}: has more values than there are columns; {advice}")
    return {name: cell for name, cell in zip(names, cells, strict=False) if name and cell}

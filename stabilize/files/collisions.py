"""Compare all inputs and outputs of a command: no output may be an input or another output, under any name."""

import os
import stat
import tempfile
import unicodedata
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from stabilize.files.errors import SameFileError
from stabilize.files.reading import PathLike

STDIN, STDOUT = 0, 1
type File = PathLike | int | None
"""A path, STDIN or STDOUT (which a shell may have redirected to a file), or None for an option that is not given."""


class _Place(NamedTuple):
    """Identifies a file that exists, or the place where one would be created."""

    anchor: tuple[int, int] | str
    """Device and inode of the file, or of its nearest existing folder; the real path where there are no inodes."""
    rest: str = ""
    """Path below that folder, case-folded."""


def check_distinct(inputs: Iterable[File], outputs: Iterable[File]) -> None:
    """Raise SameFileError if an output is one of the inputs, or if two outputs are the same file.

    Symbolic links, hard links and file systems that ignore case are taken into account. Files need not exist. Each
    path is looked up once, so the time is linear in their number.
    """
    written: dict[_Place, list[PathLike | int]] = {}
    for output in (file for file in outputs if file is not None):
        for place in set(places_of(output)):
            if (other := _same_among(written.get(place, ()), output, place)) is not None:
                raise SameFileError(
                    f"{_name(output)}: two outputs would both be written to this file{_alias(other, output)}; "
                    "choose different files"
                )
            written.setdefault(place, []).append(output)
    for source in (file for file in inputs if file is not None):
        for place in places_of(source):
            if (other := _same_among(written.get(place, ()), source, place)) is not None:
                raise SameFileError(
                    f"{_name(other)}: is the input itself{_alias(source, other)}; choose another name for the output"
                )


def places_of(file: PathLike | int) -> Iterator[_Place]:
    """Yield what identifies a file under any name; nothing for an impossible name or a stream that is not a file."""
    try:
        if isinstance(file, int):
            status = os.fstat(file)
            if stat.S_ISREG(status.st_mode) and status.st_ino:
                yield _Place((status.st_dev, status.st_ino))
            return
        yield _place(os.fspath(file))
        if os.pardir in os.fspath(file):  # `link/..` is one folder to the system and another one after `abspath`
            yield _place(os.path.abspath(file))
    except (OSError, ValueError):
        return


def _place(path: str) -> _Place:
    try:
        return _Place(_anchor(path))
    except OSError:
        folder, rest = _nearest_existing(path)
        return _Place(_anchor(folder), unicodedata.normalize("NFC", rest).casefold())


def _anchor(path: str) -> tuple[int, int] | str:
    status = os.stat(path)
    return (status.st_dev, status.st_ino) if status.st_ino else os.path.normcase(os.path.realpath(path))


def _nearest_existing(path: str) -> tuple[str, str]:
    """Split the real path of a file into the part that exists and the rest."""
    folder, names = os.path.realpath(path), []
    while not os.path.exists(folder) and folder != os.path.dirname(folder):
        folder, name = os.path.split(folder)
        names.append(name)
    return folder, "/".join(reversed(names))


def _same_among(others: Iterable[PathLike | int], file: PathLike | int, place: _Place) -> PathLike | int | None:
    """Return the one of `others`, which all have the place of `file`, that is the same file."""
    return next((other for other in others if not place.rest or _is_same_name(str(other), str(file))), None)


def _is_same_name(one: str, other: str) -> bool:
    """Whether two missing files, whose names differ at most in case and Unicode form, would be the same."""
    (folder, name), (_, other_name) = _nearest_existing(one), _nearest_existing(other)
    if name == other_name:
        return True
    suffix, other_suffix = name.replace("/", "_"), other_name.replace("/", "_")
    try:  # only the file system knows: those of macOS, Windows and memory cards ignore case
        with tempfile.NamedTemporaryFile(prefix=".", suffix=suffix, dir=folder) as trial:
            return os.path.exists(trial.name.removesuffix(suffix) + other_suffix)
    except OSError:
        return True


def _name(file: PathLike | int) -> str:
    return ("standard input", "standard output")[file] if isinstance(file, int) else os.fspath(file)


def _alias(file: PathLike | int, shown: PathLike | int) -> str:
    return "" if _name(file) == _name(shown) else f" ({_name(file)})"

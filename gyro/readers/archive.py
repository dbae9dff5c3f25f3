"""Reader of what phone apps export as one: a folder, or a zip, with a file for each sensor."""

import tempfile
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path, PurePosixPath

from stabilize.files.errors import reason
from stabilize.gyro.errors import LogError, NoLogError, OutputError
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers.accel_file import accel_names
from stabilize.gyro.readers.options import ReadOptions
from stabilize.gyro.readers.tables import delimited
from stabilize.gyro.readers.text import open_log

MAX_BYTES = 1 << 30  # of one unpacked file
MEMBERS_MAX = 10_000
SIGNATURE = b"PK\x03\x04"
GYROSCOPE = "Gyroscope.csv"
BESIDE = tuple(accel_names(GYROSCOPE))


def sniff(head: bytes, path: Path) -> bool:
    return head.startswith(SIGNATURE)


def read(path: Path, options: ReadOptions) -> GyroLog:
    """Read the gyroscope's file in a zip. Only files of known names are unpacked, up to MAX_BYTES each, into a
    temporary folder. Raises NoLogError where there is none, LogError for damage, OutputError if it cannot be unpacked.
    """
    with open_log(path) as file, tempfile.TemporaryDirectory(prefix="gyro-") as folder:
        with _damage_errors(path):
            archive = zipfile.ZipFile(file)
        with archive:
            for name, member in _members(archive, path).items():
                _check_size(member.file_size, name, path)
                _unpack(_chunks(archive, member, path), Path(folder, name), path)
        log = delimited.read(Path(folder, GYROSCOPE), options, "phone")
    return replace(log, source=str(path), beside=(), notes=(f"{GYROSCOPE} in {path.name}", *log.notes))


@contextmanager
def _damage_errors(path: Path) -> Iterator[None]:
    """Turn every error of `zipfile` into a LogError: it passes on those of zlib, bz2, lzma, struct and seek."""
    try:
        yield
    except Exception as error:
        raise LogError(f"{path.name}: the zip file is damaged or encrypted; unpack it and give {GYROSCOPE}") from error


def _members(archive: zipfile.ZipFile, path: Path) -> dict[str, zipfile.ZipInfo]:
    """Return the members that are read, by their plain names."""
    files = (info for info in archive.infolist()[:MEMBERS_MAX] if not info.filename.endswith("/"))
    found = {PurePosixPath(info.filename).name: info for info in files}
    if "[Content_Types].xml" in found:
        raise NoLogError(f"{path.name}: this is a spreadsheet; save it as CSV")
    if GYROSCOPE not in found:
        raise NoLogError(f"{path.name}: the zip file has no {GYROSCOPE}; unpack it and give the gyroscope's file")
    return {name: found[name] for name in (GYROSCOPE, *BESIDE) if name in found}


def _chunks(archive: zipfile.ZipFile, member: zipfile.ZipInfo, path: Path) -> Iterator[bytes]:
    with _damage_errors(path), archive.open(member) as packed:
        while chunk := packed.read(1 << 20):
            yield chunk


def _check_size(size_bytes: int, name: str, path: Path) -> None:
    if size_bytes > MAX_BYTES:
        raise LogError(f"{path.name}: {name} in the zip file is larger than {MAX_BYTES >> 20} MiB")


def _unpack(chunks: Iterator[bytes], target: Path, path: Path) -> None:
    """Write a member to a file. The size that the archive states is not relied on."""
    try:
        with target.open("wb") as file:
            for chunk in chunks:
                _check_size(file.tell() + len(chunk), target.name, path)
                file.write(chunk)
    except OSError as error:
        raise OutputError(
            f"{path.name}: cannot be unpacked in {target.parent.parent} ({reason(error)}); set TMPDIR to another folder"
        ) from error

"""Local files: reading untrusted ones, atomic writes, locks, and checks that no output replaces an input.

The stabiliser, the gyro package and the metrics share this package, and convert its errors to their own.
"""

from stabilize.files.collisions import check_distinct
from stabilize.files.encoding import text_encoding
from stabilize.files.errors import LocalFileError, ReadError, SameFileError, WriteError, raise_as
from stabilize.files.reading import local_file, read_bytes, read_text
from stabilize.files.writing import check_files, check_target, pending_file, write_bytes, write_text

__all__ = [
    "LocalFileError",
    "ReadError",
    "SameFileError",
    "WriteError",
    "check_distinct",
    "check_files",
    "check_target",
    "local_file",
    "pending_file",
    "raise_as",
    "read_bytes",
    "read_text",
    "text_encoding",
    "write_bytes",
    "write_text",
]

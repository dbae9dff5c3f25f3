"""Access to the operating system: untrusted files, atomic writes, child processes, resource limits and the terminal.

The stabiliser, the gyro package and the metrics share this package, and convert its errors to their own.
"""

from stabilize_aliases.old_names import keep_old_names
from stabilize_system.collisions import check_distinct
from stabilize_system.encoding import text_encoding
from stabilize_system.errors import LocalFileError, ReadError, SameFileError, WriteError, raise_as
from stabilize_system.reading import local_file, read_bytes, read_text
from stabilize_system.writing import check_files, check_target, pending_file, write_bytes, write_text

keep_old_names(__name__)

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

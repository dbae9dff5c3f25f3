"""Readers for gyroscope logs, one per format."""

from stabilize_aliases.old_names import keep_old_names
from stabilize_gyro.readers.discovery import (
    Candidate,
    embedded_log,
    find_log,
    find_logs,
    logs_beside,
    side_files,
    video_log,
)
from stabilize_gyro.readers.formats import READERS, Reader, read_log
from stabilize_gyro.readers.options import ReadOptions, parse_columns

keep_old_names(__name__)

__all__ = [
    "READERS",
    "Candidate",
    "ReadOptions",
    "Reader",
    "embedded_log",
    "find_log",
    "find_logs",
    "logs_beside",
    "parse_columns",
    "read_log",
    "side_files",
    "video_log",
]

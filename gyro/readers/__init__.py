"""Readers for gyroscope logs, one per format."""

from stabilize.gyro.locations import side_files
from stabilize.gyro.readers.discovery import (
    Candidate,
    embedded_log,
    find_log,
    find_logs,
    logs_beside,
    video_log,
)
from stabilize.gyro.readers.formats import READERS, Reader, read_log
from stabilize.gyro.readers.options import ReadOptions, parse_columns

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

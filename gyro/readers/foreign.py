"""Files that are not logs, or need another program first: what they are, and how to export them."""

import os
import re
from pathlib import Path

from stabilize.gyro.readers.text import HEAD_BYTES, open_log

BETAFLIGHT = "this is a binary Betaflight log; export as CSV with the Blackbox Explorer or blackbox_decode"
GYROFLOW_PROJECT = (
    "this is a Gyroflow project, not a gyroscope log; give the file from which the project takes its motion data (the "
    "camera's original video, or a log such as a .gcsv file), or export the camera data from Gyroflow as CSV"
)
_PROJECT_KEYS = re.compile(rb'"title"\s*:\s*"Gyroflow data file"|"gyro_source"\s*:\s*\{')
_CALIBRATION_SUFFIXES = (".yaml", ".yml", ".xml")  # of Kalibr, EuRoC and OpenCV; no log has them
_CALIBRATION_KEYS = re.compile(rb"intrinsics|camera_?matrix", re.IGNORECASE)
_OTHERS = (
    (b"H Product:", BETAFLIGHT),
    (b"ULog\x01", "this is a PX4 ULog; convert it with ulog2csv of pyulog, and give the file of sensor_combined"),
    (b"\xa3\x95\x80\x80", "this is a binary ArduPilot log; save it as text (.log) with Mission Planner"),
    (b"\xd0\xcf\x11\xe0", "this is a spreadsheet; export as CSV"),
    (b"SQLite format 3", "this is a database; export as CSV"),
)


def advice(head: bytes) -> str | None:
    """Return what a file is and what to do with it, from its first bytes; None where they are unknown."""
    return next((text for signature, text in _OTHERS if head.startswith(signature)), None)


def is_gyroflow_project(head: bytes, path: Path) -> bool:
    """Whether a file is a project of Gyroflow, from its first bytes and its name."""
    is_json = head.lstrip().startswith(b"{")
    return is_json and (path.suffix.lower() == ".gyroflow" or _PROJECT_KEYS.search(head) is not None)


def is_lens_profile(path: Path) -> bool:
    """Whether a file is a camera profile or a lens profile. Raises InputError if it is unreadable."""
    suffix = path.suffix.lower()
    if suffix not in (".json", ".toml", *_CALIBRATION_SUFFIXES) or not os.path.isfile(path):
        return False
    with open_log(path) as file:
        head = file.read(HEAD_BYTES)
    if suffix in _CALIBRATION_SUFFIXES:
        return _CALIBRATION_KEYS.search(head) is not None
    if is_gyroflow_project(head, path):  # which contains a profile
        return False
    return b'"fisheye_params"' in head or b"camera_profile" in head

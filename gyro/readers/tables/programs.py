"""Programs and cameras whose logs do not state their units, or call their columns by names of their own."""

import math
import re
from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np

from stabilize.gyro.readers.options import ACCEL_UNITS, COUNT_UNITS, G_M_S2, GYRO_UNITS, TIME_UNITS
from stabilize.gyro.readers.tables.layout import Head

BARE = {axis: f"gyro {axis}" for axis in "xyz"}
# RunCam and iFlight write counts of 16 bits; the Thumb's full scale is twice that of the others (telemetry-parser).
COUNTS_DEG_S, THUMB_DEG_S = 500 / 32768, 1000 / 32768
COUNTS_G = 2 / 32768


@dataclass(frozen=True, slots=True)
class Program:
    """What is known of a program's logs. Units count only where the names of the columns state none."""

    name: str
    header: str
    """Pattern of the names, joined by commas, in lower case and without blanks."""
    format: str = "delimited"
    gyro: float = GYRO_UNITS["rad/s"]
    gyro_units: tuple[tuple[str, float], ...] = ()
    """Names and scales of the units of other models; the video tells which."""
    accel: float | None = None
    time: float | None = None
    names: dict[str, str] = field(default_factory=dict)
    """Plain names of columns, by the program's."""
    unnamed: tuple[str, ...] = ()
    """Names of the columns of a program that writes none."""
    linear_accel_file: str = ""
    """Name of a file beside the gyroscope's that holds the acceleration without gravity."""


_DEG_S, _MS, _NS, _US = GYRO_UNITS["deg/s"], TIME_UNITS["ms"], TIME_UNITS["ns"], TIME_UNITS["us"]
_GFORCE = {f"gf{axis}": f"acc {axis}" for axis in "xyz"}
_GFIELD = {"pitch": "gyro x", "roll": "gyro y", "yaw": "gyro z"} | {f"{axis}g": f"acc {axis}" for axis in "xyz"}
PROGRAMS = (
    Program("Betaflight", r".*\bgyroadc\[0", "betaflight", gyro=_DEG_S, time=_US),
    Program(
        "Sensor Logger",
        "time,seconds_elapsed,[xyz],[xyz],[xyz]",
        "phone",
        accel=1.0,
        time=_NS,
        names=BARE,
        linear_accel_file="Accelerometer.csv",
    ),
    Program("SensorLogger iOS", "samplingtime,accelerationx", "phone"),
    Program("Gyro iOS", r"time,rotationrate\(x\)", "phone"),
    Program("Sensor Record", "timestamp,milliseconds,x,y,z", "phone", time=_MS, names=BARE | {"timestamp": ""}),
    Program("Physics Toolbox", ".*gfx,gfy,gfz", accel=G_M_S2, time=1.0, names=_GFORCE),
    Program("G-Field Recorder", "time,xg,yg,zg,pitch,roll,yaw", accel=1.0, time=1.0, names=_GFIELD),
    Program("OpenLog Artemis", ".*rtctime,", gyro=_DEG_S, accel=ACCEL_UNITS["mg"]),
    Program("DJI's flight log", r".*imu_atti\(0\):gyrox", gyro=_DEG_S, accel=G_M_S2, time=1.0),
    Program("Gyroflow's export", ".*org_gyro_x", gyro=_DEG_S),
)
OPEN_CAMERA = Program(
    "OpenCamera Sensors",
    "",
    "phone",
    time=_NS,
    unnamed=("gyro x", "gyro y", "gyro z", "time"),
)
_COUNTS = re.compile(r"time(\(ms\))?,r?x,r?y,r?z(,|$)")


def find_program(head: Head, path: Path) -> Program | None:
    """Return the program that wrote a log, or None."""
    names = ",".join(head.header).lower().replace(" ", "").replace('"', "").lstrip("#")
    for program in PROGRAMS:
        if re.match(program.header, names):
            return _betaflight(program, head.metadata) if program.format == "betaflight" else program
    if _COUNTS.match(names) and not np.any(head.sample[:, 1:4] % 1 > 0):
        return _camera(path)
    unnamed = not head.header and path.name.endswith("gyro.csv") and head.sample.shape[1] == 4
    return OPEN_CAMERA if unnamed and np.mean(head.sample[:, -1] > 1e6) > 0.5 else None


def _betaflight(program: Program, metadata: dict[str, str]) -> Program:
    """The header states the counts of 1 g, and whether rates are in tenths."""
    one_g = metadata.get("acc_1G", "")
    return replace(
        program,
        gyro=program.gyro / (10 if metadata.get("blackbox_high_resolution") == "1" else 1),
        accel=G_M_S2 / float(one_g) if one_g.isdecimal() and int(one_g) else None,
    )


def _camera(path: Path) -> Program:
    thumb = path.name.lower().startswith("thumb")
    names = BARE | {f"r{axis}": f"gyro {axis}" for axis in "xyz"}
    scale = math.radians(THUMB_DEG_S if thumb else COUNTS_DEG_S)
    return Program(
        "RunCam", "", gyro=scale, gyro_units=tuple(COUNT_UNITS.items()), accel=COUNTS_G * G_M_S2, time=_MS, names=names
    )

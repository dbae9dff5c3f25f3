"""What a GoPro states once per recording, in the file's header (moov/udta): stabilisation, readout time and lens.

Some recent models, such as the HERO13, state the lens as a polynomial (POLY) from the distance to the middle of the
image to the angle of the ray, in radians; the distance at the corners is ZMPL. Others, such as the HERO10, state only
the mode (VFOV) and the angle from corner to corner (ZFOV). HERO6 and HERO7 Black state only the mode, of which the wide
one is known.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from stabilize.gyro.errors import GyroError, LogError
from stabilize.gyro.lens.model import Lens, simple_lens
from stabilize.gyro.log import Float
from stabilize.gyro.readers.cameras import gpmf
from stabilize.gyro.readers.cameras.gopro_payloads import VideoTrack
from stabilize.gyro.readers.cameras.lenses import fisheye_lens, fitted_lens
from stabilize.gyro.readers.cameras.mp4_boxes import read_box
from stabilize.gyro.readers.text import open_log

MAX_HEADER_BYTES = 1 << 20  # they have some kilobytes
LEVELS_MAX = 4  # of elements within elements
TERMS_MAX = 16  # of the polynomial
CORNER_MAX = 100.0  # its argument at the corners, which is about 1
FIELD_TOLERANCE = 0.02  # relative, of the angle by the polynomial to the stated one: beyond, the picture is warped
FIT_ERROR_MAX = 1e-3  # of half the diagonal
ANGLES = 200  # at which the lens is fitted
FIELD_MAX_DEG = 170.0
RECTILINEAR_MODES = ("L", "N")  # Linear and Narrow
# Gyroflow's names of the values of VFOV. Some models write Linear for Narrow.
LENS_MODES = {"W": "Wide", "S": "Super", "H": "Hyper", "L": "Linear", "N": "Narrow", "M": "Medium", "X": "Max"}
NARROW_FIELD_MAX_DEG = 80.0
SETT_BYTES_MAX = 64
SETT_STABILIZATION = 1 << 20  # in the second 32-bit word of the box SETT
# The wide mode of HERO6 and HERO7 Black without stabilisation, as Gyroflow's calibrations have measured it
WIDE_MODELS = ("HERO6 Black", "HERO7 Black")
WIDE_FORMATS = {(4000, 3000): 0.0111, (3840, 2160): 0.0083}  # pixels of the sensor that are used: readout time in s
WIDE_FOCAL_PX, WIDE_K1, WIDE_RATE_MAX_HZ = 1755.0, 0.055, 121.0
WIDE_COEFFICIENTS = (WIDE_K1, 0.0, 0.0, 0.0)


@dataclass(frozen=True, slots=True)
class Header:
    """What the header states; None and no note where it does not."""

    readout_ms: float | None = None
    lens: Lens | None = None
    """Of the recorded frame."""
    notes: tuple[str, ...] = ()
    lens_data: tuple[str, ...] = ()
    """Notes on the form in which the lens is stated."""
    stabilization: bool | None = None
    """Whether electronic stabilisation was applied."""
    model: str = ""
    usual_readout_s: float | None = None
    """Of this model in this mode."""
    lens_mode: str | None = None
    """As `GyroLog.lens_mode`."""
    stabilization_mode: str | None = None
    """As `GyroLog.stabilization_mode`."""


def read_header(path: Path, video: VideoTrack | None = None) -> Header:
    """Read the header of a video. What is damaged counts as not stated. Raises InputError where the file cannot be
    read."""
    try:
        devices = _devices(_header_bytes(path))
    except LogError:
        return Header()
    stated: dict[str, gpmf.Element] = {}
    for device in devices:
        stated = device | stated
    header = Header(
        _number(stated, "SROT"),
        stabilization=_stabilization(stated, path),
        model=_text(stated, "MINF"),
        lens_mode=_lens_mode(stated),
        stabilization_mode=_stabilization_mode(stated),
    )
    size = _numbers(stated, "VRES")
    lenses = [device for device in devices if "POLY" in device]
    if len(size) != 2 or not lenses:
        if video is None:
            return header
        if header.stabilization:
            return replace(header, lens=_lens_of_field(stated, *video.size))
        return _with_known_mode(header, stated, video)
    lens = _lens(lenses[0], *size.tolist()) if len(lenses) == 1 else None
    note = "the lens data in the file was not used: the camera warped the image or changed its field of view"
    terms, field_deg = len(_numbers(lenses[0], "POLY")), _number(lenses[0], "ZFOV")
    data = f"a lens polynomial of {terms} terms" + (
        f", for a field of view of {field_deg:.1f} degrees" if field_deg else ""
    )
    return replace(header, lens=lens, lens_data=(f"the header has {data}",), notes=() if lens else (note,))


def _header_bytes(path: Path) -> bytes:
    """The header in a video, or the start of a bare file, which may be a header alone."""
    with open_log(path) as file:
        if file.read(4) == b"DEVC":
            return b"DEVC" + file.read(MAX_HEADER_BYTES)
    return read_box(path, (b"moov", b"udta", b"GPMF"), MAX_HEADER_BYTES)


def _lens_of_field(stated: dict[str, gpmf.Element], width: int, height: int) -> Lens | None:
    """The lens of an unwarped mode by its field of view. A stabilised video often rotates too little to measure it."""
    mode, field_deg = _text(stated, "VFOV"), _number(stated, "ZFOV")
    if field_deg is None or not 1 < field_deg < FIELD_MAX_DEG or _number(stated, "DZST"):
        return None
    angle, corner_px, name = np.radians(field_deg) / 2, np.hypot(width, height) / 2, "from GoPro's field of view"
    if mode == "W":
        return fisheye_lens((width, height), corner_px / (angle + WIDE_K1 * angle**3), WIDE_COEFFICIENTS, name)
    with suppress(GyroError):
        if mode in RECTILINEAR_MODES:
            return replace(simple_lens(width, height, corner_px / np.tan(angle)), name=name)
    return None


def _with_known_mode(header: Header, stated: dict[str, gpmf.Element], video: VideoTrack) -> Header:
    """Add the lens and readout time of a known model, where it has not cropped or warped the frame."""
    wide = header.model in WIDE_MODELS and _text(stated, "VFOV") == "W" and video.rate_hz <= WIDE_RATE_MAX_HZ
    if not wide or header.stabilization is not False or _number(stated, "DZST"):  # digital zoom
        return header
    for (width, height), readout_s in WIDE_FORMATS.items():
        if abs(video.size[0] * height - video.size[1] * width) < 0.01 * video.size[0] * height:
            lens = fisheye_lens((width, height), WIDE_FOCAL_PX, WIDE_COEFFICIENTS, f"{header.model}, wide")
            return replace(header, lens=lens, usual_readout_s=readout_s)
    return header


def _lens_mode(stated: dict[str, gpmf.Element]) -> str | None:
    mode = LENS_MODES.get(_text(stated, "VFOV"))
    if mode == "Linear" and 0 < (_number(stated, "ZFOV") or 0) < NARROW_FIELD_MAX_DEG:
        mode = "Narrow"
    if "PRJT" in stated and stated["PRJT"].data[:4] == b"GPMW":  # the projection of the Max Lens Mod
        mode = "Max Wide"
    return f"{mode} with digital zoom" if mode and _number(stated, "DZST") else mode


def _stabilization_mode(stated: dict[str, gpmf.Element]) -> str | None:
    """Return Gyroflow's name of the stabilisation. EISA is the mode that was applied ("N", "Y", "HS EIS", "HS Boost",
    ...; "N/A" says nothing) and EISE the setting."""
    for key in ("EISA", "EISE"):
        if (mode := _text(stated, key)).upper() not in ("", "N/A"):
            return {"Y": "EIS-Y", "N": "NO-EIS", "OFF": "NO-EIS"}.get(mode.upper(), mode)
    return None


def _stabilization(stated: dict[str, gpmf.Element], path: Path) -> bool | None:
    """Whether stabilisation was on. A HERO5 states no mode, only the flags in the box SETT."""
    if mode := _stabilization_mode(stated):
        return mode != "NO-EIS"
    flags = read_box(path, (b"moov", b"udta", b"SETT"), SETT_BYTES_MAX)
    return bool(int.from_bytes(flags[4:8]) & SETT_STABILIZATION) if len(flags) >= 8 else None


def _text(device: dict[str, gpmf.Element], key: str) -> str:
    return gpmf.text(device[key]).strip() if key in device and device[key].type == "c" else ""


def _devices(data: bytes) -> list[dict[str, gpmf.Element]]:
    return [dict(_leaves(element.data)) for element in gpmf.elements(data) if element.key == "DEVC"]


def _leaves(data: bytes, level: int = 0) -> Iterator[tuple[str, gpmf.Element]]:
    """All elements that hold values, at any depth."""
    for element in gpmf.elements(data):
        if element.type:
            yield element.key, element
        elif level < LEVELS_MAX:
            yield from _leaves(element.data, level + 1)


def _numbers(device: dict[str, gpmf.Element], key: str) -> Float:
    """The finite numbers of a key (k,); none where it is missing or holds anything else."""
    try:
        values = gpmf.numbers(device[key]).ravel()
    except (KeyError, LogError):
        return np.zeros(0)
    return values if np.isfinite(values).all() else np.zeros(0)


def _number(device: dict[str, gpmf.Element], key: str) -> float | None:
    values = _numbers(device, key)
    return float(values[0]) if len(values) == 1 else None


def _lens(device: dict[str, gpmf.Element], width: float, height: float) -> Lens | None:
    """The lens of one device, in OpenCV's fisheye model; None where it does not describe the recorded picture."""
    terms, corner, field_deg = _numbers(device, "POLY"), _number(device, "ZMPL"), _number(device, "ZFOV")
    if not 2 <= len(terms) <= TERMS_MAX or corner is None or not 0 < corner < CORNER_MAX:
        return None
    distance = np.linspace(0, corner, ANGLES)
    angle = np.asarray(np.polynomial.polynomial.polyval(distance, terms), np.float64)
    if angle[0] != 0 or not (np.diff(angle) > 0).all() or angle[-1] >= np.pi:
        return None
    if field_deg is not None and abs(np.degrees(2 * angle[-1]) - field_deg) > FIELD_TOLERANCE * abs(field_deg):
        return None
    radius_px = distance / corner * np.hypot(width, height) / 2
    return fitted_lens((round(width), round(height)), angle, radius_px, "stated by GoPro", FIT_ERROR_MAX)

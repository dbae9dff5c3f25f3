"""The file of a camera profile: TOML with a comment on each value, or the same keys as JSON."""

import json
import re
from collections.abc import Iterable
from math import isfinite
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec
import numpy as np

from stabilize.files import write_text
from stabilize.files.toml import parse_toml
from stabilize.gyro.axis_letters import letters_to_matrix
from stabilize.gyro.errors import LensError, UsageError, file_errors
from stabilize.gyro.lens.camera_profile import MISALIGNMENT, QUANTITIES, CameraProfile, Clip, Known, ShiftOrigin
from stabilize.gyro.lens.model import MAX_SIDE, Lens

VERSION_KEY, VERSION = "camera_profile", 2
KEYS_SINCE_VERSION_2 = {"exposure_ms", "time_shift_from", "clips"}
HEADING = "# A camera profile for `stabilize --lens`. Delete a line to have its value estimated from each clip."
COMMENTS = {
    VERSION_KEY: "version of this format",
    "axes": "the log's axes along the image's right, down and forward; lower case is negated",
    "gyro_unit": "for logs that do not state it",
    "time_shift_from": "the moment of a frame that time_shift_ms counts from",
    "clips": "that were measured: their log, and their range in it in seconds",
    **{name: quantity.meaning for name, quantity in QUANTITIES.items()},
}
_Side = Annotated[int, msgspec.Meta(ge=1, le=MAX_SIDE)]
type _Row = tuple[float, float, float]


class _Estimate(msgspec.Struct, forbid_unknown_fields=True):
    value: float
    std: Annotated[float, msgspec.Meta(ge=0, le=1e12)] = 0.0


class _Lens(msgspec.Struct, forbid_unknown_fields=True):
    model: str
    camera_matrix: tuple[_Row, _Row, _Row]
    coefficients: tuple[float, ...] = ()


class _Header(msgspec.Struct, forbid_unknown_fields=True):
    """All keys except the `QUANTITIES`."""

    camera_profile: Literal[1, 2]
    width: _Side
    height: _Side
    axes: str | None = None
    readout_axis: Literal["rows", "columns"] = "rows"
    lens: _Lens | None = None
    gyro_unit: str | None = None
    time_shift_from: ShiftOrigin | None = None
    clips: tuple[Clip, ...] = ()


def is_camera_profile(path: Path, text: str) -> bool:
    """Whether a file is meant as a camera profile, even if it is damaged."""
    return path.suffix.lower() == ".toml" or bool(re.search(rf'\b{VERSION_KEY}(" *:| *=)', text))


def parse_camera_profile(text: str) -> CameraProfile:
    """Parse and validate a profile. Raises LensError."""
    try:
        keys = json.loads(text) if text.lstrip().startswith("{") else parse_toml(text)
        if isinstance(version := keys.get(VERSION_KEY), int) and version > VERSION:
            raise LensError(f"the camera profile has version {version} of the format; upgrade stabilize to read it")
        values = {name: _parse_value(name, keys.pop(name)) for name in QUANTITIES if name in keys}
        header = msgspec.convert(keys, _Header)
        _check_axes(header.axes)
        _check_unit(header.gyro_unit)
    except (ValueError, msgspec.ValidationError, RecursionError) as error:
        raise LensError(
            f"the camera profile is damaged: {str(error)[:200]}; correct it, or write it again with "
            "`stabilize gyro sync --save-profile`"
        ) from error
    if header.axes is None:
        values = {name: known for name, known in values.items() if name not in MISALIGNMENT}
    size, table = (header.width, header.height), header.lens
    lens = None if table is None else Lens(*size, np.array(table.camera_matrix), table.model, table.coefficients)
    return CameraProfile(
        *size, values, header.axes, header.readout_axis, lens, header.gyro_unit, header.time_shift_from, header.clips
    )


def _check_unit(unit: str | None) -> None:
    from stabilize.gyro.readers.options import GUESSED_GYRO_UNITS, GYRO_UNITS, unit_scale  # the readers import lenses

    try:
        if unit is not None and unit not in GUESSED_GYRO_UNITS:
            unit_scale(unit, GYRO_UNITS)
    except UsageError as error:
        raise ValueError(f"gyro_unit has an {error}") from error


def _check_axes(axes: str | None) -> None:
    try:
        letters_to_matrix("XYZ" if axes is None else axes)
    except ValueError as error:
        raise ValueError(f"axes {error}") from error


def _parse_value(name: str, entry: object) -> Known:
    """A plain number is exact."""
    try:
        estimate = msgspec.convert(entry if isinstance(entry, dict) else {"value": entry}, _Estimate)
    except msgspec.ValidationError as error:
        raise ValueError(f"{name} must be a number, or a table of `value` and a `std` of at least 0") from error
    quantity = QUANTITIES[name]
    if not (isfinite(estimate.value) and quantity.low <= estimate.value <= quantity.high):
        raise ValueError(f"{name} is {estimate.value:g}, but must lie between {quantity.low:g} and {quantity.high:g}")
    return Known(estimate.value, estimate.std)


def save_camera_profile(
    profile: CameraProfile, path: Path | str, inputs: Iterable[Path | str] = (), overwrite: bool = False
) -> None:
    """Write a camera profile, which every `lens` argument accepts.

    Args:
        profile: The profile, as from `Match.profile`.
        path: Output file. It is TOML, unless its name ends in .json.
        inputs: Files that must never be overwritten.
        overwrite: Whether to replace an existing file.

    Raises:
        UsageError: `path` is one of the `inputs`.
        OutputError: The file cannot be written, or it exists and `overwrite` is false.
    """
    keys = _profile_keys(profile)
    if Path(path).suffix.lower() == ".json":
        lines = [json.dumps(keys, indent=2)]
    else:  # TOML libraries write neither comments nor inline tables.
        lines = [HEADING]
        for key, value in keys.items():
            lines.append(_assignment(key, value) + (f"  # {COMMENTS[key]}" if key in COMMENTS else ""))
    with file_errors():
        write_text(path, "\n".join(lines) + "\n", inputs, overwrite)


def _profile_keys(profile: CameraProfile) -> dict[str, Any]:
    keys: dict[str, Any] = {VERSION_KEY: VERSION, "width": profile.width, "height": profile.height}
    if profile.axes is not None:
        keys["axes"] = profile.axes
    if profile.gyro_unit is not None:
        keys["gyro_unit"] = profile.gyro_unit
    if "readout_ms" in profile.values:
        keys["readout_axis"] = profile.readout_axis
    for name in QUANTITIES:
        if (known := profile.values.get(name)) is not None:
            # The shift between two clocks can be minutes long, and must still be right to a millisecond.
            value = round(float(known.value), 3) if name == "time_shift_ms" else float(f"{known.value:.5g}")
            keys[name] = {"value": value, "std": float(f"{known.std:.2g}")}
    if (lens := profile.calibrated_lens) is not None:
        keys["lens"] = {"model": lens.model, "camera_matrix": lens.K.tolist(), "coefficients": lens.coefficients}
    if profile.time_shift_from is not None and "time_shift_ms" in profile.values:
        keys["time_shift_from"] = profile.time_shift_from
    if profile.clips:
        keys["clips"] = profile.clips
    return keys if KEYS_SINCE_VERSION_2 & keys.keys() else keys | {VERSION_KEY: 1}


def _assignment(key: str, value: object) -> str:
    """Write a key of TOML, whose numbers, plain strings and arrays are those of JSON."""
    if isinstance(value, dict):
        return f"{key} = {{ {', '.join(_assignment(*item) for item in value.items())} }}"
    return f"{key} = {json.dumps(value)}"

"""Options by which the user overrides detection."""

import math
from dataclasses import dataclass

from stabilize.gyro.errors import UsageError
from stabilize.notes.messages import Message, Option

TIME_UNITS = {"s": 1.0, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}
GYRO_UNITS = {"rad/s": 1.0, "deg/s": math.pi / 180, "mrad/s": 1e-3, "mdeg/s": math.pi / 180e3}
# Counts of 16 bits at common full scales
COUNT_UNITS = {f"counts of +-{full} deg/s": math.radians(full / 32768) for full in (125, 250, 500, 1000, 2000, 4000)}
# The sensors of ST give 4.375 mdeg/s a count at 125 deg/s, and so on.
_ST_UNITS = {f"counts of {4.375 * 2**i:g} mdeg/s": math.radians(0.004375 * 2**i) for i in range(6)}
_DECIMAL_UNITS = {"0.1 deg/s": math.radians(0.1), "0.01 deg/s": math.radians(0.01)}
GUESSED_GYRO_UNITS = GYRO_UNITS | COUNT_UNITS | _ST_UNITS | _DECIMAL_UNITS  # of a log that states none
G_M_S2 = 9.80665
ACCEL_UNITS = {"m/s2": 1.0, "g": G_M_S2, "mg": G_M_S2 / 1000}
PREVIEW_SAMPLES = 100_000  # read by a preview: 50 s at 2 kHz


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """Overrides for the detection of a log's format, columns and units. None means that the value is detected."""

    columns: tuple[str, ...] | None = None
    """Column names or numbers (the first is 1) of t, gx, gy, gz, optionally followed by ax, ay, az."""
    gyro_unit: str | None = None
    """"rad/s", "deg/s", "mrad/s", "mdeg/s", or a number as text (rad/s per count)."""
    time_unit: str | None = None
    """"s", "ms", "us", "ns", or a number as text (seconds per count)."""
    accel_unit: str | None = None
    """"m/s2", "g", "mg", or a number as text (m/s² per count)."""
    format: str | None = None
    """Name of the format, a key of `READERS`."""
    preview: bool = False
    """Whether reading may stop after about 100,000 samples, which is enough to describe the log."""

    @property
    def samples_wanted(self) -> float:
        """Number of samples after which a reader may stop; infinite unless this is a preview."""
        return PREVIEW_SAMPLES if self.preview else math.inf

    def __post_init__(self) -> None:
        if self.columns is not None and len(self.columns) not in (4, 7):
            raise UsageError(
                Message(
                    Option("--gyro-columns"),
                    f" needs 4 (t,gx,gy,gz) or 7 (and ax,ay,az) entries, not {len(self.columns)}",
                )
            )
        for unit, units in ((self.gyro_unit, GYRO_UNITS), (self.time_unit, TIME_UNITS), (self.accel_unit, ACCEL_UNITS)):
            if unit is not None:
                unit_scale(unit, units)


def parse_columns(text: str | None) -> tuple[str, ...] | None:
    """Split the value of `--gyro-columns` for `ReadOptions.columns`.

    Args:
        text: Comma-separated column names or numbers, or None.

    Returns:
        The entries, or None if `text` is None or empty.
    """
    return tuple(entry.strip() for entry in text.split(",")) if text else None


def unit_scale(unit: str, units: dict[str, float]) -> float:
    """Return SI units per count of `unit`, a name in `units` or a positive number. Raises UsageError for anything
    else."""
    if unit in units:
        return units[unit]
    try:
        scale = float(unit)
    except ValueError:
        scale = math.nan
    if not 0 < scale < math.inf:
        raise UsageError(f"unknown unit {unit!r}: give one of {', '.join(units)}, or a number (SI units per count)")
    return scale

"""From the samples that a camera recorded to a log: rates or orientations, and acceleration on its own clock."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from gyro.errors import LogError
from gyro.log import Damage, Float, GyroLog, TooFewSamplesError
from gyro.readers import clock
from gyro.readers.assemble import build_log
from gyro.readers.columns import Columns
from gyro.readers.options import G_M_S2, ReadOptions
from gyro.readers.orientation import LENGTH_TOLERANCE
from gyro.readers.table import MAX_ROWS, table_of
from gyro.readers.units import plausible_readout

VALUE_MAX = 1e8  # of a time in seconds or a sensor's value; anything larger is damage
BLOCK_STEP_TOLERANCE = 0.2  # relative, of the step that makes a block end where the next one starts
SPLINE_RATE_MAX_HZ, SPLINE_ORDER = 150.0, 5  # below this rate, differences would flatten the shake
SPLINE_STEP_MIN = 0.5  # median steps: a spline through closer samples swings far out


@dataclass(frozen=True, slots=True)
class Series:
    """The samples of one sensor."""

    time_s: Float = field(default_factory=lambda: np.zeros(0))
    """(n,) times on the log's clock."""
    values: Float = field(default_factory=lambda: np.zeros((0, 3)))
    """(n, 3) vectors in SI units, or (n, 4) quaternions w, x, y, z that rotate the sensor's axes into the world."""

    def __len__(self) -> int:
        return len(self.time_s)

    def select(self, rows: NDArray[np.bool_] | clock.Index) -> Series:
        return Series(self.time_s[rows], self.values[rows])

    def usable(self) -> Series:
        """Return the samples that have plausible numbers and increasing times."""
        sound = self.select((np.abs(self.time_s) < VALUE_MAX) & np.all(np.abs(self.values) < VALUE_MAX, axis=1))
        spread = Series(clock.spread_ties(sound.time_s), sound.values) if len(sound) > 1 else sound
        return spread.select(clock.increasing_rows(spread.time_s))

    def at(self, time_s: Float) -> Float:
        """Interpolate the values linearly; they are constant beyond the ends."""
        return np.stack([np.interp(time_s, self.time_s, column) for column in self.values.T], axis=1)


@dataclass(slots=True)
class Blocks:
    """Samples that are stored frame by frame, each block with the time of its first sample."""

    name: str
    """Of the file, for errors."""
    start_s: list[float] = field(default_factory=list)
    values: list[Float] = field(default_factory=list)
    count: int = 0

    def add(self, start_s: float, values: Float) -> None:
        """Append a block (k, c). Raises LogError where the samples become too many."""
        self.count += len(values)
        if self.count > MAX_ROWS:
            raise LogError(f"{self.name}: more than {MAX_ROWS} samples")
        if len(values):
            self.start_s.append(start_s)
            self.values.append(values)

    def series(self, step_s: float, start_s: Float | None = None) -> Series:
        """Return all samples, given their nominal step, and other start times (blocks,) if necessary.

        A sensor's true rate differs a little from the nominal one, so each block is stretched to meet the next.
        """
        if not self.values:
            return Series()
        start_s = np.array(self.start_s) if start_s is None else start_s
        counts = np.array([len(block) for block in self.values])
        steps_s = np.append(np.diff(start_s) / counts[:-1], step_s)
        steps_s[~(np.abs(steps_s - step_s) < BLOCK_STEP_TOLERANCE * step_s)] = step_s
        place = np.arange(self.count) - np.repeat(np.cumsum(counts) - counts, counts)
        return Series(np.repeat(start_s, counts) + place * np.repeat(steps_s, counts), np.concatenate(self.values))


def empty_log(path: Path, name: str, camera: str | None, readout_s: float | None = None) -> GyroLog:
    """Return a log without samples, to which a reader adds what the file states. A readout time of 0 is not stated."""
    readout_s, notes = plausible_readout(readout_s or None)
    log = GyroLog(str(path), name, np.zeros(0), np.zeros((0, 3)), camera=camera, needs_confirmation=True)
    return replace(log, readout_s=readout_s, notes=notes)


def with_frame_times(log: GyroLog, time_s: Float) -> GyroLog:
    """Add the times (m,) of the frames' middle lines at mid-exposure, unless they are damaged."""
    if not len(time_s) or not np.all(np.abs(time_s) < VALUE_MAX) or not np.all(np.diff(time_s) > 0):
        return log
    return replace(log, frame_time_s=time_s, first_frame_s=float(time_s[0]))


def with_damage(log: GyroLog, damage: list[Damage], packets: int) -> GyroLog:
    """Add the damaged packets. Raises LogError where they are more than half of all."""
    if len(damage) > packets / 2:
        name = Path(log.source).name
        raise LogError(f"{name}: {len(damage)} of {packets} packets of its motion data are damaged: {damage[0].reason}")
    return replace(log, damage=tuple(damage[: clock.MAX_DAMAGE]))


def with_samples(
    stated: GyroLog, rotation: Series, accel: Series, options: ReadOptions, *, down: Float | None = None
) -> GyroLog:
    """Complete a log with angular rates or orientations, and with the acceleration at their times.

    `down` is the direction of gravity in the world of the orientations, if it is known. It replaces a missing
    accelerometer. Raises TooFewSamplesError for fewer than two samples, and otherwise as `build_log`.
    """
    path, is_orientation = Path(stated.source), rotation.values.shape[1] == 4
    kind = "orientation" if is_orientation else "angular rate"
    counts = f"the file has {_counted(len(rotation), kind)} and {_counted(len(accel), 'acceleration')}"
    stated = replace(stated, from_orientations=is_orientation, notes=(counts, *stated.notes))
    accel = accel.usable()
    if is_orientation:
        rotation = rotation.usable()
        rotation = rotation.select(np.abs(np.linalg.norm(rotation.values, axis=1) - 1) < LENGTH_TOLERANCE)
    if len(rotation) < 2:
        reason = "only one sample of motion data" if len(rotation) else "no gyroscope data or orientations"
        few = replace(stated, time_s=np.zeros(len(rotation)), gyro_rad_s=np.zeros((len(rotation), 3)))
        raise TooFewSamplesError(f"{path.name}: has {reason}", few)
    note = ""
    if is_orientation:
        rotation, gravity = _rates(rotation, None if len(accel) else down)
        if gravity is not None:
            accel, note = gravity, "the direction of gravity is taken from the orientations"
    table = np.column_stack([rotation.time_s, rotation.values, *([accel.at(rotation.time_s)] if len(accel) else [])])
    columns = Columns(0, (1, 2, 3), (4, 5, 6) if len(accel) else None, 1.0, 1.0, 1.0, note)
    built = build_log(path, stated.format, table_of(table, 4, path), columns, options)
    return replace(
        stated,
        time_s=built.time_s,
        gyro_rad_s=built.gyro_rad_s,
        accel_m_s2=built.accel_m_s2,
        clock_std_s=built.clock_std_s,
        gaps_s=built.gaps_s,
        damage=(*stated.damage, *(replace(one, line=0) for one in built.damage)),
        notes=(*stated.notes, *(note for note in built.notes if not note.endswith("(stated in the file)"))),
        warnings=built.warnings,
    )


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'s' * (count != 1)}"


def _rates(orientation: Series, down: Float | None) -> tuple[Series, Series | None]:
    """Return the angular rates at the times of orientations, and what an accelerometer at rest would measure."""
    from scipy.spatial.transform import Rotation  # loaded on demand: every run looks for logs, few find one

    R_world_body = Rotation.from_quat(orientation.values, scalar_first=True)
    steps = (R_world_body[:-1].inv() * R_world_body[1:]).as_rotvec()
    turned = Series(orientation.time_s, np.vstack([np.zeros(3), np.cumsum(steps, axis=0)]))
    gravity = None if down is None else Series(turned.time_s, R_world_body.inv().apply(-G_M_S2 * down))
    return Series(turned.time_s, derivative(turned)), gravity


def derivative(series: Series) -> Float:
    """Return the rate of change (n, c) of at least two samples with increasing times, at those times."""
    step_s = np.diff(series.time_s)
    usual_s = float(np.median(step_s))
    knots = series.select(np.append(True, step_s > SPLINE_STEP_MIN * usual_s))
    if not 1 / SPLINE_RATE_MAX_HZ < usual_s < 1 / clock.RATE_MIN_HZ or len(knots) <= SPLINE_ORDER:
        return np.asarray(np.gradient(series.values, series.time_s, axis=0))
    from scipy.interpolate import make_interp_spline

    return np.asarray(make_interp_spline(knots.time_s, knots.values, SPLINE_ORDER)(series.time_s, 1))

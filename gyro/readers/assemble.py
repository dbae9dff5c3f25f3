"""Assembly of a log from the columns of a text file: order, gaps, units, damage report."""

from collections.abc import Callable
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import numpy as np

from stabilize.gyro.arrays import is_increasing
from stabilize.gyro.errors import GyroError, LogError
from stabilize.gyro.log import Damage, Float, GyroLog
from stabilize.gyro.readers import arrival, clock, units
from stabilize.gyro.readers.faults import are_swapped, check_motion, with_sign
from stabilize.gyro.readers.glitches import repaired
from stabilize.gyro.readers.options import ACCEL_UNITS, G_M_S2, GYRO_UNITS, TIME_UNITS, ReadOptions, unit_scale
from stabilize.gyro.readers.tables.columns import Columns
from stabilize.gyro.readers.tables.table import Table, TextForm, keep_rows, read_table, rows_within
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import remark

_EPOCH_FROM_S = 1e8  # three years, longer than any camera runs: larger times are an epoch
# Fractions of the rows that may be left out without a warning: of the gyroscope's own, and of a file with other rows
DROPPED_MAX, UNMARKED_MAX = 0.1, 0.25
STATISTICS_ROWS = 30_000  # evenly spaced rows on which a sensor is checked for faults


def read_columns(
    path: Path, name: str, form: TextForm, columns: Columns, options: ReadOptions, *, mixed: bool = False
) -> GyroLog:
    """Read the columns of a text file into a log, for every text reader. `name` is the format; `mixed` says that it is
    known to have rows of many other kinds."""
    wanted = (columns.time, *columns.gyro, *(columns.accel or ()))
    table = read_table(path, form, wanted, required=4, rows_wanted=options.samples_wanted)
    if columns.time in form.clocks:  # whatever its name says
        columns = replace(columns, time_scale=1.0)
    log = build_log(path, name, table, columns, options)
    if mixed or not table.unmarked:
        return log
    total = len(table.line) + len(table.bad) + table.unmarked
    note = f"only the rows marked {form.marks[0][1]!r} were read; {table.unmarked} of {total} rows were skipped"
    return with_note(log, note, is_warning=table.unmarked > UNMARKED_MAX * total)


def with_note(log: GyroLog, note: str, *, is_warning: bool = False) -> GyroLog:
    """Return the log with a further note, which is always shown if it is a warning."""
    return replace(log, notes=(*log.notes, note), warnings=(*log.warnings, note) if is_warning else log.warnings)


def add_from_file(log: GyroLog, path: Path, add: Callable[[GyroLog, Path], GyroLog]) -> GyroLog:
    """Return the log with what `add` reads from a further file, or with a note where that file cannot be used."""
    log = replace(log, beside=(*log.beside, str(path)))
    try:
        return add(log, path)
    except GyroError as error:
        return with_note(log, Message("not used: ", error))


def build_log(
    path: Path, name: str, table: Table, columns: Columns, options: ReadOptions, *, is_embedded: bool = False
) -> GyroLog:
    """Build a log from a table of t, gx, gy, gz[, ax, ay, az]; units come from `options`, else `columns`, else the
    values. The table's values are converted in place and become the log's: an hour at 1 kHz has 200 MB of them.
    `is_embedded` marks a camera's own format, which fixes the unit of time.

    Raises LogError where fewer than half of the rows are in order, fewer than two are left, or the clock cannot be that
    of a gyroscope, and NoMotionError where the rates cannot be those of a camera.
    """
    first_rows = table.values[: clock.MAX_DAMAGE, :4].copy()
    restart_note = _join_restarts(table)
    ordered = clock.ordered_rows(table.values[:, 0])
    clock_std = clock.common_error(table.values[ordered, 0])
    all_s, origin_s, rows, time_unit, clock_note = _timeline(path, table, ordered, columns, options)
    clock.check_clock(all_s[rows], path.name, is_unit_known=is_embedded and options.time_unit is None)
    notes = [columns.note, time_unit.note, restart_note]
    if not isinstance(rows, slice):
        all_s = all_s.copy()  # it is the table's first column, and the damage report needs the dropped times
    values = _mended(keep_rows(table.values, rows), columns, notes)
    notes.append(clock_note)
    accel = None if columns.accel is None else convert_accel(values[:, 4:7], options, columns.accel_scale, notes)
    gyro_unit = gyro_finding(path, values[:, 0], values[:, 1:4], accel, columns=columns, options=options)
    notes.append(gyro_unit.note)
    values[:, 1:4] *= gyro_unit.scale
    plausible = _plausible_rates(path, values[:, 1:4])
    damage, gaps_s = _damage(table, all_s, rows, plausible)
    values, line = keep_rows(values, plausible), table.line[rows][plausible]
    time_s, rate = values[:, 0], values[:, 1:4]
    check_motion(_spaced(rate), path.name)
    dropped = _dropped_note(table, line, damage)
    notes.append(dropped)
    glitches = _repair_glitches(rate)
    if len(glitches):
        notes.append(f"{len(glitches)} single-sample spikes were replaced by the mean of their neighbours")
        jumps = (
            Damage(int(line[i]), float(time_s[i]), "single-sample spike (repaired)")
            for i in glitches[: clock.MAX_DAMAGE]
        )
        damage = tuple(sorted((*damage, *jumps), key=lambda d: d.line))
    return GyroLog(
        source=str(path),
        format=name,
        time_s=time_s,
        gyro_rad_s=rate,
        accel_m_s2=None if accel is None else values[:, 4:7],
        clock_std_s=clock_std * time_unit.scale,
        gaps_s=gaps_s,
        damage=damage,
        notes=tuple(note for note in notes if note),
        origin_s=origin_s,
        possible_units=tuple((unit, scale / gyro_unit.scale) for unit, scale in gyro_unit.possible),
        lead_s=_lead_s(table, int(line[0]), first_rows, time_unit.scale, time_s),
        warnings=(dropped,) if len(line) < (1 - DROPPED_MAX) * (len(table.line) + len(table.bad)) else (),
    )


def _lead_s(table: Table, first_line: int, first_rows: Float, time_scale: float, time_s: Float) -> float:
    """Return `GyroLog.lead_s`, given the line of the first usable sample and the table's first rows, unconverted."""
    dropped = int(np.searchsorted(table.line, np.int32(first_line)))
    unreadable = sum(bad.line < first_line for bad in table.bad)
    stamp = first_rows[dropped, 0] if dropped < len(first_rows) else np.nan
    lost = dropped + unreadable - clock.padding_rows(first_rows[:dropped])
    return clock.lost_lead_s(lost, (stamp - table.first_stamp) * time_scale, time_s)


def _join_restarts(table: Table) -> str:
    """Put recordings with clocks of their own one after another, in place, and return a note if there are several.

    Synchronisation then finds the one that belongs to the video.
    """
    restarts = clock.join_restarts(table.values)
    if not len(restarts):
        return ""
    return (
        f"the clock restarts, first at line {table.line[restarts[0]]}: the {len(restarts) + 1} recordings were put one "
        "after another, so the later ones have other times than in the file"
    )


def _timeline(
    path: Path, table: Table, ordered: clock.Rows, columns: Columns, options: ReadOptions
) -> tuple[Float, float, clock.Rows, units.UnitFinding, str]:
    """Convert the time column to seconds in place, by the clock that the `ordered` rows show.

    Return the column, its origin, the usable rows, the unit and a note.
    """
    all_s = table.values[:, 0]
    stamps = all_s[ordered]
    recovered = arrival.sample_times(stamps, table.values[ordered, 1:4])
    if recovered is not None:
        moved_s = np.abs(recovered - stamps).max() * time_finding(recovered, columns, options).scale
        recovered = recovered if moved_s <= arrival.CORRECTION_MAX_S else None
    counts = clock.spread_ties(stamps) if recovered is None else recovered
    note = "" if counts is stamps else "the clock is coarser than the sample rate: equal timestamps were spread evenly"
    all_s[ordered] = counts
    rows = clock.rows_among(ordered, _increasing_rows(path, counts, len(all_s)))
    unit = time_finding(all_s[rows], columns, options)
    first = float(counts[0])
    origin = 0.0 if abs(first * unit.scale) < _EPOCH_FROM_S else first
    all_s -= origin  # before scaling, so that an epoch costs no digits
    all_s *= unit.scale
    rows = _usable_rows(all_s, rows)
    kept, total = len(all_s[rows]), len(all_s)
    if kept < max(2, total / 2):
        raise LogError(f"{path.name}: the clock jumps so often that only {kept} of {total} rows are continuous")
    return all_s, origin * unit.scale, rows, unit, note if recovered is None else arrival.NOTE


def _usable_rows(all_s: Float, rows: clock.Rows) -> clock.Rows:
    """Return those of the increasing rows that belong to one span and differ in seconds, not only in counts."""
    time_s = all_s[rows]
    span = clock.plausible_rows(time_s)
    if len(time_s[span]) == len(time_s) and is_increasing(time_s):
        return rows
    usable = np.zeros(len(time_s), bool)
    usable[span] = np.append(True, time_s[span][1:] > time_s[span][:-1])
    return np.arange(len(all_s))[rows][usable]


def _spaced(values: Float) -> Float:
    """Return enough evenly spaced rows for statistics."""
    return values[:: len(values) // STATISTICS_ROWS + 1]


def _repair_glitches(rate_rad_s: Float) -> clock.Index:
    """Repair glitches in place, part by part, and return their rows."""
    found = []
    parts = len(rate_rad_s) // units.SAMPLES_MAX + 1
    for first, stop in pairwise(np.linspace(0, len(rate_rad_s), parts + 1).astype(int)):
        part = rate_rad_s[first : stop + 2]  # the ends of a part have no neighbours
        rate, glitches = repaired(part)
        part[glitches] = rate[glitches]
        found.append(first + glitches)
    return np.concatenate(found)


def _dropped_note(table: Table, line: clock.Lines, damage: tuple[Damage, ...]) -> str:
    """Say how many rows are not among those at `line`, and why the first of them is not."""
    total = len(table.bad) + len(table.line)
    if total == len(line):
        return ""
    nearest = np.searchsorted(line, np.array([one.line for one in damage], np.int32))
    kept = set(line.take(nearest, mode="clip").tolist())
    first = next((f"; line {one.line}: {one.reason}" for one in damage if one.line and one.line not in kept), "")
    return f"{total - len(line)} of {total} rows were dropped{first}"


def _mended(values: Float, columns: Columns, notes: list[str]) -> Float:
    """Return the values with their signs, and with the rates in the place of the rates."""
    counts = with_sign(values[:, 1:])
    if counts is not None:
        notes.append("negative values were written as unsigned integers; their sign was restored")
        values[:, 1:] = counts
    if (
        columns.accel
        and columns.accel_scale
        and are_swapped(_spaced(values[:, 1:4]), _spaced(values[:, 4:7]), G_M_S2 / columns.accel_scale)
    ):
        notes.append("the gyroscope and accelerometer columns were swapped in the file; they were swapped back")
        values = values[:, [0, 4, 5, 6, 1, 2, 3]]
    return values


def time_finding(counts: Float, columns: Columns, options: ReadOptions) -> units.UnitFinding:
    """Return the unit of increasing times (n,): as requested, as stated, or detected."""
    return _unit_finding(options.time_unit, TIME_UNITS, columns.time_scale, "time") or units.time_unit(counts)


def gyro_finding(
    path: Path, time_s: Float, rates: Float, accel: Float | None, *, columns: Columns, options: ReadOptions
) -> units.UnitFinding:
    """Return the unit of rates (n, 3): as requested, as stated, or detected. Raises LogError for an unknown one."""
    unit = _unit_finding(options.gyro_unit, GYRO_UNITS, columns.gyro_scale, "gyro")
    if unit is None and columns.unknown_gyro_unit is not None:
        problem = f"{path.name}: the unit of the angular rates, {columns.unknown_gyro_unit!r}, is not known"
        raise LogError(Message(f"{problem}; save the log as UTF-8, or set the unit with ", Option("--gyro-units")))
    unit = unit or units.gyro_unit(time_s, rates, accel)
    return replace(unit, possible=columns.gyro_units) if columns.gyro_units and options.gyro_unit is None else unit


def _increasing_rows(path: Path, counts: Float, total: int) -> clock.Rows:
    """Return the rows whose times increase. Raises LogError where they are fewer than half of the table's `total`."""
    rows = slice(None) if is_increasing(counts) else clock.increasing_rows(counts)
    if (kept := len(counts[rows])) < max(2, total / 2):
        raise LogError(
            Message(
                f"{path.name}: only {kept} of {total} timestamps increase; select the time column with ",
                Option("--gyro-columns"),
            )
        )
    return rows


def _plausible_rates(path: Path, gyro_rad_s: Float) -> clock.Rows:
    """Return the rows with plausible rates. Raises LogError where fewer than half are."""
    plausible = rows_within(gyro_rad_s, units.RATE_MAX_RAD_S)
    if plausible.all():
        return slice(None)
    if plausible.sum() < max(2, len(plausible) / 2):
        raise LogError(
            Message(
                f"{path.name}: most angular rates are above {units.RATE_MAX_RAD_S:g} rad/s; set their unit with ",
                Option("--gyro-units"),
            )
        )
    return np.flatnonzero(plausible)


def _unit_finding(
    requested: str | None, valid: dict[str, float], stated: float | None, what: str
) -> units.UnitFinding | None:
    """Return the unit that the user requests, else the one that the file states."""
    scale = unit_scale(requested, valid) if requested is not None else stated
    if scale is None:
        return None
    name = next((unit for unit, s in valid.items() if s == scale), f"units of {scale:.6g}")
    if requested is not None:
        return units.UnitFinding(scale, f"{what} in {name} (as requested)")
    return units.UnitFinding(scale, remark("stated_unit", f"{what} in {name} (stated in the file)"))


def convert_accel(accel: Float, options: ReadOptions, stated_scale: float | None, notes: list[str]) -> Float | None:
    """Convert the accelerometer to m/s2 in place, interpolated where the file has it in fewer rows than the gyroscope,
    and return it; None where it is (almost) always missing."""
    valid = rows_within(accel, 1e30)
    if valid.sum() < 2 or valid.mean() < 0.01:
        notes.append("accelerometer columns are empty: not used")
        return None
    if not valid.all():
        known, missing = np.flatnonzero(valid), np.flatnonzero(~valid)
        for column in accel.T:  # in place, to save memory on long logs
            column[missing] = np.interp(missing, known, column[known])
        notes.append(f"accelerometer data in {valid.mean():.0%} of the rows: the others were interpolated")
    if not np.any(accel):
        notes.append("accelerometer is zero throughout: not used")
        return None
    unit = _unit_finding(options.accel_unit, ACCEL_UNITS, stated_scale, "acceleration") or units.accel_unit(accel)
    notes.append(unit.note)
    accel *= unit.scale
    return accel


def _damage(table: Table, all_s: Float, ordered: clock.Rows, plausible: clock.Rows) -> tuple[tuple[Damage, ...], Float]:
    """Return all damage in the order of the file, and the spans without data. `ordered` are the rows with usable times,
    `plausible` those of them with plausible rates."""
    rows = ordered if isinstance(plausible, slice) else np.arange(len(all_s))[ordered][plausible]
    dropped, twice = clock.dropped_rows(all_s, rows)
    bad_line = np.array([bad.line for bad in table.bad], np.int32)
    lost_line = np.sort(np.concatenate([bad_line, table.line[dropped[~twice]]]))
    gaps_s, reports = clock.lost_spans(all_s[rows], table.line[rows], lost_line)
    reports += clock.ordering_damage(all_s, table.line, ordered)
    for row in np.setdiff1d(dropped, clock.dropped_rows(all_s, ordered)[0])[: clock.MAX_DAMAGE]:
        reports.append(
            Damage(int(table.line[row]), float(all_s[row]), "the angular rate is beyond the range of any gyroscope")
        )
    for bad in table.bad[: clock.MAX_DAMAGE]:
        before = max(int(np.searchsorted(table.line, np.int32(bad.line))) - 1, 0)
        reports.append(Damage(bad.line, float(all_s[before]), bad.reason or "bad line"))
    return tuple(sorted(reports, key=lambda d: d.line)), gaps_s

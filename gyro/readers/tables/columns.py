"""Detection of the columns of a text log, by the names in its header or by their values."""

import math
from dataclasses import dataclass, replace

import numpy as np

from stabilize.gyro.errors import LogError, UsageError
from stabilize.gyro.log import Float
from stabilize.gyro.readers.clock import believed_rows, rough_period
from stabilize.gyro.readers.tables.cells import without_comment_marker
from stabilize.gyro.readers.tables.labels import Label, Quantity, read_label, unknown_rate_unit
from stabilize.gyro.readers.tables.programs import Program
from stabilize.notes.messages import Message, Option

type Triple = tuple[int, int, int]
type Quadruple = tuple[int, int, int, int]
FILLED_MIN = 0.5  # of the numbers in the fullest column; a column with fewer is not a sensor's
GAPS_MAX = 4  # other steps than 1 among the first rows of a counter
BUNCHED_FRACTION_MIN = 0.25  # of short steps, from which timestamps come in bunches
STEADY_LENGTH = 0.3  # variation of its length below which a vector can be gravity
MEAN_GRAVITY_MIN = 0.8  # length of the mean vector over the mean length: gravity hardly turns in a camera


@dataclass(frozen=True, slots=True)
class Columns:
    """Columns from 0, and SI units per count where the header states them."""

    time: int
    gyro: Triple
    accel: Triple | None = None
    time_scale: float | None = None
    gyro_scale: float | None = None
    accel_scale: float | None = None
    note: str = ""
    """How they were detected."""
    orientation: Quadruple | None = None
    """Quaternions w, x, y, z."""
    gyro_units: tuple[tuple[str, float], ...] = ()
    """Names and scales that the rates may have instead of `gyro_scale`, which only their program suggests."""
    unknown_gyro_unit: str | None = None
    """The unit of the rates as the header writes it, if it cannot be read."""


def requested_columns(wanted: tuple[str, ...], header: list[str], program: Program | None = None) -> Columns:
    """Return the columns that the user names, or numbers from 1, with the units of their names or of the program.

    Raises UsageError for a name that is not in the header.
    """
    names = [name.lower() for name in header]
    places = [_column_index(entry.strip(), names) for entry in wanted]
    accel = (places[4], places[5], places[6]) if len(places) == 7 else None
    gyro = (places[1], places[2], places[3])
    columns = Columns(places[0], gyro, accel, note=f"columns as requested: {', '.join(wanted)}")
    return _with_unknown_unit(_with_units(columns, [read_label(name) for name in header], program), header)


def _column_index(entry: str, names: list[str]) -> int:
    for name in (entry.lower(), without_comment_marker(entry.lower())):  # the header is read without its marker
        if name in names:
            return names.index(name)
    if entry.isdecimal() and 1 <= int(entry) <= 10_000:
        return int(entry) - 1
    raise UsageError(
        Message(
            Option("--gyro-columns"),
            f": no column {entry!r}; the file has {', '.join(names) or 'no header, so give numbers from 1'}",
        )
    )


def columns_by_name(
    header: list[str], sample: Float | None, program: Program | None = None, bare_is_gyro: bool = False
) -> Columns | None:
    """Return the columns that the header names, checked against the first rows (`sample` (n, columns), NaN for text);
    None without rates and an orientation. Raises LogError where no column increases like a time.

    `program` knows names and units that the header does not explain. `bare_is_gyro`: columns called x, y, z are the
    gyroscope.
    """
    known = program.names if program else {}
    labels = [read_label(known.get(name.lower().replace(" ", ""), name)) for name in header]
    gyro = _triple(labels, "gyro")
    if gyro is None and bare_is_gyro:
        gyro = _triple(
            [replace(one, quantity="gyro") if not one.quantity and not one.stem else one for one in labels], "gyro"
        )
    turned = _group(labels, "orientation", 4)
    orientation = (turned[0], turned[1], turned[2], turned[3]) if turned else None
    source = gyro or orientation
    if source is None:
        return None
    time = _time(labels, sample, labels[source[0]].stem)
    if time is None:
        raise _detection_error("no column increases like a timestamp")
    accel = _triple(labels, "accel")
    names = [header[i] for i in (time, *source, *(accel or ()))]
    columns = Columns(
        time, gyro or (-1, -1, -1), accel, note=f"columns by name: {', '.join(names)}", orientation=orientation
    )
    return _with_unknown_unit(_with_units(columns, labels, program), header)


def accel_file_columns(header: list[str], sample: Float, program: Program | None) -> Columns | None:
    """Return the columns of a file with only an accelerometer, or None. Its axes are in `gyro`, which is not scaled."""
    known = program.names if program else {}
    names = header or (["time", "x", "y", "z"] if sample.shape[1] == 4 else [])
    labels = [read_label(known.get(name.lower().replace(" ", ""), name)) for name in names]
    # The programs' names of columns are those of their gyroscope's file.
    axes = _triple(labels, "accel") or _triple(labels, "") or (_triple(labels, "gyro") if program else None)
    time = _time(labels, sample, ("acc",))
    if axes is None or time is None:
        return None
    return replace(_with_units(Columns(time, axes, axes), labels, program), accel=None, gyro_scale=1.0, gyro_units=())


def _triple(labels: list[Label], quantity: Quantity) -> Triple | None:
    found = _group(labels, quantity, 3)
    return (found[0], found[1], found[2]) if found else None


def _group(labels: list[Label], quantity: Quantity, size: int) -> list[int] | None:
    """Return the columns of all axes of one sensor, in the order of the axes; without axes, that of the file.

    Sensors whose names say what they are come before those that have only its unit.
    """
    groups: dict[tuple[str, ...], list[int]] = {}
    for column, label in enumerate(labels):
        if label.quantity == quantity:
            groups.setdefault(label.stem, []).append(column)
    found = []
    for columns in groups.values():
        axes = {labels[column].axis: column for column in reversed(columns)}
        if all(axis in axes for axis in range(size)):
            found.append([axes[axis] for axis in range(size)])
        elif len(columns) == size and set(axes) == {None}:
            found.append(columns)
    return min(found, key=lambda columns: not labels[columns[0]].worded, default=None)


def _time(labels: list[Label], sample: Float | None, sensor: tuple[str, ...]) -> int | None:
    """Return the column of time: the sensor's own clock, else one that is even."""
    named = [i for i, label in enumerate(labels) if label.quantity == "time"]
    if sample is None:
        return named[0] if named else None
    rising = [i for i in range(min(len(labels), sample.shape[1])) if _increases(sample[:, i])]
    unnamed = [i for i in rising if not labels[i].quantity and not _counts_rows(sample[:, i])]
    times = [i for i in named if i in rising] or unnamed
    start = sensor[0][:3] if sensor else ""

    def rank(column: int) -> tuple[bool, bool]:
        own = any(word[:3] == start for word in labels[column].stem)
        return not own, _is_bunched(sample[:, column])

    return min(times, key=rank, default=None)


def _is_bunched(time: Float) -> bool:
    """Whether many steps of a clock are far shorter than its period, as those of times of arrival are."""
    time = time[np.isfinite(time)]
    return bool(np.mean(np.diff(time) < rough_period(time) / 2) > BUNCHED_FRACTION_MIN)


def _with_units(columns: Columns, labels: list[Label], program: Program | None) -> Columns:
    """Return the columns with the units that their names state, or else with the program's."""
    scales = {column: label.scale for column, label in enumerate(labels)}
    time, gyro = scales.get(columns.time), scales.get(columns.gyro[0])
    accel = scales.get(columns.accel[0]) if columns.accel else None
    if program is None:
        return replace(columns, time_scale=time, gyro_scale=gyro, accel_scale=accel)
    return replace(
        columns,
        gyro_units=() if gyro else program.gyro_units,
        time_scale=time or program.time,
        gyro_scale=gyro or program.gyro,
        accel_scale=accel or program.accel,
        note=Message(f"{program.name}: ", columns.note),
    )


def _with_unknown_unit(columns: Columns, header: list[str]) -> Columns:
    """Record a unit of the rates that the header states, but that neither it nor the program explains."""
    if columns.gyro_scale is not None or not 0 <= columns.gyro[0] < len(header):
        return columns
    return replace(columns, unknown_gyro_unit=unknown_rate_unit(header[columns.gyro[0]]))


def _increases(column: Float) -> bool:
    """Whether more than 90 % of the steps do not decrease, and some increase."""
    column = column[np.isfinite(column)]
    believed = column[believed_rows(column)]
    step = np.diff(believed if 2 * len(believed) > len(column) else column)
    return len(step) > 0 and bool(np.mean(step >= 0) > 0.9) and bool(np.any(step > 0))


def _counts_rows(column: Float) -> bool:
    """Whether a column rises by one in each row, apart from gaps."""
    step = np.diff(column)
    step = step[np.isfinite(step)]
    return bool(np.count_nonzero(step != 1) <= min(GAPS_MAX, len(step) // 4))


def columns_by_value(header: list[str], sample: Float) -> Columns:
    """Detect the columns by their values: the time increases, gravity has constant length, the rest is the gyroscope.

    `sample` (n, columns) holds the first rows, NaN where a cell is text. Columns that are something else by
    their names are left out. Raises LogError where this is ambiguous.
    """
    labels = [read_label(name) for name in header] + [Label("")] * (sample.shape[1] - len(header))
    filled = np.isfinite(sample).sum(axis=0)
    numeric = [i for i in range(sample.shape[1]) if filled[i] > FILLED_MIN * filled.max()]
    rising = [i for i in numeric if labels[i].quantity in ("", "time") and _increases(sample[:, i])]
    counters = [i for i in rising if _counts_rows(sample[:, i])]
    times = [i for i in rising if i not in counters] or counters
    if not times:
        raise _detection_error("no column increases like a timestamp")
    rest = [i for i in numeric if i != times[0] and i not in counters and not _is_second_clock(sample, i, times[0])]
    rest = [i for i in rest if not labels[i].quantity]
    triples = [(rest[i], rest[i + 1], rest[i + 2]) for i in range(0, len(rest) - 2, 3)]
    if len(rest) not in (3, 6) or not all(_alike([header[i] for i in one if i < len(header)]) for one in triples):
        raise _detection_error(_unclear(header, len(rest)))
    if len(triples) == 1:
        if _is_gravity(sample, triples[0]):
            raise LogError("the three data columns hold acceleration, not angular rates; give the gyroscope's file")
        note = _guess_note("time, gyro", times[0], *rest)
        return _with_unknown_unit(Columns(times[0], triples[0], note=note), header)
    gyro, accel = sorted(triples, key=lambda triple: -_length_variation(sample, triple))
    note = _guess_note("time, gyro, accel", times[0], *gyro, *accel)
    return _with_unknown_unit(Columns(times[0], gyro, accel, note=note), header)


def _alike(names: list[str]) -> bool:
    """Whether names differ in one character at most, as those of three axes do; latitude and longitude do not."""
    if len({len(name) for name in names}) > 1:
        return False
    return sum(len(set(letters)) > 1 for letters in zip(*names, strict=True)) <= 1


def _unclear(header: list[str], count: int) -> str:
    if not header:
        return f"cannot identify the {count} unnamed columns besides the time"
    names = ", ".join(header)
    shown = names if len(names) <= 200 else names[:200] + " ..."
    return f"cannot identify the three gyroscope columns by name ({shown})"


def _detection_error(problem: str) -> LogError:
    return LogError(Message(f"{problem}; name the columns with ", Option("--gyro-columns")))


def _is_second_clock(sample: Float, column: int, time: int) -> bool:
    """Whether a column increases with the time at a constant ratio: a second clock, not a sensor."""
    ok = np.isfinite(sample[:, column]) & np.isfinite(sample[:, time])
    if not _increases(sample[:, column]) or ok.sum() < 3:
        return False
    with np.errstate(invalid="ignore", divide="ignore"):
        r = np.corrcoef(sample[ok, column], sample[ok, time])[0, 1]
    return bool(r > 0.999999)


def _length_variation(sample: Float, triple: Triple) -> float:
    """Return the standard deviation of a vector's length over its mean: small for gravity."""
    length = np.linalg.norm(sample[:, triple], axis=1)
    length = length[np.isfinite(length)]
    mean = float(np.mean(length)) if len(length) else 0.0
    return float(np.std(length)) / mean if mean > 0 else math.inf


def _is_gravity(sample: Float, triple: Triple) -> bool:
    """Whether a vector has the length of gravity in a common unit, and hardly turns."""
    vectors = sample[:, triple][np.all(np.isfinite(sample[:, triple]), axis=1)]
    length = float(np.mean(np.linalg.norm(vectors, axis=1))) if len(vectors) else 0.0
    near = any(0.8 < length / one_g < 1.25 for one_g in (1.0, 9.81, 1000.0))
    steady = 0 < _length_variation(sample, triple) < STEADY_LENGTH
    return near and steady and float(np.linalg.norm(vectors.mean(axis=0))) > MEAN_GRAVITY_MIN * length


def _guess_note(what: str, *columns: int) -> str:
    numbers = ", ".join(str(column + 1) for column in columns)
    return Message(
        f"no column names: {what} detected in columns {numbers} (guess; override with ", Option("--gyro-columns"), ")"
    )

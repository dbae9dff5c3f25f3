"""The samples of one sensor: in memory, or as a stream of chunks for logs that are too long to copy."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float, is_increasing
from stabilize.gyro.readers import clock
from stabilize.runtime.interpolation import interpolate_columns

VALUE_MAX = 1e8  # of a time in seconds or a sensor's value; anything larger is damage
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

    def select(self, rows: NDArray[np.bool_] | clock.Rows) -> Series:
        return Series(self.time_s[rows], self.values[rows])

    def at(self, time_s: Float) -> Float:
        """Interpolate the values linearly; they are constant beyond the ends."""
        return interpolate_columns(time_s, self.time_s, self.values)

    def stream(self) -> SampleStream:
        """Return the samples as a stream, without copying them."""

        def chunks() -> Iterator[Series]:
            return map(self.select, clock.row_chunks(len(self)))

        return SampleStream(len(self), self.values.shape[1], chunks)


@dataclass(frozen=True, slots=True)
class SampleStream:
    """Samples that are decoded chunk by chunk, each time that they are needed."""

    count: int
    channels: int
    chunks: Callable[[], Iterator[Series]]
    """Starts a pass over all samples. No chunk is empty."""

    def __len__(self) -> int:
        return self.count

    def indexed_chunks(self) -> Iterator[tuple[slice, Series]]:
        """Yield each chunk with its rows in the whole stream."""
        start = 0
        for chunk in self.chunks():
            yield slice(start, start + len(chunk)), chunk
            start += len(chunk)

    def collect(self, out: Series | None = None) -> Series:
        """Return all samples in one series, which is `out` if that is given."""
        if out is None:
            out = Series(np.empty(self.count), np.empty((self.count, self.channels), order="F"))
        for rows, chunk in self.indexed_chunks():
            out.time_s[rows], out.values[rows] = chunk.time_s, chunk.values
        return out

    def map_vectors(self, convert: Callable[[Float], Float], channels: int = 3) -> SampleStream:
        """Return the stream of the vectors (k, channels) that `convert` computes from the values of each chunk."""
        return SampleStream(
            self.count, channels, lambda: (Series(one.time_s, convert(one.values)) for one in self.chunks())
        )

    def select(self, keep: NDArray[np.bool_]) -> SampleStream:
        """Return the samples for which `keep` (n,) is true."""

        def chunks() -> Iterator[Series]:
            return (chunk.select(keep[rows]) for rows, chunk in self.indexed_chunks() if keep[rows].any())

        return self if keep.all() else SampleStream(int(keep.sum()), self.channels, chunks)

    def where(self, condition: Callable[[Series], NDArray[np.bool_]]) -> SampleStream:
        """Return the samples that meet a condition, which is evaluated once for each chunk."""
        keep = np.empty(self.count, bool)
        for rows, chunk in self.indexed_chunks():
            keep[rows] = condition(chunk)
        return self.select(keep)

    def usable(self) -> SampleStream:
        """Return the samples that have plausible numbers and increasing times."""
        time_s, is_plausible = np.empty(self.count), np.empty(self.count, bool)
        for rows, chunk in self.indexed_chunks():
            time_s[rows] = chunk.time_s
            is_plausible[rows] = (np.abs(chunk.time_s) < VALUE_MAX) & np.all(np.abs(chunk.values) < VALUE_MAX, axis=1)
        plausible = self.select(is_plausible)
        time_s = time_s if plausible is self else time_s[is_plausible]
        if is_increasing(time_s):
            return plausible
        spread_s = clock.spread_ties(time_s)
        in_order = np.zeros(len(time_s), bool)
        in_order[clock.increasing_rows(spread_s)] = True
        return (plausible if spread_s is time_s else plausible.with_times(spread_s)).select(in_order)

    def with_times(self, time_s: Float) -> SampleStream:
        """Return the same values at other times (n,)."""

        def chunks() -> Iterator[Series]:
            return (Series(time_s[rows], chunk.values) for rows, chunk in self.indexed_chunks())

        return SampleStream(self.count, self.channels, chunks)

    def interpolate(self, time_s: Float, out: Float) -> None:
        """Fill `out` (m, channels) as `Series.at` would, for sorted times (m,), which may be a column of `out`."""
        done, last = 0, Series(np.zeros(0), np.zeros((0, self.channels)))
        for chunk in self.chunks():
            known = Series(np.append(last.time_s, chunk.time_s), np.vstack([last.values, chunk.values]))
            count = int(np.searchsorted(time_s[done:], chunk.time_s[-1], side="right"))
            for rows in clock.row_chunks(count):
                out[done:][rows] = known.at(time_s[done:][rows])
            done, last = done + count, Series(chunk.time_s[-1:], chunk.values[-1:])
        out[done:] = last.values


def derivative(series: Series, out: Float | None = None) -> Float:
    """Return the rate of change (n, c) of at least two samples with increasing times, at those times.

    It is written to `out` if that is given, which may be `series.values` itself.
    """
    rate = np.empty_like(series.values) if out is None else out
    usual_s = float(np.median(clock.typical_steps(series.time_s)))
    if 1 / SPLINE_RATE_MAX_HZ < usual_s < 1 / clock.RATE_MIN_HZ:
        knots = series.select(np.append(True, np.diff(series.time_s) > SPLINE_STEP_MIN * usual_s))
        if len(knots) > SPLINE_ORDER:
            from scipy.interpolate import make_interp_spline

            rate[:] = make_interp_spline(knots.time_s, knots.values, SPLINE_ORDER)(series.time_s, 1)
            return rate
    previous = series.values[:0]  # central differences need the row before a chunk, which may be overwritten by then
    for rows in clock.row_chunks(len(series)):
        lead = len(previous)
        values = np.concatenate([previous, series.values[rows.start : rows.stop + 1]])
        gradient = np.asarray(np.gradient(values, series.time_s[rows.start - lead : rows.stop + 1], axis=0))
        previous = series.values[rows.stop - 1 : rows.stop].copy()
        rate[rows] = gradient[lead : lead + rows.stop - rows.start]
    return rate

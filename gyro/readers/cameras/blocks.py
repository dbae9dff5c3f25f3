"""Storage of the raw samples that a camera writes frame by frame, until their timing is known."""

import os
import weakref
from collections.abc import Callable, Iterator
from contextlib import suppress
from io import BytesIO
from itertools import chain, pairwise
from tempfile import TemporaryFile
from typing import IO, Any

import numpy as np
from numpy.typing import NDArray

from stabilize.gyro.arrays import Float, positions_in_blocks
from stabilize.gyro.readers.cameras.series import SampleStream, Series
from stabilize.gyro.readers.clock import Index
from stabilize.gyro.readers.tables.table import check_sample_count

MEMORY_BYTES_MAX = 1 << 16  # a spool writes whatever exceeds this to a temporary file
BLOCK_STEP_TOLERANCE = 0.2  # largest relative change of the sample interval that makes a block meet the next one
type _Layouts = list[tuple[np.dtype[Any], tuple[int, ...], int]]


class ArraySpool:
    """A list of groups of arrays in a temporary file, which is deleted with this object.

    If that file cannot be written, as on a full disk, the groups stay in memory. They are smaller than the log.
    """

    def __init__(self) -> None:
        self._file: IO[bytes] | None = None
        self._total_bytes = self.row_count = 0
        # For each group: its bytes or their offset in the file, and the type, shape and size of each array
        self._groups: list[tuple[bytes | int, _Layouts]] = []

    def append(self, *arrays: NDArray[Any]) -> None:
        """Store a group. The rows of its first array are added to `row_count`."""
        self.row_count += len(arrays[0])
        data = b"".join(array.tobytes() for array in arrays)
        self._total_bytes += len(data)
        offset = self._write(data) if self._total_bytes > MEMORY_BYTES_MAX else None
        layouts: _Layouts = [(array.dtype, array.shape, array.nbytes) for array in arrays]
        if self._groups and layouts == self._groups[-1][1]:
            layouts = self._groups[-1][1]  # shared, because a long log has thousands of equal ones
        self._groups.append((data if offset is None else offset, layouts))

    def _write(self, data: bytes) -> int | None:
        """Append to the file and return the offset; None if that fails."""
        with suppress(OSError):
            if self._file is None:
                # A buffer would repeat a failed write at every later seek.
                self._file = TemporaryFile(buffering=0)  # noqa: SIM115
                weakref.finalize(self, _discard, self._file)
            offset = self._file.seek(0, os.SEEK_END)
            if self._file.write(data) == len(data):
                return offset
        return None

    def __iter__(self) -> Iterator[list[NDArray[Any]]]:
        for stored, layouts in self._groups:
            source, offset = (BytesIO(stored), 0) if isinstance(stored, bytes) else (self._file, stored)
            assert source is not None
            source.seek(offset)
            yield [np.frombuffer(source.read(size), dtype).reshape(shape) for dtype, shape, size in layouts]

    def concatenate(self) -> Float:
        """Return the rows of all groups, each of which must be one array (k, columns)."""
        return np.concatenate([rows for (rows,) in self])

    def stream(self, channels: int) -> SampleStream:
        """Return the samples of all groups, each of which must be times (k,) and values (k, channels), with k > 0."""

        def chunks() -> Iterator[Series]:
            return (Series(time_s, raw.astype(np.float64, order="F")) for time_s, raw in self)

        return SampleStream(self.row_count, channels, chunks)


def _discard(file: IO[bytes]) -> None:
    with suppress(OSError):  # a network drive may report a failed write only now
        file.close()


class SampleBlocks:
    """The samples of one sensor, in one block per frame. `name` is the file's, for error messages."""

    def __init__(self, name: str, channels: int) -> None:
        self._name, self._channels, self._spool = name, channels, ArraySpool()
        self.sample_count = self.block_count = 0

    def add(self, raw: NDArray[Any], counts: Index, frame_s: Float, offset: Float, scale: Float) -> None:
        """Append the blocks of some frames. Raises LogTooLongError if the samples exceed the limit.

        Args:
            raw: (n, channels) samples of all blocks, in the type of the file.
            counts: (frames,) number of samples in each block, which may be 0.
            frame_s: (frames,) time of each frame.
            offset: (frames,) offset of each block from that time, in the unit of the format.
            scale: (frames,) factor from raw values to SI units.
        """
        used = counts > 0
        self.sample_count += len(raw)
        self.block_count += int(used.sum())
        check_sample_count(self.sample_count, self._name)
        if len(raw):
            self._spool.append(frame_s[used], offset[used], scale[used], counts[used], raw)

    def stream(self, step_s: float, block_start_s: Callable[[Float, Float], Float]) -> SampleStream:
        """Return the samples, given their nominal interval and a function from `frame_s` and `offset` to start times.

        A sensor's true rate differs a little from the nominal one, so each block is stretched to meet the next.
        """

        def chunks() -> Iterator[Series]:
            for (frame_s, offset, scale, counts, raw), following in pairwise(chain(self._spool, [[]])):
                start_s = block_start_s(frame_s, offset)
                next_start_s = block_start_s(following[0], following[1])[0] if following else np.nan
                steps_s = np.diff(start_s, append=next_start_s) / counts
                steps_s[~(np.abs(steps_s - step_s) < BLOCK_STEP_TOLERANCE * step_s)] = step_s
                time_s = np.repeat(start_s, counts) + positions_in_blocks(counts) * np.repeat(steps_s, counts)
                values = raw.astype(np.float64, order="F")  # the later steps work on columns
                values *= np.repeat(scale, counts)[:, None]
                yield from Series(time_s, values).stream().chunks()

        return SampleStream(self.sample_count, self._channels, chunks)

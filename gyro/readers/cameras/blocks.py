"""Storage of the raw samples that a camera writes frame by frame, until their timing is known."""

from __future__ import annotations

import os
import weakref
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import chain, pairwise
from tempfile import SpooledTemporaryFile
from typing import IO, Any

import numpy as np
from numpy.typing import NDArray

from gyro.errors import OutputError
from gyro.log import Float
from gyro.readers.cameras.packed import positions_in_blocks
from gyro.readers.cameras.series import SampleStream, Series
from gyro.readers.clock import Index
from gyro.readers.table import check_sample_count

MEMORY_BYTES_MAX = 1 << 20  # a larger spool moves to a temporary file
BLOCK_STEP_TOLERANCE = 0.2  # largest relative change of the sample interval that makes a block meet the next one


class ArraySpool:
    """A list of groups of arrays in a temporary file, which is deleted with this object."""

    def __init__(self) -> None:
        self._file = SpooledTemporaryFile(MEMORY_BYTES_MAX)  # noqa: SIM115
        self._groups: list[tuple[int, list[tuple[np.dtype[Any], tuple[int, ...], int]]]] = []
        weakref.finalize(self, _discard, self._file)

    def append(self, *arrays: NDArray[Any]) -> None:
        """Store a group. Raises OutputError if the temporary file cannot be written."""
        try:
            offset = self._file.seek(0, os.SEEK_END)
            for array in arrays:
                self._file.write(array.tobytes())
            self._file.flush()
        except OSError as error:
            raise OutputError(
                f"cannot write a temporary file for the gyroscope log ({error.strerror or error}); free some space, "
                "or set TMPDIR to another folder"
            ) from error
        self._groups.append((offset, [(array.dtype, array.shape, array.nbytes) for array in arrays]))

    def __iter__(self) -> Iterator[list[NDArray[Any]]]:
        for offset, layouts in self._groups:
            self._file.seek(offset)
            yield [np.frombuffer(self._file.read(size), dtype).reshape(shape) for dtype, shape, size in layouts]

    def concatenate(self) -> Float:
        """Return the rows of all groups, each of which must be one array (k, columns)."""
        return np.concatenate([rows for (rows,) in self])


def _discard(file: IO[bytes]) -> None:
    with suppress(OSError):  # on a full disk, closing repeats the failed write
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

"""A queue of array rows that can be read as one array, for the sliding windows of a stream."""

from typing import Any

import numpy as np
from numpy.typing import DTypeLike, NDArray


class RowQueue:
    """Rows are appended at the end and dropped from the start, both in constant time on average."""

    def __init__(self, shape: tuple[int, ...] = (), dtype: DTypeLike = np.float64) -> None:
        self._storage = np.zeros((32, *shape), dtype)
        self._start = self._stop = 0

    def __len__(self) -> int:
        return self._stop - self._start

    @property
    def rows(self) -> NDArray[Any]:
        """A view of the rows, which is valid until the next one is appended."""
        return self._storage[self._start : self._stop]

    def append(self, row: object) -> None:
        """Add a row at the end."""
        self._reserve(1)
        self._storage[self._stop] = row
        self._stop += 1

    def extend(self, rows: NDArray[Any]) -> None:
        """Add several rows at the end."""
        self._reserve(len(rows))
        self._storage[self._stop : self._stop + len(rows)] = rows
        self._stop += len(rows)

    def drop_last(self, count: int) -> None:
        """Remove rows from the end."""
        self._stop = max(self._stop - count, self._start)

    def keep_last(self, count: int) -> None:
        """Drop all earlier rows."""
        self._start = max(self._start, self._stop - count)

    def _reserve(self, count: int) -> None:
        if self._stop + count > len(self._storage):
            rows = self.rows
            self._storage = np.zeros((2 * len(rows) + count + 32, *rows.shape[1:]), rows.dtype)
            self._storage[: len(rows)], self._start, self._stop = rows, 0, len(rows)

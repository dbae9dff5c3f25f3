"""A base class for writers that are context managers, and have methods to call within the context."""

from collections.abc import Iterator
from contextlib import contextmanager
from types import TracebackType
from typing import Self


class GeneratorContext:
    """An object whose context is written as one generator, like a function with `contextmanager`."""

    def _run(self) -> Iterator[None]:
        """Open what the object needs, yield once for the body of the `with` block, and finish."""
        raise NotImplementedError

    def __enter__(self) -> Self:
        self._context = contextmanager(self._run)()
        self._context.__enter__()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._context.__exit__(kind, error, trace)

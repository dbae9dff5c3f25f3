"""Choice of test cases where several registries meet."""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from itertools import combinations as subsets
from typing import Any

import pytest


def every_value_once(combinations: Iterable[tuple[Any, ...]]) -> list[Any]:
    """Return combinations as parameters, divided among the suites.

    The default suite gets every value, the slow suite adds every pair of values, and the rest is exhaustive. With only
    two parameters, every pair would be the full matrix, so the slow suite adds nothing.
    An entry that is a tuple is one value of several parameters, such as a container and a codec that it can hold.
    """
    rows = list(combinations)
    uses: Counter[Hashable] = Counter()

    def cost(row: tuple[Any, ...]) -> tuple[int, int]:
        used = [uses[place, value] for place, value in enumerate(row)]
        return -used.count(0), sum(used)  # most new values, then those that were used least

    chosen, left = set(), dict(enumerate(rows))
    while left:
        number = min(left, key=lambda number: cost(left[number]))
        if cost(left[number])[0] == 0:
            break
        uses.update(enumerate(left.pop(number)))
        chosen.add(number)
    slow = _cover_pairs(rows, chosen) if len(_flat(rows[0])) > 2 else ()
    marks = dict.fromkeys(slow, pytest.mark.slow) | dict.fromkeys(chosen, ())
    return [pytest.param(*_flat(row), marks=marks.get(n, pytest.mark.exhaustive)) for n, row in enumerate(rows)]


def _cover_pairs(rows: list[tuple[Any, ...]], chosen: set[int]) -> Iterator[int]:
    """Yield the numbers of few further rows, with which any two values that occur together still do."""
    pairs = [set(subsets(enumerate(_flat(row)), 2)) for row in rows]
    missing = set().union(*pairs).difference(*(pairs[number] for number in chosen))
    while missing:
        best = max(range(len(rows)), key=lambda number: len(pairs[number] & missing))
        missing -= pairs[best]
        yield best


def _flat(row: tuple[Any, ...]) -> list[Any]:
    return [value for entry in row for value in (entry if isinstance(entry, tuple) else (entry,))]

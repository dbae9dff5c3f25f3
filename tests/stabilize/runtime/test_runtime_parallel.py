"""Work that threads share."""

import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

from stabilize.runtime.parallel import Shared


def test_what_several_threads_need_is_computed_once() -> None:
    shared, together, computed = Shared[int, int](2), threading.Barrier(8), []

    def compute(key: int) -> int:
        computed.append(key)
        return 10 + key

    def ask(number: int) -> int:
        together.wait()
        return shared.get(number % 2, partial(compute, number % 2))

    with ThreadPoolExecutor(8) as pool:
        assert list(pool.map(ask, range(8))) == [10, 11] * 4
    assert sorted(computed) == [0, 1]


def test_only_the_last_results_are_held() -> None:
    shared, computed = Shared[int, None](2), list[int]()
    for key in (1, 2, 1, 3, 2, 1):
        shared.get(key, partial(computed.append, key))
    assert computed == [1, 2, 3, 1]


def test_an_error_is_raised_for_everyone() -> None:
    shared = Shared[int, float](2)
    for _ in range(2):
        with pytest.raises(ZeroDivisionError):
            shared.get(1, lambda: 1 / 0)

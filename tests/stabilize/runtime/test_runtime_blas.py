"""A program that uses the library gets one BLAS thread within our stages, and its own number back afterwards."""

import threading

import pytest
from threadpoolctl import ThreadpoolController

import stabilize
from stabilize.runtime import blas, parallel
from tests.short_clips import SMALL, write_small


@pytest.fixture
def threads(monkeypatch):
    """A function that returns the numbers of threads, in a program that has chosen two."""
    monkeypatch.setattr(parallel, "_processes", 0)
    blas._thread_pools.cache_clear()
    pools = ThreadpoolController().select(threading_layer="pthreads")
    if not pools.info():
        pytest.skip("not applicable: NumPy has no OpenBLAS with its own threads")
    before = [pool.num_threads for pool in pools.lib_controllers]
    for pool in pools.lib_controllers:
        pool.set_num_threads(2)
    yield lambda: {pool["num_threads"] for pool in pools.info()}
    for pool, count in zip(pools.lib_controllers, before, strict=True):
        pool.set_num_threads(count)


def test_the_stages_run_with_one_thread_and_restore_the_callers_number(threads, tmp_path):
    clip, seen = write_small("walk", tmp_path / "walk.mp4", 10, SMALL), set()
    motion = stabilize.analyse(clip, progress=lambda *_: seen.update(threads()))
    stabilize.solve(motion, progress=lambda *_: seen.update(threads()))
    assert seen == {1} and threads() == {2}


def test_the_number_is_restored_after_an_error(threads):
    with pytest.raises(KeyError), blas.one_blas_thread():
        raise KeyError
    assert threads() == {2}


def test_the_number_is_restored_if_the_first_of_two_overlapping_calls_ends_first(threads):
    has_entered, may_leave = threading.Event(), threading.Event()

    @blas.one_blas_thread()
    def second():
        has_entered.set()
        may_leave.wait(60)

    thread = threading.Thread(target=second)
    with blas.one_blas_thread():
        thread.start()
        assert has_entered.wait(60)
    may_leave.set()
    thread.join()
    assert threads() == {2}

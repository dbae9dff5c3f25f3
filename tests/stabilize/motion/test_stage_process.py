"""A stage gives the same results in a second process, and that process ends with its work."""

from __future__ import annotations

import os
import time
from contextlib import ExitStack
from itertools import accumulate

import psutil
import pytest

from stabilize.motion import stage_process
from stabilize.motion.stage import push_all
from stabilize.motion.stage_process import ProcessStage


class RunningSum:
    """Returns each sum one frame late, with the process that computed it."""

    look_ahead = 1

    def __init__(self):
        self.total, self.waiting = 0, []

    def push(self, number):
        self.total += number
        ready, self.waiting = self.waiting, [(self.total, os.getpid())]
        return ready

    def finish(self):
        ready, self.waiting = self.waiting, []
        return ready


@pytest.fixture
def owner():
    with ExitStack() as stack:
        yield stack


def moved_stage(owner):
    """Return a stage that has got ones until it worked elsewhere, their count, its results, and that process."""
    stage, count, results = ProcessStage(RunningSum(), owner), 0, []
    while not results or results[-1][1] == os.getpid():
        results += stage.push(1)
        count += 1
        assert count - len(results) <= stage.look_ahead
        time.sleep(0.005)
    return stage, count, results, psutil.Process(results[-1][1])


@pytest.mark.slow
@pytest.mark.timeout(60)
def test_the_state_moves_to_the_other_process_and_back(owner):
    stage, count, results, process = moved_stage(owner)
    results += push_all(stage, [1] * 101, is_end=True)
    assert not process.is_running()
    results += push_all(stage, [1] * 3, is_end=True)
    assert [total for total, _ in results] == list(range(1, count + 105))
    assert results[0][1] == results[-1][1] == os.getpid()


@pytest.mark.slow
@pytest.mark.timeout(60)
def test_an_error_reaches_the_caller_and_an_abandoned_stage_ends_its_process(owner):
    stage, _, _, process = moved_stage(owner)
    with pytest.raises(TypeError):
        push_all(stage, ["one"] * 100)
    owner.close()
    assert not process.is_running()


@pytest.mark.slow
@pytest.mark.timeout(60)
@pytest.mark.parametrize(("before", "after"), [(0, 100), (75, 100), (131, 0)])
def test_the_work_of_a_killed_process_is_redone(owner, before, after):
    stage, count, results, process = moved_stage(owner)
    numbers = [1] * count + list(range(before + after))
    results += push_all(stage, numbers[count : count + before])
    process.kill()
    results += push_all(stage, numbers[count + before :], is_end=True)
    assert [total for total, _ in results] == list(accumulate(numbers))


@pytest.mark.slow
@pytest.mark.timeout(20)
def test_a_message_that_cannot_be_sent_is_an_error_and_not_a_wait(owner):
    class TooLarge:
        def __reduce__(self):
            raise MemoryError

    stage, _, _, _ = moved_stage(owner)
    with pytest.raises(MemoryError):
        push_all(stage, [TooLarge()], is_end=True)


def test_without_a_process_the_stage_stays_here(monkeypatch, owner):
    def refuse(*_, **__):
        raise BlockingIOError

    monkeypatch.setattr(stage_process, "ChildProcess", refuse)
    stage = ProcessStage(RunningSum(), owner)
    assert push_all(stage, [1, 2], is_end=True) == [(1, os.getpid()), (3, os.getpid())]

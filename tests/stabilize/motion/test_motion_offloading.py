"""A stage gives the same results in a helper process, whenever it moves there."""

from concurrent.futures import Future

import pytest

from stabilize.motion import offloading
from stabilize.motion.offloading import BATCH_FRAMES, BATCHES_MAX, HelperError, OffloadedStage, start_helpers
from stabilize.motion.stage import push_all
from tests.stabilize.runtime.child_tasks import RunningSum, die

NUMBERS = range(300)


class LateHelper:
    """A real helper, which seems to be starting until `ready` has a result."""

    def __init__(self, process):
        self.process, self.ready = process, Future()

    def submit(self, function, *args):
        return self.ready if function is offloading._prepare else self.process.submit(function, *args)


@pytest.fixture(scope="module")
def process():
    with start_helpers(1) as (helper,):
        yield helper


@pytest.mark.parametrize("ready_at", [0, 1, 7, 299, 300])
def test_a_stage_moves_with_its_state(process, ready_at):
    helper = LateHelper(process)
    stage = OffloadedStage(RunningSum(), helper)
    results = push_all(stage, NUMBERS[:ready_at])
    helper.ready.set_result(None)
    results += push_all(stage, NUMBERS[ready_at:])
    assert len(NUMBERS) - len(results) <= RunningSum.look_ahead + BATCH_FRAMES * (BATCHES_MAX + 1)
    assert results + stage.finish() == push_all(RunningSum(), NUMBERS, is_end=True)
    assert stage.finish() == []
    assert not process.call(eval, "__import__('stabilize.motion.offloading', fromlist=['_hosted'])._hosted")


def test_a_helper_that_fails_to_start_is_not_needed():
    helper = LateHelper(None)
    helper.ready.set_exception(ImportError())
    assert push_all(OffloadedStage(RunningSum(), helper), NUMBERS, True) == push_all(RunningSum(), NUMBERS, True)


def test_a_helper_that_dies_ends_the_analysis_with_an_error():
    with start_helpers(1) as (process,):
        helper = LateHelper(process)
        helper.ready.set_result(None)
        process.submit(die)
        with pytest.raises(HelperError):
            push_all(OffloadedStage(RunningSum(), helper), NUMBERS, is_end=True)

"""Functions for child processes. They stand apart from the tests, because each child imports their module."""

import logging
import os
import sys

from stabilize.runtime.child import send_event


def die(*_):
    os.write(2, b"noise\n" * 20_000 + b"last words\n")
    os._exit(3)


def count_aloud(count):
    for number in range(count):
        print("printed", number)
        send_event(number)
    return sys.stdin.read()


class TwoPartError(Exception):
    """Unpickling it fails for lack of an argument."""

    def __init__(self, first, second):
        super().__init__(first + second)


def raise_two_part_error():
    raise TwoPartError("no ", "luck")


def log_at_both_levels():
    for name in ("stabilize.motion", "stabilize.path"):
        logging.getLogger(name).info("100 %% of %.0s", sys.stdin)  # an argument that cannot be pickled
        logging.getLogger(name).debug("detail")


class RunningSum:
    """A stage of the analysis that returns the sum of all numbers up to each, late."""

    look_ahead = 3

    def __init__(self):
        self.total, self.waiting = 0, []

    def push(self, number):
        self.total += number
        self.waiting.append(self.total)
        return [self.waiting.pop(0)] if len(self.waiting) > self.look_ahead else []

    def finish(self):
        waiting, self.waiting = self.waiting, []
        return waiting

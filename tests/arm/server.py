"""Runs in the emulated ARM64 Python: calls the kernels for `plugin.py`, with pickles on stdin and stdout."""

import pickle
import sys

import _compiled
import numpy as np


def reply(value):
    sys.stdout.buffer.write(pickle.dumps(value))
    sys.stdout.buffer.flush()


def serve():
    members = {name: value for name, value in vars(_compiled).items() if not name.startswith("_")}
    reply({name: None if callable(value) else value for name, value in members.items()})
    while sys.stdin.buffer.peek(1):
        name, arguments, views, blocks = pickle.load(sys.stdin.buffer)  # noqa: S301 - from our own parent process
        for index, (block, layout) in views.items():
            arguments[index] = np.ndarray(buffer=blocks[block], **layout)
        try:
            result = members[name](*arguments)
        except (TypeError, ValueError) as error:
            result = error
        reply((result, blocks))


if __name__ == "__main__":
    serve()

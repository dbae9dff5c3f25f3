"""Add the Python stack of a worker that crashed in native code to the failure report of its test.

Otherwise the stack is printed among the progress dots, and is lost when only the end of a long log is kept.
"""

import faulthandler
import tempfile
from pathlib import Path

import pytest


def stack_file(worker_input):
    return Path(tempfile.gettempdir(), f"pytest-crash-{worker_input['testrunuid']}-{worker_input['workerid']}.txt")


def pytest_sessionstart(session):
    if hasattr(session.config, "workerinput"):
        path = stack_file(session.config.workerinput)
        file = path.open("w")
        faulthandler.enable(file)
        for cleanup in (path.unlink, file.close, faulthandler.disable):  # they run in reverse order
            session.config.add_cleanup(cleanup)


@pytest.hookimpl(optionalhook=True)
def pytest_handlecrashitem(report):
    path = stack_file(report.node.workerinput)
    report.longrepr += "\n" + (path.read_text() or "There is no stack, so the worker was killed or exited.")
    path.unlink()

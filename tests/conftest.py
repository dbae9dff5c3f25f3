"""For all tests."""

import gc
import os
import signal
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from hypothesis import settings

from stabilize.runtime import heap

pytest_plugins = ["pytester", "tests.crashes", "tests.prerequisites", "tests.sift_cache", "tests.suites"]
collect_ignore = ["windows"]  # `make test-windows` prepares Wine for them
# These helpers make assertions for their callers, so a failure should show the compared values.
pytest.register_assert_rewrite(
    "tests.metrics.dataset.scored_jobs",
    "tests.stabilize.path.online_solving",
    "tests.stabilize.pipeline.resuming",
    "tests.user_scripts",
)

settings.register_profile("seeded", derandomize=True, deadline=None)  # --hypothesis-profile default draws anew
settings.load_profile("seeded")
os.environ.pop("STABILIZE_LENSES", None)
os.environ.pop("STABILIZE_WEIGHTS_MIRROR", None)
os.environ["STABILIZE_DOWNLOADS"] = "off"  # tests that download allow it, and serve the files themselves
os.environ["STABILIZE_MOTIONS"] = ""  # an analysis of an earlier run would hide what the code does now
# The workers already fill the cores, and the libraries' idle threads would spin. Set before any of them is loaded.
for variable in ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "OPENCV_FOR_THREADS_NUM"):
    os.environ.setdefault(variable, "1")
heap.reuse()  # as the command line does
gc.set_threshold(20_000)  # at the default of 700, the collector takes about 3 % of the time
if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:
    # A shell starts background jobs so, and the commands that tests stop with Ctrl-C would inherit it.
    signal.signal(signal.SIGINT, signal.default_int_handler)


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Modules and test items live until the end, so the garbage collector need not search them again and again."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.fixture(autouse=True)
def ordinary_process() -> Iterator[None]:
    """A test that encodes AV1 by itself does not make a real-time process of those after it."""
    from stabilize.video.encode.encoder import ordinary_scheduling

    with ordinary_scheduling():
        yield


@pytest.fixture
def score_in_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """`score` measures in this process, which has its imports loaded and can use `cached_sift`."""
    monkeypatch.setattr("stabilize.metrics.dataset.run.process_pool", lambda _: ThreadPoolExecutor(1))


@pytest.fixture
def downloads(monkeypatch: pytest.MonkeyPatch) -> None:
    """Allows downloads, for a test that serves the files itself."""
    monkeypatch.delenv("STABILIZE_DOWNLOADS")


@pytest.fixture
def forbidden_host() -> Iterator[str]:
    """The `host:port` of a listener of the test's own. The test fails if anything connects to it."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        listener.setblocking(False)
        with pytest.raises(BlockingIOError):
            listener.accept()


@pytest.fixture
def refusing_host() -> Iterator[str]:
    """The `host:port` of a port that refuses connections. It stays bound, so that no other program gets it."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"

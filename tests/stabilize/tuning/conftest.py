"""A second of a clip, and the page's server on loopback."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.metrics.chromium import Chromium
from tests.short_clips import write_small

pytest.importorskip("starlette", reason="needs the extra [ui]")
pytest.importorskip("uvicorn", reason="needs the extra [ui]")

from stabilize.config import Config
from stabilize.tuning.answers import Session
from stabilize.tuning.app import page_app
from stabilize.tuning.clip import Clip
from stabilize.tuning.server import serve
from stabilize.video.probe import probe

FRAMES, SIZE = 40, (320, 180)


@dataclass(frozen=True)
class Served:
    """A page that is served."""

    address: str
    session: Session


@pytest.fixture(scope="module")
def clip(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return write_small("walk", tmp_path_factory.mktemp("tuned") / "walk.mp4", FRAMES, SIZE)


@pytest.fixture(scope="module")
def served(clip: Path) -> Iterator[Served]:
    with serving(clip) as one:
        yield one


@pytest.fixture(scope="module")
def browser() -> Iterator[Chromium]:
    started = Chromium()
    yield started
    started.close()


@contextmanager
def serving(clip: Path, gyro: Path | None = None) -> Iterator[Served]:
    ready, addresses, ends = threading.Event(), list[str](), list[Callable[[], None]]()

    def opened(address: str, end: Callable[[], None]) -> None:
        addresses.append(address)
        ends.append(end)
        ready.set()

    session = Session(Clip(probe(clip), Config(), gyro), Config(), clip.with_name("steady.mp4"))
    thread = threading.Thread(target=serve, args=(lambda _: page_app(session), 0, opened))
    thread.start()
    try:
        assert ready.wait(10)
        yield Served(addresses[0], session)
    finally:
        ends[0]()
        thread.join()
        session.close()

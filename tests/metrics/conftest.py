"""Clips that several tests judge, written once a session."""

from pathlib import Path

import pytest

from tests.metrics import scenes
from tests.recordings import TEST_DATA


@pytest.fixture(scope="session")
def clips(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder for generated clips."""
    return tmp_path_factory.mktemp("clips")


@pytest.fixture(scope="session")
def shaken(clips: Path) -> Path:
    """5 s of stationary shake of 2 px amplitude a sine, 320x192 at 30 fps, lossless."""
    at = scenes.shake(2.0)
    return scenes.write(clips / "shaken.mkv", (scenes.view(scenes.similarity(*at(i / 30))) for i in range(150)))


@pytest.fixture(scope="session")
def walk_before(clips: Path) -> Path:
    """A gentle walk: the input of the known warps."""
    return scenes.write(clips / "walk.mkv", map(scenes.view, scenes.walk_cameras()))


@pytest.fixture
def data() -> Path:
    """The shared recordings, or a skip."""
    if not TEST_DATA.is_dir():
        pytest.skip(f"needs the recordings in {TEST_DATA}")
    return TEST_DATA

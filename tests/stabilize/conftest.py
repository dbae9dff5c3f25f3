"""A committed clip as a user has it, cut short, and its motion."""

import shutil
from pathlib import Path

import pytest

from stabilize.core import Motion
from tests.generated import motion_of
from tests.short_clips import copy_start

CLIPS = Path(__file__).parents[2] / "samples" / "clips"


@pytest.fixture(scope="session")
def handheld(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two seconds of `handheld.mp4`, with the gyroscope log beside them."""
    clip = copy_start(CLIPS / "handheld.mp4", tmp_path_factory.mktemp("handheld") / "handheld.mp4")
    shutil.copy(CLIPS / "handheld.csv", clip.with_suffix(".csv"))
    return clip


@pytest.fixture(scope="session")
def handheld_motion(handheld: Path) -> Motion:
    return motion_of(handheld)

"""Every command and every line of Python that the README shows works as shown, one after the other, in a clone."""

import shutil
import sys
from pathlib import Path
from typing import Any

import av
import numpy as np
import pytest

import stabilize
from stabilize import pipeline
from stabilize.core import Motion
from tests.pasted import ROOT, run_page, write_stand_ins


@pytest.fixture
def clone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A copy of the project whose `.venv` is this very environment, so that `make` has nothing to install."""
    if not Path(sys.prefix, "bin", "activate").exists():
        pytest.skip("the tests run outside a virtual environment")
    monkeypatch.setenv("STABILIZE_MOTIONS", str(tmp_path / "motions"))  # users have the cache of analyses
    home = tmp_path / "clone"
    ignored = shutil.ignore_patterns(".*", "out", "build", "dist", "*.egg-info", "tests")
    shutil.copytree(ROOT, home, ignore=ignored)
    write_stand_ins(home / "samples" / "clips")
    shutil.copy(home / "samples" / "clips" / "handheld.mp4", home / "samples" / "demo.mp4")
    (home / ".venv").mkdir()
    for entry in Path(sys.prefix).iterdir():
        if entry.name != ".installed":
            (home / ".venv" / entry.name).symlink_to(entry)
    (home / ".venv" / ".installed").touch()
    return home


@pytest.mark.slow
@pytest.mark.usefixtures("cached_sift", "score_in_process")
def test_everything_in_the_readme_can_be_pasted(clone: Path) -> None:
    def files() -> set[Path]:
        inside = (path.relative_to(clone) for path in clone.rglob("*"))
        return {path for path in inside if not {"out", ".venv", "__pycache__"} & {*path.parts}}

    before = files()
    ran = run_page(ROOT / "README.md", clone)
    assert {"run", "metrics", "batch", "score"} <= {words[0] for words in ran}
    assert (clone / "out" / "walk_stabilized.mp4").exists()  # of `make run`
    assert files() == before  # everything is written to out/, which git ignores


@pytest.mark.slow
def test_the_three_calls_know_how_the_video_is_turned(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As a run does: of a clip held upright, x is the other axis of the stored picture."""
    upright(tmp_path / "walk.mp4")
    monkeypatch.chdir(tmp_path)
    asked = []
    fuse = pipeline.stages.fusion.camera_path

    def watched(motion: Motion, *more: Any, **named: Any):
        asked.append(motion.geometry.rotation)
        return fuse(motion, *more, **named)

    monkeypatch.setattr(pipeline.stages.fusion, "camera_path", watched)
    stabilize.stabilize_video("walk.mp4", "whole.mp4")
    stabilize.render("walk.mp4", stabilize.solve(stabilize.analyse("walk.mp4")), "steps.mp4")
    assert asked == [90, 90]  # of `stabilize_video`, and of the three calls


def upright(path: Path) -> None:
    """A clip that players turn by a quarter: 12 frames of noise that moves."""
    rng = np.random.default_rng(0)
    world = rng.integers(0, 255, (30, 40), dtype=np.uint8).repeat(6, 0).repeat(6, 1)
    quarter = [0, 1 << 16, 0, -(1 << 16), 0, 0, 0, 0, 1 << 30]
    with av.open(str(path), "w") as out:
        stream = out.add_stream("libx264", rate=30, width=160, height=96)
        stream.cctx.pix_fmt = "yuv420p"
        stream.set_display_matrix(quarter)
        for n in range(12):
            gray = world[n % 3 + 20 :][:96, n % 5 + 20 :][:, :160]
            rgb = np.ascontiguousarray(gray[..., None].repeat(3, 2))
            out.mux(stream.encode(av.VideoFrame.from_ndarray(rgb, format="rgb24")))
        out.mux(stream.encode())

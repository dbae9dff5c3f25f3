"""Saved and kept motions: when they are made anew, what they say of their making, and that they replace nothing."""

import importlib.metadata
import os
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from stabilize import pipeline
from stabilize.cli.boundary import run
from stabilize.config import Config, with_settings
from stabilize.pipeline.checkpoints import motion_cache
from stabilize.storage import keys
from stabilize.storage.archive import read_archive
from stabilize.storage.motion_file import MOTION, load_motion
from stabilize.storage.path_file import load_path
from stabilize.video.probe import probe
from tests.released.clip import write_clip
from tests.stabilize.pipeline.entry_points import measure_cached


@pytest.fixture
def clip(tmp_path: Path) -> Path:
    write_clip(str(tmp_path / "clip.mp4"), frames=12)
    return tmp_path / "clip.mp4"


@pytest.mark.slow
def test_a_kept_motion_is_of_the_code_that_would_measure_it(
    clip: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Of the reader as much as of the measuring, and of the libraries."""
    monkeypatch.setenv(motion_cache.FOLDER_VARIABLE, str(tmp_path / "motions"))
    shutil.copytree(keys.CODE, tmp_path / "code", ignore=shutil.ignore_patterns("__pycache__"))
    monkeypatch.setattr(keys, "CODE", tmp_path / "code")
    info = probe(clip)
    measure_cached(info, Config())
    assert motion_cache.load_cached_motion(info, Config()) is not None
    with monkeypatch.context() as other:
        other.setattr("cv2.__version__", "5.9.9")
        assert motion_cache.load_cached_motion(info, Config()) is None
    assert motion_cache.load_cached_motion(info, Config()) is not None
    os.utime(tmp_path / "code" / "video" / "decode" / "reader.py", (1, 1))  # an earlier one is another one, too
    assert motion_cache.load_cached_motion(info, Config()) is None


def test_an_edit_in_the_middle_of_a_video_changes_the_key_of_its_motion_and_checkpoints(clip: Path) -> None:
    info, content = probe(clip), bytearray(3 << 20)
    clip.write_bytes(content)
    os.utime(clip, (1, 1))
    before = keys.result_key(info)
    content[len(content) // 2] = 1
    clip.write_bytes(content)
    assert keys.result_key(info) != before


def appears_meanwhile(target: Path, function: Callable[..., Any]) -> Callable[..., Any]:
    """The function, at whose end another program has written the target."""

    def call(*values: Any, **named: Any) -> Any:
        result = function(*values, **named)
        target.write_text("of another program")
        return result

    return call


@pytest.mark.slow
def test_saved_files_say_the_packages_that_are_installed(clip: Path, tmp_path: Path) -> None:
    motion = tmp_path / "motion.npz"
    assert run(["analyse", str(clip), "-o", str(motion), "-q"]) == 0
    with read_archive(motion, MOTION) as archive:
        versions = archive.header["versions"]
    del versions["stabilize"]
    assert versions == {name: importlib.metadata.version(name) for name in versions}
    assert {"numpy", "av"} < versions.keys() and any(name.startswith("opencv") for name in versions)


@pytest.mark.slow
def test_a_file_that_appears_meanwhile_is_not_replaced(
    clip: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    motion, path = tmp_path / "motion.npz", tmp_path / "path.npz"
    analyse, solve = ["analyse", str(clip), "-q", "-o", str(motion)], ["solve", str(motion), "-q", "-o", str(path)]
    with monkeypatch.context() as other:
        other.setattr(pipeline.analysis, "measure", appears_meanwhile(motion, pipeline.analysis.measure))
        assert run(analyse) == 4 and motion.read_text() == "of another program"
        assert "already exists" in capsys.readouterr().err
        assert run([*analyse, "--overwrite"]) == 0 and len(load_motion(motion)[0].timeline) == 12
        other.setattr(pipeline.route, "solve_motion", appears_meanwhile(path, pipeline.route.solve_motion))
        assert run(solve) == 4 and path.read_text() == "of another program"
        assert run([*solve, "--overwrite"]) == 0 and len(load_path(path)[0].timeline) == 12
    assert sorted(file.suffix for file in tmp_path.iterdir()) == [".mp4", ".npz", ".npz"]


def test_the_cache_counts_and_evicts_only_its_own_files(tmp_path, monkeypatch):
    monkeypatch.setattr(motion_cache, "save_motion", lambda _, file: file.write_bytes(b"12"))
    monkeypatch.setattr(motion_cache, "BYTES_MAX", 4)
    (tmp_path / "mine.npz").write_bytes(bytes(100))
    for digit in "abc":
        motion_cache._store(None, tmp_path / f"{digit * 32}.npz")
    assert (tmp_path / "mine.npz").exists() and (tmp_path / f"{'c' * 32}.npz").exists()
    assert len(list(tmp_path.glob("*.npz"))) == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    "flow, name",
    [("my.pth", "my.pth"), ("my.onnx", "my.onnx"), ("raft", "raft-things.pth"), ("auto", "raft-small.pth")],
)
def test_network_flow_is_cached_by_the_content_of_its_weights(clip, tmp_path, monkeypatch, flow, name):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path))
    monkeypatch.setenv(motion_cache.FOLDER_VARIABLE, str(tmp_path / "motions"))
    monkeypatch.setattr(keys, "CODE", tmp_path)  # listing the real source files takes time
    monkeypatch.setattr(motion_cache, "save_motion", lambda motion, file: file.write_text(motion))
    monkeypatch.setattr(motion_cache, "load_motion", lambda file: (file.read_text(), None))
    info, config = probe(clip), with_settings(Config(), [f"motion.flow={flow}"])

    def write_weights(middle):
        Path(name).write_bytes(bytes(1 << 20) + middle + bytes(1 << 20))
        os.utime(name, (1, 1))

    def motion_with(weights, result, weights_afterwards=None):
        def analyse():
            write_weights(weights_afterwards or weights)
            return result, ()

        write_weights(weights)
        return motion_cache.through_cache(info, config, True, analyse)[0]

    assert motion_with(b"a", "first") == motion_with(b"a", "not needed") == "first"
    assert motion_with(b"b", "second", weights_afterwards=b"c") == "second"
    assert motion_with(b"c", "third") == "third"

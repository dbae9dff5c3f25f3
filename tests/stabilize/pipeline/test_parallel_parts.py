"""One video by several workers: the motion and the pictures are those of one process, the file is whole."""

from collections.abc import Iterator
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from dataclasses import asdict
from fractions import Fraction
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import samples
from stabilize import Config, motion
from stabilize.config import with_settings
from stabilize.errors import OutputError
from stabilize.motion.estimate import estimate_motion
from stabilize.pipeline import analyse, stabilize_video
from stabilize.pipeline.checkpoints import parts
from stabilize.pipeline.checkpoints.resume import Workers
from stabilize.pipeline.source import select_video
from stabilize.pipeline.source_check import with_source_video
from stabilize.storage.checkpoints import CheckpointFolder
from stabilize.video.decode.reader import read_frames
from stabilize.video.probe import probe
from tests.generated import generated_frames
from tests.short_clips import write_small
from tests.stabilize.pipeline.entry_points import stabilize_in_parts


@pytest.fixture(scope="module")
def clip(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two seconds of a street with people."""
    return write_small("walk", tmp_path_factory.mktemp("clip") / "walk.mp4", 60, (160, 96))


@pytest.fixture
def threads() -> Iterator[Executor]:
    """Workers of this process, which know what a test has changed."""
    with ThreadPoolExecutor(2) as pool:
        yield pool


@pytest.fixture
def short_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Parts of 0.8 s after a warm-up of 0.2 s."""
    monkeypatch.setattr(motion.parts, "PART_S", 0.8)
    monkeypatch.setattr(motion.parts, "WARM_UP_S", 0.2)
    monkeypatch.setattr(parts, "helper_count", lambda: 0)  # other processes have the usual lengths


def pictures(file: Path) -> list[tuple[int, int, tuple[bytes, ...]]]:
    return [(f.pts, f.duration, tuple(p.tobytes() for p in f.planes)) for f in read_frames(file)]


@pytest.mark.slow
@pytest.mark.usefixtures("short_parts")
@pytest.mark.parametrize("border, segments, frames", [("crop", 2, 60), ("crop", 1, 10), ("fill", 3, 15)])
@pytest.mark.ci_cases("crop-1-10", "fill-3-15")
def test_frames_and_motion_are_those_of_one_process(  # noqa: PLR0917
    tmp_path: Path, threads: Executor, monkeypatch: pytest.MonkeyPatch, segments: int, border: str, frames: int
) -> None:
    monkeypatch.setattr("stabilize.pipeline.checkpoints.segments.GOP_FRAMES", 5)
    clip = write_small("walk", tmp_path / "walk.mp4", frames, (160, 96))
    config = with_settings(Config(), ["encode.codec=ffv1", f"path.border={border}"])
    whole = stabilize_video(clip, tmp_path / "whole.mkv", config)
    report = stabilize_in_parts(clip, tmp_path / "parts.mkv", config, threads, segments=segments)
    assert (report.frames, report.shake_after, report.warnings) == (whole.frames, whole.shake_after, whole.warnings)
    assert pictures(tmp_path / "parts.mkv") == pictures(tmp_path / "whole.mkv")
    assert {file.name for file in tmp_path.iterdir()} == {"walk.mp4", "whole.mkv", "parts.mkv"}


class _Counted(Executor):
    """Runs a task at once, and counts them."""

    tasks = 0

    def submit(self, fn: Any, /, *args: Any, **kwargs: Any) -> Future[Any]:
        self.tasks += 1
        future: Future[Any] = Future()
        future.set_result(fn(*args, **kwargs))
        return future


@pytest.mark.slow
@pytest.mark.usefixtures("short_parts")
def test_parts_have_the_motion_of_the_whole_though_states_differ(
    clip: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    config, executor = Config(), _Counted()
    with CheckpointFolder(tmp_path / "out.mp4") as folder:
        workers = Workers(executor, 3)
        found, _ = parts.measure_in_parts(
            select_video(clip, config), config, None, True, folder=folder, workers=workers
        )
    assert executor.tasks == 3
    whole = analyse(clip, config)
    np.testing.assert_equal(asdict(with_source_video(found, probe(clip))), asdict(whole))
    monkeypatch.setattr(motion.parts, "PART_S", 100.0)
    assert not np.array_equal(analyse(clip, config).H_next_prev, whole.H_next_prev), "the test could not fail"


@pytest.mark.slow
def test_every_frame_comes_once_where_times_jump(clip: Path) -> None:
    """Over parts that have no frame, or none in their warm-up."""
    spec = samples.ClipSpec("far", width=160, height=96, duration_s=1.2, world="far", lens=samples.Lens(130))
    grays = [np.ascontiguousarray(picture[..., 1]) for _, picture in generated_frames(spec)]
    step = np.full(len(grays), 20.0)
    step[10], step[20] = 500.0, 121.0
    pts = np.cumsum(step).astype(int).tolist()
    geometry = probe(clip).video.geometry
    found = estimate_motion(zip(pts, grays, strict=True), geometry, Fraction(1), Config().motion)
    assert found.timeline.pts.tolist() == pts
    assert found.measured.sum() > len(pts) - 5


def test_an_output_that_exists_is_refused_and_nothing_is_left(clip: Path, tmp_path: Path, threads: Executor) -> None:
    (tmp_path / "out.mp4").write_bytes(b"of the user")
    with pytest.raises(OutputError):
        stabilize_in_parts(clip, tmp_path / "out.mp4", Config(), threads, segments=2)
    assert {file.name for file in tmp_path.iterdir()} == {"out.mp4"}


@pytest.mark.slow
def test_a_part_of_a_video_by_several_workers(
    clip: Path, tmp_path: Path, threads: Executor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("stabilize.pipeline.checkpoints.segments.GOP_FRAMES", 5)
    config = with_settings(Config(), ["encode.codec=ffv1", "part.start_s=0.5", "part.end_s=1.1"])
    stabilize_video(clip, tmp_path / "whole.mkv", config)
    stabilize_in_parts(clip, tmp_path / "parts.mkv", config, threads, segments=2)
    assert pictures(tmp_path / "parts.mkv") == pictures(tmp_path / "whole.mkv")
    assert len(pictures(tmp_path / "parts.mkv")) == 18

"""Let the metrics read frames in memory, through temporary uncompressed videos."""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from fractions import Fraction
from pathlib import Path
from typing import Any

from stabilize.files.leftovers import temporary_folder
from stabilize.metrics.errors import file_errors
from stabilize.metrics.video import DEFAULT_FPS, probe


@contextmanager
def video_files(out: Any, ref: Any, fps: float | None) -> Iterator[tuple[Path, Path | None]]:
    """Yield the arguments of `judge` as files. Raises VideoReadError for bad frames, OutputError for a full disk."""
    videos = {"out": out} if ref is None else {"out": out, "ref": ref}
    files = {name: Path(video) for name, video in videos.items() if isinstance(video, str | os.PathLike)}
    in_memory = {name: video for name, video in videos.items() if name not in files}
    if in_memory and fps is None:
        fps = next((probe(file).fps for file in files.values()), None) or DEFAULT_FPS
    with ExitStack() as stack:
        for name, frames in in_memory.items():
            with file_errors():
                files[name] = stack.enter_context(temporary_folder()) / name
                _write_luma(frames, fps, files[name])
        yield files["out"], files.get("ref")


def _write_luma(frames: Any, fps: float | None, file: Path) -> None:
    """Write all that the metrics read of the frames. The file is named after the argument."""
    from stabilize.files.frame_arrays import check_fps, check_frames, write_video
    from stabilize.metrics.opencv import cv2

    arrays = check_frames(frames, file.name)
    time_base = 1 / Fraction(check_fps(fps)).limit_denominator(1001)
    luma = (cv2.convertScaleAbs(cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY), alpha=255) for rgb in arrays.rgb_frames())
    write_video(file, luma, "gray", time_base, range(len(frames)), container="avi")

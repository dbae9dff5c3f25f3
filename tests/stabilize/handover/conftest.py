"""A short clip, its path and what `render` makes of them, against which every file for editors is held."""

import shutil
import subprocess
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from stabilize.cli.boundary import run
from tests.short_clips import copy_start, write_small

FRAMES, SIZE = 24, (320, 180)
PLAIN_CROP = ("--max-borrow", "0")  # a saved path that borrows cannot be exported
RIGID = ("--set", "fuse.wobble_limit=0")  # the warp is a similarity then, which every format can hold
KINDS = {  # display rotation, and options of `solve`
    "mesh": (0, ()),
    "tight": (0, ("--max-crop", "0.03")),  # the window touches the frame's edge
    "vertical": (0, ("--aspect", "9:16")),
    "mirrored": (0, ("--border", "mirror")),
    "rigid": (0, RIGID),
    "turned": (90, RIGID),
    "square": (270, (*RIGID, "--aspect", "1:1")),
    "rotation": (180, ("--solver", "rotation")),
    "expanded": (0, ("--frame", "expand", "--border", "black")),
}


@dataclass(frozen=True)
class Case:
    """Files, and their luma as a player shows it."""

    video: Path
    motion: Path
    path: Path
    rendered: Path
    filmed: np.ndarray
    steady: np.ndarray

    def handed(self, target: Path, *options: object) -> Path:
        stabilize("handover", self.video, "--path", self.path, "-o", target, *options)
        return target


type Cases = Callable[[str], Case]


def exit_code(*words: object) -> int:
    return run([*map(str, words), "-q"], False)


def stabilize(*words: object) -> None:
    assert exit_code(*words) == 0


def program(name: str, *words: object, folder: Path | None = None) -> str:
    """What another program prints."""
    if shutil.which(name) is None:
        pytest.skip(f"needs {name}")
    done = subprocess.run([name, *map(str, words)], cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def luma(video: Path) -> np.ndarray:
    """(n, height, width), upright."""
    with av.open(str(video)) as container:
        frames = container.decode(video=0)
        return np.array(
            [np.rot90(one.to_ndarray(format="yuv420p")[: one.height], one.rotation // 90) for one in frames]
        )


def melt(project: Path, *options: object) -> np.ndarray:
    """The luma of an MLT document, rendered by MLT."""
    if "frei0r" in project.read_text() and "frei0r.c0rners" not in program("melt", "-query", "filters"):
        pytest.skip("needs melt with the frei0r plug-ins")
    video = project.with_suffix(".mkv")
    encoding = "vcodec=ffv1", "pix_fmt=yuv420p", "an=1"
    program("melt", "-quiet", project, *options, "-consumer", f"avformat:{video}", *encoding)
    return luma(video)


def distance_px(pictures: Iterable[np.ndarray], others: Iterable[np.ndarray]) -> float:
    """RMS distance of the same corners in two videos, in the frame where it is largest."""
    distances = []
    for one, other in zip(pictures, others, strict=True):
        corners = cv2.goodFeaturesToTrack(other[16:-16, 16:-16], 60, 0.03, 8) + np.float32(16)
        found = cv2.calcOpticalFlowPyrLK(other, one, corners, corners.copy(), maxLevel=1)[0]
        distances.append(np.sqrt(2 * np.mean((found - corners) ** 2)))
    return float(max(distances))


@pytest.fixture(scope="session")
def cases(tmp_path_factory: pytest.TempPathFactory) -> Cases:
    small = write_small("handheld", tmp_path_factory.mktemp("handover") / "small.mp4", FRAMES, SIZE)

    @cache
    def analysed(rotation: int) -> tuple[Path, Path]:
        video = copy_start(small, small.with_name(f"it's $é [{rotation}].mp4"), FRAMES, rotation)
        stabilize("analyse", video, "-o", video.with_suffix(".npz"))
        return video, video.with_suffix(".npz")

    @cache
    def case(kind: str) -> Case:
        video, motion = analysed(KINDS[kind][0])
        path, rendered = video.with_name(f"{kind}.npz"), video.with_name(f"{kind}.mp4")
        stabilize("solve", motion, "-o", path, *PLAIN_CROP, *KINDS[kind][1])
        stabilize("render", video, "--path", path, "-o", rendered, "--crf", 0, "--set", "encode.preset=ultrafast")
        return Case(video, motion, path, rendered, luma(video), luma(rendered))

    return case

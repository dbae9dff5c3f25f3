"""Check that the output has no jerk that the input lacks: by default, at 9:16 and for random `--subject` clicks.

The corners of each input are tracked once and cached. They are mapped through the inverse of the path's warp fields, so
nothing is rendered; `--render` measures the rendered pixels as well. The output's jerk is divided by the zoom, so both
results are source pixels at a long side of 640. The target is the input's worst jerk plus 1 px.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from functools import lru_cache
from pathlib import Path
from tempfile import TemporaryDirectory

import cv2
import numpy as np
from numpy.typing import NDArray
from scipy.ndimage import map_coordinates

from stabilize import Config
from stabilize.config import with_settings
from stabilize.core import Motion, StablePath
from stabilize.handover.maps import filmed_size, inverse_map, steady_map, steady_size, turned_size
from stabilize.pipeline import analyse, render, solve_motion
from stabilize.pipeline.analysis import duration_s
from stabilize.video.probe import probe

from ..arguments import make_parser
from ..judge import LONG_SIDE, MIN_INLIERS, VERSION, Float, frames
from ..peers import CLIPS, WORK, fingerprint, unfinished
from ..tracks import three_frame_tracks, track_acceleration

ALLOWED_PX = 1.0  # above the input's worst jerk
SETTINGS = {"default": (), "9:16": ("path.aspect=9:16",)}
SUFFIXES = {".mp4", ".m4v", ".avi"}


@dataclass(frozen=True, slots=True)
class Result:
    """The worst jerk of one run, in source pixels."""

    video: str
    settings: tuple[str, ...]
    input_px: float
    output_px: float
    frame: int
    """Where the output's is."""
    rendered_px: float | None
    """The output's, measured on rendered pixels."""
    notes: tuple[str, ...]

    @property
    def passed(self) -> bool:
        """Whether the target is met."""
        return self.output_px <= self.input_px + ALLOWED_PX


def input_tracks(video: Path) -> list[Float]:
    """The tracks (3, k, 2) around each inner frame, px of the displayed frame at a long side of 640; cached."""
    file = WORK / "jerk" / f"{video.stem}-{fingerprint(video, VERSION)}.npz"
    if not file.is_file():
        tracks = list(three_frame_tracks(frames(video)))
        file.parent.mkdir(parents=True, exist_ok=True)
        with unfinished(file) as target, target.open("wb") as stream:
            np.savez(stream, px=np.concatenate(tracks, axis=1, dtype=np.float32), count=[t.shape[1] for t in tracks])
    with np.load(file) as arrays:
        return np.split(arrays["px"].astype(np.float64), np.cumsum(arrays["count"])[:-1], axis=1)


def jerks(tracks: Sequence[Float]) -> Float:
    """The median second difference (n,) of the tracks around each frame; NaN at both ends and where they are few."""
    lengths = (np.linalg.norm(one[0] - 2 * one[1] + one[2], axis=1) for one in tracks)
    return np.array([np.nan, *(np.median(one) if len(one) >= MIN_INLIERS else np.nan for one in lengths), np.nan])


def output_jerks(
    tracks: Sequence[Float], path: StablePath, path_frames: NDArray[np.intp] | None = None
) -> tuple[Float, Float]:
    """The jerk (n,) of the input's tracks that stay in view, in source pixels, and the zoom (n,) of each frame.

    `path_frames` (n,) gives the path's frame for each tracked one, if the path has others between them.
    """
    path_frames = np.arange(len(path.timeline)) if path_frames is None else path_frames
    if len(tracks) + 2 != len(path_frames):
        raise ValueError(f"{len(tracks) + 2} frames were tracked, but the path has {len(path_frames)}")
    source_px, output_px = (
        np.array(size) * LONG_SIDE / max(filmed_size(path)) for size in (filmed_size(path), steady_size(path))
    )
    zoom = np.ones(len(path_frames))

    @lru_cache(3)
    def inverse(frame: int) -> Float:
        forward = steady_map(path, int(path_frames[frame]))
        corners = (forward[[0, 0, -1, -1], [0, -1, -1, 0]] * source_px).astype(np.float32)
        zoom[frame] = np.sqrt(output_px.prod() / cv2.contourArea(corners))
        return inverse_map(forward)

    def in_output(points_px: Float, frame: int) -> Float:
        nodes = inverse(frame)
        at = ((points_px + 0.5) / source_px)[:, ::-1] * (np.array(nodes.shape[:2]) - 1)
        return np.column_stack([map_coordinates(nodes[..., axis], at.T, order=1, mode="nearest") for axis in (0, 1)])

    mapped = []
    for first, three in enumerate(tracks):
        places = np.array([in_output(points, first + offset) for offset, points in enumerate(three)])
        mapped.append(places[:, ((places >= 0) & (places <= 1)).all(axis=(0, 2))] * output_px)
    return jerks(mapped) / zoom, zoom


def clicks(videos: Sequence[Path], count: int, seed: int) -> Iterator[tuple[Path, tuple[str, ...]]]:
    """Random places and times, each in another video for as long as there are others."""
    rng = np.random.default_rng(seed)
    for index in np.resize(rng.permutation(len(videos)), count).tolist():
        info = probe(videos[index])
        width, height = turned_size((info.video.width, info.video.height), info.video.rotation)
        x, y, time_s = rng.random(3) * (width, height, 0.95 * duration_s(info))
        yield videos[index], (f"motion.subject={int(x)},{int(y)}@{time_s:.2f}",)


def measure(video: Path, settings: tuple[str, ...], motion: Motion | None = None, rendered: bool = False) -> Result:
    """Run one case; without a `motion` the video is analysed."""
    config = with_settings(Config(), settings)
    solution = solve_motion(motion or analyse(video, config), config)
    tracks, path, rendered_px = input_tracks(video), solution.path, None
    after, zoom = output_jerks(tracks, path)
    if rendered:
        with TemporaryDirectory() as folder:
            render(video, path, Path(folder) / "out.mp4", config)
            on_pixels = track_acceleration(Path(folder) / "out.mp4").per_frame_px
            written = probe(Path(folder) / "out.mp4").video
        rendered_px = float(np.nanmax(on_pixels / zoom)) * max(written.width, written.height) / max(filmed_size(path))
    worst = float(np.nanmax(jerks(tracks))), float(np.nanmax(after)), int(np.nanargmax(after))
    return Result(video.name, settings, *worst, rendered_px, solution.evidence.notes)


def _results(videos: Sequence[Path], options: argparse.Namespace) -> Iterator[Result]:
    def is_chosen(video: Path) -> bool:
        return not options.only or bool({video.stem, video.name} & set(options.only))

    plain = [SETTINGS[case] for case in options.cases if case in SETTINGS]
    for video in filter(is_chosen, videos if plain else ()):
        motion = analyse(video)
        yield from (measure(video, settings, motion, options.render) for settings in plain)
    if "clicks" in options.cases:
        for video, settings in clicks(videos, options.clicks, options.seed):
            if is_chosen(video):
                yield measure(video, settings, rendered=options.render)


def main(arguments: Sequence[str]) -> int:
    """Print one line for each run; return 0 if all meet the target."""
    parser = make_parser("quality.jerk", __doc__)
    parser.add_argument("--cases", nargs="+", choices=[*SETTINGS, "clicks"], default=[*SETTINGS, "clicks"])
    parser.add_argument("--scenes", type=Path, help="the folder of the built scenes, used in addition to the clips")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="run only these videos; the clicks stay the same")
    parser.add_argument("--clicks", type=int, default=20, help="number of clicks")
    parser.add_argument("--seed", type=int, default=0, help="seed of the clicks")
    parser.add_argument("--render", action="store_true", help="also render, and measure the output's pixels")
    options = parser.parse_args(arguments)
    folders = [CLIPS, *filter(None, [options.scenes])]
    videos = [file for folder in folders for file in sorted(folder.iterdir()) if file.suffix.lower() in SUFFIXES]
    cv2.setNumThreads(1)
    results = []
    for one in _results(videos, options):
        results.append(one)
        pixels = "" if one.rendered_px is None else f", rendered {one.rendered_px:.1f}"
        print(
            f"{'ok  ' if one.passed else 'FAIL'} {one.video:21} {' '.join(one.settings):30} input {one.input_px:5.1f}, "
            f"output {one.output_px:5.1f} at frame {one.frame}{pixels}",
            flush=True,
        )
    print(f"{sum(one.passed for one in results)} of {len(results)} are within {ALLOWED_PX:g} px of the input's worst")
    WORK.mkdir(exist_ok=True)
    (WORK / "jerk.json").write_text(json.dumps([asdict(one) for one in results], indent=1))
    return 0 if results and all(one.passed for one in results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

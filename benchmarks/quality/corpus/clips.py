"""The clips of the corpus, and the cache of their cuts and reference tracks."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

import cv2
import numpy as np

from tests.recordings import TEST_DATA

from ... import judge
from ...peers import ROOT, unfinished
from ...scenes import Image, Scene
from ...tracks import CORNERS_PER_CELL, three_frame_tracks, track_both_ways, track_corners
from .withholding import CLEARANCE_PX

CACHE = ROOT / "benchmarks" / "work" / "corpus"
FOLDERS = ("clips", "hard", "viewing", "everyday", "violent", "unseen")
FRAMES = 240
CRFS = (16, 14, 15, 17, 18)
"""The encodings of each cut. Comparisons use the first."""
LONG_TRACK_S = 1 / 3
WITHHELD_POINTS = 20  # per frame; their surroundings cover about 8 % of it
WITHHELD_FRACTION_MAX = 0.2  # of the corners of a frame, so that a dark or plain one can still be stabilised

_TUNING = """
    aquarium belfry bigcat bowling brickpath camcorder citywalk cityride confetti corridor cup cutlery deer dog dogwalk
    drawers dune firetruck flamingos fpv freight gig hallway hippo housetour kitchen lawn night palawan plaza pothole
    roadside roll rotated180 sculpture selfie sheep snowboard static_box subway traffic whip zoomout
"""
_RESERVED = """
    airshow bedroom bengal cat courtyard dusk endoscope hillpan locomotive noticeboards puppy roadrun robotrocks rover
    runselfie ski slowrot snowmobile sofa swimdog toydrone walkin
"""
TUNING, RESERVED = tuple(_TUNING.split()), tuple(_RESERVED.split())
"""Parameters and designs are chosen on the first group. The second only confirms a finished choice."""


@dataclass(frozen=True, slots=True)
class Tracks:
    """Corners of a clip with n frames, as pixel positions x + iy. Rows are padded with NaN."""

    short: np.ndarray
    """(3, n-2, k) corners of each inner frame: in the previous, the same and the next frame."""
    long: np.ndarray
    """(2, m, k) corners of every `lag`-th frame: in that frame, and `lag` frames later."""
    fps: float

    @property
    def lag(self) -> int:
        """The number of frame pairs that a long track spans."""
        return long_track_pairs(self.fps)


def cut_of(name: str, crf: int = CRFS[0]) -> Path:
    """Return the cached start of a clip, upright and at a long side of 640 px."""
    cut = CACHE / f"{name}-{crf}.mp4"
    if not cut.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        (file,) = (file for folder in FOLDERS for file in (TEST_DATA / folder).glob(f"{name}.*"))
        scene = Scene(file.relative_to(TEST_DATA).as_posix(), frames=FRAMES, edit=_resize)
        with unfinished(cut) as part:
            scene.write(part, crf)
    return cut


def tracks_of(name: str) -> Tracks:
    """Return the cached tracks of a clip's first encoding."""
    file = CACHE / f"{name}-tracks.npz"
    if not file.exists():
        cut = cut_of(name)
        tracks = track_frames(list(judge.frames(cut)), judge.frame_rate(cut))
        with unfinished(file) as part:
            np.savez(part, short=tracks.short, long=tracks.long, fps=tracks.fps)
    with np.load(file) as saved:
        return Tracks(saved["short"], saved["long"], float(saved["fps"]))


def withheld_of(name: str) -> np.ndarray:
    """Return the cached `choose_withheld` of a clip's first encoding."""
    return np.asarray(np.load(withheld_file(name)))


def withheld_file(name: str) -> Path:
    """Return the file that holds the withheld points of a clip, which is written on first use."""
    file = CACHE / f"{name}-withheld-{WITHHELD_POINTS}-{WITHHELD_FRACTION_MAX}-{CLEARANCE_PX}.npy"
    if not file.exists():
        withheld = choose_withheld(list(judge.frames(cut_of(name))), tracks_of(name))
        with unfinished(file) as partial:
            np.save(partial, withheld)
    return file


def choose_withheld(frames: Sequence[judge.Gray], tracks: Tracks) -> np.ndarray:
    """Return a few tracks (3, n-2, k), in the form of `Tracks.short`, that the stabiliser shall not see.

    A point is followed for several frames, because new places in every frame would cut most of the stabiliser's tracks
    short. In each frame, random corners replace the oldest point and those that were lost.
    """
    rng, chosen = np.random.default_rng(0), [np.zeros((3, 0, 2))]
    for first, corners in enumerate(tracks.short.swapaxes(0, 1)):
        previous, middle, following = frames[first : first + 3]
        continued = track_both_ways(previous, middle, following, chosen[-1][2, 1:, None].astype(np.float32))
        count = min(WITHHELD_POINTS, int(WITHHELD_FRACTION_MAX * np.isfinite(corners[1]).sum()))
        continued = continued[:, :count]
        distance = np.abs(corners[1, :, None] - continued[1] @ (1, 1j))
        is_free = np.isfinite(corners[1]) & (distance > CLEARANCE_PX).all(axis=1)
        new = corners[:, rng.permutation(np.flatnonzero(is_free))[: count - continued.shape[1]]]
        chosen.append(np.concatenate([continued, np.stack([new.real, new.imag], axis=-1)], axis=1))
    return stack_tracks(chosen[1:])


def track_frames(frames: Sequence[judge.Gray], fps: float) -> Tracks:
    """Track corners with OpenCV's Lucas-Kanade tracker, which shares no code with the stabiliser's."""
    lag = long_track_pairs(fps)
    long = [_track_through(frames[first : first + lag + 1]) for first in range(0, len(frames) - lag, lag)]
    return Tracks(stack_tracks(list(three_frame_tracks(frames))), stack_tracks(long), fps)


def long_track_pairs(fps: float) -> int:
    """Return the number of frame pairs that a long track spans."""
    return max(round(LONG_TRACK_S * fps), 1)


def _resize(image: Image, _: int) -> Image:
    scale = judge.LONG_SIDE / max(image.shape)
    height, width = (2 * round(scale * side / 2) for side in image.shape[:2])
    interpolation = cv2.INTER_AREA if scale < 1 else cv2.INTER_CUBIC
    return np.asarray(cv2.resize(image, (width, height), interpolation=interpolation), np.uint8)


def _track_through(frames: Sequence[judge.Gray]) -> judge.Float:
    """Return the first and last positions (2, k, 2) of the corners that can be followed through all frames."""
    start = position = judge.spread_corners(frames[0], CORNERS_PER_CELL).reshape(-1, 2)
    for previous, following in pairwise(frames):
        if not len(position):
            break
        position = track_corners(previous, following, position[:, None].astype(np.float32))
        is_found = np.isfinite(position[:, 0])
        start, position = start[is_found], position[is_found]
    return np.array([start, position])


def stack_tracks(groups: Sequence[judge.Float]) -> np.ndarray:
    """Stack m groups of tracks (t, k, 2), which differ in k, as complex positions (t, m, k)."""
    columns = max(1, *(group.shape[1] for group in groups))  # No track may last through a short, violent cut.
    stacked = np.full((len(groups[0]), len(groups), columns), np.nan, np.complex64)
    for index, group in enumerate(groups):
        stacked[:, index, : group.shape[1]] = group @ (1, 1j)
    return stacked

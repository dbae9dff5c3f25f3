"""Read videos and folders of videos as shots for training. The frames are kept in temporary files."""

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice, pairwise
from pathlib import Path

import cv2
import numpy as np

from stabilize.batches.jobs import LIST_SUFFIX, VIDEO_SUFFIXES, clips
from stabilize.core import UInt8
from stabilize.errors import InputError
from stabilize.files.images import SUFFIXES
from stabilize.motion.shots import FLASH_FRAMES, is_cut
from stabilize.motion.sources import PicturePair, prepare
from stabilize.motion.sources.klt import klt
from stabilize.motion.tracking.corners import corners
from stabilize.motion.tracking.tracks import found_fraction
from stabilize.motion.tracking.view import thumbnail
from stabilize.pipeline.source import select_video
from stabilize.runtime import spool
from stabilize.runtime.progress import StageProgress
from stabilize.settings.config import Config
from stabilize.training.shots import Footage
from stabilize.video.decode.reader import read_rgb

CLIP_FRAMES_MIN = 30  # read fewer clips rather than fewer frames of each
HELD_OUT_EVERY = 5
_FOOTAGE_ENDINGS = (*VIDEO_SUFFIXES, *SUFFIXES, "list.txt")  # the last: the scene lists of Vimeo-90k


def footage_files(sources: Iterable[Path]) -> Iterator[Path]:
    """Yield the files that training may read: the sources, the clips of lists, and the footage below folders."""
    for source in sources:
        yield source
        if source.suffix.lower() == LIST_SUFFIX:
            yield from (job.source for job in clips([source], Path(os.devnull), Config()))
        for place, _, names in os.walk(source):
            yield from (Path(place, name) for name in names if name.lower().endswith(_FOOTAGE_ENDINGS))


def read_footage(
    sources: Sequence[Path],
    run: int,
    frames: int,
    long_side_px: int,
    *,
    warn: Callable[[str], None],
    progress: StageProgress | None = None,
) -> Footage:
    """Read about `frames` frames from the start of the clips, as shots of at least `run` frames.

    Frames are downscaled to at most `long_side_px`. Every fifth clip, counted from the last, is held out; of a single
    clip, the end is held out. Unusable clips are skipped with a warning. Raises InputError if too little remains.
    """
    files = list(dict.fromkeys(job.source.resolve() for job in clips(sources, Path(os.devnull), Config())))
    each = max(frames // len(files), CLIP_FRAMES_MIN, 2 * run)
    if (step := -(-len(files) // max(frames // each, 2))) > 1:
        warn(f"warning: {len(files[::step])} of {len(files)} clips are used; all need --frames {each * len(files)}")
    usable = []
    for done, file in enumerate(files[::step], 1):
        try:
            usable.append(_shots(file, run, each, long_side_px))
        except InputError as error:
            warn(f"warning: skipped: {error}")
        if progress:
            progress("read", done, len(files[::step]))
    footage = _with_end_held_out(usable[0], run) if len(usable) == 1 else _with_clips_held_out(usable)
    if not footage.train:
        names = ", ".join(map(str, sources))
        raise InputError(f"{names}: too little training data: give clips with at least {2 * run} frames without a cut")
    return footage


def _with_clips_held_out(usable: list[list[UInt8]]) -> Footage:
    train = [shot for index, shots in enumerate(usable[::-1]) if index % HELD_OUT_EVERY for shot in shots]
    return Footage(train, [shot for shots in usable[::-HELD_OUT_EVERY] for shot in shots])


def _with_end_held_out(shots: list[UInt8], run: int) -> Footage:
    end = max(sum(map(len, shots)) // HELD_OUT_EVERY, run)
    return Footage([shot for shot in (*shots[:-1], shots[-1][:-end]) if len(shot) >= run], [shots[-1][-end:]])


def _shots(file: Path, run: int, most: int, long_side_px: int) -> list[UInt8]:
    frames = _frames(file, most, long_side_px)
    shots = [frames[a:b] for a, b in pairwise([0, *_cuts(frames), len(frames)]) if b - a >= run]
    if not shots:
        raise InputError(f"{file}: has no shot of at least {run} frames")
    return shots


def _frames(file: Path, most: int, long_side_px: int) -> UInt8:
    info = select_video(file, Config())
    geometry = info.video.geometry
    long_px = min(long_side_px, 2 * geometry.half_long_px)
    width, height = (max(round(long_px * side), 1) for side in geometry.half_extent)
    frames, count = spool.zeros((min(most, info.video.frames or most), height, width, 3), np.uint8), 0
    with read_rgb(info, (width, height)) as reader:
        for count, (_, picture) in enumerate(islice(reader, len(frames)), 1):
            frames[count - 1] = picture
    return frames[:count]


def _cuts(frames: UInt8) -> list[int]:
    """Return the first frame after each cut. Points are tracked only in the rare case that thumbnails suggest a cut."""
    small = [thumbnail(_gray(frame)) for frame in frames]

    def cut(at: int, tracked: float) -> bool:
        return is_cut(small[max(at - FLASH_FRAMES, 0) : at], small[at : at + FLASH_FRAMES], tracked)

    return [at for at in range(1, len(frames)) if cut(at, 0.0) and cut(at, _tracked(frames[at - 1], frames[at]))]


def _tracked(first: UInt8, second: UInt8) -> float:
    """Return the fraction of corners that are tracked into the second frame."""
    before, after = prepare(_gray(first)), prepare(_gray(second))
    at = corners(before.gray)
    return found_fraction(at, klt(PicturePair(before, after, at.points)))


def _gray(frame: UInt8) -> UInt8:
    return np.asarray(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), np.uint8)

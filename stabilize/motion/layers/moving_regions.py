"""The part of each frame that the mask videos and image sequences of `--ignore` and `--track-region` exclude.

Masks pair with the input's frames by index. They are read as the frames arrive, so memory does not grow with them.
"""

from collections.abc import Generator, Iterator
from contextlib import closing
from fractions import Fraction
from functools import lru_cache
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float32, FrameGeometry, Motion
from stabilize.errors import UsageError
from stabilize.geometry.coherence import block_grid
from stabilize.motion.layers.regions import EXCLUDED_MIN, RegionCanvas, excluded_blocks, moving_masks
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.motion.stream import picture_size
from stabilize.motion.tracking.view import Mask
from stabilize.notes.messages import Message, Option
from stabilize.runtime import spool
from stabilize.settings import MotionConfig
from stabilize.video.decode.mask_frames import MaskImages, MaskVideo, open_masks
from stabilize.video.decode.packet_times import read_timestamps
from stabilize.video.probe import MediaInfo, probe

IGNORE, TRACK_REGION = Option("--ignore"), Option("--track-region")
SEARCH_SIZE = 640, 640  # at which masks are searched for any selection; the shape does not matter for that


class MovingRegions:
    """Combines all regions of the settings for one frame after another. Close it at the end.

    Args:
        video: The input. Its frames are counted from the start of the file, whatever part of it is used.
        geometry: That of the analysed frames.
        config: Names the regions, and gives the size of the analysis.
        parameters: Gives the margin around the regions.

    Raises:
        InputError: A mask cannot be read.
        UsageError: A mask has another length or aspect ratio than the video.
    """

    def __init__(
        self,
        video: MediaInfo,
        geometry: FrameGeometry,
        config: MotionConfig,
        parameters: MotionParameters = PARAMETERS,
    ) -> None:
        self._canvas = RegionCanvas(geometry, picture_size(geometry, config), parameters)
        self._frame_pts = _frame_timestamps(video)
        self._regions = {option: self._canvas.draw(text, option) for option, text in _settings(config).items()}
        self._masks = [
            (option, self._open(file, option, video))
            for option, text in _settings(config).items()
            for file in moving_masks(text)
        ]
        self._readers: list[Generator[Float32]] = []
        self._index = -1  # of the frame whose masks were read last
        self._excluded = np.zeros((0, 0), np.float32)

    def _open(self, file: Path, option: Option, video: MediaInfo) -> MaskImages | MaskVideo:
        masks = open_masks(file)
        self._canvas.check_aspect_ratio(masks.displayed_size, option, file)
        if len(masks) != len(self._frame_pts):
            problem = f" {file}: there are {len(masks)} masks, but {video.path.name} has {len(self._frame_pts)} frames"
            remedy = "give one mask for every frame of the whole input, also if only a part of it is stabilised"
            if video.video.variable_rate:
                remedy += "; its frame rate varies, so extract its frames with `ffmpeg -fps_mode passthrough`"
            raise UsageError(Message(option, f"{problem}; {remedy}"))
        return masks

    def at(self, pts: int) -> Float32:
        """Return how far each block (rows, cols) of a frame is excluded, from 0 to 1. Timestamps must not decrease."""
        index = max(int(np.searchsorted(self._frame_pts, pts, side="right")) - 1, 0)
        assert index >= self._index
        if not self._readers:
            self._readers, self._index = [masks.read(index, self._canvas.size) for _, masks in self._masks], index - 1
        while self._index < index:
            selected = dict(self._regions)
            for (option, _), reader in zip(self._masks, self._readers, strict=True):
                selected[option] = np.maximum(selected[option], next(reader))
            self._excluded = self._canvas.excluded(selected.get(IGNORE), selected.get(TRACK_REGION))
            self._index += 1
        return self._excluded

    def close(self) -> None:
        """Close the files."""
        for reader in self._readers:
            reader.close()


def _settings(config: MotionConfig) -> dict[Option, str]:
    given = {IGNORE: config.ignore, TRACK_REGION: config.track_region}
    return {option: text for option, text in given.items() if text is not None}


def has_moving_regions(config: MotionConfig) -> bool:
    """Return whether any region of the settings changes from frame to frame."""
    return any(moving_masks(text) for text in _settings(config).values())


def empty_masks(config: MotionConfig) -> Iterator[tuple[Option, Path]]:
    """Yield the videos and image sequences that select nothing in any frame, with their options."""
    for option, text in _settings(config).items():
        for file in moving_masks(text):
            with closing(open_masks(file).read(0, SEARCH_SIZE)) as masks:
                if not any(mask.max() >= EXCLUDED_MIN for mask in masks):
                    yield option, file


def _frame_timestamps(video: MediaInfo) -> NDArray[np.int64]:
    """Return the timestamps of all frames of the file. Both fields of an interlaced frame share its mask."""
    state = video.path.stat()
    pts, time_base = _read_frame_timestamps(video.path, state.st_size, state.st_mtime_ns)
    return pts * int(time_base / video.video.time_base)


@lru_cache(maxsize=1)  # Several stages of a run need them, and some videos have to be decoded for it.
def _read_frame_timestamps(file: Path, *_state: int) -> tuple[NDArray[np.int64], Fraction]:
    whole = probe(file)
    return np.array(read_timestamps(whole), np.int64), whole.video.time_base


def excluded_in_frames(
    video: MediaInfo, motion: Motion, config: MotionConfig, parameters: MotionParameters = PARAMETERS
) -> Mask | None:
    """Return the excluded blocks (n, rows, cols) in each frame of a motion, or None. Raises like `MovingRegions`."""
    size = picture_size(motion.geometry, config)
    shape = len(motion.timeline), *block_grid(size[::-1])
    if not has_moving_regions(config):
        blocks = excluded_blocks(motion.geometry, size, config, parameters)
        return None if blocks is None else np.broadcast_to(blocks, shape)
    excluded: Mask = spool.zeros(shape, np.bool_)
    with closing(MovingRegions(video, motion.geometry, config, parameters)) as regions:
        for frames in spool.chunks(len(excluded), excluded):
            excluded[frames] = [regions.at(int(pts)) >= EXCLUDED_MIN for pts in motion.timeline.pts[frames]]
    return excluded

"""A video that is decoded once, however often its frames are read."""

from collections.abc import Collection, Generator, Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import count, islice

from stabilize.metrics.inputs.levels import Levels
from stabilize.metrics.inputs.scene import Bars, Mask, find_bars, find_overlays, sample_frames
from stabilize.metrics.inputs.similarity import describe, match
from stabilize.metrics.model import Timing
from stabilize.metrics.papers.sift import Features
from stabilize.metrics.spool import Spool
from stabilize.metrics.video import (
    DEEP_GRAY,
    GrayFrame,
    ReadLog,
    Size,
    VideoInfo,
    ahead,
    pair_by_time,
    pairing_tolerance_s,
    read_gray,
    working_size,
)

WORK_LONG_SIDE_PX = 640  # analysis size
COUNTED_AHEAD_MAX = 8  # frames that are decoded only to learn where a video ends


@dataclass(frozen=True)
class Scene:
    """The part of a video's frames that shows the scene."""

    samples: list[GrayFrame]
    """Evenly spaced frames, with their bars."""

    @cached_property
    def bars(self) -> Bars:
        """The black bars."""
        return find_bars([frame.gray for frame in self.samples]) if self.samples else Bars()

    @cached_property
    def overlays(self) -> Mask:
        """The static overlays, within the bars."""
        return find_overlays([self.bars.remove(frame.gray) for frame in self.samples])

    def features(self, frame: GrayFrame, long_side: int) -> Features:
        """Return the features of the scene in a frame of the video."""
        return describe(self.bars.remove(frame.gray), self.overlays, long_side)

    def similarity(self, first: Features, second: Features) -> float:
        """Return how alike two frames are, from their `features`; 0 if they do not match."""
        found = match(first, second)
        return found.similarity if found else 0.0


class Footage:
    """The frames of a video. Those that have been read are spooled, and the decoder waits behind the last one.

    Only frames that did not fit into the spool are decoded again. For one thread at a time; `close` it after use.
    """

    scene_type = Scene
    analysis_long_side_px = WORK_LONG_SIDE_PX

    def __init__(self, info: VideoInfo, *, full_size: bool = False, levels: Levels | None = None) -> None:
        self.info, self.levels = info, levels
        self.log = ReadLog()
        """The damage up to the last frame that was read."""
        self._analysis_size = working_size(info.size, self.analysis_long_side_px)
        # Always an explicit size, because some files change their frame size midway.
        self._size = info.size if full_size else self._analysis_size
        self._spool = Spool()
        self._decoder: Generator[tuple[GrayFrame | None, ReadLog]] | None = None
        self._position = 0  # index of the decoder's next frame
        self._length: int | None = None
        self._small: Footage | None = None

    def frames(self, *, keep: bool = True) -> Iterator[GrayFrame]:
        """Yield the frames from the start. The last reader passes `keep=False`. Raises `VideoReadError`."""
        for index in count():
            if index in self._spool:
                yield self._spool[index]
                continue
            frame = None if index == self._length else self._decode(index)
            if frame is None:
                self._length = index
                return
            if keep:
                self._spool.store(index, frame)
            yield frame

    def decoded_length(self) -> int | None:
        """Return the number of frames that can be decoded; None if the readers have stopped well before the end."""
        is_near_end = self._decoder is not None and self.info.frames - self._position <= COUNTED_AHEAD_MAX
        if self._length is None and is_near_end and self._decode(self._position + COUNTED_AHEAD_MAX) is None:
            self._length = self._position - 1  # the end of the video took a position too
        return self._length

    def frames_by_index(self, indices: Collection[int]) -> Iterator[GrayFrame]:
        """Yield those of these frames that exist, in order. If all are spooled, no others are read."""
        if all(index in self._spool for index in indices):
            return (self._spool[index] for index in sorted(indices))
        return (frame for frame in islice(self.frames(), max(indices) + 1) if frame.index in indices)

    @property
    def small(self) -> Footage:
        """The video at analysis size. A larger one gets a second decoder, as its frames would fill the spool."""
        if self._small is None and self._size != self._analysis_size:
            self._small = Footage(self.info)
        return self._small or self

    def restore(self, size: Size, levels: Levels | None) -> None:
        """Let `small` read the video as if it had this size, and spread these levels over its 8 bits."""
        if self._small is not None:
            self._small.close()
        self._small = Footage(replace(self.info, size=size), levels=levels)

    @cached_property
    def scene(self) -> Scene:
        """Bars and overlays, from the start of the video."""
        return self.scene_type(sample_frames(self.frames()))

    def frames_at(self, times: Sequence[GrayFrame], timing: Timing) -> list[tuple[GrayFrame, GrayFrame]]:
        """Pair frames of another video with this video's frames of the same moments."""
        if timing.by_index:
            wanted = {frame.index + index_shift(timing, self.info): frame for frame in times}
            return [(wanted[own.index], own) for own in self.frames_by_index(wanted)]
        tolerance_s = pairing_tolerance_s(self.info) / timing.speed
        pairs = pair_by_time(times, retimed(self.frames(), timing), tolerance_s)
        return [(frame, own) for frame, own in pairs if own is not None]

    def close(self) -> None:
        """Stop the decoder and delete the spooled frames."""
        self._stop_decoder()
        self._spool.close()
        if self._small is not None:
            self._small.close()

    def _decode(self, index: int) -> GrayFrame | None:
        if self._decoder is None or index < self._position:
            self._stop_decoder()
            self._decoder, self._position = ahead(self._read()), 0
        try:
            while True:
                frame, self.log = next(self._decoder)
                self._position += 1
                if frame is None or frame.index == index:
                    return frame
        except BaseException:
            self._stop_decoder()  # so that the next reader meets the same error, and not the end of the video
            raise

    def _read(self) -> Generator[tuple[GrayFrame | None, ReadLog]]:
        """Yield each frame, and None at the end, with a copy of the log: the decoder runs ahead of the reader."""
        log = ReadLog()
        form = DEEP_GRAY if self.levels else "gray"
        with closing(read_gray(self.info.path, self._size, log, self.info.fps, form)) as frames:
            for frame in frames:
                gray = self.levels.to_8_bits(frame.gray) if self.levels else frame.gray
                yield replace(frame, gray=gray), replace(log)
        yield None, log

    def _stop_decoder(self) -> None:
        if self._decoder is not None:
            self._decoder.close()
        self._decoder = None


def index_shift(timing: Timing, ref: VideoInfo) -> int:
    """Return the index of the input frame that the output starts with, for a pairing by index."""
    return round(timing.offset_s * ref.fps)


def retimed(frames: Iterator[GrayFrame], timing: Timing) -> Iterator[GrayFrame]:
    """Yield the input's frames with their times in the output."""
    return (replace(frame, t_s=timing.output_time(frame.t_s)) for frame in frames)

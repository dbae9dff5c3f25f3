"""Open an input and its outputs, and keep what another output or mode would otherwise compute again."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.storage import undo_storage
from stabilize.metrics.model import Timing
from stabilize.metrics.modes import Mode
from stabilize.metrics.sphere.footage import SphereFootage
from stabilize.metrics.spool import Spool
from stabilize.metrics.video import GrayFrame, probe


@dataclass(frozen=True)
class Opened:
    """An output and its input."""

    output: Footage
    source: Footage | None
    of_output: Spool
    """The features of the output that several modes need."""


class OpenVideos:
    """Holds the input open, and one output at a time. `fps` is that of image sequences. Close it after use."""

    def __init__(
        self, ref: Path | None, modes: Sequence[Mode[Any]], outputs: int, *, is_sphere: bool, fps: float | None
    ) -> None:
        self.ref, self.has_several_outputs = ref, outputs > 1
        self._modes, self._is_sphere, self._fps = modes, is_sphere, fps
        self._shares_features = sum(mode.has_full_size_features for mode in modes) > 1
        self.of_input = Spool(enabled=self.has_several_outputs or self._shares_features)
        """The results that depend only on the input."""
        self._source: Footage | None = None
        self._opened: Opened | None = None
        self._timing: Timing | None = None

    @property
    def source(self) -> Footage | None:
        """The input, opened on first use."""
        if self._source is None and self.ref is not None:
            self._source = self._open_video(self.ref)
        return self._source

    def open_output(self, out: Path) -> Opened:
        """Open an output, and close the previous one if it was another. Raises `VideoReadError`."""
        if self._opened is None or self._opened.output.info.path != out:
            self._close_output()
            output = self._open_video(out, is_output=True)
            self._opened = Opened(output, self.source, Spool(enabled=self._shares_features))
        return self._opened

    def timing(self, find: Callable[[], Timing]) -> Timing:
        """Return the timing of the open output, which is searched only once."""
        self._timing = self._timing or find()
        return self._timing

    def frames(self, video: Footage, mode: Mode[Any], *, keep: bool = False) -> Iterator[GrayFrame]:
        """Return the frames at the mode's size. They are kept if asked, or if another mode reads the same ones."""
        readers = sum(other.footage(video) is mode.footage(video) for other in self._modes)
        return mode.footage(video).frames(keep=keep or readers > 1)

    def close(self) -> None:
        """Delete what was kept of the videos."""
        self._close_output()
        self.of_input.close()
        if self._source is not None:
            self._source.close()

    def _open_video(self, path: Path, *, is_output: bool = False) -> Footage:
        info = probe(path, self._fps)
        if self._is_sphere:
            return SphereFootage(info)
        video = Footage(info, full_size=any(mode.is_script for mode in self._modes))
        try:
            undo_storage(video, self.source if is_output else None)
        except BaseException:
            video.close()
            raise
        return video

    def _close_output(self) -> None:
        if self._opened is not None:
            self._opened.output.close()
            self._opened.of_output.close()
        self._opened = self._timing = None

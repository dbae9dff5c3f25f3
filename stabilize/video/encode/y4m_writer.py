"""Write frames to standard output or a named pipe as Y4M, for other programs and players."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Self

from stabilize.notes import output as output_notes
from stabilize.notes.note import Note
from stabilize.terminal.streams import write_all
from stabilize.video.buffers import in_layout
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.encode.destinations import STANDARD_OUTPUT, Destination, open_pipe, reader_gone
from stabilize.video.encode.mux import output_errors
from stabilize.video.frame import Frame
from stabilize.video.metadata.colour import FULL_RANGE
from stabilize.video.pixel_formats import LAYOUTS
from stabilize.video.probe import MediaInfo
from stabilize.video.upright import Orientation, upright_video
from stabilize.video.y4m import Y4mHeader, header_of, nearest_format, resized_header, write_frame


class Y4mOutput:
    """A context manager that writes frames of one size upright; the `header` of a Y4M source is passed on.

    A named pipe is opened when it has a reader, unless `is_over` says before that none is wanted any more.
    """

    def __init__(
        self,
        source: OpenInput,
        size: tuple[int, int],
        header: Y4mHeader | None = None,
        destination: Destination = STANDARD_OUTPUT,
        is_over: Callable[[], bool] = lambda: False,
    ) -> None:
        self._destination, self._is_over = destination, is_over
        self._orientation = Orientation.of(source.info.video)
        video, size = upright_video(source.info.video), self._orientation.size(size)
        self._format = nearest_format(video.layout) if header is None else video.layout.name
        self._full_range = video.colour.range == FULL_RANGE
        self._line = header_of(video, size, self._format) if header is None else resized_header(header, size)
        self.warnings = tuple(_lost(source.info, self._format))
        source.tracks.indices = frozenset()

    def __enter__(self) -> Self:
        with _pipe_errors(self._destination), ExitStack() as stack:
            self._stream = stack.enter_context(open_pipe(self._destination, self._is_over))
            write_all(self._stream, self._line + b"\n")
            stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        with _pipe_errors(self._destination):
            self._stream.close()

    def write(self, frame: Frame) -> None:
        frame = in_layout(self._orientation.apply(frame), LAYOUTS[self._format], self._full_range)
        with _pipe_errors(self._destination):
            write_frame(self._stream, frame)


def _lost(info: MediaInfo, pix_fmt: str) -> Iterator[Note]:
    """Yield a warning for each property that Y4M cannot store."""
    video = info.video
    if video.closed_captions:
        yield output_notes.closed_captions_lost("Y4M cannot hold them")
    if video.variable_rate:
        yield output_notes.y4m_drifts()
    if video.layout.has_alpha and not LAYOUTS[pix_fmt].has_alpha:
        yield output_notes.transparency_lost("Y4M", pix_fmt)


@contextmanager
def _pipe_errors(destination: Destination) -> Iterator[None]:
    """Convert errors to `OutputError`, except that of a reader that has closed standard output."""
    try:
        yield
    except BrokenPipeError:
        if destination.is_standard_output:
            raise
        raise reader_gone(destination) from None
    except OSError:
        with output_errors(Path(destination.name)):
            raise

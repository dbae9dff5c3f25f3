"""Write a video in one pass, frame by frame."""

from collections.abc import Iterator

from stabilize.files.contexts import GeneratorContext
from stabilize.files.reading import PathLike
from stabilize.notes.note import Note
from stabilize.settings import EncodeConfig
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.descriptions import log_encoding
from stabilize.video.encode.mux import OutputFile, output_errors
from stabilize.video.encode.plan import as_recording, plan_output, with_container
from stabilize.video.frame import Frame
from stabilize.video.probe import MediaInfo, probe


class VideoWriter(GeneratorContext):
    """Writes the processed frames of `source`, with its other tracks, to `target`. A context manager.

    At the end of the context the file is completed and renamed; on an exception it is removed. Frames have strictly
    increasing pts in the input's time base. `size` is their (width, height) in px, by default that of the input. Only
    one thread at a time may use a writer. The other tracks of an `OpenInput` are passed on by its reader, which must
    reach the end of the file before the context ends; with `alone` there are none. A `recording` is kept whatever
    happens (`OutputFile`). Raises `UsageError` for settings that do not fit, `OutputError` if the file cannot be
    written.
    """

    def __init__(
        self,
        source: OpenInput | MediaInfo | PathLike,
        target: PathLike,
        config: EncodeConfig | None = None,
        size: tuple[int, int] | None = None,
        *,
        alone: bool = False,
        recording: bool = False,
    ) -> None:
        known = source if isinstance(source, OpenInput | MediaInfo) else probe(source)
        plan = plan_output(known.info if isinstance(known, OpenInput) else known, target, config, size)
        plan = as_recording(plan) if recording else plan
        self._file = OutputFile(known, with_container(plan, plan.container.without_tracks()) if alone else plan)
        self.plan = self._file.plan
        self._config = config or EncodeConfig()

    @property
    def warnings(self) -> tuple[Note, ...]:
        """What was lost or converted so far."""
        return self._file.warnings

    @property
    def frames(self) -> int:
        """Number of frames written."""
        return self._file.encoder.frames

    def dry_run(self) -> None:
        """Write a file without frames to memory, so that a refusal comes before any work is done."""
        self._file.dry_run()

    def _run(self) -> Iterator[None]:
        log_encoding(self.plan, self._config)
        with self._file:
            yield
            if self.frames:
                with output_errors(self._file.target):
                    packets = self._file.encoder.finish()
                self._file.write(packets)

    def write(self, frame: Frame) -> None:
        """Encode a frame. Raises `ValueError` for a pts that does not increase or another frame size."""
        with output_errors(self._file.target):
            packets = self._file.encoder.encode(frame)
        self._file.write(packets)

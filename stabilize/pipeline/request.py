"""What a caller asks for besides the settings: the files to write, the gyro log, and how the work is distributed."""

from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from stabilize.files.images import is_pattern
from stabilize.files.reading import PathLike

PIPE = "-"
type Purpose = Literal["run", "render", "live", "tune", "handover", "inverse"]


@dataclass(frozen=True, slots=True)
class RunRequest:
    """The arguments of a run that are not settings."""

    target: PathLike | None = None
    """A video file, an image sequence such as out%04d.png, or "-" for Y4M on standard output; None: frames only."""
    purpose: Purpose = "run"
    """The entry point, which selects the rules. "render" is that stage alone, which ignores settings without effect."""
    gyro: PathLike | None = None
    """A gyro log; None: one beside or inside the video."""
    mask: PathLike | None = None
    """A second video that marks which output pixels are real."""
    compare: PathLike | None = None
    """A second video with the input and the output side by side."""
    workers: int = 1
    """Number of processes that analyse and render."""
    scheduler: str | None = None
    """Address of the Dask cluster that runs the workers; None: this machine."""
    cached: bool = False
    """Whether the motion analysis is cached and reused."""
    preview: bool = False
    """Whether the output is a preview."""
    replaces_preview: bool = False
    """Whether the output is tagged as a preview, and may replace a file with that tag."""
    frame_numbers: tuple[int, ...] = ()
    """The numbers of the image sequence that the source was made from; empty for a video."""
    images: tuple[Path, ...] = ()
    """The files of that sequence, whose metadata output images keep."""
    named: frozenset[str] = frozenset()
    """Dotted names of the settings that the user gave explicitly, even at their default value."""
    local_workers: bool = False
    """Whether the workers are known to run as this user. Those of a cluster or of a caller's executor may not."""

    @property
    def is_pipe(self) -> bool:
        """Whether the output goes to standard output."""
        return str(self.target) == PIPE

    @property
    def is_sequence(self) -> bool:
        """Whether the output is an image sequence."""
        return self.target is not None and is_pattern(Path(self.target))

    @property
    def is_video_file(self) -> bool:
        """Whether the output is one encoded file."""
        return self.target is not None and not (self.is_pipe or self.is_sequence)

"""What a mode is given: the frames of an output, each with the input frame of the same moment."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.model import Timing
from stabilize.metrics.video import FramePairs, VideoInfo

if TYPE_CHECKING:
    from stabilize.metrics.robust.selection import Selection


@dataclass(frozen=True)
class Paired:
    """An output and its input, in the size in which one mode reads them."""

    output: Footage
    source: Footage | None
    """None if the output is measured alone."""
    out: VideoInfo
    """The output as it is stored."""
    ref: VideoInfo | None
    """The input as it is stored."""
    pairs: FramePairs
    """Can be read once."""
    timing: Timing
    selection: Selection | None = None
    """Where the mode `robust` tracks motion; None for everywhere."""
    main_only: bool = False
    """Whether that mode leaves out the costly scores which its default table does not show."""
    span_notes: Callable[[], tuple[str, ...]] = tuple
    """Says which part was measured, once the `pairs` have been read."""

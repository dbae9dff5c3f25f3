"""The plan of one output file, which `plan` makes and the encoder and the muxer follow."""

from dataclasses import dataclass
from pathlib import Path

from stabilize.notes.note import Note
from stabilize.video.encode.codecs import Encoding
from stabilize.video.encode.containers import Container
from stabilize.video.encode.track_plan import TrackPlan
from stabilize.video.probe import MediaInfo
from stabilize.video.upright import AS_STORED, Orientation


@dataclass(frozen=True, slots=True)
class OutputPlan:
    """The container, encoding and losses of one output file."""

    info: MediaInfo
    """The input; its origin, rotation tag and pixel aspect ratio are those of the output."""
    target: Path
    """Path of the output, as given."""
    size: tuple[int, int]
    """(width, height) in px of the frames that the encoder gets."""
    container: Container
    """Container of the output."""
    encoding: Encoding
    """Encoding of the video track."""
    overwrite: bool
    """Whether to replace an existing file."""
    warnings: tuple[Note, ...]
    """What is lost or converted. Of the other tracks, only the expected changes are listed."""
    is_recording: bool = False
    """Whether the source cannot be read again, so that the file must be playable at all times and is never removed."""
    has_late_audio: bool = False
    """Whether a recording is written without waiting for the first packet of every track."""
    details: tuple[Note, ...] = ()
    """The notes in full and their reasons, except those about other tracks."""
    orientation: Orientation = AS_STORED
    """How the frames are rotated before encoding, for a container without a rotation tag."""
    tracks: tuple[TrackPlan, ...] = ()
    """What becomes of all tracks but the main video: proposals, until `track_trial` has tried them."""

    @property
    def used_size(self) -> tuple[int, int]:
        """(width, height) in px of the part of each frame that is encoded, before any rotation."""
        return self.orientation.size(self.encoding.size)

"""What a run did."""

from __future__ import annotations

from dataclasses import dataclass

from localfiles.old_names import positional_fields
from stabilize.path.measure import Shake
from stabilize.settings import Border


@positional_fields(
    "source target mask frames shots margin unmeasured gyro_used crop_kept least_crop_kept shake_before shake_after "
    "crop_breathing crop_limit at_crop_limit border filled most_filled seconds warnings support subject_before "
    "subject_after crop_speed",
    "source target frames shots unmeasured gyro_used crop_kept least_crop_kept shake_before shake_after seconds "
    "warnings",
)
@dataclass(frozen=True, slots=True, kw_only=True)
class Report:
    """What a run did."""

    source: str
    """Path of the input."""
    target: str
    """Path of the output."""
    mask: str | None = None
    """Path of the masks; None: not written."""
    frames: int
    """Frames of the output."""
    shots: int
    """Shots, separated by cuts."""
    margin: tuple[int, int] = (0, 0)
    """(x, y) px by which the output is larger than the frame, at each side."""
    unmeasured: int
    """Pairs of frames within a shot without measured motion."""
    gyro_used: bool
    """Whether the rotation comes from a gyroscope log."""
    crop_kept: float
    """Mean share of the frame area that remains after cropping."""
    least_crop_kept: float
    """Smallest such share of any frame."""
    shake_before: Shake
    """Shake of the input."""
    shake_after: Shake
    """Shake of the output."""
    crop_breathing: float = 0.0
    """RMS of the crop's log scale about its own Gaussian smooth (sigma 0.5 s), percent."""
    crop_limit: float = 0.0
    """The largest share of the width that might have been cropped of any frame."""
    at_crop_limit: float = 0.0
    """Share of the frames that are cropped as far as they might be."""
    border: Border = "crop"
    """What the output shows beyond the frame; with any but "crop" nothing is cropped, and the crop has no limit."""
    filled: float = 0.0
    """Mean share of the output's area that its own frame does not show."""
    most_filled: float = 0.0
    """Highest such share of any frame."""
    seconds: dict[str, float]
    """Duration of each stage."""
    warnings: tuple[str, ...]
    """Messages for the user."""
    support: float = 1.0
    """Median share of the picture that showed how the camera moved; 1 where a log told it."""
    subject_before: Shake | None = None
    """Shake in the input of what is filmed before the background; None where nothing is."""
    subject_after: Shake | None = None
    """The same in the output."""
    crop_speed: float = 0.0
    """Median speed of the crop's own zoom, percent a second."""
    gyro_fraction: float | None = None
    """Fraction of the frames in which a gyroscope log was used; None for a path saved by an earlier version."""
    path_frames: int = 0
    """Frames of the stabilised path, which `unmeasured` refers to; retiming makes `frames` differ from it."""

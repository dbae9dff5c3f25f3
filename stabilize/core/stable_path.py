"""The result of a path solver: where each output frame takes its pixels from."""

from dataclasses import replace
from typing import Protocol, Self

from stabilize.core.arrays import Float
from stabilize.core.geometry import NO_BARS, FrameGeometry
from stabilize.core.timeline import Timeline
from stabilize.core.warp_field import WarpField
from stabilize.settings import Border


class StablePath(Protocol):
    """The interface between solvers and the renderer: a path that supplies a warp field for each output frame."""

    @property
    def timeline(self) -> Timeline:
        """Timestamps of the input frames."""

    @property
    def geometry(self) -> FrameGeometry:
        """Geometry of the input frames; the output has the same, plus `margin`."""

    @property
    def margin(self) -> tuple[int, int]:
        """Pixels (x, y) by which the output extends beyond the frame on each side."""

    @property
    def width_share(self) -> Float:
        """(n,) retained fraction of the frame's width."""

    @property
    def shots(self) -> tuple[slice, ...]:
        """Frame ranges between cuts."""

    @property
    def border(self) -> Border:
        """How areas outside the source frame are filled. With "crop", that is at most a borrowed strip."""

    def resized(self, geometry: FrameGeometry) -> Self:
        """Return the same path for a scaled version of the video.

        Args:
            geometry: Geometry of the scaled frames.
        """

    def field(self, source: int, time_s: float) -> WarpField:
        """Return the backward map from the output at a given time to an input frame.

        In a video with black bars, both ends of the map are the active area, and the first call gives an
        `ActiveAreaWarning`. `stabilize.whole_frame_field` returns the map between whole frames.

        Args:
            source: Index of the input frame.
            time_s: Output time in seconds since the first frame. It may lie between frames.

        Raises:
            ValueError: The frame and the time belong to different shots.
        """


def borrows(path: StablePath) -> bool:
    """Return whether a path is a crop that takes strips from neighbouring frames. Only a `SimilarityPath` can be."""
    return bool(getattr(path, "borrows", False))


def without_bars(path: StablePath) -> StablePath:
    """Return the path of a video that is cropped to its active area.

    Its fields are the same, but they now describe whole frames, so they need no `ActiveAreaWarning`.
    It builds and checks a whole path, so do not call it for each frame.
    """
    return path.resized(replace(path.geometry, bars=NO_BARS)) if path.geometry.bars else path

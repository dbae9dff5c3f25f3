"""The motion of a 360-degree camera: what fusion gives the solver in place of a `CameraPath`."""

from dataclasses import dataclass

from stabilize.core.arrays import Float
from stabilize.core.geometry import FrameGeometry
from stabilize.core.timeline import Timeline


@dataclass(frozen=True, slots=True)
class SphereCamera:
    """The orientation of a 360-degree camera in n frames. The world has the axes of the first frame."""

    timeline: Timeline
    """Timestamps of the frames."""
    geometry: FrameGeometry
    """Geometry of the frames."""
    shots: tuple[slice, ...]
    """Frame ranges between cuts."""
    orientation: Float
    """(n, 3) rotation vectors of R_world_cam."""
    up: Float | None = None
    """(n, 3) the direction opposite to gravity in that world, which drifts; NaN in shots that the log misses.

    None without a log that records gravity.
    """

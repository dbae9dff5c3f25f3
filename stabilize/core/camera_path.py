"""The motion of the input camera: the result of fusion, and the input of every path solver."""

from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from stabilize.core.arrays import Float, Float16, Float32, check_mesh
from stabilize.core.capture_time import DEFAULT_CAPTURE_TIME, CaptureTimeParameters
from stabilize.core.checks import check_array, check_shots, require, require_all
from stabilize.core.geometry import FrameGeometry
from stabilize.core.subject import Subject
from stabilize.core.timeline import Timeline
from stabilize.core.view_lens import ViewLens


@dataclass(frozen=True, slots=True)
class CameraPath:
    """The motion of the input camera over n frames, as passed to a path solver.

    It is split into `step`, the global motion that the solver smooths, and `wobble`, the local distortion that the
    warp removes. A solver may reduce the wobble, for example to keep the crop limit, or replace it with its own mesh.
    A *rectified* frame is one without wobble.
    """

    timeline: Timeline
    """Timestamps of the n frames."""
    geometry: FrameGeometry
    """Geometry of the frames."""
    step: Float
    """(n-1, 4) similarities (a, b, x, y) from each rectified frame to the next, in the unit frame.

    `p_next = [[a, -b], [b, a]] p_prev + (x, y)`.
    """
    wobble: Float16
    """(n, rows, cols, 2) displacement by rolling shutter, lens shift, parallax and perspective.

    The rectified point `p` lies at `p + wobble(p)` in the input frame. The grid spans the frame from edge to edge.
    """
    shots: tuple[slice, ...]
    """Frame ranges between cuts."""
    level: Float | None = None
    """(n,) roll of the output in the rectified frame that levels the horizon, in radians. NaN where gravity is
    unknown, and None if it is unknown throughout."""
    subject: Subject | None = None
    """The foreground subject in the rectified frames, if there is one."""
    focus: Float | None = None
    """(n, 4) centre (x, y) and half size (x, y) of the salient region of each frame, as in `Motion.focus`.

    The crop window follows it when the video is reframed to another aspect ratio. It has no other effect on the path.
    """
    error: Float | None = None
    """(n-1,) standard error of each step in the unit frame, from the image and the gyro log together.

    Where a log makes up for a poor image, it leaves out slow drift and the parallax that a gyroscope cannot see.
    It is infinite where neither measured the step. None if `Motion.error` is None, and in a path loaded from a file.
    """
    duplicate: NDArray[np.bool_] | None = None
    """(n-1,) whether the later frame of each pair repeats the earlier one and should get its warp; None if never.

    The review of an `Outlook` marks all duplicates, because the online solver chooses among them.
    """
    mismatch: Float32 | None = None
    """(n, k) running total of the change that step and wobble do not explain, at k points around the frame's outline.

    Where it differs by 1 between two frames, one is about as likely as not to fit the other's border. It is None
    unless the output may show neighbouring frames, and in a path loaded from a file.
    """
    lens: ViewLens | None = None
    """If given, the shift of each step is a turn through this lens, and the wobble lacks the perspective of that turn.

    Only the default solver gets such a path. It is None for plug-ins, and in the path that a solver returns.
    """
    capture_time: CaptureTimeParameters = field(default=DEFAULT_CAPTURE_TIME, repr=False)
    """The thresholds that decide whether uneven timestamps are believed. A path that was loaded has the defaults."""

    def __post_init__(self) -> None:
        frames = len(self.timeline)
        pairs = max(frames - 1, 0)
        check_array(self.step, "step", np.float64, (pairs, 4))
        check_mesh(self.wobble, "wobble", frames)
        require_all(np.isfinite(self.step), "step must be finite")
        require_all(np.hypot(self.step[:, 0], self.step[:, 1]), "a step must have a scale above 0")
        require(self.level is None or self.level.shape == (frames,), f"level must be ({frames},)")
        check_shots(self.shots, frames)
        for name, length in (("error", pairs), ("duplicate", pairs), ("mismatch", frames)):
            values = getattr(self, name)
            require(values is None or len(values) == length, f"{name} must have {length} values")

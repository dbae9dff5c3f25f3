"""What the online solver knows when it decides a frame, and what it expects to follow."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.capture_time import capture_intervals
from stabilize.geometry.crop import output_span
from stabilize.geometry.warp import window_margin
from stabilize.path.online.room import wobble_reach
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.prepare.framing import Framing, framing_of
from stabilize.path.prepare.subject import with_subject
from stabilize.settings import PathConfig

ROLL, SCALE = 2, 3  # the axes are x, y, roll and log scale, in this order; the first three are controlled


@dataclass(frozen=True, slots=True)
class Window:
    """The last shown frames of a shot and all known ones after them, m in total."""

    camera: CameraPath
    config: PathConfig
    """Without keyframes."""
    followed: Float
    """(m-1, 4) the steps of the camera, blended with those of a subject."""
    intervals: Float
    """(m-1,) between the captures, relative to their median."""
    framing: Framing | None
    output: Float
    """(2,) half span of the output."""
    reach: Float
    """(2,) how far the wobble usually moves the frame's edges outwards."""

    @classmethod
    def of(cls, camera: CameraPath, config: PathConfig, *, parameters: PathParameters = DEFAULT_PARAMETERS) -> Window:
        """Prepare some frames of one shot."""
        margin = window_margin(camera.geometry, config.width_over_height)
        followed = with_subject(camera, config, parameters=parameters.subject).step
        framing = framing_of(camera, config, margin, parameters=parameters.framing)
        output = output_span(camera.geometry, margin)
        intervals = capture_intervals(camera, parameters.capture_time)
        return cls(camera, config, followed, intervals, framing, output, wobble_reach(camera.wobble))


@dataclass(frozen=True, slots=True)
class Prediction:
    """What would happen to the crop in the next n frames if the output stood still."""

    known: int
    """Number of these frames that are not forecast."""
    interval_s: float
    intervals: Float
    """(n,) from the previous frame, relative to `interval_s`."""
    offset: Float
    """(3, n) of the crop from the frame's centre."""
    error: Float
    """(3, n) its standard error."""

    @property
    def lead_s(self) -> float:
        """Time from the first frame to the last known one."""
        return (self.known - 1) * self.interval_s

    def extended(self, values: Float) -> Float:
        """Continue values of the known frames (known, ...) with the last one."""
        return values[np.minimum(np.arange(len(self.intervals)), self.known - 1)]

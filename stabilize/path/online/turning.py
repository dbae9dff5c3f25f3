"""Turn the view of the online solver as far as the room allows, and slide it for the rest.

A turn moves the frame's edges further than a shift does. A planner that reserved that room would leave more shake than
the turn removes. So it plans a shift, and where turns would cross the edge, the slow part of that shift slides
instead, as far as needed and for some seconds.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import Float, Float16, FrameGeometry
from stabilize.core.view_lens import ViewLens
from stabilize.geometry.crop import border_points, half_span, place
from stabilize.geometry.similarity import Complex
from stabilize.geometry.turn import apply_turns, local_gain, steps_between_views, turned_wobble
from stabilize.path.online.parameters import TurningParameters


class ViewTurning:
    """The turn of one shot's crop. Shifts are complex numbers x + iy, in units."""

    def __init__(self, geometry: FrameGeometry, output: Float, parameters: TurningParameters) -> None:
        self._geometry, self._parameters, self._frame = geometry, parameters, half_span(geometry)
        self._outline = border_points(output, 3)  # A pinhole moves the corners most, and a fisheye the sides.
        self._lens: ViewLens | None = None
        self._curvature = 0.0
        self._middle = 0j  # of the crop's room
        self._kept = 0j  # the slide that has kept the perspective still while the lens was found
        self._slow_shift, self._sliding_fraction = 0j, 0.0

    def set_lens(self, lens: ViewLens | None, shift: complex) -> None:
        """Take the due frame's lens. `shift` is that of the last crop."""
        curvature = 0.0 if lens is None else float(lens.curvature[0])
        if curvature > self._curvature:  # The new estimate applies only to later moves, or the corners would jump.
            self._kept += (shift - self._slide) * (1 - self._curvature / curvature)
        self._lens, self._curvature = lens, curvature

    def steps(self, step: Complex, shift: Complex) -> Complex:
        """Return the similarities (n, 2) between the turned views, for the camera's steps and the shifts (n+1,)."""
        return step if self._lens is None else steps_between_views(step, shift, self._sliding_lens(len(shift)))

    def advance(self, pose: Float, middle: complex, interval_s: float) -> None:
        """Move the slide, given the expected crop poses (n, 4) of the due and the later frames, which fit as shifts."""
        self._middle = middle
        self._kept *= np.exp(-interval_s / self._parameters.kept_s)
        self._sliding_fraction *= np.exp(-interval_s / self._parameters.recovery_s)
        turn = complex(*pose[0, 2:]) - middle - self._kept
        self._slow_shift += min(interval_s / self._parameters.slow_s, 1) * (turn - self._slow_shift)
        if self._lens is None:
            return
        shifted = np.abs(place(self._outline, pose))
        turned = np.abs(apply_turns(self._outline, pose, self._sliding_lens(len(pose))))
        excess = (turned - self._frame).clip(min=0)
        fraction = (excess / np.maximum(turned - shifted, 1e-9)).max(axis=(1, 2)).clip(max=1)
        # Each frame's need is spread over the frames until then.
        self._sliding_fraction += (1 - self._sliding_fraction) * (fraction / np.arange(1, len(pose) + 1)).max()

    @property
    def edge_gain(self) -> float:
        """How much further than a shift a small turn moves the output's edge."""
        return 1.0 if self._lens is None else max(float(local_gain(self._outline[:, None], self._lens).max()), 1.0)

    @property
    def is_short(self) -> bool:
        """Whether much of the crop's slow shift slides, for lack of room."""
        return self._sliding_fraction > self._parameters.short_fraction

    @property
    def _slide(self) -> complex:
        return self._middle + self._kept + self._sliding_fraction * self._slow_shift

    def turned(self, wobble: Float16, shift: complex) -> Float16:
        """Return the wobble (rows, cols, 2) with which a plain crop at this shift shows the turned view."""
        if self._lens is None:
            return wobble
        turned = turned_wobble(wobble[None], np.array([shift]), self._sliding_lens(1), self._geometry.half_extent)
        return np.asarray(turned[0], np.float16)

    def _sliding_lens(self, count: int) -> ViewLens:
        assert self._lens is not None
        return replace(self._lens, slide=np.array([self._slide])).repeated(count)

"""For `--tripod`: turn all frames of a shot to one orientation, so that a view can be locked by similarities alone."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath
from stabilize.geometry.similarity import Complex, poses_from_frame, to_complex
from stabilize.geometry.turn import steps_between_views, turn_frames

TRAVEL_MAX_UNITS = 0.4  # A shot that gets further from the middle of its range keeps its lens, for the solver to turn.


def turn_to_one_view(camera: CameraPath) -> CameraPath:
    """Turn each shot that stays in place to the middle of its range. Steps and wobble are changed in place."""
    if camera.lens is None:
        return camera
    keeps_lens = np.ones(len(camera.timeline), bool)
    for shot in camera.shots:
        step = to_complex(camera.step[shot.start : shot.stop - 1])
        shift = _middle_of_range(step)
        if np.abs(shift).max() <= TRAVEL_MAX_UNITS:
            turn_frames(camera, shot, _middle_of_range(steps_between_views(step, shift, camera.lens[shot])))
            keeps_lens[shot] = False
    return replace(camera, lens=camera.lens.only_in(keeps_lens))


def _middle_of_range(step: Complex) -> Complex:
    """Return where (n,) each frame shows the middle of the range that the camera covers with its steps (n-1, 2)."""
    factor, shift = poses_from_frame(step, 0).T
    centre = -shift / factor  # of each frame, in the first one
    middle = complex(centre.real.max() + centre.real.min(), centre.imag.max() + centre.imag.min()) / 2
    return np.asarray(factor * middle + shift)

"""For `--tripod`: turn all frames of a shot to one orientation, so that a view can be locked by similarities alone."""

from dataclasses import replace

import numpy as np

from stabilize.core import CameraPath, Float
from stabilize.geometry.similarity import Complex, poses_from_frame, real_points, to_complex
from stabilize.geometry.turn import steps_between_views, turn_frames

UNCROPPED_TRAVEL_MAX = 0.4  # from the middle of the range, in units, if the output has a border


def turn_to_one_view(camera: CameraPath, max_crop: Float | None) -> CameraPath:
    """Turn each shot that stays in place to the middle of its range. Steps and wobble are changed in place.

    A shot that travels too far for its crop limits (n,) keeps its lens. Its output moves, and would show a keystone.
    """
    if camera.lens is None:
        return camera
    keeps_lens = np.ones(len(camera.timeline), bool)
    for shot in camera.shots:
        step = to_complex(camera.step[shot.start : shot.stop - 1])
        shift = _middle_of_range(step)
        extent = np.array(camera.geometry.half_extent)
        travel_max = UNCROPPED_TRAVEL_MAX if max_crop is None else max_crop[shot].max() * extent
        if (np.abs(real_points(shift)) <= travel_max).all():
            turn_frames(camera, shot, _middle_of_range(steps_between_views(step, shift, camera.lens[shot])))
            keeps_lens[shot] = False
    return replace(camera, lens=camera.lens.only_in(keeps_lens))


def _middle_of_range(step: Complex) -> Complex:
    """Return where (n,) each frame shows the middle of the range that the camera covers with its steps (n-1, 2)."""
    factor, shift = poses_from_frame(step, 0).T
    centre = -shift / factor  # of each frame, in the first one
    middle = complex(centre.real.max() + centre.real.min(), centre.imag.max() + centre.imag.min()) / 2
    return np.asarray(factor * middle + shift)

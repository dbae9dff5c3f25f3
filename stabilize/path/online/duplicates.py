"""Find the duplicate frames that must keep the warp of their original.

The solver shifts any other duplicate along its path, which keeps the background's motion even. A subject that the
camera follows would jump by that shift.
"""

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath
from stabilize.geometry.duplicates import subject_would_jump
from stabilize.geometry.subject import displacement_at
from stabilize.path.online.parameters import FreezeParameters
from stabilize.settings import PathConfig


def frozen_frames(camera: CameraPath, config: PathConfig, parameters: FreezeParameters) -> NDArray[np.bool_]:
    """Return which frames (n,) of a short window are duplicates whose shift would make a followed subject jump."""
    frozen, subject = np.zeros(len(camera.timeline), bool), camera.subject
    if subject is None or camera.duplicate is None or config.steady == "background":
        return frozen
    background, own = (displacement_at(step, subject.centre[:-1]) for step in (camera.step, subject.step))
    is_present = subject.share[:-1] > 0
    weight = subject.weight * is_present * ~camera.duplicate
    if not weight.any():
        return frozen
    in_frame, against_background = np.abs(np.average([own, own - background], axis=1, weights=weight))
    if subject_would_jump(in_frame, against_background, config, parameters.jump):
        frozen[1:] = camera.duplicate & is_present
    return frozen

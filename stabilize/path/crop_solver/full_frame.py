"""An output that is not cropped: it keeps the scale of the frame, and may reach beyond it up to a limit.

The limit is a hard constraint on the corners of the output in the rectified frame. The wobble is not counted.
"""

import numpy as np

from stabilize.core import Float
from stabilize.geometry.crop import half_size, half_span, output_span
from stabilize.path.crop_solver.inputs import SolverInput


def at_full_scale(data: SolverInput, pose: Float) -> Float:
    """Move crop poses (n, 4) of scale 1 back within the limit, which the solver keeps only to a tolerance."""
    turn = pose[:, :2]
    free = np.maximum(fill_room(data) - half_size(turn, output_span(data.camera.geometry, data.output_margin)), 0)
    return np.hstack([turn, pose[:, 2:].clip(-free, free)])


def fill_room(data: SolverInput) -> Float:
    """Return how far (2,) from the centre of the frame the output may reach, in units."""
    return half_span(data.camera.geometry) * (1 + 2 * data.config.max_fill)

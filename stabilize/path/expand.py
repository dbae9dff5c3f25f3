"""An output that is larger than the frame, so that it shows every frame whole, wherever the path puts it.

The middle of the output is the same as without the margin; fields have more nodes, at the same density.
"""

from dataclasses import replace

import numpy as np

from stabilize.core import Float
from stabilize.geometry.crop import CHUNK_FRAMES, border_points, place
from stabilize.geometry.grid import sample
from stabilize.geometry.similarity import inverse, to_complex, to_real
from stabilize.geometry.warp import ALIGNED_PX, nodes_for
from stabilize.geometry.wobble import INVERSION_STEPS
from stabilize.path.similarity import SimilarityPath, largest_margin
from stabilize.runtime import spool


def expanded(path: SimilarityPath) -> SimilarityPath:
    """The path with the smallest margin within which all frames lie, or with the largest that there may be."""
    geometry = path.geometry
    size = np.array([geometry.width, geometry.height])
    needed_px = _reach(path) * geometry.half_long_px / np.array([geometry.pixel_aspect, 1.0]) - size / 2
    aligned = np.ceil(needed_px.round(3) / ALIGNED_PX) * ALIGNED_PX
    x, y = np.clip(aligned, 0, largest_margin(geometry)).astype(int).tolist()
    return replace(path, margin=(x, y))


def _reach(path: SimilarityPath) -> Float:
    """How far (2,) from the centre of the output the frames reach, units."""
    half_extent, wobble = path.geometry.half_extent, path.camera.wobble
    border = border_points(np.array(half_extent), max(nodes_for(wobble)))
    if path.correction is not None:
        border = path.correction.from_frame(border[None], border)[0]
    reach = np.zeros(2)
    for chunk in spool.chunks(len(path.crop_pose), wobble, size=CHUNK_FRAMES):
        rectified = border
        for _ in range(INVERSION_STEPS):  # The wobble is defined in the rectified frame, and a turn makes it steep.
            rectified = border - sample(wobble[chunk], rectified, half_extent)
        shown = place(rectified, to_real(inverse(to_complex(path.crop_pose[chunk]))))
        reach = np.maximum(reach, np.abs(shown).max(axis=(0, 1)))
    return reach

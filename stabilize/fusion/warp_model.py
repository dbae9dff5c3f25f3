"""Restrict the wobble to the family of warps that `path.model` names.

A solver adds only a similarity, so the whole warp is affine or a homography if the wobble is.
"""

import numpy as np

from stabilize.core import Float, Float16
from stabilize.geometry.similarity import compose, inverse, nearest_similarity, to_complex, to_real
from stabilize.runtime import spool
from stabilize.settings.values import WarpModel

DEPTH_CHANGE_MAX = 0.25  # limit of each perspective coefficient; it keeps a homography's horizon outside the frame


def restrict_wobble(step: Float, wobble: Float16, nodes: Float, model: WarpModel) -> None:
    """Replace the wobble (n, rows, cols, 2) at the nodes (k, 2) by the nearest one that a model allows, in place.

    A translation or similarity allows none. The shift, roll and scale of the wobble then go into the steps (n-1, 4), so
    that the solver alone decides which of them to correct.
    """
    if model == "mesh":
        return
    is_distorting = model in ("affine", "homography")
    S_input_rectified = np.empty((len(wobble), 2), complex)
    for frames in spool.chunks(len(wobble), wobble):
        moved = nodes + wobble[frames].reshape(-1, *nodes.shape)
        if is_distorting:
            fitted = _nearest_homography(moved, nodes, has_perspective=model == "homography")
            wobble[frames] = (fitted - nodes).reshape(wobble[frames].shape)
        else:
            S_input_rectified[frames], _ = nearest_similarity(moved, nodes)
            wobble[frames] = 0
    if not is_distorting:
        step[:] = to_real(compose(S_input_rectified[1:], compose(to_complex(step), inverse(S_input_rectified[:-1]))))


def _nearest_homography(moved: Float, nodes: Float, *, has_perspective: bool) -> Float:
    """Fit `moved = (A p + t) / (1 + g p)` to m motions (m, k, 2) of the nodes p (k, 2), and return its positions.

    This is the direct linear transform, with A and t eliminated. Without perspective, g is 0 and the fit is affine.
    """
    basis = np.linalg.qr(np.column_stack([nodes, np.ones(len(nodes))]))[0]

    def affine_part(fields: Float) -> Float:
        return np.asarray(basis @ (basis.T @ fields))

    if not has_perspective:
        return affine_part(moved)
    terms = moved[:, None] * nodes.T[..., None]  # (m, 2, k, 2): what each component of g multiplies
    design = (terms - affine_part(terms)).reshape(len(moved), 2, -1)
    perspective = -moved.reshape(len(moved), 1, -1) @ np.linalg.pinv(design)
    depth = 1 + nodes @ perspective.clip(-DEPTH_CHANGE_MAX, DEPTH_CHANGE_MAX).swapaxes(1, 2)
    return np.asarray(affine_part(moved * depth) / depth)

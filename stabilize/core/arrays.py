"""The array types that the stages share, and the validation of meshes.

A mesh is a coarse grid of displacements (x, y) that spans the frame. Displacements are in units: one unit is half the
long side of the frame.
"""

import numpy as np
from numpy.typing import NDArray

from stabilize.core.checks import check_array, require, require_all
from stabilize.runtime.spool import chunks

type Float = NDArray[np.float64]
type Float32 = NDArray[np.float32]
# for meshes: every frame has one, and 11 bits are precise enough for small displacements
type Float16 = NDArray[np.float16]
type Int = NDArray[np.int64]
type UInt8 = NDArray[np.uint8]
MESH_NODES_MAX = 65  # largest number of nodes along either side of a mesh
MESH_UNITS_MAX = 4.0  # largest displacement of a node: twice the long side of the frame


def check_mesh(mesh: Float16, name: str, count: int) -> None:
    """Raise ValueError unless `mesh` is (count, rows, cols, 2) and holds small finite displacements in units."""
    check_array(mesh, name, np.float16, mesh.shape)
    has_mesh_shape = mesh.ndim == 4 and (mesh.shape[0], mesh.shape[3]) == (count, 2)
    require(has_mesh_shape, f"{name} must be ({count}, rows, cols, 2), not {mesh.shape}")
    fewest, most = sorted(mesh.shape[1:3])
    require(fewest >= 2 and most <= MESH_NODES_MAX, f"{name} must have 2 to {MESH_NODES_MAX} nodes per side")
    for part in chunks(count, mesh):  # the array may be on disk
        require_all(np.abs(mesh[part]) <= MESH_UNITS_MAX, f"{name} must be finite, and within {MESH_UNITS_MAX:g} units")

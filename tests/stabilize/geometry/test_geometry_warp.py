"""The grid of a warp field."""

import numpy as np
import pytest

from stabilize.geometry.warp import nodes_for


@pytest.mark.parametrize("mesh", [(10, 17), (17, 10), (33, 19)])
def test_the_nodes_of_the_mesh_are_among_those_of_the_field(mesh: tuple[int, int]) -> None:
    nodes = nodes_for(np.zeros((1, *mesh, 2), np.float16))
    assert not ((np.array(nodes) - 1) % (np.array(mesh) - 1)).any()

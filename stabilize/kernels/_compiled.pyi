# Arrays have two dimensions and contiguous rows; any other type or shape is a ValueError.
from stabilize.core import Float32, UInt8

LANES: int
SIDE_MAX: int
WINDOW: int
BORDER: int
BLOCK: int

def warp_bicubic(source: UInt8, x: Float32, y: Float32, node_row: Float32, out: UInt8, /) -> None:
    """Fill `out` (h, w) from coordinates (nodes, w), between whose rows each of its own lies at `node_row` (1, h)."""

def refine_matches(
    prev: UInt8, next_: UInt8, points: Float32, guesses: Float32, found: UInt8, iterations: int, step_min_px: float, /
) -> None:
    """Move `guesses` (k, 2) to where the `points` are, and set `found` (1, k). The pictures have a `BORDER`."""

def corner_strength(gray: UInt8, out: Float32, /) -> None:
    """Write the smallest eigenvalue over each `BLOCK` whose gradients lie in the picture."""

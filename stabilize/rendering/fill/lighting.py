"""Match the brightness and the colour of a filled border to its frame, for when the exposure or the light changes.

Without this, a blank sky is rejected as misaligned whenever the exposure drifts.
"""

import cv2
import numpy as np

from stabilize import kernels
from stabilize.core import Float32
from stabilize.rendering.fill.layers import ALIGNMENT_CELLS, Placement, alignment_grid, ramp, sample_bilinear
from stabilize.rendering.fill.push_pull import push_pull
from stabilize.rendering.frames.luma import add_to_plane
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.warp.tiles import covering_tiles
from stabilize.video.frame import Frame, Plane

TINT_RAMP_LEVELS = 3.0, 6.0  # mean difference in chroma, in 8-bit levels, over which its correction fades in
TINT_WINDOW_NODES = 3  # side of the area over which that difference is averaged


def chroma_at_nodes(at: Placement) -> Float32:
    """Return a frame's chroma at the nodes (channels, rows, cols), in 8-bit levels. A gray frame has no channels."""
    x, y, scale = at.source_px[..., 0], at.source_px[..., 1], ALIGNMENT_CELLS / max(at.source.frame.size)
    sampled = [sample_bilinear(channel, x, y, scale, (scale - 1) / 2) for channel in at.source.cached(_reduce_chroma)]
    return np.array(sampled, np.float32).reshape(-1, *x.shape)


def estimate_tint(difference: Float32, overlap: Float32) -> Float32 | None:
    """Return the levels (2, rows, cols) to add to a neighbour's chroma, or None if it has the colours of the frame.

    The `difference` (2, rows, cols) of the frame from it counts in their `overlap` (rows, cols), where their luma
    matches. It is continued smoothly beyond the frame's edge.
    """
    mean_levels = np.vdot(np.abs(difference).sum(axis=0), overlap) / max(float(overlap.sum()), 1)
    if mean_levels <= TINT_RAMP_LEVELS[0]:
        return None
    strength = ramp(np.asarray(mean_levels), *TINT_RAMP_LEVELS)
    continued = push_pull(strength * difference.transpose(1, 2, 0), overlap)
    return np.asarray(cv2.blur(continued, (TINT_WINDOW_NODES,) * 2), np.float32).transpose(2, 0, 1)


def add_levels(out: Frame, channel: int, levels: Float32) -> None:
    """Add 8-bit `levels`, given at the nodes (rows, cols), to a channel of a frame in place. Channel 0 is luma."""
    plane, is_deep = _channels(out)[channel], out.layout.max_value == 1023
    if kernels.takes(plane, deep=is_deep):
        kernels.compiled.add_grid(levels * np.float32(out.layout.max_value / 255), plane, is_deep)
        return
    for tile in covering_tiles(np.abs(levels), out.size):
        samples = _channels(out.region(tile.y, tile.x))[channel]
        change = tile.at_samples(levels, samples) * (out.layout.max_value / 255)
        add_to_plane(samples, change, out.layout)


def _channels(frame: Frame) -> list[Plane]:
    """Return views (rows, cols) of luma and of each chroma channel, also if those are interleaved."""
    return [channel for plane in frame.planes[:3] for channel in np.atleast_3d(plane).transpose(2, 0, 1)]


def _reduce_chroma(source: SourceFrame) -> list[Float32]:
    """Return the chroma channels of a frame in 8-bit levels, with `ALIGNMENT_CELLS` samples along the long side."""
    frame = source.frame
    rows, cols = (nodes - 1 for nodes in alignment_grid(frame.size))
    doubled = (cv2.resize(channel, (2 * cols, 2 * rows)) for channel in _channels(frame)[1:])  # faster than averaging
    to_levels = np.float32(255 / frame.layout.max_value)
    return [np.asarray(cv2.resize(one, (cols, rows)), np.float32) * to_levels for one in doubled]

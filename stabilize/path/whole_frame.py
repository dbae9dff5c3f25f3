"""The warp field of a video with black bars, in the coordinates of its whole frames."""

import warnings
from contextvars import ContextVar
from functools import cache

import numpy as np

from stabilize.core import Float, FrameGeometry, StablePath, WarpField, field_nodes

NODE_DENSITY = 4  # relative to the path's own nodes, which the new ones do not meet
_expects_active_area = ContextVar("expects_active_area", default=False)


class ActiveAreaWarning(UserWarning):
    """`path.field()` was called for a video with black bars, so its result refers to the area inside them."""


def active_area_field(path: StablePath, source: int, time_s: float) -> WarpField:
    """Return `path.field`, which refers to the area inside any black bars, without an `ActiveAreaWarning`."""
    token = _expects_active_area.set(True)
    try:
        return path.field(source, time_s)
    finally:
        _expects_active_area.reset(token)


def whole_frame_field(path: StablePath, source: int, time_s: float) -> WarpField:
    """Return `path.field` between whole frames, black bars included; see `stabilize.whole_frame_field`."""
    field, geometry = active_area_field(path, source, time_s), path.geometry
    if not geometry.bars:
        return field
    left, top, right, bottom = geometry.bars.sides
    source_px = field.source_px.astype(np.float64)
    if geometry.bars.kept:
        source_px = _extend(source_px, geometry.height + 2 * path.margin[1], top, bottom)
        source_px = _extend(source_px.swapaxes(0, 1), geometry.width + 2 * path.margin[0], left, right).swapaxes(0, 1)
    return WarpField((source_px + np.array([left, top])).astype(np.float32, order="C"))


def _extend(nodes: Float, length_px: int, before_px: int, after_px: int) -> Float:
    """Resample nodes (n, m, 2) that span `length_px` along the first axis to a span that is longer at both ends."""
    if not (before_px or after_px):
        return nodes
    cells, whole_px = len(nodes) - 1, before_px + length_px + after_px
    count = 1 + NODE_DENSITY * cells * whole_px // length_px
    position = (field_nodes(count, whole_px) - before_px + 0.5) * cells / length_px
    cell = np.floor(position).astype(np.intp).clip(0, cells - 1)  # the outermost cells extrapolate
    return np.asarray(nodes[cell] + (position - cell)[:, None, None] * (nodes[cell + 1] - nodes[cell]))


def warn_of_active_area(geometry: FrameGeometry) -> None:
    """Warn a program that calls a path's `field` for a video with bars; `field` calls this first.

    That field covers only the active area. Code that expects this uses `active_area_field`.
    """
    if geometry.bars and not _expects_active_area.get():
        _warn_once(geometry)


@cache
def _warn_once(geometry: FrameGeometry) -> None:
    warnings.warn(
        f"this video has black bars, so path.field() refers to the {geometry.width}x{geometry.height} px inside them: "
        "to warp whole frames, use stabilize.whole_frame_field(path, source, time_s) or set decode.active_area=off",
        ActiveAreaWarning,
        stacklevel=4,
    )

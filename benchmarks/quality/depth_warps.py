"""The warp fields of a run as plain arrays, and their inverse: where a point of the input appears in the output."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from ..judge import LONG_SIDE, Float

if TYPE_CHECKING:
    from stabilize.core import StablePath

INVERSE_STEPS = 40
INVERSE_TOLERANCE_PX = 0.002


@dataclass(frozen=True, slots=True)
class Warps:
    """The backward maps of all frames of a video, after its display rotation. Black bars are not supported."""

    source_px: Float
    """(n, rows, cols, 2) input pixels of nodes that span the output from edge to edge."""
    size: tuple[int, int]
    """(width, height) of the output."""

    @classmethod
    def from_path(cls, path: StablePath) -> Warps:
        """Evaluate a solved path at its own frames."""
        times_s = (path.timeline.pts - path.timeline.pts[0]) * float(path.timeline.time_base)
        fields = np.array([path.field(index, float(t_s)).source_px for index, t_s in enumerate(times_s)], np.float64)
        source = path.geometry.width, path.geometry.height
        size = source[0] + 2 * path.margin[0], source[1] + 2 * path.margin[1]
        for _ in range((path.geometry.rotation or 0) // 90):
            x, y = np.moveaxis(np.rot90(fields, -1, axes=(1, 2)), -1, 0)
            fields, source, size = np.stack([source[1] - 1 - y, x], axis=-1), source[::-1], size[::-1]
        return cls(np.ascontiguousarray(fields), size)

    @classmethod
    def identity(cls, frames: int, size: tuple[int, int], nodes: tuple[int, int] = (2, 2)) -> Warps:
        """Leave the input as it is; `nodes` are (rows, cols)."""
        return cls(np.repeat(_nodes_px(size, nodes)[None], frames, axis=0), size)

    @property
    def scale(self) -> float:
        """The factor from output pixels to pixels at a long side of 640."""
        return LONG_SIDE / max(self.size)

    def source_area_px(self) -> Float:
        """Return the area (n,) of the input that each output frame shows."""
        field = self.source_px
        outline = np.concatenate([field[:, 0], field[:, :, -1], field[:, -1, ::-1], field[:, ::-1, 0]], axis=1)
        x, y = np.moveaxis(outline, -1, 0)
        return np.asarray(np.abs(np.sum(x * np.roll(y, -1, 1) - y * np.roll(x, -1, 1), axis=1)) / 2)

    def to_source(self, frame: int, output_px: Float) -> Float:
        """Interpolate the field bilinearly at output points (k, 2); it continues linearly beyond the edges."""
        field = self.source_px[frame]
        cells = np.array(field.shape[1::-1]) - 1
        place = (output_px + 0.5) * (cells / self.size)
        cell = np.clip(np.floor(place), 0, cells - 1).astype(int)
        across, down = (place - cell).T[..., None]
        nodes, first = field.reshape(-1, 2), cell[:, 1] * field.shape[1] + cell[:, 0]
        top, bottom = (
            nodes.take(left, 0) * (1 - across) + nodes.take(left + 1, 0) * across
            for left in (first, first + field.shape[1])
        )
        return np.asarray(top + (bottom - top) * down)

    def to_output(self, frame: int, source_px: Float) -> Float:
        """Return where input points (..., 2) appear in the output; NaN outside it and for NaN."""
        flat = source_px.reshape(-1, 2)
        known = np.isfinite(flat[:, 0])
        output = np.full(flat.shape, np.nan)
        output[known] = self._invert(frame, flat[known])
        output[~((output >= -0.5) & (output <= np.array(self.size) - 0.5)).all(axis=1)] = np.nan
        return output.reshape(source_px.shape)

    def _invert(self, frame: int, target: Float) -> Float:
        """Iterate with the Jacobian of the whole frame, halving a point's step whenever its error grows.

        Newton's method diverges where a cell is nearly folded. A point that does not converge keeps its last position:
        dropping it would hide the worst distortion.
        """
        field = self.source_px[frame]
        source = np.column_stack([field.reshape(-1, 2), np.ones(field[..., 0].size)])
        affine = np.linalg.lstsq(source, _nodes_px(self.size, field.shape[:2]).reshape(-1, 2), rcond=None)[0]
        output = target @ affine[:2] + affine[2]
        active, step, last = np.arange(len(target)), np.ones(len(target)), np.full(len(target), np.inf)
        for _ in range(INVERSE_STEPS):
            error = target[active] - self.to_source(frame, output[active])
            length = np.hypot(*error.T)
            step = np.where(length > last, step / 2, step)
            output[active] += step[:, None] * (error @ affine[:2])
            going = length > INVERSE_TOLERANCE_PX
            active, step, last = active[going], step[going], length[going]
            if not len(active):
                break
        return np.asarray(output)


def _nodes_px(size: tuple[int, int], nodes: tuple[int, ...]) -> Float:
    x, y = (np.linspace(-0.5, length - 0.5, count) for length, count in zip(size, nodes[::-1], strict=True))
    return np.stack(np.meshgrid(x, y), axis=-1)

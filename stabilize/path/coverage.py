"""How far neighbouring frames extend each frame, and how much of an output would have to be invented beyond that.

Areas are described along `RAYS` rays from the centre of a rectified frame through evenly spaced points of its outline.
A *radius* is 1 at that outline. All rays stand for sectors of the same area, so the fraction of the frame's area
between two outlines is the mean difference of their squared radii.

An *offset* (sine of the roll, x, y) is a crop pose of scale 1 without its first component.
"""

from dataclasses import dataclass, replace

import numpy as np

from stabilize.core import CameraPath, Float, Float16, FrameGeometry
from stabilize.core.checks import require
from stabilize.core.motion import EDGE_SEGMENTS
from stabilize.geometry.crop import border_points, half_span, output_span
from stabilize.geometry.fill_reach import FillReach, fill_reach
from stabilize.geometry.frame_selection import Index, take_rows
from stabilize.geometry.grid import sample
from stabilize.geometry.similarity import Complex, complex_points, compose, inverse, to_complex
from stabilize.geometry.smoothing import running_sum
from stabilize.geometry.warp import Margin
from stabilize.path.crop_solver.parameters import CoverageParameters
from stabilize.runtime import spool

RAYS = EDGE_SEGMENTS  # one through the middle of each; stored in path files
TRUST_LEVELS = 3  # stored in path files
RADIUS_MAX = 4.0  # beyond the widest border that the settings allow
BISECTIONS = 9  # find the edge of the corridor to a fraction of a pixel
CHUNK_FRAMES = 256


@dataclass(frozen=True, slots=True)
class Coverage:
    """The corridor of an output with a filled border, in n frames."""

    radius: Float16
    """(n, TRUST_LEVELS, RAYS) outline of what each frame and its neighbours show. Each level admits less reliable
    neighbours than the one before, and the levels count as equally likely to be what the renderer can use."""
    budget: Float
    """(n,) fraction of the output that may be invented."""
    max_fill: float
    """The widest border, as in the settings."""

    def __post_init__(self) -> None:
        require(0 <= self.max_fill <= 1, "max_fill must be from 0 to 1")

    def select(self, frames: Index) -> Coverage:
        """Return the coverage of the given frames."""
        return replace(self, radius=take_rows(self.radius, frames), budget=self.budget[frames])


def ray_points(geometry: FrameGeometry) -> Float:
    """Return the points (RAYS, 2) at which the rays cross the frame's outline, in order around it."""
    return border_points(half_span(geometry), RAYS // 2 + 1)[1::2]


def covered_radii(camera: CameraPath, parameters: CoverageParameters) -> Float16:
    """Return `Coverage.radius` for the neighbours within reach (`geometry.fill_reach`)."""
    radius: Float16 = spool.zeros((len(camera.timeline), TRUST_LEVELS, RAYS), np.float16)
    reach = fill_reach(camera.timeline.interval_s)
    for shot in camera.shots:
        for chunk in spool.chunks(
            shot.stop, radius, camera.wobble, camera.mismatch, size=CHUNK_FRAMES, start=shot.start
        ):
            outline, mismatch = neighbour_outlines(camera, np.arange(chunk.start, chunk.stop), shot, reach, parameters)
            radius[chunk] = _trusted_radii(outline, mismatch, parameters)
    return radius


def neighbour_outlines(
    camera: CameraPath, frames: Index, shot: slice, reach: FillReach, parameters: CoverageParameters
) -> tuple[Float, Float]:
    """Return the radii (m, k, RAYS) that m frames of a shot and their neighbours cover, and the mismatch of each.

    The first of the k is the frame itself.
    """
    by_phase = [reach.offsets(phase) for phase in range(reach.anchor_every)]
    count = 1 + max(map(len, by_phase))
    offsets = np.array([[0] * (count - len(row)) + row for row in by_phase])
    neighbours = (frames[:, None] + offsets[frames % reach.anchor_every]).clip(shot.start, shot.stop - 1)
    first = neighbours.min()
    to_neighbour = _relative_poses(
        to_complex(camera.step[first : neighbours.max()]), frames - first, neighbours - first
    )
    return _outlines(camera, frames, neighbours, to_neighbour, parameters)


def mosaic_radii(camera: CameraPath, hold: slice, parameters: CoverageParameters) -> tuple[Float16, Float]:
    """Predict the renderer's mosaic of a hold with m frames from those that extend furthest towards each corner.

    Returns:
        The radii (m, TRUST_LEVELS, RAYS) that it covers, and the offsets (m, 3) of the hold's mean view.
    """
    steps = to_complex(camera.step[hold.start : hold.stop - 1])
    rotation_scale = np.cumprod(np.append(1, steps[:, 0]))
    centre = -running_sum(steps[:, 1] / rotation_scale[1:])  # of each frame, in the first one
    from_first = np.column_stack([rotation_scale, -rotation_scale * centre])
    diagonals = complex_points(border_points(np.ones(2), 2))
    chosen = (centre[:, None] * diagonals).real.argmax(axis=0)
    frames = np.arange(hold.start, hold.stop)
    to_chosen = compose(from_first[chosen], inverse(from_first)[:, None])
    outlines = _outlines(camera, frames, np.tile(frames[chosen], (len(frames), 1)), to_chosen, parameters)
    radius = _trusted_radii(*outlines, parameters)
    roll, shift = np.angle(rotation_scale), rotation_scale * (centre.mean() - centre)
    return radius, np.column_stack([np.sin(roll - roll.mean()), shift.real, shift.imag])


def _trusted_radii(outline: Float, mismatch: Float, parameters: CoverageParameters) -> Float16:
    """Return the radii (m, TRUST_LEVELS, RAYS) of the neighbours (m, k, RAYS) that each level admits."""
    levels = [(outline * (mismatch <= limit)).max(axis=1) for limit in parameters.mismatch_levels]
    return np.stack(levels, axis=1).astype(np.float16)


def _outlines(
    camera: CameraPath, frames: Index, neighbours: Index, to_neighbour: Complex, parameters: CoverageParameters
) -> tuple[Float, Float]:
    """Return the result of `neighbour_outlines` for any neighbours (m, k), given the similarities (m, k, 2)."""
    distance = np.abs(neighbours - frames[:, None])[..., None]
    points, sources = ray_points(camera.geometry), np.unique(neighbours)
    # A ray leaves a neighbour close to that neighbour's own ray, so the wobble there is a good approximation.
    wobble = complex_points(sample(camera.wobble[sources], points, camera.geometry.half_extent))
    origin = to_neighbour[..., 1:] + wobble[np.searchsorted(sources, neighbours)]
    span = np.subtract.outer(half_span(camera.geometry), parameters.faded_edge * (distance > 0))
    enters, leaves = _cross_rectangle(origin, to_neighbour[..., :1] * complex_points(points), span)
    outline = leaves * (enters <= 1)  # a neighbour does not count beyond a gap

    difference = 0 if camera.mismatch is None else np.abs(camera.mismatch[neighbours] - camera.mismatch[frames, None])
    # Only a mosaic is further away than the reach. A standing camera returns, so its mismatch does not keep growing.
    mismatch = difference / np.maximum(distance / fill_reach(camera.timeline.interval_s).before, 1)
    return outline, mismatch


def _relative_poses(steps: Complex, frames: Index, neighbours: Index) -> Complex:
    """Return the similarities (m, k, 2) from m frames to their neighbours (m, k), along the steps between them."""
    distance = neighbours - frames[:, None]
    poses: Complex = np.zeros((*distance.shape, 2), complex) + np.array([1, 0])
    for direction, directed_steps in ((1, steps), (-1, inverse(steps))):
        carried = np.array([1, 0], complex)
        for count in range(1, (direction * distance).max() + 1):
            pairs = frames + count - 1 if direction > 0 else frames - count
            carried = compose(directed_steps.take(pairs, axis=0, mode="clip"), carried)
            rows, columns = np.nonzero(distance == direction * count)
            poses[rows, columns] = carried[rows]
    return poses


def _cross_rectangle(origin: Complex, direction: Complex, span: Float) -> tuple[Float, Float]:
    """Return the radii at which rays enter and leave a centred rectangle; both are 0 for a ray that misses it."""
    enters, leaves = np.zeros(1), np.full(1, RADIUS_MAX)
    for start, slope, half in ((origin.real, direction.real, span[0]), (origin.imag, direction.imag, span[1])):
        per_unit = 1 / (slope + 1e-30)
        middle, half_length = -start * per_unit, half * np.abs(per_unit)
        enters, leaves = np.maximum(enters, middle - half_length), np.minimum(leaves, middle + half_length)
    hits = leaves > enters
    return enters * hits, leaves * hits


class InventedArea:
    """Predicts the invented fraction of m output frames from their `Coverage.radius`."""

    def __init__(self, radius: Float16, geometry: FrameGeometry, margin: Margin) -> None:
        self._covered_area = radius.astype(np.float64).swapaxes(0, 1) ** 2
        self._rays = complex_points(ray_points(geometry))
        self._span = output_span(geometry, margin)
        self._area_ratio = half_span(geometry).prod() / self._span.prod()

    def __call__(self, offset: Float) -> Float:
        """Return the expected fraction (m,) at offsets (m, 3)."""
        undo_roll = np.exp(-1j * np.arcsin(offset[:, :1].clip(-1, 1)))
        origin = -undo_roll * complex_points(offset[:, None, 1:])
        enters, leaves = _cross_rectangle(origin, undo_roll * self._rays, self._span)
        uncovered = np.maximum(leaves**2 - np.maximum(self._covered_area, enters**2), 0)
        return np.asarray(uncovered.mean(axis=(0, 2)) * self._area_ratio)

    def free_fraction(self, start: Float, move: Float, budget: Float) -> Float:
        """Return which fraction (m,) of moves (m, 3) from the offsets `start` keeps within the budget (m,)."""
        fraction = np.zeros(len(move))
        for halving in range(1, BISECTIONS + 1):
            trial = fraction + 0.5**halving
            fraction = np.where(self(start + trial[:, None] * move) <= budget, trial, fraction)
        return fraction

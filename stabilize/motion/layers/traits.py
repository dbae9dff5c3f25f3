"""Describe the extent and the motion of a layer over several blocks of a shot.

Motions are (m, 3) coefficients of the `affine_basis`, in pixels per step.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import ArrayLike

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.motion.fitting.models import median, weighted_median
from stabilize.motion.layers.flow_block import affine_basis
from stabilize.motion.layers.split import TINY, Layer
from stabilize.motion.layers.world_parameters import WorldParameters


@dataclass(frozen=True, slots=True)
class Traits:
    """What speaks for or against one layer as the world. After a change, fit `layers.world_classifier` again."""

    area: float
    """Fraction of the cells that it occupies."""
    spread: float
    """Area of the rectangle with its second moments, as a fraction of the frame."""
    reach: float
    """Mean squared distance from the frame's centre: 2/3 for the whole frame, and 2 for a corner."""
    width: float
    """Horizontal extent of that rectangle, as a fraction of the displayed frame's."""
    speed_px: float
    """Typical displacement per step."""
    travel_px: float
    """Speed per step that remains when its motion is averaged over seconds."""
    sway_px: float
    """Typical velocity across its lasting direction."""
    shake_px: float
    """Typical acceleration, without that along a lasting direction, which traffic and dropped frames also have."""
    scatter_px: float
    """Typical residual of its matches."""
    in_front: float
    """From 1 if it covers the other layer to -1 if it is covered."""
    interleaved: float
    """From 0 if it has a clear border with the other layer to 1 if they are mixed."""
    coarse_area: float
    """Fraction of the blurred image that follows it."""
    opacity: float
    """From 1 if the blurred image follows it in its own cells to -1 if that follows the other layer even there."""
    match_fraction: float
    """Fraction of all matches, however weak, that follow it."""


def describe_layer(
    sightings: Sequence[Layer],
    weights: Sequence[float],
    grid: tuple[int, int],
    lies_on_its_side: bool,
    parameters: WorldParameters,
) -> Traits:
    """Describe a layer from its sightings in several blocks."""

    def mean(per_block: ArrayLike) -> float:
        return float(np.dot(per_block, weights) / sum(weights))

    moments = np.array([cell_moments(layer.occupancy, grid) for layer in sightings])
    across = 2 if lies_on_its_side else 1
    motion = np.concatenate([sightings[0].motion, *(layer.motion[layer.new_from :] for layer in sightings[1:])])
    window = np.hanning(min(len(motion), parameters.travel_steps) + 2)[1:-1]
    lasting = np.column_stack([np.convolve(coefficient, window / window.sum(), "valid") for coefficient in motion.T])
    speed_px, travel_px = (typical_displacement(one, moments.mean(axis=0)) for one in (motion, lasting))
    centres = moments[:, 0]
    sways_px, shakes_px = np.transpose([_sway_and_shake(*one) for one in zip(sightings, centres, strict=True)])
    return Traits(
        area=mean([layer.occupancy.mean() for layer in sightings]),
        spread=mean(3 * np.sqrt(np.abs(np.linalg.det(moments)))),
        reach=mean(moments[:, 1, 1] + moments[:, 2, 2]),
        width=mean(np.sqrt(3 * np.abs(moments[:, across, across] - moments[:, 0, across] ** 2))),
        speed_px=speed_px,
        # Unlike the median speed, the average includes the few steps in which a small layer's fit has slipped.
        travel_px=min(travel_px, parameters.travel_per_speed_max * speed_px),
        sway_px=mean(sways_px),
        shake_px=mean(shakes_px),
        scatter_px=mean([layer.scatter_px for layer in sightings]),
        in_front=mean([layer.in_front for layer in sightings]),
        interleaved=mean([layer.interleaved for layer in sightings]),
        coarse_area=mean([np.maximum(layer.coarse_preference, 0).mean() for layer in sightings]),
        opacity=mean([layer.occupancy @ layer.coarse_preference / layer.occupancy.sum() for layer in sightings]),
        match_fraction=mean([layer.match_fraction for layer in sightings]),
    )


def _sway_and_shake(layer: Layer, point: Float) -> tuple[float, float]:
    """Return the median speed and acceleration of a layer's point (1, x, y), except along its lasting direction.

    Steps count by their support, because the fit of a layer that is out of view is arbitrary.
    """
    velocity, support = layer.motion @ point, layer.support
    direction = support @ velocity / (support @ np.abs(velocity) + TINY)  # short if the point goes to and fro

    def median_across(vectors: Complex, weight: Float) -> float:
        size = np.abs(vectors - direction * (vectors * direction.conjugate()).real)
        return weighted_median(size, weight)

    return median_across(velocity, support), median_across(np.diff(velocity), np.minimum(support[1:], support[:-1]))


def cell_moments(weight: Float, grid: tuple[int, int]) -> Float:
    """Return the mean products (3, 3) of 1, x and y over cells with positive weights (c,)."""
    basis = affine_basis(grid)
    return np.asarray(basis * (weight / weight.sum()) @ basis.T)


def typical_displacement(motion: Complex, moments: Float) -> float:
    """Return the median over time of a motion's RMS displacement in the region with these `cell_moments`."""
    return float(np.sqrt(median(np.abs(np.sum(motion.conj() @ moments * motion, axis=1)))))

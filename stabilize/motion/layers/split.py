"""Split the matches of a block into two layers, each with an affine motion in every step.

This is a mixture of motions (Wang and Adelson 1994; Jepson and Black 1993), fitted by expectation-maximisation. Each
cell has one prior for the whole block, so a layer keeps its identity through moments in which both move alike. The
first layer grows from the slowest cells. Any block can be split; `layers.world` judges whether the layers are real.

A block has m steps and c cells (`layers.flow_block`). Lengths are pixels of the analysed frames.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Float32
from stabilize.geometry.similarity import Complex
from stabilize.motion.layers.flow_block import FlowBlock, affine_basis
from stabilize.motion.layers.occlusion import measure_occlusion
from stabilize.motion.layers.world_parameters import SplitParameters

TINY = 1e-9


@dataclass(frozen=True, slots=True)
class Layer:
    """A part of the image that moves as one."""

    motion: Complex
    """(m, 3) coefficients of its flow in the `affine_basis`."""
    occupancy: Float
    """(c,) how clearly each cell shows it, from 0 to 1."""
    support: Float
    """(m,) weight of the matches that fit it, and not the other layer, in each step."""
    scatter_px: float
    """Typical residual of its matches."""
    in_front: float
    """From 1 if it covers the other layer to -1 if it is covered."""
    interleaved: float
    """From 0 if it has a clear border with the other layer to 1 if they are mixed."""
    coarse_preference: Float32
    """(c,) from 1 where the blurred image follows it to -1 where that follows the other layer."""
    match_fraction: float
    """Fraction of all matches, however weak, that are clearly nearer to it than to the other layer."""
    new_from: int = 0
    """The first step that no earlier block has."""


@dataclass(frozen=True, slots=True)
class Split:
    """The two layers of a block, and the assignment of its matches."""

    layers: tuple[Layer, Layer]
    in_first: Float32
    """(m, c) probability that a match belongs to the first layer."""
    contrast: Float32
    """(m, c) from 0 where both layers move alike to 1 where a match can tell them apart."""
    agreement: Float32
    """(m, c) from 0 for a match that fits neither layer to 1 for one that fits its own."""
    drag: tuple[Float32, Float32]
    """(m, c) for each layer, how far the other one drags a match whose window shows both, relative to its scatter."""
    explained: Float32
    """(m, c) from 1 for a match that moves roughly like either layer to 0 for one that belongs to a third."""


def split_block(block: FlowBlock, parameters: SplitParameters, like: tuple[Layer, Layer] | None = None) -> Split | None:
    """Return the two layers that explain a block best, or None if it has too few matches.

    With the layers of another block as `like`, the fit starts from their cells.
    """
    weight, cell_weight = block.weight, block.weight.sum(axis=0) + TINY
    is_seed = _slowest_cells(block, parameters)
    if len(weight) < parameters.steps_min or not is_seed.any():
        return None
    noise = parameters.noise_px**2 + parameters.noise_sigmas**2 * block.variance
    first, second = (_AffineFit(block, noise, parameters) for _ in range(2))
    if like is None:
        first.start(weight * (is_seed + 1e-5) / (noise + np.abs(block.flow) ** 2))
        first.update(weight * (is_seed + 1e-5))
        second.start(weight * _dissent(block, first, noise))
    else:
        for fit, own, other in zip((first, second), like, like[::-1], strict=True):
            is_alone = own.occupancy * (1 - other.occupancy)
            fit.start(weight * (is_alone**2 + 1e-6).astype(np.float32))

    def probability_of_first() -> Float32:
        log_ratio = np.log((noise + second.squared_residual) / (noise + first.squared_residual))
        votes = weight * log_ratio
        unanimity = votes.sum(axis=0) / (np.abs(votes).sum(axis=0) + parameters.undecided_vote * cell_weight)
        log_odds = 2 * log_ratio + parameters.cell_log_odds * unanimity  # Student's distribution of the residuals
        return np.asarray((1 + np.tanh(log_odds / 2)) / 2)

    first.exchange(second, _exchanged_steps(weight, first, second, noise, parameters))
    in_first = probability_of_first()
    for _ in range(parameters.iterations):
        first.update(weight * in_first)
        second.update(weight * (1 - in_first))
        in_first = probability_of_first()

    squared_gap = np.abs(first.flow - second.flow) ** 2
    contrast = squared_gap / (squared_gap + 4 * noise)
    # Relative to its mean, so that a layer's size does not depend on how often it moves apart.
    telling = weight * contrast / (np.vdot(weight, contrast) / weight.sum() + TINY)
    squared_tolerance = noise + parameters.gap_tolerance**2 * squared_gap
    in_front, interleaved = measure_occlusion(in_first, weight * contrast, (first.motion, second.motion), block.grid)
    preference = block.image.preference(first.flow, second.flow)

    def describe(fit: _AffineFit, membership: Float32, sign: int) -> Layer:
        occupancy, support, scatter_px = fit.measure_inliers(telling * membership, squared_tolerance)
        is_near = (weight > 0) & (4 * fit.squared_residual < squared_gap)
        return Layer(
            motion=fit.motion,
            occupancy=occupancy,
            support=support,
            scatter_px=scatter_px,
            in_front=sign * in_front,
            interleaved=interleaved,
            coarse_preference=sign * preference,
            match_fraction=float(np.count_nonzero(is_near) / np.count_nonzero(weight)),
        )

    layers = describe(first, in_first, 1), describe(second, 1 - in_first, -1)
    squared_residual = np.minimum(first.squared_residual, second.squared_residual)
    return Split(
        layers=layers,
        in_first=in_first,
        contrast=contrast,
        agreement=1 / (1 + (squared_residual / (2 * noise)) ** 2),
        drag=(
            first.drag_px(second, weight * in_first) / layers[0].scatter_px,
            second.drag_px(first, weight * (1 - in_first)) / layers[1].scatter_px,
        ),
        explained=1 / (1 + (squared_residual / (2 * squared_tolerance)) ** 2),
    )


def _slowest_cells(block: FlowBlock, parameters: SplitParameters) -> Float32:
    """Return 1 for the slowest of the well-tracked cells (c,), and 0 for the others."""
    weight, is_seed = block.weight, np.zeros(block.weight.shape[1], np.float32)
    tracked = np.flatnonzero(weight.mean(axis=0) > parameters.seed_weight_min)
    if len(tracked) > parameters.seeds_min:
        weighted_speed = weight * np.abs(block.flow)
        step_speed = weighted_speed.sum(axis=1) / (weight.sum(axis=1) + TINY) + parameters.noise_px
        relative_speed = (1 / step_speed @ weighted_speed)[tracked] / weight.sum(axis=0)[tracked]
        count = max(parameters.seeds_min, int(parameters.seed_fraction * len(tracked)))
        is_seed[tracked[np.argsort(relative_speed, kind="stable")[:count]]] = 1
    return is_seed


def _dissent(block: FlowBlock, fit: _AffineFit, noise: Float32) -> Float32:
    """Return weights (m, c) that favour the outliers of a fit in cells whose residual changes, unlike parallax."""
    change = np.abs(np.diff(block.flow - fit.flow, axis=0)) ** 2 / (noise[1:] + noise[:-1])
    weight = np.minimum(block.weight[1:], block.weight[:-1])
    unevenness = (weight * np.log1p(change)).sum(axis=0) / (weight.sum(axis=0) + 1)
    is_outlier = fit.squared_residual / (fit.squared_residual + 2 * noise)
    outlier_fraction = (block.weight * is_outlier).sum(axis=0) / (block.weight.sum(axis=0) + 1)
    # The constants leave some matches in steps in which both layers move alike.
    return np.asarray((outlier_fraction * (unevenness + 0.1)) ** 2 * (is_outlier + 0.05) + 1e-6)


def _exchanged_steps(
    weight: Float32, first: _AffineFit, second: _AffineFit, noise: Float32, parameters: SplitParameters
) -> NDArray[np.bool_]:
    """Return in which steps (m,) two fits have changed places: the cells prefer the other one than shortly before."""
    advantage = second.squared_residual - first.squared_residual
    votes = weight * advantage / (second.squared_residual + first.squared_residual + 2 * noise)
    recent, is_exchanged = np.zeros_like(votes[0]), np.zeros(len(votes), bool)
    for step, vote in enumerate(votes):
        is_exchanged[step] = vote @ recent < 0
        recent = parameters.vote_decay * recent + (-vote if is_exchanged[step] else vote)
    return is_exchanged


class _AffineFit:
    """Iteratively reweighted least squares for all steps of one layer. `noise` (m, c) is a squared tolerance."""

    def __init__(self, block: FlowBlock, noise: Float32, parameters: SplitParameters) -> None:
        self._block, self._noise, self._parameters = block, noise, parameters
        basis = affine_basis(block.grid)
        self._basis, self._products = basis.astype(np.complex64), (basis[:, None] * basis).reshape(9, -1).T
        self.motion: Complex = np.zeros((len(noise), 3), complex)
        self.flow = np.zeros_like(block.flow)
        self.squared_residual: Float32 = np.zeros_like(noise)

    def start(self, weight: Float32) -> None:
        """Find a first motion from weights (m, c). It is nearly a translation, which cannot bridge two layers."""
        for scale in self._parameters.start_scales:
            self._solve(weight, scale**2 * self._noise, self._parameters.start_slope_ridge)

    def update(self, weight: Float32) -> None:
        """Refit once with the matches' weights (m, c)."""
        self._solve(weight, self._parameters.update_scale**2 * self._noise, self._parameters.slope_ridge)

    def exchange(self, other: _AffineFit, steps: NDArray[np.bool_]) -> None:
        """Exchange the residuals of some steps (m,) with another fit. The next update starts from them."""
        own, others = self.squared_residual, other.squared_residual
        own[steps], others[steps] = others[steps], own[steps]

    def _solve(self, weight: Float32, squared_scale: Float32, slope_ridge: float) -> None:
        robust_weight = weight * squared_scale / (squared_scale + self.squared_residual) ** 2  # Geman-McClure
        normal = (robust_weight @ self._products).reshape(-1, 3, 3)
        normal = normal + normal[:, :1, :1] * np.diag([0, slope_ridge, slope_ridge]) + TINY**2 * np.eye(3)
        right_side = (robust_weight * self._block.flow) @ self._basis.T
        self.motion = np.asarray(np.linalg.solve(normal, right_side[..., None])[..., 0], complex)
        self.flow = self.motion.astype(np.complex64) @ self._basis
        self.squared_residual = np.abs(self._block.flow - self.flow) ** 2

    def drag_px(self, other: _AffineFit, weight: Float32) -> Float32:
        """Return the part (m, c) of the residuals that is in proportion to the other layer's relative motion."""
        gap, residual = other.flow - self.flow, self._block.flow - self.flow
        gap_px = np.abs(gap)
        weight = weight / (gap_px**2 + self.squared_residual + self._noise)
        fraction = (weight * (residual * gap.conj()).real).sum(axis=0) / ((weight * gap_px**2).sum(axis=0) + TINY)
        return np.asarray(np.maximum(fraction, 0) * gap_px)

    def measure_inliers(self, weight: Float32, squared_tolerance: Float32) -> tuple[Float, Float, float]:
        """Return the occupancy, support and scatter of the `Layer` whose matches have these weights (m, c)."""
        parameters = self._parameters
        # The weight counts twice, because the large window of a weak match may show a layer that is far from its cell.
        weight = weight * self._block.weight
        support = weight / (1 + (self.squared_residual / squared_tolerance) ** 2)
        occupancy = 1 / (1 + (parameters.occupied_support / (support.mean(axis=0, dtype=float) + 1e-6)) ** 3)
        log_residual = np.log(self.squared_residual + parameters.scatter_min_px**2) / 2
        scatter_px = float(np.exp(np.vdot(weight, log_residual) / (weight.sum() + TINY)))
        return occupancy, support.sum(axis=1, dtype=float), scatter_px

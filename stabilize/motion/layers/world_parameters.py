"""The thresholds that assign tracks to layers, and that choose the world among those.

These are groups of `MotionParameters`. Pixels are those of the analysed frames, and a step lasts about 1/30 s. Two
values give the ends of a linear ramp. They were chosen on the tuning clips of the robustness benchmark with near
layers, and on real clips with trains, followed subjects and parallax.
"""

from __future__ import annotations

from stabilize.runtime.parameter_class import parameter_class


@parameter_class
class SplitParameters:
    """The fit of two layers to a block of steps (`layers.split`)."""

    block_steps: int = 36
    """Length of a block."""
    steps_min: int = 12
    """Length below which a shot is not split."""
    noise_px: float = 0.2
    """Residual that an exact match may have from its layer."""
    noise_sigmas: float = 2.0
    """Number of its own standard errors that a match may add to that."""
    seed_weight_min: float = 0.25
    """Mean weight from which a cell is well tracked."""
    seed_fraction: float = 0.1
    """Fraction of those cells from which the first layer grows."""
    seeds_min: int = 4
    """Smallest number of such cells."""
    start_scales: tuple[float, ...] = (1.0, 6.0, 2.5)
    """Robust scale of each iteration of a layer's initial fit, as a multiple of the noise."""
    start_slope_ridge: float = 0.3
    """The `slope_ridge` of those iterations."""
    update_scale: float = 2.0
    """Robust scale of all later iterations."""
    vote_decay: float = 0.8
    """Factor by which each step fades in the comparison that keeps the layers' order."""
    iterations: int = 3
    """Number of times that the matches are assigned and both layers refitted."""
    slope_ridge: float = 0.01
    """Weight, relative to all matches, that draws the motion of a small layer towards a translation."""
    cell_log_odds: float = 4.0
    """Prior log odds of a layer in a cell whose matches all favour it."""
    undecided_vote: float = 0.1
    """Mean log ratio of the squared residuals below which a cell favours neither layer."""
    gap_tolerance: float = 0.22
    """Fraction of the difference between the layers' motions by which a match may miss its own."""
    occupied_support: float = 0.15
    """Mean squared weight of a layer's inliers at which it half occupies a cell."""
    scatter_min_px: float = 0.055
    """Residual below which matches count as equally exact."""


@parameter_class
class WorldParameters:
    """The choice of the world (`layers.world`)."""

    earlier_blocks: int = 24
    """Number of earlier blocks of the shot that a decision uses."""
    later_blocks: int = 2
    """Number of later blocks that it waits for, except in live video."""
    splits_max: int = 2
    """Largest number of riders that are taken out of a block, one after the other."""
    rider_occupancies: tuple[float, float] = (0.02, 0.2)
    """Occupancy of a cell from which its matches may lie on a rider."""
    likeness_min: float = 0.4
    """Correlation of two blocks' layer maps from which they show the same layers."""
    border_sigma_cells: float = 1.5
    """Width of the region in which two layers meet."""
    separations: tuple[float, float] = (4.0, 7.0)
    """Their relative speed and acceleration there, over the scatter of their matches, from which they are distinct."""
    independent_fractions: tuple[float, float] = (0.45, 0.7)
    """Their relative acceleration there, as a fraction of the larger own one, from which they are distinct."""
    layer_cells: tuple[float, float] = (4.0, 10.0)
    """Number of cells from which a layer counts."""
    mean_distinctness: tuple[float, float] = (0.2, 0.5)
    """Mean distinctness of the blocks from which the layers are distinct throughout."""
    travel_steps: int = 72
    """Length of the Hann window that removes rattle from a layer's velocity. What remains is its travel."""
    travel_per_speed_max: float = 1.5
    """Largest travel of a layer, as a multiple of its median speed."""
    travel_ratios: tuple[float, float] = (1.5, 4.0)
    """Ratio of the layers' speeds from which the slower one is recognised in another block by that."""
    rider_travels_px: tuple[float, float] = (0.15, 0.35)
    """Travel per step that rules out a rider."""
    crossing_travels_px: tuple[float, float] = (0.8, 1.6)
    """Travel per step of the slower layer from which nothing is decided."""
    unlike_ratios: tuple[float, float] = (1.3, 2.0)
    """Factor by which the layers must differ in travel or in shake."""
    clean_ratios: tuple[float, float] = (5.0, 8.0)
    """Shake over scatter from which layers are distinct even if they do not."""
    alike_weight: float = 0.25
    """Factor on the log odds in that case, in which they rest on little but the layers' extent."""
    shakes_px: tuple[float, float] = (0.1, 0.3)
    """Acceleration from which a layer shakes."""
    shake_scatter_ratios: tuple[float, float] = (1.0, 2.0)
    """Shake over scatter from which it shakes as one, unlike snow, water or a dancer."""
    rider_reaches: tuple[float, float] = (0.58, 0.68)
    """Reach from which a layer that stays is a rider. Nearer to the centre, it may be the subject."""
    full_spreads: tuple[float, float] = (0.6, 0.75)
    """Spread from which a layer extends over the whole frame."""
    solid_opacities: tuple[float, float] = (0.05, 0.2)
    """Opacity from which a layer is solid enough to be a subject or a page."""
    page_spreads: tuple[float, float] = (0.95, 1.15)
    """Spread from which a layer surrounds the other."""
    page_areas: tuple[float, float] = (0.1, 0.2)
    """Fraction of the blurred image from which such a layer may be a page."""
    drag_ratio: float = 0.8
    """Multiple of the world's scatter by which a rider may drag a match before that loses half of its weight."""
    calm_log_odds: float = 0.8
    """Log odds that a shaking layer needs to draw level with a still one, since choosing it wrongly does more harm."""
    shaking_log_odds: float = 6.0
    """Log odds in favour of the shaking layer instead, if the user or a gyro log says that the scene shakes."""
    graphics_log_odds: float = 3.0
    """Log odds against a small still layer, such as a timestamp, if the rest of the frame shakes as one."""
    graphics_size_ratios: tuple[float, float] = (0.2, 0.4)
    """Ratio of its matches, or of its spread, to those of the rest from which it is not small."""
    drag_fraction: float = 0.15
    """Fraction of the world's travel that a rider may seem to have if both are interleaved."""
    decisive_log_odds: tuple[float, float] = (0.1, 0.5)
    """Lead in log odds from which a layer is taken for the world."""
    certain_log_odds: tuple[float, float] = (1.0, 2.0)
    """Log odds from which that choice is not reported as ambiguous."""

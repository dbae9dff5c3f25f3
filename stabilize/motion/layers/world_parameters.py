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
    """The choice of the world (`layers.world`). Weights are those of log odds."""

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
    travel_noise_px: float = 0.02
    """Travel per step that tracking errors alone may cause."""
    travel_ratios: tuple[float, float] = (1.5, 4.0)
    """Multiple of the other layer's travel that speaks for the world."""
    rider_travels_px: tuple[float, float] = (0.15, 0.35)
    """Travel per step that rules out a rider."""
    crossing_travels_px: tuple[float, float] = (0.8, 1.6)
    """Travel per step of the slower layer from which nothing is decided."""
    unlike_ratios: tuple[float, float] = (1.3, 2.0)
    """Factor by which the layers must differ in travel or in shake."""
    clean_ratios: tuple[float, float] = (5.0, 8.0)
    """Shake over scatter from which layers are distinct even if they do not."""
    alike_weight: float = 0.25
    """Factor on the difference of their scores in that case."""
    travel_shake_ratios: tuple[float, float] = (0.04, 0.12)
    """Travel over shake below which a layer only rattles."""
    shakes_px: tuple[float, float] = (0.1, 0.3)
    """Acceleration from which a layer shakes."""
    strong_shakes_px: tuple[float, float] = (0.6, 1.2)
    """Acceleration that a camera has more often than a large thing in front of it."""
    sway_fractions: tuple[float, float] = (0.03, 0.08)
    """Sway, as a fraction of its speed, from which a moving layer is no graphic."""
    sway_speed_max_px: float = 2.0
    """Largest speed that counts for this."""
    shake_scatter_ratios: tuple[float, float] = (1.0, 2.0)
    """Shake over scatter from which it shakes as one, unlike snow, water or a dancer."""
    wide_spreads: tuple[float, float] = (0.3, 0.5)
    """Spread from which a moving layer may be the world instead of an object."""
    rider_reaches: tuple[float, float] = (0.58, 0.68)
    """Reach from which a layer that stays is a rider. Nearer to the centre, it may be the subject."""
    wide_reaches: tuple[float, float] = (0.35, 0.55)
    """Reach from which a layer extends to the edges."""
    wide_widths: tuple[float, float] = (0.82, 0.95)
    """Width from which it does so too, like a landscape between a plain sky and a dashboard."""
    skyline_widths: tuple[float, float] = (0.9, 1.0)
    """Width from which a layer is no object, although it seems to cover the other."""
    full_spreads: tuple[float, float] = (0.6, 0.75)
    """Spread from which a layer extends over the whole frame."""
    area_ratios: tuple[float, float] = (0.7, 1.3)
    """Multiple of the other layer's area from which a layer counts as the larger one."""
    large_areas: tuple[float, float] = (0.08, 0.2)
    """Fraction of the cells from which a covered layer may be the scene."""
    area_max: float = 0.35
    """Fraction of the cells beyond which a larger layer is no more likely the world."""
    area_weight: float = 0.6
    """Weight of the logarithm of that fraction."""
    spread_weight: float = 1.5
    """Weight of the logarithm of a layer's spread."""
    reach_weight: float = 2.0
    """Weight of the logarithm of its reach."""
    travel_weights: tuple[float, float] = (0.7, 2.5)
    """Gain of a wide layer that travels: if it moves smoothly, as a train does too, and if it shakes as one."""
    rattle_weight: float = 3.0
    """Gain of a wide layer if the other one only rattles."""
    cockpit_weight: float = 4.5
    """Further gain if it also looks like a shaky scene that shows through that layer."""
    covering: tuple[float, float] = (0.15, 0.4)
    """Result of `layers.occlusion` from which a layer is in front."""
    object_weight: float = 1.5
    """Loss of a layer that moves in front of the other."""
    decisive_log_odds: tuple[float, float] = (0.4, 0.9)
    """Difference of the layers' scores from which the choice is clear."""

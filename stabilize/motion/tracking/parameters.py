"""The thresholds of feature tracking.

These are groups of `MotionParameters`. Pixels are those of the analysed frames; a unit is half their long side.
"""

from dataclasses import dataclass


@dataclass(frozen=True)
class TrackingParameters:
    """Which matches are used, and when a track continues (`tracking.tracks`)."""

    corner_strength_min: float = 2.5e-05
    """Smallest eigenvalue of the structure tensor that can be told from sensor noise of about 2 gray levels."""
    weight_min: float = 0.1
    """Smallest weight at which a match is used as the motion of a single point. The coarsest levels give less."""
    cell_weight: float = 0.3
    """Weight from which a match fully describes the motion of its own cell."""
    error_max_px: float = 1.0
    """Standard error from which a match ends its track. Neighbours that differ by less move alike."""
    snap_px: float = 6.0
    """Distance within which a track is put back on a detected corner: half a tracking window."""
    assumed_error_px: float = 0.1
    """Standard error of a match on a clear corner, if the motion source reports none."""
    found_fraction_min: float = 0.05
    """Fraction of the corners that must be found for a pair to count as tracked. About 0.025 are found by chance
    across a cut, and 0.1 are still found under changing stage lighting."""
    error_per_motion: float = 0.01
    """Additional error of a match, as a fraction of its displacement, from motion blur and lens distortion."""
    phase_response_min: float = 0.1
    """Peak of the phase correlation from which its global shift is used as the initial guess."""
    forward_backward_max_px: float = 1.0
    """Largest forward-backward error of usable dense optical flow."""
    noise_laplacian_ratio: float = 0.3
    """Mean absolute Laplacian at half size divided by that at full size, below which a frame is too noisy for OpenCV's
    DIS optical flow. Pure noise has 0.2."""
    retry_weight_max: float = 0.4
    """Mean weight of the matches below which a few points are also tracked on the fine pyramid levels alone."""
    retry_gain_min: float = 0.2
    """Mean weight that those points must gain for all to be tracked that way."""


@dataclass(frozen=True)
class LucasKanadeParameters:
    """The built-in tracker and its error model (`tracking.lucas_kanade`, `tracking.levels`).

    The *ratio* of a window is its RMS residual divided by its weakest gradient, in pixels of its pyramid level.
    """

    iterations_max: int = 8
    """Largest number of iterations on each pyramid level."""
    step_min_px: float = 0.01
    """Update below which the iteration on the finest level has converged."""
    pixel_locking_px: float = 0.02
    """Amplitude of the bias with which bilinear interpolation draws a match to the middle between two pixels."""
    downscaled_locking_gain: float = 1.75
    """Factor on that amplitude for strongly downscaled frames, which have detail up to the Nyquist frequency."""
    downscale_range: tuple[float, float] = (2.0, 3.0)
    """Downscaling factors at which that gain starts, and is complete. Measured on real video against spline tracking.
    """
    noise_levels: tuple[float, ...] = (0.8, 0.55, 0.35, 0.2, 0.1)
    """Noise floor of each of the five pyramid levels, in gray levels. Encoders do not move fainter detail."""
    correlation_min: float = 0.5
    """Smallest normalised correlation between the two windows of a match."""
    half_weight_ratio_px: float = 1.5
    """Ratio at which a match has half of its weight."""
    ratio_max_px: float = 3.0
    """Ratio from which a match is rejected."""
    error_per_ratio: float = 0.1
    """Standard error of a good match on the finest level, as a fraction of its ratio."""
    error_per_level: float = 1.5
    """Factor by which that error grows with each coarser level."""
    mixed_motion_error_px: float = 0.035
    """Additional error of a coarse level, in its own pixels, because a large window holds several motions."""
    copied_block_px: float = 0.12
    """Displacement below which a match may lie on a block that the encoder copied although the scene moved."""
    copied_noise_ratio: float = 3.0
    """Noise that is added to such a match while the scene moves, as a multiple of the noise floor."""
    still_fraction_max: float = 0.33
    """Largest fraction of the points that stand still on the middle level while the scene counts as moving."""
    moving_px: float = 2.0
    """Displacement from which a strong corner counts as moving."""
    moving_spread_min: float = 0.3
    """Variance of the moving corners' positions divided by that of all points. Above it, they count as a moving scene
    instead of a moving object."""


@dataclass(frozen=True)
class RivalParameters:
    """The choice between equally good matches (`sources.rivals`). Chosen on generated patterns and the tuning clips."""

    distinct_px: float = 3.0
    """Distance from which two matches of a point are different ones."""
    error_ratio_max: float = 2.0
    """Factor on a match's standard error up to which another is as good. Subpixel position alone changes it so much."""
    error_floor_px: float = 0.03
    """Standard error below which a match is no better. A shift by whole pixels has almost none, by chance."""
    weight_min: float = 0.7
    """Weight from which a match is precise enough to show a rival. Only the finest pyramid level gives that much."""
    probes_min: int = 3
    """Number of the 16 probing points that must find a rival."""
    search_px: int = 64
    """Largest distance from the expected position at which rivals are searched for."""
    correlation_loss_max: float = 0.2
    """Normalised correlation by which a rival may fall short of the best match."""
    candidates: int = 4
    """Number of the nearest rivals whose motions are compared: the corners of one period."""
    residual_ratio_max: float = 1.5
    """Factor on the smallest difference between the aligned frames up to which a motion fits as well."""
    noise_levels: float = 0.5
    """Noise floor of that difference, in gray levels."""
    ambiguous_ratio: float = 0.75
    """A motion's distance from the expected shift divided by its rival's, from which the standard error grows."""
    continued_fraction: float = 0.5
    """Fraction of the recent mean shift that is expected to continue. With more, a wrong period would persist."""
    recent_pairs: float = 5.0
    """Time constant of that mean, in pairs."""

"""The thresholds of the camera fit.

These are groups of `MotionParameters`. Pixels are those of the analysed frames; a unit is half their long side.
A penalty with a weight of 1 "in matches" counts as much as the squared residual of one precise match.
"""

from dataclasses import dataclass


@dataclass(frozen=True)
class CameraParameters:
    """The reasons for a failure, key frames and stereo views (`fitting.pair`, `fitting.camera`)."""

    dark_mean_level: float = 48.0
    """Mean gray level below which a frame of low contrast is dark: it may show nothing but noise."""
    dark_deviation_levels: float = 8.0
    """Standard deviation of the gray levels below which that contrast is low."""
    noise_strength_max: float = 1e-3
    """Strength of a corner beyond which it is no noise. Compressed noise reaches 0.0006, and a faint star 0.008."""
    frozen_fraction: float = 0.2
    """Fraction of such a frame's matches that stand still, at which the others get half their weight."""
    blurred_sharpness_ratio: float = 0.45
    """Fraction of the usual sharpness below which an unmeasured frame is `BLURRED`."""
    sharpness_frames: int = 60
    """Number of recent frames whose median sharpness is the usual one."""
    key_frame_mesh_noise_px: float = 0.1
    """RMS of a mesh against the key frame below which it is only noise; flat scenes gave up to about this."""
    key_frame_support_ratio: float = 0.4
    """Fraction of a key frame's initial support below which a new key frame is taken."""
    stereo_difference_max_units: float = 0.01
    """Difference between the shifts of two stereo views beyond which they follow different layers: 3 px of 640."""


@dataclass(frozen=True)
class HomographyParameters:
    """RANSAC and iteratively reweighted least squares (`fitting.homography`)."""

    hypotheses: int = 32
    """Number of random similarities that RANSAC compares."""
    iterations_max: int = 8
    """Largest number of reweighting iterations."""
    weight_growth_min: float = 1.3
    """Factor by which the inliers' total weight must grow for the iteration to continue."""
    initial_scale_ratio: float = 0.125
    """First and smallest robust scale, as a fraction of `inlier_px`."""
    inlier_sigmas: float = 3.0
    """Number of its own standard errors by which a match may miss a motion and still support it."""
    prior_matches: int = 50
    """Number of independent measurements that the inliers count as, against the prior on zoom and distortion."""
    independent_matches_max: int = 200
    """Largest number of matches that count as independent in the standard error."""
    basis_ridge: float = 0.05
    """Weight, in matches, that draws each coefficient of the row term to zero."""
    refit_inlier_fraction: float = 0.6
    """Fraction of inliers below which the direct fit is repeated from a wide robust scale."""
    refit_scales_px: tuple[float, ...] = (8.0, 4.0, 2.0, 1.0, 0.5, 0.25)
    """Robust scale of each iteration of that refit."""
    refit_gain_min: float = 1.5
    """Factor by which the refit must raise the votes of precise inliers. A road gives 1.5 to 3, two layers about 1."""


@dataclass(frozen=True)
class MeshParameters:
    """The regularisation of the mesh (`fitting.mesh`)."""

    stiffness: float = 1.5
    """Weight, in matches, of each squared second difference between nodes."""
    slope_ratio: float = 0.4
    """Factor on the first differences, which are penalised along with the second ones."""
    ridge: float = 0.02
    """Weight, in matches, that draws each node to the global motion."""
    area_ratio_min: float = 0.3
    """Smallest fraction of its area that a cell may shrink to; less than 1."""


@dataclass(frozen=True)
class VibrationParameters:
    """The detection of rolling-shutter vibration (`fitting.rows`)."""

    scale_ratios: tuple[float, ...] = (3.0, 1.2, 0.5, 0.3)
    """Robust scale of each iteration, as a multiple of `local_px`. It starts large, because the initial homography may
    fit only a few rows of a wavy frame."""
    outlier_fraction_min: float = 0.15
    """Fraction of outliers from which a vibration is searched for."""
    evidence_rate: float = 0.4
    """Weight of the newest pair in a moving average of whether the pairs vibrate. The row term is used while that
    average exceeds 0.5, which with 0.4 takes two vibrating pairs."""

"""The thresholds of the rotation fit for 360-degree video, a group of `MotionParameters`. Pixels are the atlas's."""

from dataclasses import dataclass


@dataclass(frozen=True)
class SphereParameters:
    """How matches are weighted, and when a key frame is replaced."""

    noise_px: float = 0.1
    """Error that a match has beyond the tracker's estimate, mostly from stitching."""
    noise_per_flow: float = 0.01
    """Further error per pixel of typical flow: a rolling shutter bends the sphere, and tracking windows turn."""
    outlier_sigmas: float = 4.0
    """Residual, in standard errors, at which a match keeps a quarter of its weight."""
    hypotheses: int = 48
    """Number of rotations through two matches from which the fit chooses its start."""
    iterations: int = 6
    """Number of reweighted Gauss-Newton steps."""
    parallax_spread: float = 5.0
    """Standard deviation of the parallax along the epipolar lines, as a multiple of its median."""
    nadir_degrees: tuple[float, float] = (20.0, 60.0)
    """Angles below the horizon between which the weight falls, because the operator or the mount is usually there."""
    nadir_weight: float = 0.15
    """The weight below them."""
    resting_px: float = 0.5
    """Flow below which a match may ride with the camera."""
    resting_vote: float = 0.25
    """Weight of such a match in the choice of the start."""
    memory_s: float = 1.5
    """Time constant with which a cell remembers whether its matches agreed."""
    trust_min: float = 0.05
    """Weight of a cell whose matches never did."""
    agreement_min: float = 0.1
    """Mean agreement below which the matches have no common rotation."""
    key_support_min: float = 0.5
    """Support of a key frame, relative to that of the previous frame, below which it is replaced."""
    key_settling_s: float = 0.3
    """Time constant with which a key frame corrects the drift. Its noise would otherwise become shake."""

"""The thresholds of camera motion estimation.

Sweep them with `python -m benchmarks.quality.robustness --set NAME=VALUE`.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class MotionParameters:
    """Lengths are pixels of the analysed frames, in which the tracker's noise is constant.

    Support is counted in cells: a precise match counts as 1 (`PointMatches.weight`).
    """

    inlier_px: float = 0.8
    """Distance from a motion beyond which a precise match probably has another one."""
    local_px: float = 4.0
    """The most that parallax and rolling shutter add to a homography."""
    model_error_px: float = 0.15
    """Error of the motion model. A match that is more precise than this gets no more weight."""
    distortion: float = 0.05
    """Standard deviation of zoom, shear and perspective, as a fraction of the shift."""
    support_min: float = 8.0
    """Support that is enough to speak for a layer."""
    consensus_min: float = 1.5
    """Least square of a motion's support over that of all matches. Agreement by chance grows with their root."""
    sparse: float = 0.3
    """Support per cell below which layers are compared by their extent: a plain wall has few tracks for its size."""
    row_gain: float = 0.45
    """Fraction of the outliers, or of the inliers if they are fewer, that a row term must turn into inliers."""
    foreground: float = 0.25
    """Probability of background below which a track counts against the motion that it supports."""
    learn_s: float = 0.15
    """Time constant with which a track's layer follows the evidence."""
    forget_s: float = 2.2
    """Time constant with which it returns to the prior, so that a wrong choice cannot last."""
    hidden_s: float = 0.7
    """Time constant with which a hidden background stops showing that what hides it is foreground."""
    steady_weight: float = 0.1
    """Weight of a track that moves uniformly, against 1 for the background, in measuring an acceleration."""
    drift_ratio: float = 4.0
    """Error of a direct measurement over its standard error: matches do not show that they lie on another plane."""
    faint_px: float = 0.25
    """Standard error from which a pair is `FAINT`."""
    still_px: float = 0.1
    """Distance from its mean position within which a camera is still."""
    still_s: float = 0.33
    """For how long it must stay there."""
    duplicate_px: float = 0.08
    """Mean displacement of the tracks below which a frame may be a duplicate."""


PARAMETERS = MotionParameters()

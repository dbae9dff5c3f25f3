"""The thresholds of `geometry.capture_time`. Paths carry them, so that all stages read their timestamps alike."""

from dataclasses import dataclass


@dataclass(frozen=True)
class CaptureTimeParameters:
    """How the image motion decides whether an unusual interval between two timestamps is real."""

    median_pairs: int = 31
    """Length of the running medians of the intervals and of the prediction error. It must be odd."""
    same_rate_ratio: float = 1.15
    """Median intervals within this ratio belong to the same frame rate. The ratio of 30 to 25 fps is 1.2."""
    neighbour_pairs: int = 3
    """Number of pairs on each side from which the velocity of a pair is predicted."""
    prediction_prior_pairs: float = 10
    """Strength of the prior that these neighbours have equal weights, as a number of observed pairs."""
    noise_units: float = 3e-4
    """Standard error of a measured shift: 0.1 px at a width of 640 px."""
    evidence_sigma_s: float = 1.0
    """Standard deviation of the Gaussian window within which intervals support one another."""
    pair_evidence_max: float = 4.0
    """Largest log likelihood ratio that one other pair in that window contributes."""
    window_evidence_max: float = 8.0
    """Largest log likelihood ratio that all other pairs in that window contribute together."""
    prior_log_odds: float = -0.5
    """Prior log odds that an unusual interval is real. In actual recordings, few are."""
    passes: int = 4
    """Number of iterations. Each computes the velocities from the intervals that the previous one estimated."""


DEFAULT_CAPTURE_TIME = CaptureTimeParameters()

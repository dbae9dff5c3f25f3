"""The thresholds for tracking an object that the user selects.

These are groups of `MotionParameters`. Pixels are those of the analysed frames; a unit is half their long side.
"""

from dataclasses import dataclass


@dataclass(frozen=True)
class BoxTrackParameters:
    """Template tracking of the object's box (`objects.box_track`, `objects.template`, `objects.tracker`).

    A *score* is the similarity to the template, up to 1. Lengths in *sides* are multiples of the box's side.
    """

    patch_units: float = 0.1
    """Side of the box around a selected point. With a larger one, a small car is lost to the road behind it."""
    patch_growths: tuple[float, ...] = (1.0, 1.5, 2.25)
    """Factors on that side, which are tried in turn if the point lies on a plain area or an edge."""
    patch_min_px: int = 24
    """Smallest side of the box around a point. Smaller patches look alike everywhere."""
    box_min_px: int = 12
    """Smallest side of a box that the user has drawn, which is known to hold only the object."""
    area_min: float = 0.05
    """Smallest fraction of the frame that is reported for the object, because later stages distrust less."""
    template_sigma_sides: float = 0.2
    """Standard deviation of the Gaussian weight of the template's pixels around its centre."""
    distance_penalty: float = 0.3
    """Score that a position loses if it is far from every prediction."""
    half_penalty_px: float = 12.0
    """Distance from the nearest prediction at which it loses half of that."""
    rival_sides: float = 0.25
    """Distance from the best match from which another position is a competing match."""
    template_max_px: int = 48
    """Largest geometric mean of the template's sides. A larger box is matched in a downscaled frame."""
    search_radius: float = 0.1
    """Radius of the search around the prediction, as a fraction of the frame's long side."""
    tracked_score_min: float = 0.2
    """Score that the position to which the point tracks lead must have."""
    score_min: float = 0.5
    """Score that a template match must have by itself."""
    near_score_min: float = 0.7
    """Score from which a match near the prediction recovers a lost object."""
    far_score_min: float = 0.85
    """Score from which a match anywhere recovers a lost object."""
    near_sides: float = 2.0
    """Distance from the prediction that counts as near."""
    edge_px: int = 4
    """Distance from the frame's edge within which the object counts as out of view."""
    margin_min: float = 0.08
    """Score by which an unambiguous match beats the competing ones."""
    support_min: float = 0.3
    """Fraction of the corners that must agree to confirm a template match."""
    support_alone_min: float = 0.5
    """Fraction of the corners that must agree without a template match."""
    update_s: float = 0.3
    """Time constant with which the template adapts."""
    fast_update_s: float = 0.08
    """That time constant while only the point tracks keep up with the object."""
    coast_s: float = 0.3
    """Time constant with which a hidden object is assumed to come to rest relative to the background."""
    full_search_after_s: float = 1.0
    """Time without the object after which the whole frame is searched."""
    full_search_interval_s: float = 0.1
    """Time between two such searches."""
    gate_px: float = 1.5
    """Distance by which a step may always miss its prediction."""
    gate_ratio: float = 3.0
    """Multiple of the mean prediction error that is added to that distance."""
    miss_rate: float = 0.2
    """Weight of each pair in the mean prediction error."""
    miss_growth_px: float = 0.5
    """Growth of the mean prediction error with each pair that has no measured step."""
    miss_max_px: float = 6.0
    """Limit of that growth, and the initial value."""
    slip_px: float = 1.5
    """Distance by which two measurements of a step may always differ."""
    slip_sides: float = 0.05
    """Addition to that distance for the size of the box."""
    correction_max_px: float = 0.3
    """Largest correction of the point tracks' step by the template, which does not drift."""
    confirming_pairs: int = 2
    """Number of good pairs after a doubtful one that do not count yet, if the velocity has changed."""
    scale_range: tuple[float, float] = (0.25, 4.0)
    """Limits of the object's size, relative to its initial size."""


@dataclass(frozen=True)
class BoxFlowParameters:
    """The point tracks inside the object's box (`objects.box_flow`)."""

    corners_max: int = 40
    """Largest number of corners that are tracked."""
    corners_min: int = 3
    """Number of corners that must be found again."""
    corner_quality: float = 0.03
    """Smallest strength of a corner, as a fraction of the strongest one in the box."""
    edge_ratio: float = 0.005
    """Strongest corner over strongest edge, below which the corners are only noise along that edge."""
    forward_backward_max_px: float = 0.7
    """Largest forward-backward error of a track."""
    inlier_px: float = 0.7
    """Robust scale of the consensus: the distance at which a track has a quarter of its weight."""
    inlier_sides: float = 0.02
    """Addition to that scale, as a fraction of the box's side."""
    weight_sigma_sides: float = 0.3
    """Standard deviation of the corners' Gaussian weight around the centre, as a fraction of the box's side."""
    scale_corners_min: float = 8.0
    """Number of inliers from which the change of size is measured."""

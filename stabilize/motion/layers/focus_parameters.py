"""The thresholds of the search for a salient region that a reframed window can follow.

The search runs after the analysis. Pixels are those of its downscaled frames; a unit is half their long side.
"""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class SaliencyParameters:
    """The salient regions of one frame (`layers.saliency`). A range gives the ends of a linear ramp from 0 to 1."""

    surround_px: int = 20
    """Spacing of the 5x5 flow vectors whose median is the motion of a pixel's surroundings."""
    flow_px_range: tuple[float, float] = (0.4, 1.0)
    """Flow relative to the surroundings at which a pixel counts as moving."""
    gain_range: tuple[float, float] = (1.0, 5.0)
    """Gray levels by which its own flow must match the frames better. Flow in a plain area is only a guess."""
    overlay_range: tuple[float, float] = (0.15, 0.3)
    """Its mismatch without motion over its mismatch as background. The ratio is low for a logo."""
    window_px: int = 9
    """Side of the window in which frames are compared."""
    width_min_px: int = 5
    """Width below which a region is taken for an occlusion edge or for aliasing."""
    person_probability: float = 0.8
    """Probability that a person needs in both the frame and its mirror image."""
    person_weight: float = 2.0
    """Score of a person relative to a region that only moves."""
    area_range: tuple[float, float] = (0.002, 0.008)
    """Fraction of the frame at which a region is large enough."""
    compactness_range: tuple[float, float] = (0.08, 0.2)
    """Area of a region over the square of its longer side. It is low for horizons and road markings."""
    solidity_range: tuple[float, float] = (0.55, 0.7)
    """Area of a person over that of the convex hull. It is low for branches, to which the network also responds."""
    aspect_range: tuple[float, float] = (0.8, 1.6)
    """Height over width of a distant person."""
    close_up_range: tuple[float, float] = (0.02, 0.04)
    """Fraction of the frame at which a person may have any aspect ratio, as head and shoulders do."""
    score_min: float = 0.05
    """Smallest score of a region. Weaker ones would only lead a track from one object to another."""
    regions_max: int = 3
    """Largest number of people, and of moving regions, in a frame."""
    height_max: float = 0.45
    """Height of the top of a region that must stay in view, as a fraction of the frame's short side."""


@dataclass(frozen=True)
class LinkingParameters:
    """The linking of regions into tracks (`layers.focus`). Evidence is measured in seconds at a score of 1."""

    sample_s: float = 0.2
    """Time between two sampled frames. In less, a person who stands and gestures hardly moves."""
    searched_min_s: float = 2.0
    """Shortest time without a subject that is searched."""
    start_cost: float = 1.0
    """Evidence that it costs to start a track."""
    idle_score: float = 0.1
    """Score below which a track loses evidence."""
    pause_s: float = 4.0
    """Longest gap within a track, and the time for which the window waits at its ends."""
    duration_min_s: float = 4.0
    """Duration of the shortest track, unless it fills half of the searched time."""
    jump_units: float = 0.15
    """Distance between consecutive regions of a track that costs as much as a new start."""
    jump_units_per_s: float = 0.1
    """Growth of that distance with the time between the regions."""
    speed_max: float = 0.35
    """Mean speed, in units per second, beyond which a track is a passer-by."""
    area_min: float = 0.015
    """Fraction of the frame that a track's box must cover in a quarter of its samples, unless it is a person."""
    moving_fraction_min: float = 0.2
    """Fraction of a region that must move in a tenth of the samples. The network also takes trees for people."""
    still_area_min: float = 0.08
    """Fraction of the frame that a person who does not move must cover."""
    side_position: float = 0.6
    """Fraction of the displayed half width beyond which a track enters or leaves the frame."""


@dataclass(frozen=True)
class FocusParameters:
    """All thresholds of the search. Pass the same ones to `sample_frames` and `find_focus`."""

    saliency: SaliencyParameters = field(default_factory=SaliencyParameters)
    """The salient regions of one frame."""
    linking: LinkingParameters = field(default_factory=LinkingParameters)
    """The linking of regions into tracks."""


FOCUS_PARAMETERS = FocusParameters()

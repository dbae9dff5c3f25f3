"""The parameters of deblurring."""

from dataclasses import dataclass


@dataclass(frozen=True)
class DeblurParameters:
    """Lengths are pixels of the working image, levels are those of 8 bits, and frames are those of 30 fps.

    A neighbour's *lead* is the logarithm of its gradient energy over that of the frame, in the direction in which that
    is largest. The values were chosen on clips that the ground truth of continuous blur in `benchmarks` does not use.
    """

    reach_frames: int = 5
    """The greatest distance to a neighbour, in both directions."""
    distance_cost: float = 0.015
    """What each frame of distance takes off a neighbour's lead, because the scene changes."""
    distance_discount: float = 0.05
    """The fraction of its lead that a neighbour also loses with each frame after the first."""
    focus_factor: float = 1.5
    """How strongly a lead in all directions counts against a neighbour, unless the other side has it too. Defocus
    takes at least 0.6 times as much from the weakest direction as from the strongest."""
    frame_ramp: tuple[float, float] = (0.05, 0.15)
    """The lead, after those deductions, at which a neighbour begins to be used, and at which it has full strength."""
    rival_ramp: tuple[float, float] = (0.2, 0.4)
    """The same as a fraction of the best neighbour's lead. One that is far behind would add nothing but its cost."""
    tile_ramp: tuple[float, float] = (0.0, 0.15)
    """The same for a neighbour's lead within one tile, once it is aligned."""
    long_blur_lead: float = 1.0
    """The lead of both neighbours above which the frame is too blurred for optical flow."""
    refinement_px: float = 9.0
    """Sigma of the window in which the flow is refined. Finer flow would bend a neighbour into the frame's shape."""
    flow_prior_energy: float = 0.5
    """The squared gradient, in squared levels per pixel, below which the flow follows that of its surroundings."""
    strain_ramp: tuple[float, float] = (0.3, 0.15)
    """The slope of the flow at which a neighbour has no trust, and at which it may have all. A steep flow bends lines,
    or has dragged an object over what it hides."""
    mismatch_fraction: float = 0.55
    """The tolerated energy of a reblurred neighbour's difference from the frame, over that of the frame's detail."""
    level_noise: float = 8.0
    """The squared difference that is also tolerated as noise, in squared levels."""
    gradient_noise: float = 0.8
    """The same for its gradient, in squared levels per pixel."""
    exponent: int = 6
    """A frame's weight at a frequency is its power to this exponent; Delbracio and Sapiro's p = 11 would be 5.5."""
    own_advantage: float = 1.05
    """The factor on the frame's own power. A neighbour that is hardly stronger is not worth its misalignment."""
    colour_ramp: tuple[float, float] = (6.0, 3.0)
    """The change of the coarse chroma, in levels, at which neighbours give no chroma, and at which they give all."""

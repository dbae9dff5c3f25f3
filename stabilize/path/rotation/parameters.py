"""The tunable parameters of the rotation solver. They are a group of `PathParameters`."""

from dataclasses import dataclass


@dataclass(frozen=True)
class RotationParameters:
    """How the virtual camera yields to the crop limit.

    The effort of a frame runs from 0, which follows the real camera, to 1, which applies the full smoothing.
    """

    effort_factor: float = 0.7
    """Factor that reduces the effort for the next round where the output still leaves the frame."""
    levelling_effort: float = 0.1
    """Effort up to which only the horizon is levelled. Smoothing starts above it."""
    yielding_s: float = 0.6
    """Where a network's path leaves the frame, its correction loses what is slower than this Gaussian sigma."""
    yielding_effort: float = 0.5
    """Below this effort, all of that slow part is lost, and the sigma shrinks."""
    effort_fade_s: float = 0.5
    """Time before and after a frame over which its reduced effort fades."""
    zoom_fade_s: float = 2.0
    """Time before and after a frame over which its zoom fades. Faster changes are visible."""
    levelling_range: tuple[float, float] = (0.2, 0.4)
    """Lengths of the world's unit vertical, projected into the image plane, at which the horizon is levelled not at all
    and fully. A camera that looks straight up or down has no horizon."""
    uncovered_fraction_max: float = 0.05
    """Largest fraction of the frames that may lie outside the gyro log."""
    sphere_smoothness_s: float = 2.0
    """Automatic smoothing time of 360-degree video. It costs no crop, and a viewer feels every sway in a headset."""
    end_taper_sigmas: float = 1.0
    """Time from the ends of such a shot over which the frames gain their weight, in smoothing times."""
    lag_max_deg: float = 10.0
    """Lasting angle between the real and the smoothed 360-degree camera that marks an intended turn, and not shake."""
    turn_smoothness_s: float = 0.3
    """Shortest automatic smoothing time around such a turn."""

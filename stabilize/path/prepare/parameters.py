"""The tunable parameters for the subject and its framing. They are groups of `PathParameters`.

Lengths are in units of half the frame's long side, so 1 px of a 640 px frame is 1/320. A `sigma_s` is the standard
deviation of a Gaussian window in seconds. See "The path" in docs/internals/method.md.
"""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class AccelerationLimitParameters:
    """The acceleration that following a subject may add to the background."""

    search_radius_s: float = 0.5
    """Time before and after a frame in which the input's peak acceleration is found."""
    input_fraction: float = 0.8
    """Fraction of that peak that may be added. The rest is left for shake that the crop cannot remove."""
    invisible_acceleration: float = 0.002
    """Acceleration per frame squared, at 30 fps, that is allowed even if the camera stands still."""
    demand_window_pairs: int = 25
    """Number of pairs over which the accelerations along x and y are compared to divide the limit between them."""
    demand_min: float = 0.3
    """Fraction of the limit that is added to each axis in that comparison, so that neither gets nothing."""


@dataclass(frozen=True)
class PanRollParameters:
    """The roll that is a part of a pan, and stays in the output."""

    sigmas_s: tuple[float, float] = (0.15, 2.0)
    """Windows that smooth both speeds, and in which the camera's pitch is taken to be constant."""
    pan_speeds: tuple[float, float] = (0.3, 0.8)
    """Speeds, in units per second, between which a move becomes too large for the crop to remove."""
    ratio_max: float = 0.4
    """Largest roll per unit of pan, in radians. That is a pitch of 30 degrees with a lens of 67."""


@dataclass(frozen=True)
class SubjectParameters:
    """The blend of the background's motion with a subject's."""

    comparison_sigma_s: float = 1.0
    """Window in which the shake of the two layers is compared."""
    remaining_shake_max: float = 0.8
    """Fraction of a prominent subject's shake that may remain. It is below 1 because the crop magnifies shake."""
    rattle_ratios: tuple[float, float] = (0.6, 1.0)
    """Accelerations of the subject, relative to the scene's, between which it loses that protection."""
    rattle_sigma_s: float = 0.04
    """Motion faster than this Gaussian window never has that protection."""
    band_sigmas_s: tuple[float, ...] = (0.04, 0.1, 0.25, 1.2)
    """Gaussian windows that give the lower ends of the frequency bands: about 5, 2, 0.75 and 0.15 Hz."""
    gaze_sigmas: tuple[float, float] = (0.22, 0.17)
    """Spread of a viewer's gaze around the centre, as fractions of the displayed width and height."""
    attention_range: tuple[float, float] = (0.16, 0.3)
    """Fractions of the gaze between which a subject goes from no weight to the full one."""
    filling_attention: tuple[float, float] = (0.3, 0.45)
    """Fractions of the gaze between which a subject that travels with the camera comes to be followed fully."""
    travelling_ratios: tuple[float, float] = (0.4, 0.7)
    """Shake of the subject in the frame, relative to that against the scene, between which it no longer does so."""
    attention_max: float = 0.75
    """Largest fraction of the gaze that counts. The scene still matters behind a face that fills the frame."""
    streaming_speed: float = 0.7
    """Speed of the scene, in units per second, at which its loss counts half. A fast pan hides its shake."""
    passing_speeds: tuple[float, float] = (0.25, 0.5)
    """Speeds through the frame, in units per second, between which a subject loses its weight: no crop can keep up."""
    visible_gains: tuple[float, float] = (1.1, 1.4)
    """Factors by which following must reduce the subject's shake for none and for all of it to be done."""
    sway_cost: float = 1.0
    """Cost of the scene's sway relative to the subject's, at equal attention."""
    acceleration_cost: float = 2.0
    """The same for the scene's acceleration."""
    fade_s: float = 0.5
    """Time over which a subject's weight fades in and out."""
    acceleration_limit: AccelerationLimitParameters = field(default_factory=AccelerationLimitParameters)
    """Limits the acceleration that the blend adds to the background."""


@dataclass(frozen=True)
class HeadParameters:
    """The search for the head in a subject's silhouette, which is given as the covered fraction of each mesh cell."""

    silhouette_level: float = 0.5
    """Cover, relative to the most covered cell, from which a cell belongs to the silhouette."""
    height_in_widths: float = 1.0
    """Height of the head above the shoulders, relative to its width."""
    blur_cells: float = 0.5
    """Amount by which a silhouette is wider and higher than the real object."""
    neck_cells: float = 1.75
    """Height added below the head, because a silhouette does not show where the chin is."""
    crown_cells: float = 0.5
    """Height added above a whole body, because a head that is narrower than a cell hardly shows in its silhouette."""
    hysteresis: float = 3.0
    """Extra weight of the silhouette chosen in the previous frame, if there are several."""
    default_half_size: float = 0.08
    """Half the size assumed for a subject without a silhouette."""


@dataclass(frozen=True)
class FramingParameters:
    """The placement of the output window around a subject.

    The corridor is the range of window positions that keep the head in view. The focus is the salient region that is
    followed where there is no subject. Weights are per frame, as multiples of the crop's price.
    """

    slide_sigma_s: float = 1.0
    """A reframed window slides to the box's middle, smoothed by a Gaussian of this time, and turns from there."""
    subject_hold_s: float = 2.0
    """Time before and after a subject is detected in which the window stays with it, since it may only have paused."""
    focus_hold_s: float = 0.5
    """The corresponding time for the focus, whose track already includes its pauses."""
    focus_padding: float = 0.06
    """Extra padding around the focus, which is often only the moving part of a body."""
    focus_half_size_max: float = 0.08
    """Largest half size of the focus in a reframed window. Its size is too uncertain to give up more room."""
    fade_sigma_s: float = 0.5
    """Window that smooths the move between the subject and the centre of the frame."""
    position_sigma_s: float = 0.7
    """Window in which the position of the head is averaged."""
    size_sigma_s: float = 0.5
    """Window in which the size of the head is averaged."""
    focus_velocity_sigma_s: float = 0.3
    """Window in which the velocity of the focus relative to the background is averaged."""
    head_padding: float = 0.06
    """Space kept around the head, where the output has room for it."""
    slack_min: float = 0.01
    """Smallest half width of the corridor. Within it, noise in the head's position is ignored."""
    slack_without_subject: float = 0.25
    """How far from the frame's centre a window without a subject may move."""
    vibration_sigma_s: float = 0.14
    """Motion faster than this Gaussian window is vibration. The room to remove it is kept even beside a head."""
    vibration_reach_s: float = 2.0
    """Time before and after a vibration in which that room is kept, because the crop's scale changes slowly."""
    sway_sigma_s: float = 1.0
    """Motion faster than this Gaussian window is sway. The room to remove it is kept beside a body at the edge."""
    bounce_sigma_s: float = 0.3
    """Window that smooths the box, unless the output is reframed. The padding has room for faster motion."""
    box_weight: float = 30.0
    """Weight of the distance by which the box leaves the window."""
    box_softness: float = 0.01
    """Distance below which that cost is quadratic, so that it sets in without a jerk."""
    reframed_box_softness: float = 0.03
    """The same for a reframed output, whose box is not smoothed and so meets the window at speed."""
    wobble_room: float = 0.01
    """Further room at the frame's edge, which the correction of wobble needs."""
    passing_speeds: tuple[float, float] = (0.4, 0.7)
    """Speeds through the frame, in units per second, between which a subject only passes, and may be cut off."""
    scale_max: float = 0.94
    """Largest crop scale that a large head can demand."""
    corridor_weight: float = 1000.0
    """Weight of the distance by which the window leaves the corridor."""
    center_weight: float = 2.0
    """Weight of the subject's distance from the centre, per half height, with `--center`. It is twice the width that
    centring costs, so only the crop limit stops it."""
    corridor_middle_weight: float = 2.0
    """Weight of the squared distance from the middle of the corridor, in half widths and half heights."""
    center_room_fraction: float = 0.75
    """Fraction of the crop's freedom of movement that `--center` may use. The rest is left for stabilisation."""
    off_centre_distance: float = 0.1
    """Distance above which a subject counts as not centred."""
    off_centre_fraction: float = 0.25
    """Fraction of such frames from which the user gets a note."""
    narrow_margin: float = 0.2
    """Fraction of the frame cut off at each side, above which a window is narrow enough to miss the subject."""
    head: HeadParameters = field(default_factory=HeadParameters)
    """Locates the head."""
    acceleration_limit: AccelerationLimitParameters = field(default_factory=AccelerationLimitParameters)
    """Limits the acceleration of the corridor relative to the background."""

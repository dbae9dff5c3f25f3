"""What is known of the camera when a frame is due: the result of online fusion, and the input of the online solver."""

from collections.abc import Callable
from dataclasses import dataclass

from stabilize.core.arrays import Float, Float16
from stabilize.core.camera_path import CameraPath
from stabilize.core.view_lens import ViewLens

SUBJECT_REVIEW_S = 0.2  # a subject's weights change slowly, so they are estimated only this often


@dataclass(frozen=True, slots=True)
class SubjectSighting:
    """A subject in the m frames of an `Outlook`."""

    step: Float
    """(m, 4) its similarity into each frame."""
    centre: Float
    """(m, 2) its position in each frame."""
    weight: Float
    """(m,) confidence in each step, from 0 to 1."""
    review: Callable[[], CameraPath]
    """Returns the path of these frames without wobble, with the subject faded in and outlined. This takes time."""
    is_review_due: bool
    """Whether `SUBJECT_REVIEW_S` has passed, or the subject is new."""


@dataclass(frozen=True, slots=True)
class Outlook:
    """The last shown frames of a shot, the due frame and all known later ones, m in total.

    It is valid until fusion takes another frame or returns another outlook.
    """

    position: int
    """Index of the due frame; 0 only for the first frame of a shot."""
    step: Float
    """(m, 4) the camera's similarity into each frame, as in `CameraPath`. Those after the due one may still change."""
    interval_s: Float
    """(m,) time between the captures of each frame and the one before it."""
    typical_interval_s: float
    """The usual time between frames at the current frame rate."""
    wobble: Float16
    """(rows, cols, 2) of the due frame."""
    level: Float | None = None
    """(m,) as in `CameraPath`."""
    is_duplicate: bool = False
    """Whether the due frame repeats the one before it."""
    subject: SubjectSighting | None = None
    """A subject, if one is seen in any of the frames."""
    blind_s: float = 0.0
    """For how long a video that relies on its gyro log alone has been without it."""
    lens: ViewLens | None = None
    """The lens of the due frame, if the steps are turns, as in `CameraPath`."""

"""The tunable thresholds of all stages."""

from dataclasses import dataclass, field

from stabilize.fusion.parameters import FusionParameters
from stabilize.motion.layers.focus_parameters import FocusParameters
from stabilize.motion.parameters import MotionParameters
from stabilize.path.parameters import PathParameters


@dataclass(frozen=True, slots=True)
class Parameters:
    """The thresholds of the algorithms, for experiments with `analyse`, `gyro_rotation` and `solve`.

    Unlike the settings in `Config`, their values are not validated, and the fields of each stage may change together
    with its algorithm.
    """

    motion: MotionParameters = field(default_factory=MotionParameters)
    """Tracking and the camera fit in `analyse`. Where `solve` reads the frames again, it tracks with the defaults."""
    fusion: FusionParameters = field(default_factory=FusionParameters)
    """The combination of image, gyro log and prior."""
    path: PathParameters = field(default_factory=PathParameters)
    """The path solvers."""
    focus: FocusParameters = field(default_factory=FocusParameters)
    """The search for something that a reframed window can follow where there is no subject."""


DEFAULT_PARAMETERS = Parameters()


def parameters_or_default(parameters: object) -> Parameters:
    """Return a caller's `parameters` argument, or the defaults for None. Raises TypeError for any other type."""
    if parameters is None or isinstance(parameters, Parameters):
        return parameters or DEFAULT_PARAMETERS
    raise TypeError(
        f"parameters must be a stabilize.Parameters or None, not a {type(parameters).__name__}; "
        "pass the thresholds of one stage as in Parameters(path=...)"
    )

"""Tell the user what became of the lens settings in a run that has no rotation to carry such notes."""

from stabilize.geometry.rotation import StatedLens
from stabilize.notes.gyro import lens_not_used
from stabilize.notes.messages import Option
from stabilize.notes.note import Note
from stabilize.path.solvers import ROTATION_SOLVERS
from stabilize.settings.config import Config


def lens_notes(config: Config, stated: StatedLens) -> tuple[Note, ...]:
    """Return the notes on the profile that was used, or else one for each lens setting that has no effect."""
    if config.path.solver in ROTATION_SOLVERS:
        return ()
    if config.path.lens_correction != 0 or stated.lens is not None:
        return stated.notes
    values = {Option("--lens"): config.gyro.lens, Option("--focal"): config.gyro.focal_px}
    return tuple(lens_not_used(option) for option, value in values.items() if value is not None)

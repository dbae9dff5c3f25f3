"""Tell the user what became of the lens settings in a run that has no rotation to carry such notes."""

from __future__ import annotations

from stabilize.core import Motion
from stabilize.notes.gyro import lens_not_used
from stabilize.notes.note import Note
from stabilize.path.solvers import ROTATION_SOLVERS
from stabilize.settings.config import Config
from stabilize.text.messages import Option
from stabilize.video.probe import MediaInfo


def lens_notes(config: Config, motion: Motion, video: MediaInfo | None) -> tuple[Note, ...]:
    """Return the notes on the profile of the lens correction, or else one for each lens setting that has no effect."""
    if config.path.solver in ROTATION_SOLVERS:
        return ()
    if config.path.lens_correction != 0:
        from stabilize.fusion.rotation_from_motion import lens_of_settings  # imported late: most runs do not need it

        return lens_of_settings(config.gyro, motion, None if video is None else video.path)[1]
    values = {Option("--lens"): config.gyro.lens, Option("--focal"): config.gyro.focal_px}
    return tuple(lens_not_used(option) for option, value in values.items() if value is not None)

"""The exceptions of `gyro`."""

from functools import partial

from stabilize.errors import StabilizeError
from stabilize.files import raise_as


class GyroError(StabilizeError):
    """Base class of all errors that a log, a video or a setting can cause."""


class LogError(GyroError):
    """The log is damaged or of an unknown format."""


class NoLogError(LogError):
    """The file is intact but has no gyroscope log."""


class LogTooLongError(LogError):
    """The log exceeds a limit on its length. Unlike damage, this ends the reading."""


class NoMotionError(LogError):
    """The log's values cannot be camera motion: the sensor or the recorder has failed."""


class SyncError(GyroError):
    """Log and video cannot be synchronised: the evidence is missing or contradictory."""


class LensError(GyroError):
    """A lens profile is unusable, or the calibration images do not determine a lens."""


class UsageError(GyroError):
    """The request is invalid: a bad option, or an output that is also an input. Exit code 2."""

    exit_code = 2


class InputError(GyroError):
    """A file is missing, empty, too large, not a regular local file, or not a video. Exit code 3."""

    exit_code = 3


class OutputError(GyroError):
    """The output already exists, its folder is missing, or the disk is full. Exit code 4."""

    exit_code = 4


file_errors = partial(raise_as, read=InputError, same_file=UsageError, write=OutputError)
"""Context manager and decorator: errors of `stabilize.files` become errors of this package."""

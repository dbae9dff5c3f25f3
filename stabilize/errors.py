"""The exceptions of `stabilize`.

The command line prints each as one line and exits with its `exit_code`. `StabilizeError` is also the base of
`stabilize.gyro.GyroError`, for logs and lens profiles, and of `stabilize.metrics.MetricsError`.
"""

from functools import partial

from stabilize.files import raise_as


class StabilizeError(Exception):
    """Base class of all errors that a user can cause or fix."""

    exit_code = 1


class UsageError(StabilizeError):
    """The request is invalid: a bad option, an unknown setting, or an output that is also an input. Exit code 2."""

    exit_code = 2


class InputError(StabilizeError):
    """The input is missing, empty, damaged or not a local video, or a download failed. Exit code 3."""

    exit_code = 3


class OutputError(StabilizeError):
    """The output already exists, the disk is full, or the encoder rejects the settings. Exit code 4."""

    exit_code = 4


class MotionError(StabilizeError):
    """No motion could be estimated, or a motion or path file is damaged or belongs to another video. Exit code 5."""

    exit_code = 5


class SolveError(StabilizeError):
    """No camera path satisfies the constraints. Exit code 6."""

    exit_code = 6


class ClusterError(StabilizeError):
    """The Dask scheduler cannot be reached, or the connection to it was lost. Exit code 8."""

    exit_code = 8


file_errors = partial(raise_as, read=InputError, same_file=UsageError, write=OutputError)
"""Context manager and decorator: errors of `stabilize.files` become errors of this package."""

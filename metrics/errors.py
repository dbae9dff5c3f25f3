"""The errors of this package."""

from functools import partial

from stabilize.errors import StabilizeError
from stabilize.files import raise_as


class MetricsError(StabilizeError):
    """Base class of the errors of the metrics, which files and settings cause."""


class UsageError(MetricsError):
    """The request is invalid: an unknown mode, an output path that is one of the inputs."""

    exit_code = 2


class VideoReadError(MetricsError):
    """A video cannot be read: missing, not local, damaged from the start, or of an unsupported size."""

    exit_code = 3


class MismatchError(MetricsError):
    """The output was not made from the given input: the videos show different footage, or different takes."""

    exit_code = 3


class DatasetError(MetricsError):
    """A dataset folder or manifest has none of the supported layouts."""

    exit_code = 3


class OutputError(MetricsError):
    """A result cannot be written: it already exists, its folder does not exist, or the disk is full."""

    exit_code = 4


file_errors = partial(raise_as, read=VideoReadError, same_file=UsageError, write=OutputError)
"""Context manager and decorator: errors of `stabilize.files` become errors of this package."""

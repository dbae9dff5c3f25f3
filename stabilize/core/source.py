"""Identify the video from which a motion or a path was computed."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Fingerprint:
    """Identifies a video file."""

    size_bytes: int
    """Size of the file."""
    sha256: str
    """Hash of the size and the first and last MiB, or all of an image, in hexadecimal."""

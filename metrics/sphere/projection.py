"""Decide whether videos are measured as spheres, and refuse what cannot be."""

from collections.abc import Iterable
from pathlib import Path

import numpy as np

from stabilize.metrics.errors import MismatchError, UsageError, VideoReadError
from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.video import EQUIRECT, probe
from stabilize.notes.messages import Message, Option

AS_FLAT = Message("measure the frames as flat video with ", Option("--flat", True))
AS_SPHERE = Option("--projection", EQUIRECT)
CONTRAST_MIN = 4.0  # grey levels by which distant columns must differ more than adjacent ones, to judge the seam
SEAM_CLOSED_MAX, SEAM_OPEN_MIN = 0.15, 0.5  # see `_seam_gap`


def choose_sphere(paths: Iterable[Path | None], projection: str = "auto", *, flat: bool = False) -> bool:
    """Return whether the videos are spheres. The metadata of one is enough, because many tools drop it."""
    if projection not in ("auto", EQUIRECT):
        raise UsageError(Message(f"unknown projection {projection!r}; choose auto or {EQUIRECT}, or ", AS_FLAT))
    if flat and projection == EQUIRECT:
        raise UsageError(Message(Option("--flat", True), " contradicts ", AS_SPHERE, ": remove one of them"))
    tagged = [] if flat else [info for info in map(probe, filter(None, paths)) if info.projection]
    other = next((info for info in tagged if info.projection != EQUIRECT), None)
    if other and projection == EQUIRECT:
        fault = f"{other.path}: is not one whole equirectangular sphere (its metadata says {other.projection})"
        raise VideoReadError(Message(f"{fault}; convert it with FFmpeg's v360 filter, or ", AS_FLAT))
    return projection == EQUIRECT or (bool(tagged) and not other)


def flat_only(feature: str) -> UsageError:
    """Return the refusal of a feature that is not defined on a sphere."""
    return UsageError(Message(feature, " is not available for 360-degree video: leave it out, or ", AS_FLAT))


def check_seam(video: Footage) -> None:
    """Raise `MismatchError` if a video without spherical metadata is clearly not a sphere."""
    if not video.info.projection and _seam_gap(video) > SEAM_OPEN_MIN:
        fault = f"{video.info.path}: is not an equirectangular sphere, because its left and right edges do not meet. "
        remedy = "A flat view cannot be compared with a sphere: measure it alone, and without "
        raise MismatchError(Message(fault, remedy, Option("--projection")))


def is_untagged_sphere(video: Footage) -> bool:
    """Return whether a video without spherical metadata has the aspect ratio and the closed seam of a sphere."""
    width, height = video.info.size
    return not video.info.projection and abs(width / height - 2) < 0.05 and _seam_gap(video) < SEAM_CLOSED_MAX


def sphere_hint(output: Footage, source: Footage | None) -> tuple[str, ...]:
    """Return a note if a video that was measured as flat looks like a sphere."""
    if is_untagged_sphere(output):
        return (Message("this looks like 360-degree video, to which these metrics do not apply: use ", AS_SPHERE),)
    if source is not None and is_untagged_sphere(source):
        return ("the input looks like 360-degree video, so the comparison does not hold: measure the output alone",)
    return ()


def _seam_gap(video: Footage) -> float:
    """Return how much the outer columns differ: 0 like adjacent columns, 1 like distant ones; NaN without contrast."""
    gaps = []
    for frame in video.scene.samples:
        gray = frame.gray.astype(np.float32)
        seam = abs(gray[:, 0] - gray[:, -1]).mean()
        adjacent = abs(gray[:, [0, -1]] - gray[:, [1, -2]]).mean()
        distant = abs(gray - np.roll(gray, gray.shape[1] // 4, axis=1)).mean()
        if distant - adjacent > CONTRAST_MIN and gray[:, [0, -1]].std() > CONTRAST_MIN:  # black bars meet too
            gaps.append((seam - adjacent) / (distant - adjacent))
    return float(np.median(gaps)) if gaps else np.nan

"""How shaky a path is, and what a report says of it.

The shake in a report is that of the measured motion (`path.residual`), over the frames in which it is known without a
break (`path.tracking`). Results are measured on pixels by the package `metrics`.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import isfinite
from typing import Protocol, TypeVar

import numpy as np

from stabilize.core import Float, StablePath
from stabilize.fields.similarity import Complex, compose, inverse
from stabilize.fields.smoothing import KERNEL_SIGMAS, gaussian_mean, in_frames
from stabilize.notes.motion import Unmeasurable, tracking_unreliable
from stabilize.path.residual import Residual
from stabilize.path.sweeps import between_sweeps
from stabilize.path.tracking import Tracking, pair_count
from stabilize.settings import Border

Signal = TypeVar("Signal", Float, Complex)
SHAKE_SIGMA_S = 0.5  # of the Gaussian smooth that shake is measured against
AT_LIMIT_SHARE = 0.98  # of the crop limit: a crop that is turned by 5 degrees keeps some 0.4 % more of the width


class SolvedPath(StablePath, Protocol):
    """The interface of every solver's result: a `StablePath` with the statistics that a report needs."""

    @property
    def notes(self) -> tuple[str, ...]:
        """Messages for the user, such as which parts were not stabilised and why."""

    @property
    def crop(self) -> Float:
        """(n,) fraction of the width that is cropped, comparable with `path.max_crop`."""

    @property
    def edge_crop(self) -> Float:
        """(n, 4) fraction of the width or height cropped at the left, right, top and bottom edge.

        A value is negative where the output extends beyond the frame.
        """

    @property
    def filled(self) -> Float:
        """(n,) fraction of the output's area that lies outside its source frame and has to be filled."""

    def poses(self) -> tuple[Complex, Complex]:
        """Return the camera poses of the input and of the output.

        Each is a complex (n, 2) array of the accumulated rotation and translation, in the unit frame.
        """


@dataclass(frozen=True, slots=True)
class Shake:
    """RMS distance of a camera path from its smoothed version (Gaussian, sigma 0.5 s)."""

    shift_percent: float
    """Translation, in percent of the frame's long side."""
    roll_deg: float
    """Rotation in the image plane, in degrees."""

    def __post_init__(self) -> None:
        if not all(isfinite(value) and value >= 0 for value in (self.shift_percent, self.roll_deg)):
            raise ValueError("shake must be finite, and 0 or more")


@dataclass(frozen=True, slots=True)
class Evidence:
    """What a report says of a path; it is saved with it."""

    unmeasured: int
    """Pairs within a shot in which the picture showed no motion."""
    gyro_used: bool
    """Whether a gyroscope log was used."""
    crop_kept: float
    """Mean share of the picture's area that is still shown."""
    least_crop_kept: float
    """The lowest such share."""
    shake_before: Shake
    """Of the input."""
    shake_after: Shake
    """Of the output."""
    crop_breathing: float
    """RMS of the crop's log scale about its own Gaussian smooth (sigma 0.5 s), percent."""
    crop_limit: float
    """The largest share of the width that might have been cropped of any frame."""
    at_crop_limit: float
    """Share of the frames that are cropped as far as they might be."""
    border: Border = "crop"
    """What the output shows beyond the frame; with any but "crop" nothing is cropped, and the crop has no limit."""
    filled: float = 0.0
    """Mean share of the output's area that its own frame does not show."""
    most_filled: float = 0.0
    """The highest such share."""
    notes: tuple[str, ...] = ()
    """For the user."""
    support: float = 1.0
    """Median share of the picture that showed how the camera moved; 1 where a log told it."""
    subject_before: Shake | None = None
    """Of what is filmed before the background, in the input; None where nothing is."""
    subject_after: Shake | None = None
    """The same in the output."""
    crop_speed: float = 0.0
    """Median speed of the crop's own zoom, percent a second."""
    gyro_fraction: float | None = None
    """Fraction of the frames in which a gyroscope log was used; None for a path saved by an earlier version."""
    shake_unknown: Unmeasurable | None = None
    """Why the values of the shake mean nothing, or None if they were measured."""
    shake_fraction: float | None = None
    """Fraction of the frame pairs over which the shake was measured; None for a path saved by an earlier version."""
    zoom_range: tuple[float, float] | None = None
    """Lowest and highest magnification by the crop; 1 is none."""
    smoothness_range_s: tuple[float, float] | None = None
    """Shortest and longest smoothing time that was chosen automatically; None if the time was fixed."""

    def __post_init__(self) -> None:
        shares = (self.crop_kept, self.least_crop_kept, self.crop_breathing, self.crop_limit, self.at_crop_limit)
        if not all(0 <= share < np.inf for share in (*shares, self.crop_speed)) or self.unmeasured < 0:
            raise ValueError("crop statistics and the number of unmeasured pairs must be finite, and 0 or more")
        fractions = self.support, self.gyro_fraction or 0, self.shake_fraction or 0
        if not all(0 <= fraction <= 1 for fraction in fractions):
            raise ValueError("support, gyro_fraction and shake_fraction must be 0 to 1")
        if not 0 <= self.filled <= self.most_filled <= 1:
            raise ValueError("filled fractions must be 0 to 1, and their mean must not exceed their maximum")


def evidence(  # noqa: PLR0917
    path: SolvedPath,
    max_crop: Float,
    unmeasured: int,
    gyro_used: bool,
    notes: tuple[str, ...],
    support: float = 1.0,
    subject: tuple[Shake, Shake] | None = None,
    residual: Residual | None = None,
    tracking: Tracking | None = None,
) -> Evidence:
    """What a report says of a solved path.

    `max_crop` (n,) is the share of the width that might be cropped from each frame; `notes` are those of earlier
    stages. `subject` is its shake in the input and in the output. Without `tracking`, all steps count as measured.
    """
    filled, cropped = path.filled, path.border == "crop"
    pairs, interval_s, parts = len(path.timeline) - 1, path.timeline.interval_s, steadied_parts(path)
    tracking = tracking or Tracking(np.ones(pairs, bool), support=support)
    unknown, runs = tracking.unmeasurable(path.shots, parts, interval_s), tracking.runs(parts, interval_s)
    if unknown:  # programs read these values regardless, so they get the estimate over all frames
        before, after = shake(path, residual)
    else:
        before, after = _shake_in(runs, path, residual)
    return Evidence(
        unmeasured=unmeasured,
        gyro_used=gyro_used,
        crop_kept=cropping_ratio(path),
        least_crop_kept=float(_area_share(path).min()),
        shake_before=before,
        shake_after=after,
        crop_breathing=crop_breathing(path),
        crop_limit=float(max_crop.max()) if cropped else 0.0,
        at_crop_limit=float(np.mean(path.crop >= AT_LIMIT_SHARE * max_crop)) if cropped else 0.0,
        border=path.border,
        filled=min(float(filled.mean()), float(filled.max())),
        most_filled=float(filled.max()),
        notes=tuple(dict.fromkeys((*notes, *path.notes, *tracking_unreliable(unknown)))),
        support=support,
        subject_before=subject and subject[0],
        subject_after=subject and _in_output(subject[1], path),
        crop_speed=crop_speed(path),
        shake_unknown=unknown,
        shake_fraction=0.0 if unknown else pair_count(runs) / pairs,
        zoom_range=zoom_range(path),
    )


def zoom_range(path: SolvedPath) -> tuple[float, float]:
    """Return the lowest and the highest magnification by the crop; 1 is none."""
    return 1 / float(path.width_share.max()), 1 / float(path.width_share.min())


def cropping_ratio(path: SolvedPath) -> float:
    """Return the fraction of the input's frame area that a path retains, averaged over all frames.

    `kept` is an older name of this function.

    Args:
        path: The result of `solve`.

    Returns:
        The ratio of the areas; 1 means no crop. Cropping 20 % of the width and height gives 0.64.
    """
    return float(_area_share(path).mean())


kept = cropping_ratio  # its name in earlier releases


def _area_share(path: SolvedPath) -> Float:
    """(n,); an output of another shape lacks what lies beside its window, too."""
    window = 1 + 2 * np.minimum(path.margin, 0) / (path.geometry.width, path.geometry.height)
    return np.asarray(path.width_share**2 * window.prod())


def crop_breathing(path: SolvedPath) -> float:
    """RMS of the crop's log scale about its own Gaussian smooth, percent: the zoom that the input did not have."""
    sigma = in_frames(SHAKE_SIGMA_S, path.timeline.interval_s)
    log_scale = np.log(path.width_share)
    return 100 * _rms(np.concatenate([from_smooth(log_scale[shot], sigma) for shot in path.shots]))


def crop_speed(path: SolvedPath) -> float:
    """Median speed of the crop's own zoom, percent a second: a drift that is too even to be breathing."""
    log_scale = np.log(path.width_share)
    steps = np.abs(np.concatenate([np.diff(log_scale[shot]) for shot in path.shots]))
    return 100 * float(np.median(steps)) / path.timeline.interval_s if len(steps) else 0.0


def shake(path: SolvedPath, residual: Residual | None = None) -> tuple[Shake, Shake]:
    """Return the shake of the input and the residual shake of the output, without rendering.

    Each is measured in its own frames, relative to their long side, so the residual shake includes the magnification
    by the crop. Moments in which the camera moves too fast for any crop are excluded.

    Args:
        path: The result of `solve`.
        residual: Tracked motion before and after the warp, from `stabilize.path.residual.residual_motion`. With None,
            the path's own poses are used. A `Report` uses it and leaves out untracked frames, so its values can differ.

    Returns:
        before: Shake of the input.
        after: Residual shake of the output.

    Example:
        ```python
        before, after = stabilize.shake(stabilize.solve(stabilize.analyse("walk.mp4")))
        print(f"{before.shift_percent:.2f} % -> {after.shift_percent:.2f} % of the long side")
        ```
    """
    return _shake_in([slice(part.start, part.stop - 1) for part in steadied_parts(path)], path, residual)


def _shake_in(runs: list[slice], path: SolvedPath, residual: Residual | None) -> tuple[Shake, Shake]:
    """Return the shake of the input and the output over some ranges of pairs."""
    steps = np.array([_steps(poses) for poses in path.poses()])
    if residual is not None:
        measured = np.array([residual.step_before, residual.step_after])
        steps = np.where(np.isfinite(measured).all(axis=(0, 2))[:, None], measured, steps)
    before, after = (shake_of_steps([one[run] for run in runs], path.timeline.interval_s) for one in steps)
    return before, _in_output(after, path)


def _in_output(shake: Shake, path: SolvedPath) -> Shake:
    """Refer a shake to the long side of the output, which differs from the input's if the output has a margin."""
    geometry = path.geometry
    extent = np.array(geometry.half_extent) * (1 + 2 * np.array(path.margin) / (geometry.width, geometry.height))
    return replace(shake, shift_percent=shake.shift_percent * max(geometry.half_extent) / float(extent.max()))


def shake_along(path: SolvedPath) -> tuple[Float, Float]:
    """How far (n,) each frame of the input and of the output is from the smooth path, units; 0 within a sweep."""
    sigma, parts = in_frames(SHAKE_SIGMA_S, path.timeline.interval_s), steadied_parts(path)
    before, after = np.zeros(len(path.timeline)), np.zeros(len(path.timeline))
    for distance, poses in zip((before, after), path.poses(), strict=True):
        for part in parts:
            distance[part] = np.abs(from_smooth(running_sum(_steps(poses[part])[:, 1]), sigma))
    return before, after


def steadied_parts(path: SolvedPath) -> list[slice]:
    """The frames of each shot, between its sweeps."""
    before = path.poses()[0]
    return [part for shot in path.shots for part in between_sweeps(_steps(before[shot])[:, 1], shot, path.timeline)]


def _steps(poses: Complex) -> Complex:
    """Steps (n-1, 2) between poses (n, 2)."""
    return compose(inverse(poses[1:]), poses[:-1])


def shake_of_steps(parts: list[Complex], interval_s: float) -> Shake:
    """Of the steps (m, 2) of some parts of a path."""
    sigma = in_frames(SHAKE_SIGMA_S, interval_s)
    distances, rolls = [np.zeros(0)], [np.zeros(0)]
    for steps in parts:
        distances.append(np.abs(from_smooth(running_sum(steps[:, 1]), sigma)))
        rolls.append(from_smooth(running_sum(np.angle(steps[:, 0])), sigma))
    return Shake(50 * _rms(np.concatenate(distances)), float(np.degrees(_rms(np.concatenate(rolls)))))


def running_sum(steps: Signal) -> Signal:
    """The path (n,) of steps (n-1,), from 0."""
    return np.concatenate([np.zeros(1, steps.dtype), np.cumsum(steps)])


def from_smooth(path: Signal, sigma: float) -> Signal:
    """From the Gaussian mean of a path (n,) over `sigma` frames to the path; it goes on through its ends, so that a
    steady pan is smooth.
    """
    pad = int(KERNEL_SIGMAS * sigma) + 1 if len(path) > 1 else 0
    longer = np.pad(path, pad, mode="reflect", reflect_type="odd")
    columns = gaussian_mean(np.stack([longer.real, longer.imag], axis=1), sigma)
    smooth = columns[:, 0] + 1j * columns[:, 1] if np.iscomplexobj(path) else columns[:, 0]
    return np.asarray((longer - smooth)[pad : pad + len(path)], path.dtype)


def _rms(values: Float) -> float:
    return float(np.sqrt(np.mean(values**2))) if len(values) else 0.0

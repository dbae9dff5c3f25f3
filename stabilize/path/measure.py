"""The interface of a solved path, and its two main results: the shake and the cropping ratio."""

from dataclasses import dataclass, replace
from math import isfinite
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, StablePath
from stabilize.core.capture_time import DEFAULT_CAPTURE_TIME
from stabilize.geometry.capture_time import intervals_from_shifts
from stabilize.geometry.crop import CHUNK_FRAMES, border_points, edge_middles, polygon_area
from stabilize.geometry.similarity import Complex, compose, inverse
from stabilize.path.residual import Residual, trace_to_source
from stabilize.path.shake import PERCENT_PER_UNIT, FrameShake, frame_shake, rms
from stabilize.path.whip_pans import between_whip_pans
from stabilize.runtime import spool

AT_LIMIT_SHARE = 0.98  # of the crop limit: a crop that is turned by 5 degrees keeps some 0.4 % more of the width
OUTLINE = border_points(np.ones(2), 17)  # of the output, from -1 to 1 between its edges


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

    @property
    def sphere_deg(self) -> float:
        """For 360-degree video, the rotation about all three axes in degrees. Half the long side stands for 1 rad."""
        return float(np.hypot(np.degrees(self.shift_percent / PERCENT_PER_UNIT), self.roll_deg))


def cropping_ratio(path: SolvedPath) -> float:
    """Return the mean of the `area_fractions`."""
    return float(area_fractions(path).mean())


def window_cropping_ratio(path: SolvedPath) -> float | None:
    """Return the cropping ratio relative to the largest window of the output's aspect ratio; None if not reframed."""
    return min(cropping_ratio(path) / _window_fraction(path), 1.0) if min(path.margin) < 0 else None


def at_crop_limit(path: SolvedPath, max_crop: Float) -> NDArray[np.bool_]:
    """Return which frames (n,) are cropped as far as their limit (n,) allows; none if the border is filled."""
    return np.asarray((path.crop >= AT_LIMIT_SHARE * max_crop) & (path.border == "crop"))


def area_fractions(path: SolvedPath) -> Float:
    """Return the cropping ratio (n,) of each frame: the area that the warp's outline encloses in the input frame.

    What lies beside a reframed output counts as cropped, and a borrowed strip as retained. With a filled border, only
    the size of the window counts, because `filled` says how much of it is outside the frame.
    """
    if path.border != "crop" or path.geometry.is_sphere:
        return np.asarray(np.minimum(path.width_share**2 * _window_fraction(path), 1))
    parts = spool.chunks(len(path.timeline), size=CHUNK_FRAMES)
    areas = np.concatenate([polygon_area(trace_to_source(path, part, OUTLINE)[1]) for part in parts])
    return np.asarray(np.minimum(areas / polygon_area(OUTLINE * path.geometry.half_extent), 1))


def _window_fraction(path: SolvedPath) -> float:
    """Return the area of the largest window of the output's aspect ratio, as a fraction of the frame's."""
    return float(np.prod(1 + 2 * np.minimum(path.margin, 0) / (path.geometry.width, path.geometry.height)))


def shake(path: SolvedPath, residual: Residual | None = None) -> tuple[Shake, Shake]:
    """Return the shake of the input and the output, apart from whip pans; see `stabilize.shake`."""
    return shake_in_pairs([slice(part.start, part.stop - 1) for part in steadied_parts(path)], path, residual)


def shake_in_pairs(runs: list[slice], path: SolvedPath, residual: Residual | None) -> tuple[Shake, Shake]:
    """Return the shake of the input and the output over some ranges of pairs."""
    before, after = (shake_in_runs(runs, path, steps) for steps in measured_steps(path, residual))
    return before, in_output(after, path)


def measured_steps(path: SolvedPath, residual: Residual | None) -> Complex:
    """Return the steps (2, n-1, 2) of the input and the output: the tracked ones, or else those of the path."""
    steps = np.array([path_steps(poses) for poses in path.poses()])
    if residual is not None:
        measured = np.array([residual.step_before, residual.step_after])
        steps = np.where(np.isfinite(measured).all(axis=(0, 2))[:, None], measured, steps)
    return steps


def shake_in_runs(runs: list[slice], path: SolvedPath, steps: Complex) -> Shake:
    """Return the shake of steps (n-1, 2) between a path's frames, over some ranges of pairs."""
    intervals = path_intervals(path)
    return shake_of_steps([steps[run] for run in runs], path.timeline.interval_s, [intervals[run] for run in runs])


def in_output(shake: Shake, path: SolvedPath) -> Shake:
    """Refer a shake to the long side of the output, which differs from the input's if the output has a margin."""
    return replace(shake, shift_percent=shake.shift_percent / output_half_long_side(path))


def output_half_long_side(path: SolvedPath) -> float:
    """Return half of the long side of the output, including its margin, in units."""
    return float(edge_middles(path.geometry, path.margin).max())


def shake_along(path: SolvedPath) -> tuple[Float, Float]:
    """Return the distance (n,) of the input and the output from their smoothed paths, in units; 0 in a whip pan."""
    before, after = np.zeros((2, len(path.timeline)))
    intervals = path_intervals(path)
    for distance, poses in zip((before, after), path.poses(), strict=True):
        for part in steadied_parts(path):
            pairs = slice(part.start, part.stop - 1)
            part_shake = frame_shake(path_steps(poses[part]), path.timeline.interval_s, intervals[pairs])
            distance[part] = np.abs(part_shake.shift)
    return before, after


def steadied_parts(path: SolvedPath) -> list[slice]:
    """The frames of each shot, between its whip pans."""
    before = path.poses()[0]
    return [
        part for shot in path.shots for part in between_whip_pans(path_steps(before[shot])[:, 1], shot, path.timeline)
    ]


def path_intervals(path: SolvedPath) -> Float:
    """Return the times (n-1,) between captures, relative to their median, so that a dropped frame is not shake."""
    shift = path_steps(path.poses()[0])[:, 1]
    parameters = getattr(path, "capture_time", DEFAULT_CAPTURE_TIME)  # a plug-in's own kind of path has none
    return intervals_from_shifts(shift, path.timeline, path.shots, parameters)


def path_steps(poses: Complex) -> Complex:
    """Return the steps (n-1, 2) between poses (n, 2)."""
    return compose(inverse(poses[1:]), poses[:-1])


def shake_of_steps(parts: list[Complex], interval_s: float, intervals: list[Float] | None = None) -> Shake:
    """Return the shake of some parts of a path, each given by its steps (m, 2) and `path_intervals` (m,)."""
    shakes = [
        frame_shake(steps, interval_s, intervals[index] if intervals else None) for index, steps in enumerate(parts)
    ]
    return rms_shake(shakes)


def rms_shake(shakes: list[FrameShake]) -> Shake:
    """Return the RMS over all frames of some parts of a path."""
    shift, roll = (np.concatenate([[], *(getattr(one, name) for one in shakes)]) for name in ("shift", "roll"))
    return Shake(PERCENT_PER_UNIT * rms(shift), float(np.degrees(rms(roll))))

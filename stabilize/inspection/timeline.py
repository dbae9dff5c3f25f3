"""The panels of the timeline that `inspect` and `plot` show. Every curve has one value for each frame of its path.

A value of a frame pair belongs to the earlier frame, as in the video's panels. Cuts and duplicates mark the later.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from stabilize.charts.panels import COLOURS, GREY, Band, Events, Line, Mark, Panel, Spans
from stabilize.core import Float, Motion, PairStatus
from stabilize.core.stable_path import borrows
from stabilize.geometry.rotation import CameraRotation
from stabilize.geometry.smoothing import true_runs
from stabilize.inspection.sphere_angles import input_curves, log_curves, output_curves
from stabilize.inspection.timeline_path import input_position, output_path, velocity
from stabilize.inspection.timeline_weights import source_weights
from stabilize.path.measure import SolvedPath
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.displayed import EDGES, displayed_edge_crop
from stabilize.reporting.holds import Holds
from stabilize.reporting.solution import Solution
from stabilize.runtime.progress import StageProgress

BLUE, RED, GREEN, PINK, ORANGE, _, BROWN, PURPLE = COLOURS
EDGE_COLOURS = (GREEN, ORANGE, PINK, BROWN)  # none is that of the input or the output
WEIGHT_COLOURS = (GREEN, PURPLE, ORANGE)
# The title of each axis's panel, and the smallest range that it shows.
POSITIONS = (("Camera x (px, right)", 2.0), ("Camera y (px, down)", 2.0), ("Camera roll (°, clockwise)", 0.2))
VELOCITIES = (("Velocity x (px/s)", 10.0), ("Velocity y (px/s)", 10.0), ("Roll rate (°/s)", 1.0))
ANGLES = (("Yaw (°, right)", 0.2), ("Pitch (°, up)", 0.2), ("Roll (°, clockwise)", 0.2))
RATES = (("Yaw rate (°/s)", 1.0), ("Pitch rate (°/s)", 1.0), ("Roll rate (°/s)", 1.0))
PANEL_HEIGHT_PX = 84
HELD = "held still"


@dataclass(frozen=True, slots=True)
class Series:
    """A path, and how a timeline draws it."""

    path: SolvedPath
    label: str = "output"
    colour: str = BLUE
    start_s: float = 0.0
    """Position of its first frame on the time axis."""
    style: Literal["solid", "dotted"] = "solid"
    holds_s: Holds = ()
    """When its output stands still."""

    @property
    def time_s(self) -> Float:
        """(n,) position of each frame on the time axis."""
        return self.start_s + self.path.timeline.time_s

    def line(self, values: Float) -> Line:
        """Return the curve of some values (n,) with this label and colour."""
        return Line(self.time_s, values, self.label, self.colour, style=self.style)

    def hold_marks(self) -> list[Mark]:
        """Return the shading of the holds, if there are any."""
        return [Spans(self.start_s + np.array(self.holds_s), HELD, GREEN)] if self.holds_s else []


def run_panels(
    solution: Solution,
    motion: Motion | None = None,
    rotation: CameraRotation | None = None,
    *,
    start_s: float = 0.0,
    progress: StageProgress | None = None,
) -> list[Panel]:
    """Return the timeline of one run. Panels whose values are not known are left out."""
    output = Series(solution.path, start_s=start_s, holds_s=solution.evidence.holds_s)
    panels = path_panels([replace(output, label="input", colour=GREY)], [output], progress, log=rotation)
    if motion is None:
        return panels
    path, time_s = solution.path, output.time_s
    fused: list[Mark] = []
    if solution.evidence.gyro_used and isinstance(path, SimilarityPath) and path.camera.error is not None:
        error_px = np.append(path.camera.error, np.nan) * path.geometry.half_long_px
        fused.append(Line(time_s, error_px, "with gyro", PURPLE))
    panels += tracking_panels([(replace(output, label="image", colour=GREEN), motion)], fused)
    weights = [
        Line(time_s, at_frames(values, motion, path), name, colour)
        for (name, values), colour in zip(
            source_weights(solution, motion, rotation).items(), WEIGHT_COLOURS, strict=False
        )
    ]
    if weights:
        panels.append(Panel("Weights", weights, height_px=PANEL_HEIGHT_PX, y_range=(-0.05, 1.05)))
    return panels


def path_panels(
    inputs: Sequence[Series],
    outputs: Sequence[Series],
    progress: StageProgress | None = None,
    *,
    log: CameraRotation | None = None,
) -> list[Panel]:
    """Return the panels of position, velocity, zoom and crop. A single output is drawn in its corridor.

    Spheres have angles and rates instead, which include the `log` of the first input.
    """
    if inputs[0].path.geometry.is_sphere:
        return _sphere_panels(inputs, outputs, log)
    solved = [output_path(series.path, progress) for series in outputs]
    curves = [(series, input_position(series.path)) for series in inputs]
    curves += [(series, output.position) for series, output in zip(outputs, solved, strict=True)]
    panels = []
    for axis, (title, span_min) in enumerate(POSITIONS):
        marks: list[Mark] = [series.line(position[:, axis]) for series, position in curves]
        if len(outputs) == 1:
            low, high = solved[0].low[:, axis], solved[0].high[:, axis]
            label = "fill corridor" if outputs[0].path.border == "fill" else "crop corridor"
            marks.append(Band(outputs[0].time_s, low, high, label, outputs[0].colour))
            if (limits := solved[0].strip_limits) is not None:
                marks.append(Band(outputs[0].time_s, limits[0][:, axis], limits[1][:, axis], "widest strip", GREY))
        panels.append(_panel(title, [*marks, _cuts(inputs)], span_min))
    holds = outputs[0].hold_marks() if len(outputs) == 1 else []
    for axis, (title, span_min) in enumerate(VELOCITIES):
        lines = [series.line(velocity(series.path, position)[:, axis]) for series, position in curves]
        panels.append(_panel(title, [*lines, *holds], span_min))
    return panels + _crop_panels(outputs) if outputs else panels


def _sphere_panels(inputs: Sequence[Series], outputs: Sequence[Series], log: CameraRotation | None) -> list[Panel]:
    curves = [(series, input_curves(series.path)) for series in inputs]
    if log is not None:
        logged = replace(inputs[0], label="gyro log", colour=PURPLE, style="dotted")
        curves.append((logged, log_curves(logged.path, log)))
    curves += [(series, output_curves(series.path)) for series in outputs]
    return [
        _panel(title, [*(series.line(values[kind][:, axis]) for series, values in curves), _cuts(inputs)], span_min)
        for kind, axes in enumerate((ANGLES, RATES))
        for axis, (title, span_min) in enumerate(axes)
    ]


def _cuts(inputs: Sequence[Series]) -> Events:
    return Events(np.concatenate([series.time_s[frame_events(series.path)["cut"]] for series in inputs]))


def _crop_panels(outputs: Sequence[Series]) -> list[Panel]:
    """Return the zoom, any borrowed area, and the crop: in one panel for a single output, else one for each edge."""
    panels = [_panel("Zoom (%)", [series.line(100 / series.path.width_share) for series in outputs], 1.0)]
    if borrowed := [series.line(100 * series.path.filled) for series in outputs if borrows(series.path)]:
        panels.append(_panel("Borrowed area (%)", borrowed, 1.0))
    crops = [100 * displayed_edge_crop(series.path).T for series in outputs]
    if len(outputs) == 1:
        lines = [Line(outputs[0].time_s, *edge) for edge in zip(crops[0], EDGES, EDGE_COLOURS, strict=True)]
        return [*panels, _panel("Crop per edge (%)", lines, 1.0)]
    for index, name in enumerate(EDGES):
        lines = [series.line(crop[index]) for series, crop in zip(outputs, crops, strict=True)]
        panels.append(_panel(f"Crop at the {name} edge (%)", lines, 1.0))
    return panels


def tracking_panels(analyses: Sequence[tuple[Series, Motion]], other_errors: Sequence[Mark] = ()) -> list[Panel]:
    """Return the panels of how much of the frame supports each motion, and of its standard error."""
    supports: list[Mark] = []
    errors: list[Mark] = []
    is_sphere = any(motion.geometry.is_sphere for _, motion in analyses)
    area, unit = ("sphere", "°") if is_sphere else ("frame", "px")
    for series, motion in analyses:
        supports.append(series.line(100 * at_frames(motion.coverage, motion, series.path)))
        if motion.error is not None:
            scale = np.degrees(1) if is_sphere else motion.geometry.half_long_px
            error = np.where(motion.measured, motion.error, np.nan) * scale
            errors.append(series.line(at_frames(error, motion, series.path)))
    return [
        Panel(f"Support (% of the {area})", supports, height_px=PANEL_HEIGHT_PX, y_range=(0, 105)),
        Panel(f"Standard error ({unit})", [*errors, *other_errors], height_px=PANEL_HEIGHT_PX, y_range=(0, None)),
    ]


def frame_events(path: SolvedPath, motion: Motion | None = None, holds_s: Holds = ()) -> dict[str, NDArray[np.bool_]]:
    """Return the frames (n,) at which each kind of event occurs. Without the motion, only cuts and holds are known."""
    events = {"cut": np.isin(np.arange(len(path.timeline)), [shot.start for shot in path.shots[1:]])}
    if holds_s:
        events[HELD] = np.zeros(len(path.timeline), bool)
        for first, last in np.searchsorted(path.timeline.time_s, holds_s):
            events[HELD][first:last] = True
    if motion is not None:
        untracked = ~motion.measured & (motion.status != PairStatus.CUT)
        events["not tracked"] = at_frames(untracked, motion, path) > 0
        events["roughly tracked"] = at_frames(motion.status == PairStatus.FAINT, motion, path) > 0
        if motion.duplicate is not None:
            events["duplicate"] = np.roll(at_frames(motion.duplicate, motion, path) == 1, 1)
    return events


def events_panel(series: Series, motion: Motion | None, title: str = "Events") -> Panel:
    """Return a strip that marks holds, cuts, duplicate frames and frames that were tracked badly or not at all."""
    events, time_s = frame_events(series.path, motion, series.holds_s), series.time_s
    marks = series.hold_marks()
    for name, colour in (("not tracked", RED), ("roughly tracked", GREY)):
        if name in events:
            intervals = [(time_s[run.start], time_s[run.stop]) for run in true_runs(events[name])]
            marks.append(Spans(intervals, name, colour))
    if "duplicate" in events:
        marks.append(Events(time_s[events["duplicate"]], "duplicate", PINK, height=0.5))
    marks.append(Events(time_s[events["cut"]], "cut"))
    if not any(frames.any() for frames in events.values()):
        title += ": no cuts" if motion is None else ": none"
        marks.append(Events(time_s[:1]))  # hidden by the axis; a panel without marks would say that data is missing
    return Panel(title, marks, height_px=16)


def at_frames(pair_values: NDArray[Any], motion: Motion, path: SolvedPath) -> Float:
    """Convert values of a motion's pairs to values (n,) of a path's frames; NaN where the motion lacks the pair.

    A hyperlapse skips frames, so each of its frames gets the mean over the pairs up to the next one.
    """
    values = np.full(len(path.timeline), np.nan)
    _, in_motion, in_path = np.intersect1d(motion.timeline.pts, path.timeline.pts, return_indices=True)
    if len(in_motion) > 1:
        sums = np.add.reduceat(pair_values[: in_motion[-1]].astype(np.float64), in_motion[:-1])
        values[in_path[:-1]] = sums / np.diff(in_motion)
    return values


def _panel(title: str, marks: Sequence[Mark], span_min: float) -> Panel:
    return Panel(title, marks, height_px=PANEL_HEIGHT_PX, y_span_min=span_min)

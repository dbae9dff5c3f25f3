"""The page and the image of `plot`, which compare solved paths and analysed motions in a table and on one timeline."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from html import escape

import numpy as np

from stabilize.charts import panels as charts
from stabilize.core import Motion
from stabilize.errors import UsageError
from stabilize.geometry.similarity import Complex
from stabilize.inspection.timeline import Series, events_panel, path_panels, tracking_panels
from stabilize.inspection.timeline_path import input_position
from stabilize.notes.escaping import clean
from stabilize.notes.motion import UNMEASURABLE
from stabilize.path.measure import SolvedPath, path_steps, shake
from stabilize.path.shake import rms
from stabilize.reporting.analysis import unstabilised_solution
from stabilize.reporting.evidence import Evidence, crop_breathing
from stabilize.runtime.progress import StageProgress

PANEL_HEIGHT_PX = 140
COLUMNS = (
    "shake (% of the long side)",
    "roll (degrees)",
    "acceleration (px/frame²)",
    "zoom variation (%)",
    "mean retained width (%)",
    "minimum retained width (%)",
)
SPHERE_COLUMNS = ("rotational shake (degrees)", "roll (degrees)")
STYLE = """:root { color-scheme: light dark }
body { font: 15px/1.4 system-ui, sans-serif; max-width: 72rem; margin: 2rem auto; padding: 0 1rem }
h1 { font-size: 1.3rem; overflow-wrap: anywhere }
table { display: block; overflow-x: auto; border-collapse: collapse; font-variant-numeric: tabular-nums }
th, td { padding: .2rem .8rem; text-align: right }
tbody { border-top: 1px solid #8885 }
tbody th { min-width: 12rem; text-align: left; overflow-wrap: anywhere; border-left: .4rem solid var(--line) }
svg { width: 100%; height: auto }"""
CAPTION = (
    "<p>The values of an output are predictions; <code>stabilize metrics</code> measures a rendered video. "
    "The curves are in {unit}, and interpolate the motion of untracked frames.</p>"
)


def path_page(
    paths: Mapping[str, SolvedPath],
    *,
    evidence: Mapping[str, Evidence] | None = None,
    motions: Mapping[str, Motion] | None = None,
    progress: StageProgress | None = None,
) -> str:
    """Return a self-contained HTML page that compares paths and motions, each from its first frame on.

    Args:
        paths: Solved paths by display name.
        evidence: What `solve` measured of the paths with these names. The shake of others is `stabilize.shake`.
        motions: Analysed motions by display name.
        progress: Called while the timeline is computed.
    """
    title, rows, panels = _compare(paths, evidence or {}, motions or {}, progress)
    # The page is several screens high, so each panel has its own tick labels.
    x_range = charts.Chart(panels).x_limits
    drawings = [charts.render_svg(charts.Chart([panel], x_range=x_range)) for panel in panels]

    title = escape(clean(title))
    head = f'<!doctype html>\n<html lang="en"><meta charset="utf-8"><title>{title}</title>\n<style>{STYLE}</style>'
    is_sphere = _are_spheres(paths, motions or {})
    caption = CAPTION.format(unit="degrees" if is_sphere else "pixels of the input")
    header = "".join(f"<th>{column}" for column in ("", "", *(SPHERE_COLUMNS if is_sphere else COLUMNS)))
    table = f"<table><thead><tr>{header}</thead>{''.join(rows)}</table>"
    return "\n".join([head, f"<h1>{title}</h1>", table, caption, *drawings, ""])


def path_image(
    paths: Mapping[str, SolvedPath],
    motions: Mapping[str, Motion],
    suffix: str,
    progress: StageProgress | None = None,
    *,
    evidence: Mapping[str, Evidence] | None = None,
) -> bytes:
    """Return the timeline of `path_page`, without its table, as a file with one of `charts.IMAGE_SUFFIXES`."""
    title, _, panels = _compare(paths, evidence or {}, motions, progress)
    return charts.render_image(charts.Chart(panels, title=title), suffix)


def _are_spheres(paths: Mapping[str, SolvedPath], motions: Mapping[str, Motion]) -> bool:
    """Return whether the files are of 360-degree video. Raises UsageError if only some are."""
    names = {path.geometry.is_sphere: name for name, path in paths.items()}
    names |= {motion.geometry.is_sphere: name for name, motion in motions.items()}
    if len(names) > 1:
        raise UsageError(f"{names[True]} is of 360-degree video, and {names[False]} is not: plot them separately")
    return True in names


def _compare(
    paths: Mapping[str, SolvedPath],
    evidence: Mapping[str, Evidence],
    motions: Mapping[str, Motion],
    progress: StageProgress | None,
) -> tuple[str, list[str], list[charts.Panel]]:
    """Return the title, the table's rows as HTML, and the panels of the timeline."""
    kind = "Camera orientations" if _are_spheres(paths, motions) else "Camera paths"
    outputs = [
        Series(path, name, charts.colour(index), holds_s=evidence[name].holds_s if name in evidence else ())
        for index, (name, path) in enumerate(paths.items())
    ]
    rows = [_table_rows(series, evidence.get(series.label), has_output=True) for series in outputs]
    analyses = []
    for index, (name, motion) in enumerate(motions.items(), len(outputs)):
        solution = unstabilised_solution(motion)
        series = Series(solution.path, name, charts.colour(index))
        analyses.append((series, motion))
        rows.append(_table_rows(series, solution.evidence, has_output=False))

    all_series = [*outputs, *(series for series, _ in analyses)]
    curves = path_panels(_distinct_inputs(all_series), outputs, progress)
    curves += tracking_panels(analyses) if analyses else []
    panels = [events_panel(series, motion, f"Events in {series.label}") for series, motion in analyses]
    panels += [events_panel(series, None, f"Events in {series.label}") for series in outputs if series.holds_s]
    panels += [replace(panel, height_px=PANEL_HEIGHT_PX) for panel in curves]
    return f"{kind}: " + ", ".join(series.label for series in all_series), rows, panels


def acceleration_px(path: SolvedPath) -> tuple[float, float]:
    """Return the RMS acceleration of the frame centre in the input and in the output, in px per frame squared."""

    def rms_px(poses: Complex) -> float:
        steps = path_steps(poses)[:, 1]
        parts = [np.diff(steps[shot.start : shot.stop - 1]) for shot in path.shots]
        return rms(np.concatenate([*parts, np.zeros(1, np.complex128)])) * path.geometry.half_long_px

    before, after = path.poses()
    return rms_px(before), rms_px(after)


def _distinct_inputs(all_series: Sequence[Series]) -> list[Series]:
    """Return one series for each different input path. They differ with the optical flow or the gyro log."""
    by_position: dict[bytes, Series] = {}
    for series in all_series:
        by_position.setdefault(input_position(series.path).tobytes(), series)
    if len(by_position) == 1:
        return [replace(all_series[0], label="input", colour=charts.GREY)]
    return [replace(series, label=f"input of {series.label}", style="dotted") for series in by_position.values()]


def _table_rows(series: Series, evidence: Evidence | None, *, has_output: bool) -> str:
    """Return the table's row for a path's input and, unless the path stands for a motion, that for its output."""
    path, is_sphere = series.path, series.path.geometry.is_sphere
    shakes = shake(path) if evidence is None else (evidence.shake_before, evidence.shake_after)
    before, after = (_cells(one.sphere_deg if is_sphere else one.shift_percent, one.roll_deg) for one in shakes)
    if evidence is not None and evidence.shake_unknown:
        before = after = f'<td colspan="2">{UNMEASURABLE[evidence.shake_unknown]}'
    if not is_sphere:
        acceleration_before, acceleration_after = acceleration_px(path)
        width = 100 * path.width_share
        before += _cells(acceleration_before)
        after += _cells(acceleration_after, crop_breathing(path), width.mean(), width.min())
    rows = [f"<td>input{before}", *([f"<td>output{after}"] if has_output else [])]
    name = f'<th rowspan="{len(rows)}" style="--line: {series.colour}">{escape(clean(series.label))}'
    return f"<tbody><tr>{name}{'<tr>'.join(rows)}</tbody>"


def _cells(*values: float) -> str:
    return "".join(f"<td>{value:.3f}" for value in values)

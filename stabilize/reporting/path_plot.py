"""An HTML page that compares solved paths: a table of results, the image motion, and the crop at each edge."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from html import escape

import numpy as np

from stabilize.core import Float
from stabilize.geometry.similarity import Complex, compose, inverse
from stabilize.geometry.smoothing import running_sum
from stabilize.path.measure import SolvedPath, shake
from stabilize.reporting.evidence import crop_breathing

COLOURS = (
    "#0072b2",
    "#d55e00",
    "#009e73",
    "#cc79a7",
    "#e69f00",
    "#56b4e9",
    "#8a6d3b",
    "#7f3fbf",
)  # Okabe and Ito's, and two
INPUT_COLOUR = "#999"
WIDTH, HEIGHT = 1000, 180  # of a plot, in its own units
POINTS_MAX = 2000  # of a curve
EDGES = ("left", "right", "top", "bottom")
STYLE = """:root { color-scheme: light dark }
body { font: 16px/1.4 system-ui, sans-serif; max-width: 72rem; margin: 2rem auto; padding: 0 1rem }
table { border-collapse: collapse } th, td { padding: .2rem .8rem; text-align: right }
th:first-child { text-align: left; white-space: nowrap }
tbody th::before { content: ""; display: inline-block; width: 1rem; height: .3rem; margin: 0 .5rem .2rem 0 }
tbody th::before { background: var(--line) }
svg { width: 100%; height: auto } polyline { fill: none; stroke-width: 1.5; vector-effect: non-scaling-stroke }
text { font-size: 13px; fill: currentColor } line { stroke: currentColor; opacity: .25 }"""
CAPTION = (
    "<p>The grey curve is the input. The values describe the solved paths, which interpolate the motion of untracked "
    "frames; <code>stabilize metrics</code> measures a rendered video."
)
Curves = Sequence[tuple[Float, Float, str]]
"""Times (n,), values (n,) and colour of each."""


def path_page(paths: Mapping[str, SolvedPath]) -> str:
    """Return a self-contained HTML page that plots `paths`, a mapping from display name to solved path."""
    title = "Camera paths: " + ", ".join(paths)
    first = next(iter(paths.values()))
    coloured = [(path, colour(i)) for i, path in enumerate(paths.values())]
    plots = []
    for axis, name in enumerate(("Horizontal position (px)", "Vertical position (px)", "Roll (degrees)")):
        curves = [(first.timeline.time_s, scene_motion(first, 0)[:, axis], INPUT_COLOUR)]
        curves += [(path.timeline.time_s, scene_motion(path, 1)[:, axis], line) for path, line in coloured]
        plots.append(f"<h2>{name}</h2>{plot(curves)}")
    for edge, name in enumerate(EDGES):
        curves = [(path.timeline.time_s, 100 * path.edge_crop[:, edge], line) for path, line in coloured]
        plots.append(f"<h2>Crop at the {name} edge (%)</h2>{plot(curves)}")
    head = (
        f'<!doctype html>\n<html lang="en"><meta charset="utf-8"><title>{escape(title)}</title>\n<style>{STYLE}</style>'
    )
    return "\n".join([head, f"<h1>{escape(title)}</h1>", _table(paths), CAPTION, *plots, ""])


def colour(index: int) -> str:
    """Return the line colour of the path with this index."""
    return COLOURS[index % len(COLOURS)]


def acceleration_px(path: SolvedPath) -> tuple[float, float]:
    """Return the RMS acceleration of the frame centre in the input and in the output, in px per frame squared."""

    def rms(poses: Complex) -> float:
        steps = compose(inverse(poses[1:]), poses[:-1])[:, 1]
        parts = [np.diff(steps[shot.start : shot.stop - 1]) for shot in path.shots]
        return float(np.sqrt(np.mean(np.abs(np.concatenate([*parts, np.zeros(1)])) ** 2))) * path.geometry.half_long_px

    before, after = path.poses()
    return rms(before), rms(after)


def _table(paths: Mapping[str, SolvedPath]) -> str:
    titles = (
        "acceleration (px/frame²)",
        "residual shake (% of the long side)",
        "residual roll (degrees)",
        "zoom variation (%)",
        "mean retained width (%)",
        "minimum retained width (%)",
    )
    head = "".join(f"<th>{title}" for title in ("", *titles))
    first = next(iter(paths.values()))
    before = shake(first)[0]
    rows = [_row("input", INPUT_COLOUR, (acceleration_px(first)[0], before.shift_percent, before.roll_deg))]
    for i, (name, path) in enumerate(paths.items()):
        after, width = shake(path)[1], 100 * path.width_share
        figures = (acceleration_px(path)[1], after.shift_percent, after.roll_deg, crop_breathing(path))
        rows.append(_row(name, colour(i), (*figures, float(width.mean()), float(width.min()))))
    return f"<table><thead><tr>{head}</thead><tbody>{''.join(rows)}</tbody></table>"


def _row(name: str, line: str, figures: Sequence[float]) -> str:
    cells = "".join(f"<td>{figure:.2f}" for figure in figures)
    return f'<tr><th style="--line: {line}">{escape(name)}{cells}'


def scene_motion(path: SolvedPath, which: int) -> Float:
    """Return the accumulated image motion (n, 3) of the input (`which` = 0) or the output (1), as displayed.

    The columns are px to the right, px down and degrees clockwise.
    """
    poses = path.poses()[which]
    steps = compose(inverse(poses[1:]), poses[:-1])
    steps[[shot.start - 1 for shot in path.shots if shot.start], :] = (1, 0)  # across cuts
    shift = running_sum(steps[:, 1]) * path.geometry.half_long_px * 1j ** ((path.geometry.rotation or 0) // 90)
    return np.stack([shift.real, shift.imag, np.degrees(running_sum(np.angle(steps[:, 0])))], axis=1)


def plot(curves: Curves) -> str:
    """Plot curves against time in seconds, as SVG."""
    times, values = (np.concatenate([curve[i] for curve in curves]) for i in (0, 1))
    low, high, end_s = float(values.min()), float(values.max()), max(float(times.max()), 1e-9)
    room = max(high - low, 1e-9)
    lines = []
    for time_s, value, line in curves:
        every = -(-len(value) // POINTS_MAX)
        x, y = time_s[::every] / end_s * WIDTH, (high - value[::every]) / room * HEIGHT
        points = " ".join(f"{a:.1f},{b:.1f}" for a, b in zip(x, y, strict=True))
        lines.append(f'<polyline stroke="{line}" points="{points}"/>')
    labels = f'<text x="4" y="13">{high:.4g}</text><text x="4" y="{HEIGHT - 4}">{low:.4g}</text>'
    labels += f'<text x="{WIDTH - 4}" y="{HEIGHT - 4}" text-anchor="end">{end_s:.1f} s</text>'
    frame = "".join(f'<line x1="0" x2="{WIDTH}" y1="{y}" y2="{y}"/>' for y in (0, HEIGHT))
    return f'<svg viewBox="0 -2 {WIDTH} {HEIGHT + 4}" role="img">{frame}{"".join(lines)}{labels}</svg>'

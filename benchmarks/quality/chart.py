"""The charts of the comparison with vid.stab, as SVG."""

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

WIDTH, HEIGHT = 640, 380
LEFT, RIGHT, TOP, BOTTOM = 64, 590, 64, 324  # of the axes, in px
COLOURS = ("#0072b2", "#d55e00", "#666666")  # distinct with all common forms of colour blindness
VIEW_STEP = 0.05
ROW_HEIGHT, BARS_LEFT = 16, 150  # of the bar chart, in px


class Point(NamedTuple):
    """One setting of one program."""

    cropping_ratio: float
    shake_percent: float
    label: str


def draw_chart(title: str, curves: Mapping[str, Sequence[Point]]) -> str:
    """Draw a line through the points of each program."""
    points = [point for curve in curves.values() for point in curve]
    view_min = VIEW_STEP * math.floor(min(point.cropping_ratio for point in points) / VIEW_STEP - 1.5)
    highest = max(point.shake_percent for point in points)
    shake_step = 0.5 * math.ceil(highest / 4)
    shake_max = shake_step * math.ceil(highest / shake_step)

    def place(view: float, shake: float) -> tuple[int, int]:
        across, up = (view - view_min) / (1 - view_min), shake / shake_max
        return round(LEFT + across * (RIGHT - LEFT)), round(BOTTOM + up * (TOP - BOTTOM))

    parts = [_text(LEFT, 22, title, 'font-size="15"')]
    for step in range(round(shake_max / shake_step) + 1):
        y = place(1, step * shake_step)[1]
        parts += [f'<path d="M{LEFT} {y}H{RIGHT}" stroke="#ddd"/>', _text(LEFT - 26, y + 4, f"{step * shake_step:.1f}")]
    for step in range(round((1 - view_min) / VIEW_STEP) + 1):
        parts.append(_text(place(1 - step * VIEW_STEP, 0)[0] - 12, BOTTOM + 18, f"{1 - step * VIEW_STEP:.2f}"))
    centred = 'text-anchor="middle"'
    parts.append(
        _text((LEFT + RIGHT) // 2, HEIGHT - 14, "retained field of view (cropping ratio; more is better)", centred)
    )
    shake_title = "residual shake (% of the long side)"
    parts.append(_text(-(TOP + BOTTOM) // 2, 22, shake_title, f'{centred} transform="rotate(-90)"'))
    for index, (name, curve) in enumerate(curves.items()):
        parts += _curve(index, name, [(*place(view, shake), label) for view, shake, label in curve])
    return _document(parts, HEIGHT)


def draw_ratios(title: str, ratios: Mapping[str, float]) -> str:
    """Draw a bar from 1 to each clip's ratio of our shake to vid.stab's, in ascending order.

    The axis is logarithmic, so that a win and a loss by the same factor have the same length. A clip whose ratio could
    not be measured is left out.
    """
    bars = sorted((ratio, name) for name, ratio in ratios.items() if 0 < ratio < math.inf)
    octaves = [-1.0, 1.0, *(math.log2(ratio) for ratio, _ in bars)]

    def place(ratio: float) -> int:
        across = (math.log2(ratio) - min(octaves)) / (max(octaves) - min(octaves))
        return round(BARS_LEFT + across * (RIGHT - BARS_LEFT))

    equal_x, bottom, right_aligned = place(1), TOP + ROW_HEIGHT * len(bars), 'text-anchor="end"'
    parts = [
        _text(16, 22, title, 'font-size="15"'),
        _text(equal_x - 8, TOP - 12, "stabilize is steadier", f'{right_aligned} fill="{COLOURS[0]}"'),
        _text(equal_x + 8, TOP - 12, "vid.stab is steadier", f'fill="{COLOURS[1]}"'),
    ]
    for row, (ratio, name) in enumerate(bars):
        x, y, label = place(ratio), TOP + ROW_HEIGHT * row + ROW_HEIGHT // 2, f"{ratio:.2f}"
        parts += [
            f'<path d="M16 {y + ROW_HEIGHT // 2}H{WIDTH - 16}" stroke="#eee"/>',
            f'<line x1="{equal_x}" x2="{x}" y1="{y}" y2="{y}" stroke="{COLOURS[ratio > 1]}" stroke-width="11"/>',
            _text(16, y + 4, name),
            _text(x + 5, y + 4, label) if ratio > 1 else _text(x - 5, y + 4, label, right_aligned),
        ]
    parts.append(f'<path d="M{equal_x} {TOP - 24}V{bottom}" stroke="{COLOURS[2]}"/>')
    parts.append(_text(equal_x, bottom + 18, "1 (logarithmic scale)", 'text-anchor="middle"'))
    return _document(parts, bottom + 30)


def _document(parts: Sequence[str], height: int) -> str:
    """Return an SVG file with a white ground, which also suits a dark page."""
    root = f'viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" font-family="sans-serif" font-size="13" fill="#222"'
    ground = f'<rect width="{WIDTH}" height="{height}" fill="white"/>'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {root}>', ground, *parts, "</svg>\n"])


def _curve(index: int, name: str, points: Sequence[tuple[int, int, str]]) -> Iterator[str]:
    """Yield a legend entry, a line and its labelled points. The first curve has its labels below, the others above."""
    colour, legend_x = COLOURS[index], LEFT + 110 * index
    line = " ".join(f"{x},{y}" for x, y, _ in points)
    yield f'<g fill="{colour}"><circle cx="{legend_x + 5}" cy="42" r="5"/>{_text(legend_x + 16, 46, name)}'
    yield f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2"/>'
    for x, y, label in points:
        label_text = _text(x + 8, y - 11, label, 'text-anchor="end"') if index else _text(x + 6, y + 18, label)
        yield f'<circle cx="{x}" cy="{y}" r="5"/>{label_text}'
    yield "</g>"


def _text(x: int, y: int, text: str, attributes: str = "") -> str:
    return f'<text x="{x}" y="{y}" {attributes}>{text}</text>'

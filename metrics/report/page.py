"""The HTML page: escaped text, JSON data that cannot end its script element, and no network requests."""

import base64
import hashlib
import json
from html import escape
from importlib.resources import files
from string import Template
from typing import Any

import numpy as np

from stabilize.metrics.errors import UsageError
from stabilize.metrics.model import Judgement, Score, Series, Timing
from stabilize.metrics.names import label, main_keys, meaning, notes_with_names, output_names, unit_label
from stabilize.metrics.report.media import Embedded, embed, mime_data
from stabilize.metrics.report.moments import Moment, worst_moments
from stabilize.metrics.report.plots import chart_html, crop_chart, path_chart, spectrum_chart
from stabilize.metrics.sphere.projection import flat_only
from stabilize.metrics.tables import ARROWS, best_outputs, score_cells
from stabilize.metrics.verdict import verdict
from stabilize.notes.escaping import clean

OUTLINES_MAX = 3000  # crop outlines per output; longer videos are subsampled
BEST_HINT = '<p class="hint">A bold value beats all other outputs by more than their uncertainties.</p>'
OUTPUTS_MAX = 6  # on a page: each has a player and a colour


def report_page(*judgements: Judgement, judgement: Judgement | None = None) -> str:
    """Build a self-contained HTML report with the metrics, synchronised video players and plots.

    The videos are read again, to embed low-resolution copies of their first 60 s.

    Args:
        *judgements: Results of `judge` in the mode "robust", for up to six outputs of the same input.
        judgement: A single result, as an alternative to the positional arguments.

    Returns:
        The HTML document.

    Raises:
        VideoReadError: A video can no longer be read.
        MetricsError: A result has another mode or another input, is of 360-degree video, or there are more than six.

    Example:
        ```python
        page = metrics.report_page(metrics.judge("walk_stabilized.mp4", "walk.mp4"))
        Path("report.html").write_text(page, encoding="utf-8")
        ```
    """
    judgements += () if judgement is None else (judgement,)
    _check(judgements)
    ref = judgements[0].ref
    moments = [worst_moments(one) for one in judgements]
    # Outputs that were paired by index play at the input's rate. The input follows the first output.
    outs = [
        embed(one.out, tuple(m.t_s for m in found), Timing(speed=1 / one.timing.speed) if one.timing.by_index else None)
        for one, found in zip(judgements, moments, strict=True)
    ]
    timing = _input_timing(judgements[0])
    style, script, page = (_asset(f) for f in ("style.css", "app.js", "template.html"))
    headlines = main_keys("robust")
    names = [score.name for score in judgements[0].scores if all(score.name in one for one in judgements)]
    titles = output_names(judgements)
    return Template(page).substitute(
        title=_escaped(", ".join(titles)),
        style=style,
        script=script,
        style_hash=_hash(style),
        script_hash=_hash(script),
        lead=_lead(judgements[0]),
        verdicts="".join(_verdict(i, one, titles[i] if len(outs) > 1 else "") for i, one in enumerate(judgements)),
        says=_notes(judgements, outs),
        players=_players(judgements, outs, embed(ref, timing=timing) if ref else None),
        header=_header(judgements),
        best_hint=BEST_HINT * (len(outs) > 1),
        headlines=_score_rows(judgements, [name for name in headlines if name in names]),
        scores=_score_rows(judgements, [name for name in names if name not in headlines]),
        moments="".join(_moments(*one) for one in zip(titles, moments, outs, range(len(outs)), strict=True)),
        path=chart_html(path_chart(judgements)),
        spectrum=chart_html(spectrum_chart(judgements)),
        crops=chart_html(crop_chart(judgements)) if ref else "",
        maps="".join(_map(key(i), title) for i, title in enumerate(titles)),
        without_ref="" if ref else "hidden",
        one_picture="" if ref or len(outs) > 1 else "hidden",
        data=_json(_data(judgements)),
    )


def _check(judgements: tuple[Judgement, ...]) -> None:
    modes = {judgement.mode for judgement in judgements}
    if modes != {"robust"}:
        raise UsageError(f"a report is only available for the mode robust, not {', '.join(modes)}")
    if any(judgement.projection != "flat" and "stability" not in judgement for judgement in judgements):
        raise flat_only("the HTML report")
    if len(judgements) > OUTPUTS_MAX:
        raise UsageError(f"a report shows up to {OUTPUTS_MAX} videos, not {len(judgements)}")
    if len({judgement.ref and judgement.ref.path for judgement in judgements}) > 1:
        raise UsageError("all videos in a report must have the same input")


def key(index: int) -> str:
    """Return the name that identifies an output in the page's IDs and classes."""
    return f"out{index or ''}"


def _escaped(text: str) -> str:
    """Escape untrusted text for HTML: markup and control characters become visible."""
    return escape(clean(text))


def _asset(file: str) -> str:
    return files("stabilize.metrics.report").joinpath(file).read_text(encoding="utf-8")


def _hash(text: str) -> str:
    return "sha256-" + base64.b64encode(hashlib.sha256(text.encode()).digest()).decode("ascii")


def _json(value: Any) -> str:
    """Return JSON without `<`, `>` and `&`, so that it cannot end its HTML element."""
    text = json.dumps(value, allow_nan=False, separators=(",", ":"))
    return text.replace("&", "\\u0026").replace("<", "\\u003c").replace(">", "\\u003e")


def _lead(judgement: Judgement) -> str:
    out, ref = judgement.out, judgement.ref
    text = f"{out.size[0]}×{out.size[1]}, {out.fps:.3g} fps, {out.duration_s:.1f} s"
    if ref is None:
        return _escaped(f"{text}; measured without its input")
    return _escaped(f"{text}; compared with {ref.path.name} ({ref.size[0]}×{ref.size[1]}, {ref.fps:.3g} fps)")


def _verdict(index: int, judgement: Judgement, title: str) -> str:
    name = f"{title}: " if title else ""
    return f'<p class="verdict"><span class="key {key(index)}"></span>{_escaped(name + verdict(judgement))}</p>'


def _input_timing(judgement: Judgement) -> Timing:
    """Return the timing with which the input plays in sync with the embedded copy of an output."""
    return Timing(judgement.timing.offset_s) if judgement.timing.by_index else judgement.timing


def _notes(judgements: tuple[Judgement, ...], outs: list[Embedded]) -> str:
    notes = notes_with_names(judgements, [one.notes for one in judgements])
    if len({_input_timing(one) for one in judgements}) > 1:
        notes.append("the outputs show different parts of the input; the input shown here matches the first one")
    if judgements[0].out.duration_s > outs[0].seconds + 1:
        notes.append(f"the players show the first {outs[0].seconds:.0f} s; the metrics cover the whole video")
    return "".join(f"<li>{_escaped(text)}</li>" for text in notes)


def _players(judgements: tuple[Judgement, ...], outs: list[Embedded], ref: Embedded | None) -> str:
    before = judgements[0].ref
    players = [_player("in", f"Input · {before.path.name}", ref, len(outs))] if ref and before else []
    players += [
        _player(key(i), f"Output · {title}", out)
        for i, (title, out) in enumerate(zip(output_names(judgements), outs, strict=True))
    ]
    return "\n".join(players)


def _player(name: str, title: str, video: Embedded, windows: int = 0) -> str:
    """A video; over the input's, the outline of what each output shows of it."""
    outlines = "".join(f'<div class="window {key(i)}" id="window-{key(i)}"></div>' for i in range(windows))
    return (
        f'<figure id="figure-{name}"><figcaption><span class="key {name}"></span>{_escaped(title)}</figcaption>'
        f'<div class="screen"><video id="video-{name}" muted playsinline preload="auto" aria-label="{_escaped(title)}"'
        f' src="{mime_data("video/mp4", video.mp4)}"></video>{outlines}</div></figure>'
    )


def _map(name: str, title: str) -> str:
    caption = f'<figcaption><span class="key {name}"></span>{_escaped(title)}</figcaption>'
    return f'<figure>{caption}<div id="map-{name}"></div></figure>'


def _header(judgements: tuple[Judgement, ...]) -> str:
    figures = "".join(
        f'<th scope="col" class="figure">{_escaped(name)}</th>' for name in (*_names(judgements), "input")
    )
    return f'<th scope="col">metric</th>{figures}'


def _names(judgements: tuple[Judgement, ...]) -> list[str]:
    return ["output"] if len(judgements) == 1 else output_names(judgements)


def _score_rows(judgements: tuple[Judgement, ...], names: list[str]) -> str:
    best = best_outputs(judgements, names)
    return "\n".join(
        _score_row([one[name] for one in judgements], _names(judgements), {out for at, out in best if at == row})
        for row, name in enumerate(names)
    )


def _score_row(scores: list[Score], names: list[str], best: set[int]) -> str:
    """A row, with its `best` output marked. On a phone, where columns have no titles, each value names its video."""
    first = scores[0]
    notes = " ".join(dict.fromkeys(score.note for score in scores if score.note))
    figures = score_cells(scores)
    for column, one in enumerate(scores):
        if column in best:
            figures[column] = f'<strong class="best">{figures[column]}</strong>'
        figures[column] += f'<span class="failed">{one.failures}/{one.total} failed</span>' * bool(one.failures)
    cells = (
        f'<td class="figure" data-of="{_escaped(of)}">{text}</td>'
        for of, text in zip([*names, "input"], figures, strict=True)
    )
    return (
        f'<tr><th scope="row">{_escaped(label(first.name))} '
        f'<span class="better">{ARROWS[first.better] or "·"} {_escaped(unit_label(first.unit))}</span>'
        f'<span class="meaning">{_escaped(meaning(first.name))} <span class="note">{_escaped(notes)}</span></span></th>'
        f"{''.join(cells)}</tr>"
    )


def _moments(title: str, moments: tuple[Moment, ...], out: Embedded, index: int) -> str:
    if not moments:
        return f"<p>{_escaped(title)}: no notable moments.</p>"
    found = zip(moments, out.thumbs, strict=True)
    return "".join(_moment(moment, thumb, out.seconds, key(index)) for moment, thumb in found)


def _moment(moment: Moment, thumb: bytes | None, embedded_s: float, name: str) -> str:
    picture = f'<img alt="" src="{mime_data("image/jpeg", thumb)}">' if thumb else ""
    beyond = "" if moment.t_s <= embedded_s + 0.5 else " disabled"
    text = f"{moment.t_s:.2f} s: {moment.what}" + (" (after the end of the embedded video)" if beyond else "")
    caption = f'<span><span class="key {name}"></span>{_escaped(text)}</span>'
    classes, badge = ("moment worst", "<strong>Worst</strong>") if moment.is_worst else ("moment", "")
    return f'<button class="{classes}" data-t="{moment.t_s:.4f}"{beyond}>{badge}{picture}{caption}</button>'


def _data(judgements: tuple[Judgement, ...]) -> dict[str, Any]:
    fps = judgements[0].out.fps
    return {"fps": fps if fps > 0 else 30, "outputs": [_output(i, one) for i, one in enumerate(judgements)]}


def _output(index: int, judgement: Judgement) -> dict[str, Any]:
    step = max(1, -(-len(judgement.frames["t_s"]) // OUTLINES_MAX))
    return {
        "key": key(index),
        "frames": {
            name: _values(column[::step])
            for name, column in judgement.frames.items()
            if name.startswith(("t_s", "crop_"))
        },
        "extra": {name: _values(value) for name, value in judgement.extra.items() if name == "bars_in"},
        "wobble": {
            name: [_values(row) for row in judgement.extra[f"wobble_{name}"]]
            for name in ("out", "in")
            if judgement.extra[f"wobble_{name}"].size > 1
        },
    }


def _values(values: Series) -> list[float | None]:
    return [float(f"{v:.5g}") if np.isfinite(v) else None for v in values]

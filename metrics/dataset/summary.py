"""Tables of a scored dataset: a summary for papers; per clip, category and method; and win rates between methods."""

import itertools
import math
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any

from stabilize.metrics.dataset.caveats import (
    assumed_rate_notes,
    partial_measurement_notes,
    ranking_notes,
    storage_notes,
)
from stabilize.metrics.dataset.run import Outcome
from stabilize.metrics.dataset.statistics import MIN_CLIPS, Mean, bootstrap, duel
from stabilize.metrics.digits import NO_VALUE, number, rounded
from stabilize.metrics.model import VERSION, Better, find_span_note
from stabilize.metrics.names import AREA_NOTE, HEADLINE, definitions, label, unit_label
from stabilize.metrics.notes import PARTIAL_KINDS
from stabilize.metrics.protocols import violation
from stabilize.metrics.tables import ARROWS, Cell, Table, winning_cells
from stabilize.metrics.winners import Sample
from stabilize.notes.note import notes_of_kind

# New columns go to the end of a CSV, so that scripts find the released ones where they were.
SPEED_SCORES = ("rest", "travel", "mean_zoom_speed")
LAST_SCORES = (*SPEED_SCORES, "vibration", "swim")  # after "metrics_version"
ADDED_SCORES = ("worst_jerk", *LAST_SCORES)  # after "failures"
TABLE_SCORES = {
    "robust": (
        *("stability", "shake", "breathing", "visible", "empty", "distortion", "wobble", "sharpness", "itf"),
        *ADDED_SCORES,
    ),
    "dvs": ("stability", "distortion", "field_of_view", "visible", "correlation"),
    "difrint": ("stability", "cropping", "visible", "distortion"),
    "difrint-v0": ("stability", "cropping", "visible", "distortion"),
    "nndvs": ("stability", "cropping", "visible", "distortion"),
    "flow": ("accumulated_flow",),
}
INPUT_ROW = "(input)"
MEANS_NOTES = (
    "Mean over clips [95 % BCa bootstrap interval]. The row (input) is for the unstabilised clips.",
    f"A mean has no interval if there are fewer than {MIN_CLIPS} clips or all have the same value.",
)
SUMMARY_NOTE = "Mean over clips, in all and per category. The row (input) is for the unstabilised clips."
ARROWS_NOTE = "↑ means that higher is better, ↓ that lower is better. A distortion of 1 means none."
LOWER_NOTE = "Shake and jerk are in % of the long side, swim in px at 640; lower is better."
SHORT_LABELS = {"visible": "cropping", "cropping": "cropping", "shake": "shake", "worst_jerk": "jerk"}
FAILURES_NOTE = "Failures are the frames that could not be measured, of all frames, for the metric that has the most."
WINS_NOTE = "Percentage of clips on which the first method is better than the second. Ties count half."


def summary_tables(outcomes: Sequence[Outcome], mode: str) -> dict[str, Table]:
    """Return the tables of clips, categories, methods and win rates by name, with the scores' keys as headers."""
    names = TABLE_SCORES[mode]
    return {
        "clips": clip_table(outcomes, names, mode),
        "categories": group_table(f"By method and category · {mode}", outcomes, names, ("method", "category")),
        "methods": group_table(f"By method · {mode}", outcomes, names, ("method",)),
        "wins": duel_table(outcomes, names, mode),
    }


def headline_scores(mode: str) -> tuple[str, ...]:
    """Return the keys of the scores that the terminal and the summary show."""
    return HEADLINE if mode == "robust" else TABLE_SCORES[mode]


def labelled_tables(tables: dict[str, Table], outcomes: Sequence[Outcome], mode: str) -> dict[str, Table]:
    """Return `summary_tables` for readers: the headline scores first, with their names and units."""
    names = list(dict.fromkeys([*headline_scores(mode), *TABLE_SCORES[mode]]))
    labelled = {}
    for kind, table in tables.items():
        scores = [table.header.index(name) for name in names]
        first = table.header.index(TABLE_SCORES[mode][0])
        others = [column for column in range(len(table.header)) if column not in scores]
        columns = [*others[:first], *scores, *others[first:]]
        headings = {name: label(name, mode) if kind == "wins" else _heading(outcomes, name, mode) for name in names}
        header = tuple(headings.get(table.header[column], table.header[column]) for column in columns)
        rows = tuple(tuple(row[column] for column in columns) for row in table.rows)
        shown = replace(table, header=header, rows=rows, label=f"tab:{mode}-{kind}")
        if kind != "wins":
            cells = itertools.product(enumerate(rows), enumerate(names, first))
            best = _best(outcomes, (((r, c), name, row[: table.keys]) for (r, row), (c, name) in cells))
            shown = replace(shown, notes=(*table.notes, ARROWS_NOTE, *_dash_notes(outcomes, names, mode)), best=best)
        labelled[kind] = _with_definitions(shown, outcomes, mode)
    return labelled


def _with_definitions(table: Table, outcomes: Sequence[Outcome], mode: str) -> Table:
    """Start the caption with the definitions. If any output violates the mode's protocol, no value is the best."""
    violated = violation(note for outcome in outcomes for note in outcome.notes)
    caption = f"{definitions(mode, violated)} {table.caption}".rstrip()
    notes = table.notes if mode in ("robust", "flow") else (*table.notes, AREA_NOTE)
    return replace(table, caption=caption, notes=notes, best=frozenset() if violated else table.best)


def _best(outcomes: Sequence[Outcome], cells: Iterable[tuple[Cell, str, Sequence[str]]]) -> frozenset[Cell]:
    """Return the cells whose method is significantly the best. The input does not compete.

    Each cell comes with its score's key, and with its method, followed by its category and clip if it has those.
    Two results of a clip are compared only if they cover the same span.
    """
    if len({o.clip_key for o in outcomes if o.judgement}) < 2:  # one clip says nothing about a method
        return frozenset()
    members: dict[tuple[str, ...], list[Outcome]] = {}
    for o, length in itertools.product(outcomes, (1, 2, 3)):
        members.setdefault((o.job.method, *o.clip_key)[:length], []).append(o)
    contests: dict[tuple[str, ...], dict[Cell, Sample]] = {}
    for cell, name, keys in cells:
        sample = {
            (o.clip_key, find_span_note(o.notes)): (o.value(name), o.score(name).get("uncertainty"))
            for o in members.get(tuple(keys), ())
            if o.value(name) is not None
        }
        if sample:
            contests.setdefault((name, *keys[1:]), {})[cell] = sample
    return winning_cells(
        (_first(outcomes, name, "better"), _unit(outcomes, name), samples) for (name, *_), samples in contests.items()
    )


def _mean_cell(outcomes: Iterable[Outcome], name: str, which: str) -> str:
    """Format the mean of a score's field, with the digits that the uncertainty of its measurements supports."""
    scores = [score for o in outcomes if (score := o.score(name)).get(which) is not None]
    if not scores:
        return NO_VALUE
    errors = [score.get("uncertainty" if which == "value" else "input_uncertainty") for score in scores]
    uncertainty = None if None in errors else math.hypot(*filter(None, errors)) / len(scores)
    return rounded(fmean(score[which] for score in scores), uncertainty, scores[0]["unit"]).split()[0]


def _reasons(outcome: Outcome, names: Sequence[str], mode: str) -> list[str]:
    """Say which of these scores a measured clip lacks, with a sentence for each reason."""
    lacking: dict[str, list[str]] = {}
    for name in names:
        if reason := outcome.reason(name):
            lacking.setdefault(reason, []).append(label(name, mode))
    return [f"{', '.join(labels)}: {reason}" for reason, labels in lacking.items()]


def _dash_notes(outcomes: Sequence[Outcome], names: Sequence[str], mode: str) -> list[str]:
    """Explain the values that are dashes, or that a mean leaves out."""
    counts: dict[str, Counter[str]] = {}
    for o in outcomes:
        for reason in _reasons(o, names, mode):
            counts.setdefault(reason, Counter())[o.job.method] += 1
    clips = Counter(o.job.method for o in outcomes)
    return [
        f"No value ({NO_VALUE}) for {reason}. Clips: {', '.join(f'{m} {n}/{clips[m]}' for m, n in methods.items())}."
        for reason, methods in counts.items()
    ]


def _summary_notes(outcomes: Sequence[Outcome], mode: str) -> list[str]:
    """Return what a reader must know about the means of the headline scores."""
    names = headline_scores(mode)
    notes = [*_dash_notes(outcomes, names, mode), *partial_measurement_notes(outcomes, names, mode)]
    notes += assumed_rate_notes(outcomes) + storage_notes(outcomes)
    is_ranked = not violation(note for outcome in outcomes for note in outcome.notes)
    return [*notes, *ranking_notes(outcomes, names, mode)] if is_ranked else notes


def _caption(outcomes: Sequence[Outcome], mode: str) -> str:
    """Return a warning if the means of two methods are over different clips."""
    methods = len({o.job.method for o in outcomes})
    values = itertools.product(outcomes, headline_scores(mode))
    counts = Counter((o.clip_key, name) for o, name in values if o.value(name) is not None)
    is_uneven = any(count < methods for count in counts.values())
    return "The methods' means are not all over the same clips." * is_uneven


def with_reasons(clips: Table, outcomes: Sequence[Outcome], mode: str) -> Table:
    """Return the `clip_table` with a last column that says why values are missing."""
    reasons = ("; ".join(_reasons(o, TABLE_SCORES[mode], mode)) for o in outcomes)
    rows = tuple((*row, reason) for row, reason in zip(clips.rows, reasons, strict=True))
    return replace(clips, header=(*clips.header, "not_measured"), rows=rows)


def csv_table(table: Table, mode: str) -> Table:
    """Return a table that names its definitions in every row, after the released columns: CSV has no caption."""
    rows = tuple((*row, mode, VERSION) for row in table.rows)
    header = (*table.header, "mode", "metrics_version")
    last = LAST_SCORES if mode == "robust" else ("visible",)  # so that the released columns keep their positions
    order = sorted(range(len(header)), key=lambda column: header[column] in last)
    lines = [tuple(line[column] for column in order) for line in (header, *rows)]
    return replace(table, header=lines[0], rows=tuple(lines[1:]))


def _heading(outcomes: Sequence[Outcome], name: str, mode: str) -> str:
    unit, arrow = _unit(outcomes, name), ARROWS.get(_first(outcomes, name, "better"), "")
    return " ".join(filter(None, (label(name, mode), "" if unit == "share" else f"({unit_label(unit)})", arrow)))


def paper_table(outcomes: Sequence[Outcome], mode: str) -> Table:
    """Return the table that papers print: a row per headline score and method, and a column per category."""
    categories = sorted({o.job.category for o in outcomes} - {""})
    rows: list[tuple[str, ...]] = []
    cells = []
    for name, (method, which, members) in itertools.product(headline_scores(mode), _method_groups(outcomes)):
        count = sum(o.score(name).get(which) is not None for o in members)
        if not count and which == "input":
            continue
        columns = [members, *([o for o in members if o.job.category == category] for category in categories)]
        scopes = [(), *zip(categories)]
        cells += [((len(rows), column), name, (method, *scope)) for column, scope in enumerate(scopes, 3)]
        means = (_mean_cell(column, name, which) for column in columns)
        rows.append((_heading(outcomes, name, mode), method, f"{count}/{len(members)}", *means))
    header = ("metric", "method", "clips", "all", *categories)
    notes = (SUMMARY_NOTE, ARROWS_NOTE, *_summary_notes(outcomes, mode))
    table = Table(f"Summary · {mode}", header, tuple(rows), notes, keys=2, label=f"tab:{mode}-summary")
    table = replace(table, caption=_caption(outcomes, mode), best=_best(outcomes, cells))
    return _with_definitions(table, outcomes, mode)


def _method_groups(outcomes: Sequence[Outcome]) -> list[tuple[str, str, list[Outcome]]]:
    """Return the name, the field of a score to read and the outcomes of each method, and then of the inputs."""
    methods = sorted({o.job.method for o in outcomes})
    groups = [(method, "value", [o for o in outcomes if o.job.method == method]) for method in methods]
    return [*groups, (INPUT_ROW, "input", _one_per_input(outcomes))]


def terminal_table(outcomes: Sequence[Outcome], mode: str) -> Table:
    """Return the summary that `score` prints: a row per category and method, in 80 columns."""
    names, groups = headline_scores(mode), _method_groups(outcomes)
    categories = sorted({o.job.category for o in outcomes})
    rows: list[tuple[str, ...]] = []
    cells = []
    for category in (*(categories if len(categories) > 1 else ()), None):
        for index, (method, which, members) in enumerate(groups):
            within = [o for o in members if category in (None, o.job.category)]
            keys = (method,) if category is None else (method, category)
            cells += [((len(rows), column), name, keys) for column, name in enumerate(names, 2)]
            means = (_mean_cell(within, name, which) for name in names)
            rows.append(("" if index else "all" if category is None else category or "(none)", method, *means))
    short_labels = SHORT_LABELS if mode == "robust" else SHORT_LABELS | {"visible": "area"}
    header = ("category", "method", *(short_labels.get(name, label(name, mode)) for name in names))
    counts = (f"{method} {sum(1 for o in members if o.judgement)}/{len(members)}" for method, _, members in groups[:-1])
    lower = [LOWER_NOTE] if mode == "robust" else []
    higher = f"{'Otherwise, higher' if lower else 'Higher'} is better: a distortion of 1 means no distortion."
    directions = ["Flow is in % of the long side per frame; lower is better."] if mode == "flow" else [*lower, higher]
    notes = (*directions, f"Clips scored: {', '.join(counts)}.", *_summary_notes(outcomes, mode))
    best = _best(outcomes, cells)
    table = Table(f"Mean over clips · {mode}", header, tuple(rows), notes, 2, _caption(outcomes, mode), best=best)
    return _with_definitions(table, outcomes, mode)


def clip_table(outcomes: Sequence[Outcome], names: Sequence[str], mode: str) -> Table:
    """Return one row per clip and method; the row of a failed clip has the reason."""
    columns = sorted([*names, "failures"], key=ADDED_SCORES.__contains__)
    rows = []
    for o in outcomes:
        cells = {name: number(o.value(name), _unit(outcomes, name)) for name in names}
        cells["failures"] = o.error or _failures(o)
        rows.append((o.job.method, *o.clip_key, *(cells[column] for column in columns)))
    return Table(f"Clips · {mode}", ("method", "category", "clip", *columns), tuple(rows), (FAILURES_NOTE,), keys=3)


def _failures(outcome: Outcome) -> str:
    """Return the worst failed/total of any score; empty if no measurement failed."""
    scores = (outcome.judgement or {}).get("scores", {}).values()
    worst = max(((s["failures"], s["total"]) for s in scores if s["total"]), key=lambda f: f[0] / f[1], default=(0, 1))
    return f"{worst[0]}/{worst[1]}" if worst[0] else ""


def group_table(title: str, outcomes: Sequence[Outcome], names: Sequence[str], fields: tuple[str, ...]) -> Table:
    """Return means with 95 % bootstrap intervals over the clips of each group, and the same scores of the inputs.

    Clips whose jobs agree in `fields` are a group.
    """
    groups: dict[tuple[str, ...], list[Outcome]] = {}
    for o in outcomes:
        groups.setdefault(tuple(getattr(o.job, field) for field in fields), []).append(o)
    rows = [_row(group, groups[group], names, "value") for group in sorted(groups)]
    rows.append(_row((INPUT_ROW, *[""] * (len(fields) - 1)), _one_per_input(outcomes), names, "input"))
    return Table(title, (*fields, "clips", *names), tuple(rows), MEANS_NOTES, keys=len(fields))


def _one_per_input(outcomes: Sequence[Outcome]) -> list[Outcome]:
    """Return for each clip the outcome whose output is most like the input in speed and length."""

    def coverage(outcome: Outcome) -> tuple[bool, bool, float]:
        out, ref = ((outcome.judgement or {}).get(video) or {} for video in ("out", "ref"))
        frame_count_error = abs(out.get("frames", 0) - ref.get("frames", 0))
        is_retimed = bool(notes_of_kind(outcome.notes, "retimed"))
        is_partial = bool(notes_of_kind(outcome.notes, *PARTIAL_KINDS))
        return not is_retimed, not is_partial, -frame_count_error

    by_clip: dict[tuple[str, str], list[Outcome]] = {}
    for outcome in filter(lambda one: one.judgement, outcomes):
        by_clip.setdefault(outcome.clip_key, []).append(outcome)
    return [max(of_clip, key=coverage) for of_clip in by_clip.values()]


def _row(group: tuple[str, ...], members: Sequence[Outcome], names: Sequence[str], which: str) -> tuple[str, ...]:
    judged = sum(1 for o in members if o.judgement)
    cells = [_interval(_means(members, name, which), _unit(members, name)) for name in names]
    return (*group, f"{judged}/{len(members)}", *cells)


def _means(outcomes: Any, name: str, which: str) -> Mean:
    return bootstrap([o.score(name).get(which) for o in outcomes])


def _interval(mean: Mean, unit: str) -> str:
    if mean.low is None:
        return number(mean.value, unit)
    return f"{number(mean.value, unit)} [{number(mean.low, unit)}, {number(mean.high, unit)}]"


def _first(outcomes: Any, name: str, field: str) -> str:
    values = (score[field] for o in outcomes if (score := o.score(name)))
    return str(next(values, ""))


def _unit(outcomes: Any, name: str) -> str:
    return _first(outcomes, name, "unit") or "share"


def duel_table(outcomes: Sequence[Outcome], names: Sequence[str], mode: str) -> Table:
    """Return the win rate of each method over each later one, clip by clip; ties count half.

    A row states the number of clips that were compared. A note names the scores that fewer clips have values for.
    """
    by_method: dict[str, dict[tuple[str, str], Outcome]] = {}
    for o in outcomes:
        by_method.setdefault(o.job.method, {})[o.clip_key] = o
    rows, notes = [], [WINS_NOTE]
    for a, b in itertools.combinations(sorted(by_method), 2):
        common = [(o, by_method[b][key]) for key, o in by_method[a].items() if key in by_method[b]]
        duels = {}
        for name in names:
            better: Better = "lower" if _first(outcomes, name, "better") == "lower" else "higher"
            pairs = [(of_a.value(name), of_b.value(name)) for of_a, of_b in common]
            duels[name] = duel(a, b, pairs, better, _unit(outcomes, name))
        clips = max(one.clips for one in duels.values())
        rates = (NO_VALUE if one.rate is None else f"{100 * one.rate:.0f} %" for one in duels.values())
        rows.append((a, b, str(clips), *rates))
        notes += (
            f"In {label(name, mode)}, {a} and {b} were compared on only {one.clips} of the {clips} clips."
            for name, one in duels.items()
            if 0 < one.clips < clips
        )
    return Table(f"Win rates · {mode}", ("method", "over", "clips", *names), tuple(rows), tuple(notes), keys=2)


def as_dict(outcomes: Sequence[Outcome], mode: str) -> dict[str, Any]:
    """Return everything for JSON: each outcome with its full judgement, and the means with their intervals."""
    return {
        "mode": mode,
        "metrics_version": VERSION,
        "outcomes": [
            {
                "method": o.job.method,
                "category": o.job.category,
                "clip": o.job.clip,
                "input": str(o.job.ref),
                "output": str(o.job.out),
                "error": o.error or None,
                "judgement": o.judgement,
            }
            for o in outcomes
        ],
        "methods": {
            method: {name: vars(_means(members, name, which)) for name in TABLE_SCORES[mode]}
            for method, which, members in _method_groups(outcomes)[:-1]
        },
    }

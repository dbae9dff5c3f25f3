"""Tables of text cells, and how they are printed on a terminal."""

import io
import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from stabilize.metrics.digits import NO_VALUE, ratio_operands, rounded_row
from stabilize.metrics.model import Judgement, Score, find_span_note
from stabilize.metrics.names import (
    AREA_NOTE,
    PAPER_MODES_HINT,
    SPHERE_KEYS,
    definitions,
    label,
    main_keys,
    meaning,
    notes_with_names,
    output_names,
    unit_label,
    video_names,
)
from stabilize.metrics.protocols import REMEDIES, violation
from stabilize.metrics.winners import Sample, beats
from stabilize.notes.escaping import clean
from stabilize.notes.gain import NOT_MEASURABLE
from stabilize.notes.note import UNTYPED, Note, kind_of

ARROWS = {"higher": "↑", "lower": "↓", "neither": ""}
NUMERIC_CELL = re.compile(r"-?\d+(\.\d+)?( %| ± [\d.]+| \[-?[\d.]+, -?[\d.]+\])?")  # a number, a share, an interval
COLUMN_GAP = 2  # characters between two columns on a terminal
MAX_COLUMN_WIDTH = 40  # characters on a terminal; longer cells wrap
BEST_MARK = "*"  # on a terminal
BEST_NOTE = f"{BEST_MARK} marks a value that is significantly the best."
UNEXPECTED_KIND = "not of the kind that the script expects"  # the command's warning says in which way
RATIO_KEYS = "vibration", "shake", "rotational_shake", "accumulated_flow"  # scores that are compared by their ratio

type Cell = tuple[int, int]  # row and column


@dataclass(frozen=True)
class Table:
    """Rows of text cells under a header."""

    title: str
    header: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]
    notes: tuple[str, ...] = ()
    """Lines below the table."""
    keys: int = 1
    """How many of the first columns identify a row."""
    caption: str = ""
    """Sentences that must stay with the table wherever it is copied."""
    label: str = ""
    """Its name for cross-references in LaTeX: letters, digits, colons and hyphens."""
    best: frozenset[Cell] = frozenset()
    """The cells with the best values."""


def winning_cells(contests: Iterable[tuple[str, str, Mapping[Cell, Sample]]]) -> frozenset[Cell]:
    """Return the cells that clearly beat all others of their group, which is given with its direction and unit."""
    return frozenset(
        cell
        for better, unit, samples in contests
        for cell, sample in samples.items()
        if len(samples) > 1 and all(beats(sample, samples[other], better, unit) for other in samples if other != cell)
    )


def scores_table(judgement: Judgement) -> Table:
    """Return all scores of one output, with their failure counts."""
    keys = _all_keys([judgement])
    table = _side_by_side([judgement], keys)
    failed = (f"{judgement[key].failures}/{judgement[key].total}" for key in keys)
    rows = tuple((*row, count) for row, count in zip(table.rows, failed, strict=True))
    return replace(table, header=(*table.header, "failed"), rows=rows)


def comparison_table(judgements: list[Judgement]) -> Table:
    """Return all scores that several outputs of one input have in common, side by side."""
    return _side_by_side(judgements, _all_keys(judgements))


def _all_keys(judgements: list[Judgement]) -> list[str]:
    """Return the keys that all results have, starting with the main ones."""
    keys = dict.fromkeys((*main_keys(judgements[0].mode), *(score.name for score in judgements[0].scores)))
    return [key for key in keys if all(key in judgement for judgement in judgements)]


def headline_table(judgements: list[Judgement], *, explain: bool = True) -> Table:
    """Return the main scores of one or more outputs. `explain` adds their meanings, and how to get the others."""
    first = judgements[0]
    is_flat = any(one.projection == "flat" for one in judgements)
    keys = [key for key in _all_keys(judgements) if key in (main_keys(first.mode) if is_flat else SPHERE_KEYS)]
    table, legend = _side_by_side(judgements, keys), []
    if first.mode == "robust":
        legend = [f"{label(key)}: {meaning(key)}" for key in keys if first[key].better != "neither"]
    elif "visible" in keys:
        legend = [AREA_NOTE]
    if not explain and is_flat:
        table, legend = replace(table, caption="", notes=_notes(judgements, keys, "script_caveat")), []
    hints = _hints(first, explain)
    if not is_flat:
        hints = ["Measured as 360-degree video." + " Use --all for the flat metrics." * ("stability" in first)]
    hints += ["Rows without an uncertainty are not tested for a best value."] * bool(table.best)
    notes = [line for block in (legend, table.notes, hints) if block for line in ("", *block)]
    return replace(table, notes=tuple(notes))


def _hints(judgement: Judgement, is_explained: bool) -> list[str]:
    """Return the lines that say how to get more than the main scores of flat video."""
    if judgement.mode == "flow":  # which has only one score
        return [] if is_explained else ["Use --explain for the definition."]
    more = "Use --all" if is_explained else "Use --explain for the definitions, and --all"
    hints = [f"{more} for all metrics."]
    if judgement.ref is None:
        hints.append("Add --ref INPUT to measure distortion and cropping ratio.")
    elif is_explained and judgement.mode == "robust":
        hints.append(PAPER_MODES_HINT)
    return hints


def best_outputs(judgements: Sequence[Judgement], keys: Sequence[str]) -> frozenset[Cell]:
    """Return the index of each key for which one output clearly beats all others, with the index of that output."""
    contests = []
    for row, key in enumerate(keys):
        # Values are compared only under the same note, so outputs with different spans have no winner.
        samples: dict[Cell, Sample] = {
            (row, output): {find_span_note(one.notes): (one[key].value, one[key].uncertainty)}
            for output, one in enumerate(judgements)
        }
        contests.append((judgements[0][key].better, judgements[0][key].unit, samples))
    return winning_cells(contests)


def _side_by_side(judgements: list[Judgement], keys: list[str]) -> Table:
    first = judgements[0]
    names = output_names(judgements) if len(judgements) > 1 else ["output"]
    rows = tuple(_row([one[key] for one in judgements], first) for key in keys)
    header = ("metric", *names, *(["input"] if first.ref else []), "unit")
    violated = violation(note for one in judgements for note in one.notes)
    caption = definitions(first.mode, violated and UNEXPECTED_KIND, has_input=first.ref is not None)
    best = frozenset(() if violated else ((row, 1 + output) for row, output in best_outputs(judgements, keys)))
    return Table(_title(judgements), header, rows, _notes(judgements, keys), caption=caption, best=best)


def _title(judgements: list[Judgement]) -> str:
    first, names = judgements[0], video_names(judgements)
    name = names[first.out.path] if len(judgements) == 1 else f"{len(judgements)} outputs"
    return f"{name}{f' against {names[first.ref.path]}' if first.ref else ''} (mode {first.mode})"


def _row(scores: list[Score], judgement: Judgement) -> tuple[str, ...]:
    first = scores[0]
    name = f"{label(first.name, judgement.mode)} {ARROWS[first.better]}".rstrip()
    decimals = 2 if judgement.projection == "flat" else 3
    *outputs, of_input = score_cells(scores, decimals)
    return name, *outputs, *([of_input] if judgement.ref else ()), unit_label(first.unit)


def score_cells(scores: Sequence[Score], decimals: int = 2) -> list[str]:
    """Format one score of each output, and then that of the first one's input, with equal decimals."""
    first = scores[0]
    row = [*((score.value, score.uncertainty) for score in scores), (first.input, first.input_uncertainty)]
    *outputs, of_input = ratio_operands(row) if first.name in RATIO_KEYS else rounded_row(row, first.unit, decimals)
    return [*(NOT_MEASURABLE if cell == NO_VALUE else cell for cell in outputs), of_input]


def _score_notes(judgement: Judgement, keys: list[str]) -> list[str]:
    """Return each note of some scores once, after the names of all that have it."""
    labels: dict[str, list[str]] = {}
    for key in keys:
        labels.setdefault(judgement[key].note, []).append(label(key, judgement.mode))
    return [f"{', '.join(names)}: {note}" for note, names in labels.items() if note]


def _input_notes(judgement: Judgement, first: Judgement, keys: list[str]) -> list[str]:
    """Return the input's values behind an output's ratios, unless the input column, which is `first`'s, shows them."""
    own, shown = (
        {key: ratio_operands([(one[key].input, one[key].input_uncertainty)])[0] for key in keys if key in RATIO_KEYS}
        for one in (judgement, first)
    )
    values = ", ".join(f"{label(key, judgement.mode)} {cell}" for key, cell in own.items())
    return [f"its input has {values}"] if own != shown else []


def _notes(judgements: list[Judgement], keys: list[str], *hidden: str) -> tuple[str, ...]:
    hidden += ("swapped", "competing_layers", *REMEDIES)  # the commands print these separately
    by_output = [
        _score_notes(one, keys)
        + _input_notes(one, judgements[0], keys)
        + [note for note in one.notes if kind_of(note) not in hidden]
        for one in judgements
    ]
    return tuple(str(Note(UNTYPED, "note", note)) for note in notes_with_names(judgements, by_output))


def print_table(table: Table) -> None:
    """Print a table at the terminal's width. Columns that do not fit continue below, with the key columns repeated."""
    from rich.text import Text

    console = _console()
    if not (sys.stdout.isatty() or "COLUMNS" in os.environ):  # a file or a pipe has no width
        needed = sum(_width(table, column) + COLUMN_GAP for column in range(len(table.header)))
        console.width = max(console.width, needed)
    with console.capture() as captured:
        console.print(Text(clean(table.title)))
        for columns in _blocks(table, console.width):
            if columns[table.keys] > table.keys:  # not the first block
                console.print()
            console.print(_rich(table, columns))
        legend = ["", table.caption] * bool(table.caption) + [BEST_NOTE] * bool(table.best)
        for note in (*legend, *table.notes):
            console.print(Text(clean(note)))
    print("\n".join(line.rstrip() for line in captured.get().splitlines()) + "\n", flush=True)


def _console() -> Any:
    """Return a console with the terminal's width and encoding that captures its output instead of writing it."""
    from rich.console import Console

    encoding = getattr(sys.stdout, "encoding", None) or "utf-8"
    return Console(file=io.TextIOWrapper(io.BytesIO(), encoding), width=Console().width)


def _blocks(table: Table, width: int) -> Iterator[tuple[int, ...]]:
    """Yield the column numbers of each block: the key columns, and as many of the others as fit."""
    keys = tuple(range(table.keys))
    available = width - sum(_width(table, column) + COLUMN_GAP for column in keys)
    block: list[int] = []
    for column in range(table.keys, len(table.header)):
        needed = sum(_width(table, other) + COLUMN_GAP for other in [*block, column]) - COLUMN_GAP
        if block and needed > available:
            yield *keys, *block
            block = []
        block.append(column)
    yield *keys, *block


def _width(table: Table, column: int) -> int:
    from rich.cells import cell_len

    return min(MAX_COLUMN_WIDTH, max(map(cell_len, (clean(table.header[column]), *_shown(table, column)))))


def _shown(table: Table, column: int) -> list[str]:
    """Return the cells of a column. The mark of a best value comes first, so that the digits stay aligned."""
    return [BEST_MARK * ((number, column) in table.best) + clean(row[column]) for number, row in enumerate(table.rows)]


def _rich(table: Table, columns: tuple[int, ...]) -> Any:
    from rich import box
    from rich.table import Table as Rich
    from rich.text import Text

    rich = Rich(box=box.SIMPLE_HEAD, show_edge=False, pad_edge=False, padding=(0, COLUMN_GAP - 1, 0, 0))
    for column in columns:
        cells = {row[column] for row in table.rows} - {NO_VALUE, NOT_MEASURABLE}
        numeric = all(map(NUMERIC_CELL.fullmatch, cells))
        rich.add_column(Text(clean(table.header[column])), justify="right" if numeric else "left", overflow="fold")
    for row in zip(*(_shown(table, column) for column in columns), strict=True):
        rich.add_row(*map(Text, row))
    return rich

"""The headline of each method of a scored dataset, with the means whose ratios it gives."""

from collections.abc import Sequence
from itertools import chain
from statistics import fmean

from stabilize.metrics.dataset.run import Outcome
from stabilize.metrics.digits import ratio_operands
from stabilize.metrics.tables import Table
from stabilize.metrics.verdict import border_remarks
from stabilize.notes.gain import Change, headline_text

TITLE = "Mean vibration (px at 1920) and shake (% of the long side)"
HEADER = "method", "input vibration", "vibration", "input shake", "shake"


def reduction_table(outcomes: Sequence[Outcome]) -> Table:
    """Return a row for each method that was scored in the mode `robust`, with the headlines as notes."""
    rows, headlines = [], []
    for method in sorted({outcome.job.method for outcome in outcomes if outcome.judgement}):
        own = [outcome for outcome in outcomes if outcome.job.method == method]
        vibration, shake = _mean_change(own, "vibration"), _mean_change(own, "shake")
        cells = (ratio_operands([(change.before, None), (change.after, None)]) for change in (vibration, shake))
        rows.append((method, *chain(*cells)))
        cropping_ratios = [ratio for outcome in own if (ratio := outcome.value("visible")) is not None]
        cropping = f", cropping ratio {fmean(cropping_ratios):.2f}" if cropping_ratios else ""
        reductions = headline_text(vibration, shake, _mean_change(own, "roll"), _mean_change(own, "shake_without_pans"))
        borders = border_remarks(max(outcome.value("black_max") or 0 for outcome in own))
        headlines.append(", ".join([f"{method}: {reductions}{cropping}", *borders]))
    return Table(TITLE, HEADER, tuple(rows), ("", *headlines), keys=1)


def _mean_change(outcomes: Sequence[Outcome], name: str) -> Change:
    """Return the means of the inputs and of the outputs, over the clips that have both values."""
    pairs = [(outcome.score(name).get("input"), outcome.value(name)) for outcome in outcomes]
    complete = [(before, after) for before, after in pairs if before is not None and after is not None]
    if not complete:
        return Change(None, None)
    inputs, outputs = zip(*complete, strict=True)
    return Change(fmean(inputs), fmean(outputs))

"""Format the training log as a CSV table (`--history`) or as an HTML page of curves (`--plot`)."""

import math
from collections.abc import Sequence
from html import escape

from stabilize.charts.panels import COLOURS, Chart, Line, Panel, render_svg
from stabilize.training.task import Entry, Task

STYLE = """:root { color-scheme: light dark }
body { font: 16px/1.4 system-ui, sans-serif; max-width: 72rem; margin: 2rem auto; padding: 0 1rem }
svg { width: 100%; height: auto }"""


def history_csv(log: Sequence[Entry]) -> str:
    """Return one row per log entry, with the validation metric and all losses."""
    names = _loss_names(log)
    rows = [["round", "seconds", "held_out", *names]]
    for line in log:
        losses = (f"{line.losses[name]:.6g}" if name in line.losses else "" for name in names)
        rows.append([str(line.round), f"{line.seconds:.1f}", f"{line.held_out:.6g}", *losses])
    return "".join(",".join(row) + "\n" for row in rows)


def history_html(task: Task, log: Sequence[Entry]) -> str:
    """Return a page that plots the validation metric and each loss against the step."""
    steps = [entry.round for entry in log]
    validation = {task.val_metric_name: [entry.held_out for entry in log]}
    if task.psnr_peak:
        validation["PSNR, dB"] = [task.psnr_db(entry.held_out) or math.nan for entry in log]
    panels = [
        Panel(f"Validation {name}", [Line(steps, values, colour=COLOURS[1])]) for name, values in validation.items()
    ]
    for name in _loss_names(log):
        panels.append(Panel(f"Loss: {name}", [Line(steps, [entry.losses.get(name, math.nan) for entry in log])]))
    heading = f"<style>{STYLE}</style>\n<h1>{_title(task.name, log[-1])}</h1>"
    return "\n".join([_head(task.name, log[-1]), heading, render_svg(Chart(panels, "Step", integer_x=True)), ""])


def is_history_of(text: str, network: str, log: Sequence[Entry]) -> bool:
    """Return whether `text` is the table or page of this log. It may lag behind, because weights are saved first."""
    is_table = text == history_csv(log[: text.count("\n") - 1])
    page = text.replace(" rounds</title>", " steps</title>", 1)  # the title of earlier versions
    return is_table or page.startswith(tuple(_head(network, line) for line in log))


def _loss_names(log: Sequence[Entry]) -> list[str]:
    return list(dict.fromkeys(name for line in log for name in line.losses))


def _title(network: str, last: Entry) -> str:
    return escape(f"Training of {network}: {last.round} steps")


def _head(network: str, last: Entry) -> str:
    return f'<!doctype html>\n<html lang="en"><meta charset="utf-8"><title>{_title(network, last)}</title>'

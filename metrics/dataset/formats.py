"""A table as CSV, Markdown or LaTeX. Every format escapes its cells."""

import re
from collections.abc import Callable, Iterable, Iterator

from stabilize.metrics.digits import NO_VALUE
from stabilize.metrics.tables import NUMERIC_CELL, Table
from stabilize.notes.escaping import clean, csv_text, markdown_text

LATEX_ESCAPES = {
    "\\": r"\textbackslash{}",
    "&": r"\&",
    "%": r"\%",
    "$": r"\$",
    "#": r"\#",
    "_": r"\_",
    "{": r"\{",
    "}": r"\}",
    "~": r"\textasciitilde{}",
    "^": r"\textasciicircum{}",
    # The default font encoding has other glyphs in these places; babel makes a shorthand of the quotation mark.
    "<": r"\textless{}",
    ">": r"\textgreater{}",
    "|": r"\textbar{}",
    '"': r"\texttt{\char34}",
    "`": r"\textasciigrave{}",
    # At the start of a row these would be an argument of the line break or rule before it.
    "[": "{[}",
    "]": "{]}",
    "*": "{*}",
    "↑": r"$\uparrow$",
    "↓": r"$\downarrow$",
}
LATEX_LIGATURE = re.compile(r"([-',])(?=\1)")  # doubled, these become a dash or a quotation mark


def as_csv(table: Table) -> str:
    """Return CSV (RFC 4180), header first. No cell can be taken for a formula by a spreadsheet."""
    return "".join(",".join(map(_csv, cells)) + "\n" for cells in (table.header, *table.rows))


def _csv(cell: str) -> str:
    if NUMERIC_CELL.fullmatch(cell):  # a leading minus sign is no formula here
        return f'"{cell}"' if "," in cell else cell
    return csv_text(cell)


def as_markdown(table: Table) -> str:
    """Return a GitHub table under its title."""
    lines = [f"### {markdown_text(table.title)}", ""]
    if caption := _caption(table):
        lines += [markdown_text(caption), ""]
    lines += [_md_row(map(markdown_text, table.header)), "|" + " --- |" * len(table.header)]
    lines += map(_md_row, _escaped_rows(table, markdown_text, "**{}**"))
    lines.append("")
    for note in table.notes:
        lines += [markdown_text(note), ""]
    return "\n".join(lines)


def _md_row(cells: Iterable[str]) -> str:
    return "| " + " | ".join(cells) + " |"


def _caption(table: Table) -> str:
    return f"{table.caption} Values that are significantly the best are bold." if table.best else table.caption


def _escaped_rows(table: Table, escape: Callable[[str], str], bold: str) -> Iterator[list[str]]:
    """Yield the rows with their cells escaped, and the best ones formatted by `bold`."""
    for r, row in enumerate(table.rows):
        yield [bold.format(escape(cell)) if (r, c) in table.best else escape(cell) for c, cell in enumerate(row)]


def as_latex(table: Table) -> str:
    """Return a booktabs tabular with its caption and label."""
    columns = "l" * table.keys + "r" * (len(table.header) - table.keys)
    caption = ". ".join(filter(None, (table.title, _caption(table))))
    lines = [r"\begin{table}", rf"\caption{{{_tex(caption)}}}", *[rf"\label{{{table.label}}}"] * bool(table.label)]
    lines += [rf"\begin{{tabular}}{{{columns}}}", r"\toprule", _tex_row(map(_tex, table.header)), r"\midrule"]
    lines += [*map(_tex_row, _escaped_rows(table, _tex, r"\textbf{{{}}}")), r"\bottomrule"]
    notes = [f"% {clean(note)}" for note in table.notes]
    return "\n".join([*lines, r"\end{tabular}", *notes, r"\end{table}", ""])


def _tex(text: str) -> str:
    escaped = "".join(LATEX_ESCAPES.get(char, char) for char in clean(text))
    return LATEX_LIGATURE.sub(r"\1{}", escaped).replace(NO_VALUE, "--")


def _tex_row(cells: Iterable[str]) -> str:
    return " & ".join(cells) + r" \\"

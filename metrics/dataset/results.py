"""Result files of a scored dataset: the summary, the detailed tables, and everything as JSON.

Scoring into the same folder again replaces these files. A file of the same name that `score` did not write is replaced
only on request.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path

from localfiles import ReadError, check_files, local_file, write_text
from localfiles.errors import reason
from metrics.dataset.formats import as_csv, as_latex, as_markdown
from metrics.dataset.run import Outcome
from metrics.dataset.summary import as_dict, csv_table, labelled_tables, paper_table, summary_tables, with_reasons
from metrics.errors import OutputError, file_errors

# The start of each kind of file that depends on neither the clips nor the version: four cells, a title, or two lines.
HEADS = {".csv": r"(\w+,){3}\w+", ".md": r".*\n", ".tex": r".*\n[^.]*", ".json": r".*\n.*\n"}


def result_texts(outcomes: Sequence[Outcome], mode: str) -> dict[str, str]:
    """Return the content of every file by name."""
    tables, summary = summary_tables(outcomes, mode), paper_table(outcomes, mode)
    labelled = labelled_tables(tables, outcomes, mode).values()
    tables["clips"] = with_reasons(tables["clips"], outcomes, mode)
    return {
        f"{mode}_summary.csv": as_csv(csv_table(summary, mode)),
        f"{mode}_summary.md": as_markdown(summary),
        f"{mode}_summary.tex": as_latex(summary),
        **{f"{mode}_{name}.csv": as_csv(csv_table(table, mode)) for name, table in tables.items()},
        f"{mode}.md": "\n".join(map(as_markdown, labelled)),
        f"{mode}.tex": "\n".join(map(as_latex, labelled)),
        f"{mode}.json": json.dumps(as_dict(outcomes, mode), allow_nan=False, indent=1),
    }


def prepare(folder: Path, mode: str, inputs: Sequence[Path], overwrite: bool) -> None:
    """Create the folder and refuse files that could not be written, before any work is done.

    Raises `UsageError` if a table would overwrite an input, `OutputError` for everything else.
    """
    try:
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "finished").mkdir(exist_ok=True)
    except (OSError, ValueError) as error:
        raise OutputError(f"{folder}: the folder for the results cannot be created ({reason(error)})") from error
    texts = {folder / name: text for name, text in result_texts((), mode).items()}
    with file_errors():
        check_files(inputs, texts, overwrite, [file for file, text in texts.items() if _is_earlier_result(file, text)])


def write_results(folder: Path, texts: dict[str, str], inputs: Sequence[Path], overwrite: bool) -> None:
    """Write every file completely. Raises like `prepare`."""
    for name, text in texts.items():
        with file_errors():
            write_text(folder / name, text, inputs, overwrite or _is_earlier_result(folder / name, text))


def _is_earlier_result(file: Path, text: str) -> bool:
    """Whether the existing file begins like `text`, and so comes from an earlier run."""
    match = re.match(HEADS[file.suffix], text)
    assert match is not None
    head = match[0].encode()
    try:
        with local_file(file).open("rb") as stream:
            return stream.read(len(head)) == head
    except (ReadError, OSError):
        return False

"""Result files of a scored dataset: the summary, the detailed tables, and everything as JSON.

Scoring into the same folder again replaces these files. A file that `score` did not write, or that was edited since, is
replaced only on request. A hidden file for each mode holds the checksums of what was written.
"""

import hashlib
import json
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from stabilize.files import ReadError, WriteError, check_files, local_file, read_bytes, write_bytes, write_text
from stabilize.files.errors import reason
from stabilize.metrics.dataset.formats import as_csv, as_latex, as_markdown
from stabilize.metrics.dataset.run import Outcome
from stabilize.metrics.dataset.summary import (
    as_dict,
    csv_table,
    labelled_tables,
    paper_table,
    summary_tables,
    with_reasons,
)
from stabilize.metrics.errors import OutputError, file_errors
from stabilize.notes.messages import Message, Option

CHECKSUM_FILE_BYTES_MAX = 1 << 16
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
    _check_targets(folder, result_texts((), mode), inputs, overwrite)


def write_results(folder: Path, texts: dict[str, str], inputs: Sequence[Path], overwrite: bool) -> None:
    """Write the files of one mode, each completely, and record their checksums. Raises like `prepare`."""
    unedited = _check_targets(folder, texts, inputs, overwrite)
    contents = {folder / name: text.encode("utf-8", "backslashreplace") for name, text in texts.items()}
    new_checksums = [hashlib.sha256(content).hexdigest() for content in contents.values()]
    with file_errors():
        # Both versions are recorded first, so that an interruption leaves no table that seems to be edited.
        checksums = "\n".join(sorted({*unedited.values(), *new_checksums}))
        write_text(_checksum_file(folder, texts), checksums, inputs, overwrite=True)
        for file, content in contents.items():
            write_bytes(file, content, inputs, overwrite or file in unedited)


def _check_targets(folder: Path, texts: Mapping[str, str], inputs: Sequence[Path], overwrite: bool) -> dict[Path, str]:
    """Refuse files that must not be replaced, and return the checksums of the unedited results of an earlier run."""
    checksum_file, files = _checksum_file(folder, texts), [folder / name for name in texts]
    checksums = {file: checksum for file in files if (checksum := _file_checksum(file))}
    recorded = _read_checksums(checksum_file)
    if recorded is None:  # versions up to 0.4.0 recorded none
        unedited = [file for file in checksums if _has_same_heading(file, texts[file.name])]
    else:
        unedited = [file for file in checksums if checksums[file] in recorded]
    edited = [file for file in checksums if file not in unedited] if recorded and not overwrite else []
    with file_errors():
        check_files(inputs, [*files, checksum_file], overwrite, [*unedited, *edited, checksum_file])
        if edited:
            remedy = Message(
                "use ", Option("--overwrite", True), " to discard the changes, or choose another output folder"
            )
            raise WriteError(
                Message(f"{', '.join(map(str, edited))}: changed after `score` wrote the tables; ", remedy)
            )
    return {file: checksums[file] for file in unedited}


def _checksum_file(folder: Path, texts: Mapping[str, str]) -> Path:
    """Return the file of checksums for the tables of one mode. The shortest of their names is that of the mode."""
    mode = min((Path(name).stem for name in texts), key=len, default="")
    return folder / f".{mode}.checksums"


def _read_checksums(file: Path) -> list[str] | None:
    """Return the recorded checksums, or None if there is no such file. An unreadable file vouches for no table."""
    try:
        return read_bytes(file, CHECKSUM_FILE_BYTES_MAX, "list of checksums").decode(errors="replace").split()
    except ReadError:
        return [] if os.path.lexists(file) else None


def _file_checksum(file: Path) -> str | None:
    """Return the SHA-256 of a file, or None if it cannot be read."""
    try:
        with local_file(file).open("rb") as stream:
            return hashlib.file_digest(stream, "sha256").hexdigest()
    except (ReadError, OSError):
        return None


def _has_same_heading(file: Path, text: str) -> bool:
    """Whether the existing file begins like `text`, and so comes from an earlier run."""
    match = re.match(HEADS[file.suffix], text)
    assert match is not None
    head = match[0].encode()
    try:
        with local_file(file).open("rb") as stream:
            return stream.read(len(head)) == head
    except (ReadError, OSError):
        return False

"""Generate the tables and charts of the documentation from the files of results.

A page has `<!-- results: NAME -->` and `<!-- end -->` around each generated block. A block whose study has no results
keeps its content. The block `source` says with which version and commit, and on which machine,
the page's results were measured.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from operator import itemgetter
from pathlib import Path
from typing import Any

from .peers import ROOT
from .records import load_record
from .study import STUDIES, load_study

PAGES = (
    Path("README.md"),
    Path("benchmarks/README.md"),
    *(page.relative_to(ROOT) for page in sorted((ROOT / "docs/internals/benchmarks").glob("*.md"))),
)
BLOCK = re.compile(r"<!-- results: ([\w-]+) -->\n.*?<!-- end -->", re.DOTALL)
SOURCE = "source"


def generate(root: Path) -> dict[Path, str]:
    """Return the text of the clone's pages and charts for the results under `root`, by relative path."""
    records = {name: load_record(root, name) for name in STUDIES}
    owners, blocks, files = dict[str, str](), dict[str, str](), dict[Path, str]()
    for name, record in records.items():
        study = load_study(name)
        owners |= dict.fromkeys(study.blocks, name)
        if record:
            blocks |= {
                block: _with_commit(render(record["cases"]), record["source"]) for block, render in study.blocks.items()
            }
            files |= {Path("docs/images", file): draw(record["cases"]) for file, draw in study.images.items()}
    for page in PAGES:
        text = (ROOT / page).read_text(encoding="utf-8")
        used = {owners[block]: records[owners[block]] for block in BLOCK.findall(text) if block != SOURCE}
        files[page] = fill_blocks(text, blocks | ({SOURCE: describe_source(used)} if any(used.values()) else {}))
    return files


def _with_commit(block: str, source: Mapping[str, str]) -> str:
    """Name the measured commit below a block that has a table, because the studies of a page differ in age."""
    return f"{block}\n\n*Commit {source['commit']}.*" if "| ---" in block and source.get("commit") else block


def fill_blocks(text: str, blocks: Mapping[str, str]) -> str:
    """Replace the content of those blocks of a page that are given."""

    def fill(old: re.Match[str]) -> str:
        return f"<!-- results: {old[1]} -->\n\n{blocks[old[1]]}\n\n<!-- end -->" if old[1] in blocks else old[0]

    return BLOCK.sub(fill, text)


def describe_source(records: Mapping[str, Mapping[str, Any] | None]) -> str:
    """Name the versions, commits and dates that each machine measured, and the studies without results."""
    sources = sorted((record["source"] for record in records.values() if record), key=itemgetter("date"))
    machines = dict.fromkeys(source["machine"] for source in sources)
    text = " ".join(_describe_runs([one for one in sources if one["machine"] == machine]) for machine in machines)
    if missing := [f"`{name}`" for name, record in records.items() if not record]:
        text += f" The figures of {', '.join(missing)} predate that version."
    return text


def _describe_runs(sources: Sequence[Mapping[str, str]]) -> str:
    """Say which versions and commits one machine has measured, and when."""

    def with_commits(version: str) -> str:
        commits = dict.fromkeys(one["commit"] for one in sources if one["version"] == version and one.get("commit"))
        return f"{version} ({', '.join(commits)})" if commits else version

    versions = " and ".join(map(with_commits, sorted({one["version"] for one in sources})))
    subject = f"Versions {versions} were" if " and " in versions else f"Version {versions} was"
    first_day, last_day = min(one["date"] for one in sources), max(one["date"] for one in sources)
    days = f"on {first_day}" if first_day == last_day else f"from {first_day} to {last_day}"
    return f"{subject} measured {days} ({sources[0]['machine']})."


def write_pages(root: Path) -> list[Path]:
    """Write the pages and charts under `root`, and return those that have changed."""
    changed = []
    for relative, text in generate(root).items():
        file = root / relative
        if not file.exists() or file.read_text(encoding="utf-8") != text:
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text, encoding="utf-8")
            changed.append(file)
    return changed

"""Generate the tables and charts of the documentation from the files of results.

A page has `<!-- results: NAME -->` and `<!-- end -->` around each generated block. A block whose study has no results
keeps its content. The line below a table names the commit and the machine that measured it.
"""

import re
from collections.abc import Mapping
from pathlib import Path

from .peers import ROOT
from .records import load_record
from .study import STUDIES, load_study

PAGES = (
    Path("README.md"),
    Path("benchmarks/README.md"),
    *(page.relative_to(ROOT) for page in sorted((ROOT / "docs/internals/benchmarks").glob("*.md"))),
)
BLOCK = re.compile(r"<!-- results: ([\w-]+) -->\n.*?<!-- end -->", re.DOTALL)


def generate(root: Path) -> dict[Path, str]:
    """Return the text of the clone's pages and charts for the results under `root`, by relative path."""
    blocks, files = dict[str, str](), dict[Path, str]()
    for name in STUDIES:
        if record := load_record(root, name):
            study = load_study(name)
            blocks |= {
                block: _with_source(render(record["cases"]), record["source"]) for block, render in study.blocks.items()
            }
            files |= {Path("docs/images", file): draw(record["cases"]) for file, draw in study.images.items()}
    return files | {page: fill_blocks((ROOT / page).read_text(encoding="utf-8"), blocks) for page in PAGES}


def _with_source(block: str, source: Mapping[str, str]) -> str:
    """Name the measured commit and the machine below a block that has a table. A copy without git has no commit."""
    if "| ---" not in block:
        return block
    commit = f"Commit {source['commit']}" if source.get("commit") else "Measured"
    return f"{block}\n\n*{commit} on {source['machine']}.*"


def fill_blocks(text: str, blocks: Mapping[str, str]) -> str:
    """Replace the content of those blocks of a page that are given."""

    def fill(old: re.Match[str]) -> str:
        return f"<!-- results: {old[1]} -->\n\n{blocks[old[1]]}\n\n<!-- end -->" if old[1] in blocks else old[0]

    return BLOCK.sub(fill, text)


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

"""Read docs/api/contents.yml, which lists what the API reference shows."""

from dataclasses import dataclass

import yaml

from tests.source_tree import ROOT

REFERENCE = ROOT / "docs" / "api"


@dataclass(frozen=True)
class Entry:
    """A module, class or function of the reference, with an optional selection of a class's members."""

    path: str
    only: list[str] | None = None
    without: list[str] | None = None

    def shows(self, member):
        selected = self.only is None or member in self.only
        return selected and not member.startswith("_") and member not in (self.without or ())


def read_contents():
    """Return each page's `title`, `introduction` and `sections`, which map a heading to its entries."""
    pages = yaml.safe_load((REFERENCE / "contents.yml").read_text("utf-8"))
    for page in pages.values():
        for heading, items in page["sections"].items():
            page["sections"][heading] = [Entry(item) if isinstance(item, str) else Entry(**item) for item in items]
    return pages


def all_entries():
    return [entry for page in read_contents().values() for entries in page["sections"].values() for entry in entries]

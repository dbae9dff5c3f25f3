"""Escape untrusted strings for terminals, Markdown tables and spreadsheets."""

import unicodedata

# First characters of spreadsheet formulas (OWASP: CSV injection), full-width ones included.
FORMULA_STARTS = tuple("=+-@＝＋－＠")
_MARKDOWN = frozenset("\\|`*_[]<>~@&$#!")
_LINK_PREFIXES = {"://": "\\://", "www.": "www\\."}  # GitHub turns them into links


def clean(text: object) -> str:
    """Return one line in which control characters are shown as escapes.

    These include terminal sequences, line breaks, text direction marks and invalid bytes.
    """
    return "".join(c if _is_harmless(c) else c.encode("unicode_escape").decode() for c in str(text))


def _is_harmless(character: str) -> bool:
    """Python calls all spaces but ASCII's unprintable; macOS puts U+202F into the names of screen recordings."""
    return character.isprintable() or unicodedata.category(character) == "Zs"


def csv_text(text: object) -> str:
    """Return a CSV cell: quoted if necessary, and never a formula. For strings; numbers need no escaping."""
    cell = clean(text)
    if cell.lstrip().startswith(FORMULA_STARTS):
        cell = f"'{cell}"
    return '"' + cell.replace('"', '""') + '"' if any(c in cell for c in ",\";'") else cell


def csv_path(path: str) -> str:
    """Return a CSV cell that still names the same file when it is read back, and is never a formula."""
    cell = f"./{path}" if path.startswith(FORMULA_STARTS) or path[:1].isspace() else path
    return '"' + cell.replace('"', '""') + '"' if any(c in cell for c in ',";|\t\r\n') else cell


def markdown_text(text: object) -> str:
    """Return a Markdown table cell that contains no columns, links, images or HTML."""
    cell = "".join(f"\\{c}" if c in _MARKDOWN else c for c in clean(text))
    for plain, escaped in _LINK_PREFIXES.items():
        cell = cell.replace(plain, escaped)
    return cell

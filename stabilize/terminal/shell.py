"""What differs between the shells of POSIX systems and Windows: who expands wildcards, and how a word is quoted."""

import glob
import os
import re
import shlex
import sys

# Anything else has a meaning in cmd.exe or PowerShell.
_PLAIN_ON_WINDOWS = re.compile(r"[\w+=:./\\-]+")
# PowerShell interprets these even between double quotes; it takes typographic quotes for plain ones.
_ACTIVE_IN_POWERSHELL = re.compile("[$`\u201c-\u201e]")
_SINGLE_QUOTE = re.compile("['\u2018-\u201b]")


def command_arguments() -> list[str]:
    """Return the arguments of this process, expanded as by a POSIX shell also on Windows, whose shells do not."""
    if sys.platform == "win32":
        return [name for word in sys.argv[1:] for name in expand_word(word)]
    return sys.argv[1:]


def expand_word(word: str) -> list[str]:
    """Expand a leading `~` and the wildcards `*` and `?`. A pattern that matches nothing stays as it is.

    Unlike in Typer's expansion, `clip[1].mp4` and `$name.mp4` are file names, and matches are sorted.
    """
    if word == "~" or word.startswith(("~/", "~\\")):
        word = os.path.expanduser(word)
    has_wildcard = "*" in word or "?" in word  # no Windows file name contains them
    return (sorted(glob.glob(word.replace("[", "[[]"))) if has_wildcard else []) or [word]


def quote(word: object) -> str:
    """Quote a word of a suggested command for this system's shell."""
    return quote_for_windows(str(word)) if sys.platform == "win32" else shlex.quote(str(word))


def quote_for_windows(word: str) -> str:
    """Quote a word for both cmd.exe and PowerShell. Where no form suits both, it is for PowerShell, the default.

    `mslex` quotes only for cmd.exe, so in PowerShell a `$` in a file's name would run code or overwrite another file.
    """
    if _PLAIN_ON_WINDOWS.fullmatch(word):
        return word
    if _ACTIVE_IN_POWERSHELL.search(word):
        return "'" + _SINGLE_QUOTE.sub(r"\g<0>\g<0>", word) + "'"
    # The C runtime halves backslashes before a quote, the closing one included.
    return '"' + re.sub(r'(\\+)(?="|\Z)', r"\1\1", word).replace('"', '""') + '"'

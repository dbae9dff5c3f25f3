"""Find a wheel on a package index without pip, by the simple repository API (PEP 503)."""

from __future__ import annotations

import os
import re
from fnmatch import fnmatchcase
from html.parser import HTMLParser
from urllib.parse import unquote, urldefrag, urljoin, urlsplit

from stabilize.errors import UsageError
from stabilize.nets.weights.checkpoints import Package
from stabilize.terminal.installing import install_command

INDEX_VARIABLES = ("UV_DEFAULT_INDEX", "UV_INDEX_URL", "PIP_INDEX_URL")  # the first that is set applies
DEFAULT_INDEX = "https://pypi.org/simple"


def project_url(package: Package) -> str:
    """Return the address of the page that lists a package's files. Raises UsageError for an index that needs pip."""
    variable = next(filter(os.environ.get, INDEX_VARIABLES), None)
    index = os.environ[variable] if variable else DEFAULT_INDEX
    index = re.sub(r"^[\w.-]+=", "", index)  # uv allows NAME=URL
    if not re.match(r"https?://[^/@]+(/|$)", index):  # not repeated in the message: it may contain a password
        advice = f"set PIP_INDEX_URL to it and install pip: {install_command('pip')}"
        raise UsageError(f"{variable}: only pip can read an index that is a folder or needs a login; {advice}")
    return f"{index.rstrip('/')}/{re.sub(r'[-_.]+', '-', package.name).lower()}/"


def wheel_url(package: Package, page: str, page_url: str) -> str | None:
    """Return the address of a package's wheel, from the HTML page that lists its files; None if it is not listed."""
    links = _Links()
    links.feed(page)
    pattern = f"{re.sub(r'[-_.]+', '?', package.name)}-{package.version}-{package.wheel_tags}.whl".lower()
    for link in links.targets:
        url = urldefrag(urljoin(page_url, link)).url
        parts = urlsplit(url)
        if parts.scheme in ("https", "http") and fnmatchcase(unquote(parts.path).rpartition("/")[2].lower(), pattern):
            return url
    return None


class _Links(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.targets: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        if tag == "a" and (target := dict(attrs).get("href")):
            self.targets.append(target)

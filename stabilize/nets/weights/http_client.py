"""Download a file with Requests, which supplies retries, proxies, logins and decoding.

Pooch is not used, because it prints the password of an address and reads a response of any size.
"""

import re
from collections.abc import Callable, Iterator
from pathlib import Path
from ssl import SSLError
from typing import Any
from urllib.parse import urljoin, urlsplit

import requests
from requests.adapters import HTTPAdapter
from urllib3 import BaseHTTPResponse, Retry
from urllib3.exceptions import InvalidHeader

from stabilize.errors import InputError


class _TolerantRetry(Retry):
    """Waits as usual if Retry-After is neither seconds nor a date. urllib3 would give up, and hide the status."""

    def get_retry_after(self, response: BaseHTTPResponse) -> float | None:
        try:
            return super().get_retry_after(response)
        except InvalidHeader, ValueError, OverflowError:
            return None


CHUNK_BYTES = 1 << 16
# A failed connection is not repeated, so that a machine without a network fails at once.
RETRIES = _TolerantRetry(
    3,
    connect=0,
    other=0,
    status_forcelist=(429, 500, 502, 503, 504),
    backoff_factor=0.5,
    retry_after_max=60,
    raise_on_status=False,
)
type ByteProgress = Callable[[int, int], None]
"""progress(done, total): bytes; `total` is 0 if the server does not state it."""


def download_file(url: str, file: Path, bytes_max: int, progress: ByteProgress, timeout_s: float) -> None:
    """Write the content at an address to a file. Raises InputError, and OSError if the file cannot be written."""
    with file.open("wb") as output:
        for chunk, total in _chunks(url, timeout_s):
            output.write(chunk)
            if output.tell() > bytes_max:
                raise InputError(f"{without_login(url)}: not the published file: it is larger than {bytes_max} bytes")
            progress(output.tell(), total)


def _chunks(url: str, timeout_s: float) -> Iterator[tuple[bytes, int]]:
    """Yield the content at an address in chunks, each with the size that the server states for the whole."""
    with _UrlLoginSession() as session:
        for prefix in ("http://", "https://"):
            session.mount(prefix, HTTPAdapter(max_retries=RETRIES))
        try:
            with session.get(url, stream=True, timeout=timeout_s, hooks={"response": _check_redirect}) as response:
                if not response.ok:
                    raise InputError(f"{without_login(url)}: the server returned {response.status_code}")
                total = response.raw.length_remaining or 0
                yield from ((chunk, total) for chunk in response.iter_content(CHUNK_BYTES))
        except InputError:
            raise
        except (OSError, ValueError) as error:  # not chained, because its text may contain a password
            raise InputError(f"{without_login(url)}: cannot be downloaded ({_reason(error)})") from None


def without_login(url: str) -> str:
    """Return an address for a message, without what precedes its last @, because a login may contain a slash."""
    return re.sub(r"(\w+://).*@", r"\1...@", url)


class _UrlLoginSession(requests.Session):
    """Sends only the login in the URL. Requests would prefer `.netrc`, and send its default login to every host."""

    def prepare_request(self, request: Any) -> Any:
        login = requests.utils.get_auth_from_url(request.url)
        request.auth = login if any(login) else lambda unchanged: unchanged
        return super().prepare_request(request)

    def rebuild_auth(self, prepared_request: Any, response: Any) -> None:
        if self.should_strip_auth(response.request.url, prepared_request.url):
            prepared_request.headers.pop("Authorization", None)


def _check_redirect(response: requests.Response, **_: object) -> None:
    """Allow redirects only to https, or from http to http, because some weights have no hash to verify them."""
    if response.is_redirect:
        response.close()  # Requests would read a body of any size
        target = urljoin(response.url, response.headers["Location"])
        if urlsplit(target).scheme not in ("https", urlsplit(response.url).scheme):
            source, target = without_login(response.url), without_login(target)
            raise InputError(f"{source}: redirects to {target}, which is not safe to follow")


def _reason(error: BaseException) -> str:
    """Describe a failed request by the error that the libraries have wrapped, which does not quote an address."""
    if isinstance(error.__context__, InvalidHeader):  # Requests makes it a ValueError
        return "the server sent an invalid header"
    if isinstance(error, ValueError) and not isinstance(error, SSLError):
        return "its address, or that of the proxy, is not valid or needs the package PySocks"
    cause = error.__cause__ or error.__context__
    return str(error) if cause is None else _reason(cause)

"""HTTP requests for weights. Requests supplies retries, proxies, logins and decoding; this module sets limits."""

from __future__ import annotations

import os
import re
import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http import HTTPStatus
from typing import Any
from urllib.parse import urljoin, urlsplit

import requests
import urllib3
from requests.adapters import HTTPAdapter

from stabilize.errors import InputError
from stabilize.terminal.installing import install_command

TIMEOUT_S = 30.0  # without receiving data
CONNECT_TIMEOUT_S = 4.0  # for a caller that is in a hurry, including the name lookup
CHUNK_BYTES = 1 << 16
TRANSIENT_STATUSES = frozenset((HTTPStatus.REQUEST_TIMEOUT, HTTPStatus.TOO_MANY_REQUESTS, *range(500, 600)))
CA_VARIABLES = ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE")  # Requests uses the first that is set


class _Retry(urllib3.Retry):
    """Waits a second after a `Retry-After` that is not valid, such as 0.5. urllib3 would give up."""

    def parse_retry_after(self, retry_after: str) -> float:
        try:
            return super().parse_retry_after(retry_after)
        except urllib3.exceptions.InvalidHeader:
            return 1.0


RETRIES = _Retry(
    total=3,
    connect=0,  # so that a machine without a network fails at once
    read=1,
    other=0,
    status_forcelist=TRANSIENT_STATUSES,
    backoff_factor=0.5,
    retry_after_max=60,
    raise_on_status=False,
)


class BrokenTransferError(InputError):
    """The connection failed. The partial file is kept, and the next attempt resumes it."""


def without_login(url: str) -> str:
    """Return an address for a message, without what precedes its last @, because a login may contain a slash.

    If that part could also be a host and a path, an ellipsis shows that something is left out.
    """
    parts = re.fullmatch(r"(?P<scheme>\w+://|)(?P<hidden>.*)@(?P<rest>.*)", url, re.DOTALL)
    if parts is None:
        return url
    may_be_path = re.search(r"(^|@)[^/:@]+(:\d+)?/", parts["hidden"])
    return parts["scheme"] + ("...@" if may_be_path else "") + parts["rest"]


@contextmanager
def request(url: str, start: int, timeout_s: float | None) -> Iterator[requests.Response]:
    """Request a file from byte `start` onwards. Unless the status is 206, the response is the whole file.

    `timeout_s` replaces `TIMEOUT_S`, and also limits the time to connect to `CONNECT_TIMEOUT_S`.

    Raises BrokenTransferError if a later attempt may succeed, and otherwise InputError.
    """
    with _UrlLoginSession() as session:
        session.headers.update({"User-Agent": "stabilize", "Accept-Encoding": "identity"})
        session.hooks["response"].append(_check_redirect)
        session.mount("http://", HTTPAdapter(max_retries=RETRIES))
        session.mount("https://", _SystemTrustAdapter(max_retries=RETRIES))
        try:
            if timeout_s is not None:
                _check_network(url)
            headers = {"Range": f"bytes={start}-"} if start else {}
            response = session.get(url, headers=headers, stream=True, timeout=timeout_s or TIMEOUT_S)
            if start and not _can_resume(response, start):
                response.close()
                response = session.get(url, stream=True, timeout=timeout_s or TIMEOUT_S)
        except InputError:
            raise
        except (OSError, ValueError) as error:  # not chained, because its text may contain a password
            advice = "".join(f"; check {name}, which applies to it" for name in _variables_in_use(url))
            raise BrokenTransferError(f"{without_login(url)}: cannot be reached ({_reason(error)}){advice}") from None
        with response:
            if not response.ok:
                kind = BrokenTransferError if response.status_code in TRANSIENT_STATUSES else InputError
                raise kind(f"{without_login(url)}: the server returned {response.status_code} ({response.reason})")
            yield response


def _can_resume(response: requests.Response, start: int) -> bool:
    """Return False if a range was refused, or does not continue the `start` decoded bytes that were received."""
    if response.status_code == HTTPStatus.PARTIAL_CONTENT:
        return not _is_compressed(response) and content_range(response)[0] == start
    return response.status_code != HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE


def _is_compressed(response: requests.Response) -> bool:
    return response.headers.get("Content-Encoding", "identity").lower() != "identity"


def content_range(response: requests.Response) -> tuple[int, int]:
    """Return the position in the file at which a response starts, and the size of the file; 0 if it is not stated."""
    if response.status_code != HTTPStatus.PARTIAL_CONTENT:
        return 0, 0 if _is_compressed(response) else response.raw.length_remaining or 0
    stated = re.match(r"bytes (\d{1,18})-\d+/(\d{0,18})", response.headers.get("Content-Range", ""))
    return (int(stated[1]), int(stated[2] or 0)) if stated else (0, 0)


def read_chunks(response: requests.Response) -> Iterator[bytes]:
    """Yield every byte that arrives, decoded. Raises BrokenTransferError if the response breaks off."""
    try:
        while chunk := response.raw.read1(CHUNK_BYTES, decode_content=True):
            yield chunk
    except urllib3.exceptions.HTTPError as error:
        raise BrokenTransferError(f"{without_login(response.url)}: the download was interrupted") from error


class _UrlLoginSession(requests.Session):
    """Sends only the login in the URL. Requests would prefer `.netrc`, and send its default login to every host."""

    def prepare_request(self, request: Any) -> Any:
        login = requests.utils.get_auth_from_url(request.url)
        request.auth = login if any(login) else lambda unchanged: unchanged
        return super().prepare_request(request)

    def rebuild_auth(self, prepared_request: Any, response: Any) -> None:
        if self.should_strip_auth(response.request.url, prepared_request.url):
            prepared_request.headers.pop("Authorization", None)


class _SystemTrustAdapter(HTTPAdapter):
    """Also trusts the system's certificates and those in `SSL_CERT_FILE`, which Requests ignores."""

    def build_connection_pool_key_attributes(self, request: Any, verify: Any, cert: Any = None) -> Any:
        host, pool = super().build_connection_pool_key_attributes(request, verify, cert)
        return host, {**pool, "ssl_context": ssl.create_default_context()}


def _check_redirect(response: requests.Response, **_: object) -> None:
    """Allow redirects only to https, or from http to http."""
    if response.is_redirect:
        response.close()  # Requests would read a body of any size
        target = urljoin(response.url, response.headers["Location"])
        if urlsplit(target).scheme not in ("https", urlsplit(response.url).scheme):
            source, target = without_login(response.url), without_login(target)
            raise InputError(f"{source}: redirects to {target}, which is not safe to follow")


def _check_network(url: str) -> None:
    """Raise TimeoutError if the server, or its proxy, neither accepts nor refuses a connection in time.

    The timeout of Requests does not cover the name lookup, and starts again for each address of the host.
    """
    peer = urllib3.util.parse_url(_proxy_for(url) or url)
    address = (peer.host or "").strip("[]"), peer.port or (443 if peer.scheme == "https" else 80)

    def connect() -> None:
        with suppress(OSError, ValueError):  # the request itself reports these
            socket.create_connection(address, TIMEOUT_S).close()

    attempt = threading.Thread(target=connect, name="download", daemon=True)  # a lookup cannot be cancelled
    attempt.start()
    attempt.join(CONNECT_TIMEOUT_S)
    if attempt.is_alive():
        raise TimeoutError


def _proxy_for(url: str) -> str | None:
    return requests.utils.select_proxy(url, requests.utils.get_environ_proxies(url))


def _variables_in_use(url: str) -> list[str]:
    """Return the environment variables from which Requests takes the proxy and the certificates for an address."""
    names = list(filter(os.environ.get, CA_VARIABLES))[:1] if url.lower().startswith("https:") else []
    with suppress(ValueError):  # the address is not valid
        proxy = _proxy_for(url)
        names += [name for name, value in os.environ.items() if name.lower().endswith("_proxy") and value == proxy]
    return names


def _reason(error: BaseException) -> str:
    """Describe a failed request by the error that the libraries have wrapped."""
    if isinstance(error, ssl.SSLCertVerificationError):
        advice = "if your network has its own certificate authority, set SSL_CERT_FILE to its PEM file"
        return f"its certificate is not trusted: {error.verify_message}; {advice}"
    if isinstance(error, TimeoutError):
        return "no answer in time"
    if isinstance(error, requests.exceptions.InvalidSchema) and "SOCKS" in str(error):
        return f"a SOCKS proxy needs PySocks: {install_command('PySocks')}"
    if isinstance(error, ValueError):
        return "its address, or that of the proxy, is not a valid HTTP address"
    if isinstance(error, OSError) and error.strerror and isinstance(error.errno, int):
        return error.strerror
    cause = error.__cause__ or error.__context__
    return str(error) if cause is None else _reason(cause)

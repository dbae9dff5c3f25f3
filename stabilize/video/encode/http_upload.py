"""Send a stream as the body of an HTTP POST request, and check the server's answer.

FFmpeg's own client does not read the answer to an upload, so a stream that the server has refused would seem delivered.
"""

import base64
import errno
import http.client
import os
import select
import socket
import ssl
import time
from contextlib import suppress
from urllib import request
from urllib.parse import SplitResult, quote, unquote, urlsplit

from stabilize.errors import OutputError, UsageError
from stabilize.video.encode.destinations import Destination

CHALLENGE_WAIT_S = 1.0  # for a server to ask for a login before the body, as long as curl waits
_HEAD_BYTES_MAX = 64 << 10
_URL_SYMBOLS = "%/:?#[]@!$&'()*+,;=|"


class HttpUpload:
    """A chunked upload. The methods raise OutputError for a refusal, TimeoutError after `timeout_s`, and OSError."""

    def __init__(self, destination: Destination, timeout_s: float) -> None:
        self._name, self._timeout_s = destination.name, timeout_s
        kind = http.client.HTTPSConnection if destination.scheme == "https" else http.client.HTTPConnection
        try:
            self._url = url = urlsplit(destination.place)
            self._address = _address(url, kind.default_port)
            self._connection = kind(*self._address, timeout=timeout_s)
        except ValueError, http.client.InvalidURL:  # their text may quote the login
            raise UsageError(f"{self._name}: the host or port of this URL is not valid") from None
        self._target = quote((url.path or "/") + (f"?{url.query}" if url.query else ""), _URL_SYMBOLS)
        self._request_target = self._target
        self._headers = {"User-Agent": "stabilize", "Transfer-Encoding": "chunked", "Connection": "close"}
        self._use_proxy()
        self._received = b""
        self._status: int | None = None  # of the final answer
        self._challenges: list[str] = []

    def connect(self) -> None:
        """Begin the request. A login is sent as a digest if the server asks for one, and otherwise as basic."""
        if self._url.username is None:
            self._begin({})
            return
        self._begin({"Expect": "100-continue"})
        if select.select([self._connection.sock], [], [], CHALLENGE_WAIT_S)[0]:
            with suppress(TimeoutError):
                self._receive(CHALLENGE_WAIT_S)
        if self._status in (None, http.HTTPStatus.UNAUTHORIZED):
            self._begin({"Authorization": self._authorization()})

    def write(self, data: bytes) -> None:
        """Send all of the data, unless the server has refused the request."""
        self._check_early_answer()
        if data:
            self._send(b"%x\r\n%b\r\n" % (len(data), data))

    def finish(self) -> None:
        """End the body, and wait until the server has accepted it."""
        self._check_early_answer()
        has_answered_early = self._status is not None
        self._send(b"0\r\n\r\n")
        while self._status is None:
            self._receive(self._timeout_s)
        self._check_status()
        if has_answered_early:
            self._await_hang_up()

    def close(self) -> None:
        """Disconnect."""
        self._connection.close()

    def _use_proxy(self) -> None:
        """Follow FFmpeg, which reads the inputs: `http_proxy` serves both protocols, except for `no_proxy`."""
        variable, (host, port) = os.environ.get("http_proxy", ""), self._address
        if not variable.startswith("http://") or request.proxy_bypass_environment(host):  # type: ignore[attr-defined]
            return
        try:
            proxy = urlsplit(variable)
            proxy_address = _address(proxy, http.client.HTTP_PORT)
            self._connection = type(self._connection)(*proxy_address, timeout=self._timeout_s)
        except ValueError, http.client.InvalidURL:
            raise UsageError("the host or port in the variable http_proxy is not valid") from None
        login = {} if proxy.username is None else {"Proxy-Authorization": _basic_authorization(proxy)}
        if self._url.scheme == "https":
            self._connection.set_tunnel(host, port, login)
            return
        authority = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        self._request_target = f"http://{authority}{self._target}"
        self._headers |= login

    def _begin(self, headers: dict[str, str]) -> None:
        self.close()
        self._received, self._status = b"", None
        try:
            self._connection.connect()
        except ssl.SSLCertVerificationError as error:
            problem = f"{self._name}: the server's certificate is not trusted ({error.verify_message})"
            raise OutputError(f"{problem}; to trust your own, name its PEM file in SSL_CERT_FILE") from None
        except http.client.HTTPException:
            raise OutputError(f"{self._name}: the proxy does not speak HTTP; check http_proxy") from None
        self._connection.putrequest("POST", self._request_target, skip_accept_encoding=True)
        for name, value in (self._headers | headers).items():
            self._connection.putheader(name, value)
        self._connection.endheaders()

    def _await_hang_up(self) -> None:
        """Closing a socket with unread data resets the connection, which discards the part that is not yet sent."""
        link, deadline_s = self._connection.sock, time.monotonic() + self._timeout_s
        with suppress(OSError):  # the server has accepted the stream, so the way in which it hangs up is no error
            link.shutdown(socket.SHUT_WR)
            while (left_s := deadline_s - time.monotonic()) > 0:
                link.settimeout(left_s)
                if not link.recv(_HEAD_BYTES_MAX):
                    return

    def _authorization(self) -> str:
        """Return the header for a digest challenge (RFC 7616), or else that of basic authentication."""
        user, password = unquote(self._url.username or ""), unquote(self._url.password or "")
        for scheme, _, parameters in (challenge.partition(" ") for challenge in self._challenges):
            if scheme.lower() == "digest":
                address, logins = f"http://host{self._target}", request.HTTPPasswordMgrWithDefaultRealm()
                logins.add_password(None, address, user, password)
                with suppress(ValueError, OSError):  # a malformed challenge, or an unknown algorithm
                    fields = request.parse_keqv_list(request.parse_http_list(parameters))
                    handler = request.HTTPDigestAuthHandler(logins)
                    if answer := handler.get_authorization(request.Request(address, method="POST"), fields):
                        return f"Digest {answer}"
                raise OutputError(f"{self._name}: the server asks for a kind of login that is not supported")
        return _basic_authorization(self._url)

    def _send(self, data: bytes) -> None:
        try:
            self._connection.sock.sendall(data)
        except (ConnectionError, ssl.SSLEOFError):
            with suppress(ConnectionError, ssl.SSLError):  # A server that hangs up has usually said why.
                self._check_early_answer()
            raise ConnectionResetError(errno.ECONNRESET, "connection reset") from None

    def _check_early_answer(self) -> None:
        if self._status is None:
            with suppress(BlockingIOError, ssl.SSLWantReadError):
                self._receive(0.0)
        self._check_status()

    def _check_status(self) -> None:
        if self._status is not None and self._status >= http.HTTPStatus.MULTIPLE_CHOICES:
            answer = f"{self._status} {http.client.responses.get(self._status, '')}".strip()
            raise OutputError(f"{self._name}: the server has refused the stream ({answer}); check the URL and its key")

    def _receive(self, timeout_s: float) -> None:
        """Read what has arrived, and take the status from it when the head of the final answer is complete."""
        link: socket.socket = self._connection.sock
        link.settimeout(timeout_s)
        try:
            data = link.recv(_HEAD_BYTES_MAX)
        finally:
            link.settimeout(self._timeout_s)
        if not data:
            raise ConnectionResetError(errno.ECONNRESET, "connection closed")
        self._received += data
        while self._status is None and (b"\r\n\r\n" in self._received or len(self._received) > _HEAD_BYTES_MAX):
            head, _, self._received = self._received.partition(b"\r\n\r\n")
            first_line, *lines = head.decode("latin-1").split("\r\n")
            version, status, *_ = (*first_line.split(), "", "")
            if not (version.startswith("HTTP/") and len(status) == 3 and status.isdecimal()):
                raise OutputError(f"{self._name}: the server does not speak HTTP; check the URL's protocol and port")
            if int(status) >= http.HTTPStatus.OK:  # lower ones are interim answers
                headers = (line.partition(":") for line in lines)
                self._challenges = [value.strip() for name, _, value in headers if name.lower() == "www-authenticate"]
                self._status = int(status)


def _address(url: SplitResult, default_port: int) -> tuple[str, int]:
    """Return the host in ASCII, and the port. Raises ValueError if either is not valid."""
    if not url.hostname:
        raise ValueError("no host")
    return url.hostname.encode("idna").decode(), url.port or default_port


def _basic_authorization(url: SplitResult) -> str:
    login = f"{unquote(url.username or '')}:{unquote(url.password or '')}"
    return "Basic " + base64.b64encode(login.encode()).decode()

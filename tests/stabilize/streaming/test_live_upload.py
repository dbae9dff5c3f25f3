"""An upload over HTTP succeeds only if the server has accepted it. Every server is this test's own, on loopback."""

import base64
import hashlib
import re
import socket
import ssl
import threading
import time
from contextlib import ExitStack, closing, contextmanager, suppress
from http.client import parse_headers

import pytest

from stabilize.video.encode.destinations import find_destination
from stabilize.video.encode.http_upload import HttpUpload
from tests.stabilize.certificates import write_certificate
from tests.stabilize.streaming.flashes import assert_whole, write_flashes

pytestmark = [pytest.mark.slow, pytest.mark.timeout(240)]
QUICK = ("--look-ahead", "2", "--set", "motion.mesh=false")


@pytest.fixture(autouse=True)
def no_proxy(monkeypatch):
    for name in ("http_proxy", "no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def tls(tmp_path, monkeypatch):
    """Provide the context of a server whose certificate is trusted."""
    write_certificate(file := tmp_path / "certificate.pem")
    monkeypatch.setenv("SSL_CERT_FILE", str(file))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    return context


@pytest.fixture
def clip(tmp_path, monkeypatch):
    monkeypatch.setattr("stabilize.streaming.relay._in_real_time", lambda frames, _: frames)
    return write_flashes(tmp_path / "clip.mp4", 2)


@contextmanager
def upload_server(handle, tls=None, origin="", open_tunnel=None):
    """Provide the host of a server that calls `handle(headers, stream)` for each request, then discards the rest.

    As a proxy, it expects the `origin` in the request, or first calls `open_tunnel(stream)`.
    """

    def serve():
        with suppress(OSError):
            while True:
                with server.accept()[0] as plain, suppress(ConnectionError, ssl.SSLError), ExitStack() as stack:
                    if open_tunnel:
                        open_tunnel(stack.enter_context(plain.makefile("rwb")))
                    link = stack.enter_context(tls.wrap_socket(plain, server_side=True)) if tls else plain
                    stream = stack.enter_context(link.makefile("rwb"))
                    assert stream.readline() == f"POST {origin}/SECRET.ts?a=b HTTP/1.1\r\n".encode()
                    handle(parse_headers(stream), stream)
                    stream.read()

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=serve, daemon=True).start()
        yield f"127.0.0.1:{server.getsockname()[1]}"


def read_body(stream):
    body = b""
    while size := int(stream.readline(), 16):
        body += stream.read(size + 2)[:-2]
    return body


def answer(stream, status, *headers):
    stream.write("\r\n".join([f"HTTP/1.1 {status}", *headers, "Content-Length: 0", "", ""]).encode())
    stream.flush()


def is_logged_in(scheme, authorization):
    if scheme == "Basic" or not authorization.startswith("Digest"):
        return scheme == "Basic" and authorization == "Basic " + base64.b64encode(b"me:p@ss").decode()
    fields = dict(re.findall(r'(\w+)="?([^",]*)', authorization))
    login, request = (hashlib.md5(text).hexdigest() for text in (b"me:r:p@ss", b"POST:/SECRET.ts?a=b"))
    signed = f"{login}:n:{fields['nc']}:{fields['cnonce']}:auth:{request}"
    return fields["response"] == hashlib.md5(signed.encode()).hexdigest()


@pytest.mark.parametrize(
    ("protocol", "scheme"),
    [("http", None), ("http", "Basic"), ("http", "Digest"), ("https", None), ("https", "Digest")],
)
def test_a_server_that_accepts_gets_the_whole_stream(clip, live, tls, protocol, scheme):
    bodies = []

    def accept(headers, stream):
        if scheme and not is_logged_in(scheme, headers.get("Authorization", "")):
            answer(stream, "401 Unauthorized", f'WWW-Authenticate: {scheme} realm="r", nonce="n", qop="auth"')
            return
        answer(stream, "100 Continue")
        bodies.append(read_body(stream))
        answer(stream, "204 No Content")

    with upload_server(accept, tls if protocol == "https" else None) as host:
        code, _, said = live(clip, "-o", f"{protocol}://{'me:p%40ss@' * bool(scheme)}{host}/SECRET.ts?a=b", *QUICK)
    assert code == 0, said
    assert_whole(*bodies)


@pytest.mark.parametrize(
    ("handle", "reason"),
    [
        pytest.param(lambda _, stream: answer(stream, "403 SECRET"), "403 Forbidden", id="refused at once"),
        pytest.param(lambda _, stream: read_body(stream) and answer(stream, "500 x"), "500", id="refused at the end"),
        pytest.param(lambda *_: None, "--timeout", id="never answers"),
    ],
)
def test_a_stream_that_is_not_accepted_is_an_error(clip, live, handle, reason):
    timeout_s = 1 if reason == "--timeout" else 60
    with upload_server(handle) as host:
        code, out, said = live(clip, "-o", f"http://{host}/SECRET.ts?a=b", "--timeout", timeout_s, *QUICK)
    assert code == 4 and reason in said and "SECRET" not in out + said


def test_an_unknown_certificate_is_refused_with_the_remedy(clip, live, tls, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    with upload_server(lambda *_: None, tls) as host:
        code, _, said = live(clip, "-o", f"https://{host}/SECRET.ts?a=b", *QUICK)
    assert code == 4 and "SSL_CERT_FILE" in said and "SECRET" not in said


def upload_to(url):
    return closing(HttpUpload(find_destination(url, None), 60))


def send(url, data):
    with upload_to(url) as upload:
        upload.connect()
        upload.write(data)
        upload.finish()


@pytest.fixture
def unused_host():
    """Provide a port that is reserved for this test, and refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


@pytest.mark.parametrize("protocol", ["http", "https"])
def test_the_proxy_of_the_environment_carries_the_upload_and_alone_gets_its_login(
    tls, unused_host, monkeypatch, protocol
):
    seen = []

    def open_tunnel(stream):
        seen.extend([stream.readline().split()[:2], parse_headers(stream)["Proxy-Authorization"]])
        answer(stream, "200 OK")

    def accept(headers, stream):
        seen.extend([headers["Host"], headers["Proxy-Authorization"], read_body(stream)])
        answer(stream, "200 OK")

    login, origin = "Basic " + base64.b64encode(b"me:p@ss").decode(), f"{protocol}://{unused_host}"
    proxy = upload_server(accept, origin=origin) if protocol == "http" else upload_server(accept, tls, "", open_tunnel)
    with proxy as host:
        monkeypatch.setenv("http_proxy", f"http://me:p%40ss@{host}")
        send(f"{origin}/SECRET.ts?a=b", b"video")
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        with pytest.raises(ConnectionRefusedError):
            send(f"{origin}/SECRET.ts?a=b", b"video")
    tunnelled = [[b"CONNECT", unused_host.encode()], login, unused_host, None, b"video"]
    assert seen == ([unused_host, login, b"video"] if protocol == "http" else tunnelled)


def test_a_slow_server_that_answers_early_gets_the_end_of_the_stream():
    data, bodies, has_answered = bytes(1 << 20), [], threading.Event()

    def accept(_, stream):
        answer(stream, "200 OK")
        time.sleep(0.1)
        stream.write(b"a body that the client has no use for" * 2000)
        stream.flush()
        has_answered.set()
        time.sleep(0.3)
        bodies.append(read_body(stream))

    with upload_server(accept) as host, upload_to(f"http://{host}/SECRET.ts?a=b") as upload:
        upload.connect()
        assert has_answered.wait(60)
        upload.write(data)
        upload.finish()
    assert bodies == [data]


def test_an_invalid_host_is_a_usage_error(clip, live):
    code, _, said = live(clip, "-o", "http://a..invalid/SECRET.ts", *QUICK)
    assert code == 2 and "SECRET" not in said

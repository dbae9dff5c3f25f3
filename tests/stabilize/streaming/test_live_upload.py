"""An upload over HTTP succeeds only if the server has accepted it. Every server is this test's own, on loopback."""

import base64
import hashlib
import re
import socket
import threading
from contextlib import contextmanager, suppress
from http.client import parse_headers

import pytest

from tests.stabilize.streaming.flashes import assert_whole, write_flashes

pytestmark = [pytest.mark.slow, pytest.mark.timeout(240)]
QUICK = ("--look-ahead", "2", "--set", "motion.mesh=false")


@pytest.fixture
def clip(tmp_path, monkeypatch):
    monkeypatch.setattr("stabilize.streaming.relay._in_real_time", lambda frames, _: frames)
    return write_flashes(tmp_path / "clip.mp4", 2)


@contextmanager
def upload_server(handle):
    """Provide the host of a server that calls `handle(headers, stream)` for each request, then discards the rest."""

    def serve():
        with suppress(OSError):
            while True:
                with server.accept()[0] as link, suppress(ConnectionError), link.makefile("rwb") as stream:
                    assert stream.readline() == b"POST /SECRET.ts?a=b HTTP/1.1\r\n"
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


@pytest.mark.parametrize("scheme", [None, "Basic", "Digest"])
def test_a_server_that_accepts_gets_the_whole_stream(clip, live, scheme):
    bodies = []

    def accept(headers, stream):
        if scheme and not is_logged_in(scheme, headers.get("Authorization", "")):
            answer(stream, "401 Unauthorized", f'WWW-Authenticate: {scheme} realm="r", nonce="n", qop="auth"')
            return
        answer(stream, "100 Continue")
        bodies.append(read_body(stream))
        answer(stream, "204 No Content")

    with upload_server(accept) as host:
        code, _, said = live(clip, "-o", f"http://{'me:p%40ss@' * bool(scheme)}{host}/SECRET.ts?a=b", *QUICK)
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

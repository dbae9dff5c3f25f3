"""Slow, busy and private mirrors deliver the first choice of weights. All servers are on loopback."""

import base64
import hashlib
import os
import socket
import ssl
import threading
import time
import traceback
from dataclasses import replace
from datetime import UTC, datetime
from importlib.util import find_spec
from ipaddress import ip_address

import pytest

from stabilize.errors import InputError
from stabilize.nets.weights import availability, first_use, http_client
from stabilize.nets.weights.checkpoints import CHECKPOINTS
from stabilize.nets.weights.first_use import provide_weights
from stabilize.nets.weights.locations import MIRROR_VARIABLE
from stabilize.pipeline import networks
from stabilize.settings import MotionConfig
from stabilize.settings.config import Config
from tests.stabilize.nets.weights.weights_server import serving

CONTENT = b"\x80" + bytes(range(256)) * 400
FIRST_CHOICE = "raft-small-torchvision"


@pytest.fixture(autouse=True)
def server(downloads, tmp_path, monkeypatch):
    known = {"size": len(CONTENT), "sha256": hashlib.sha256(CONTENT).hexdigest()}
    monkeypatch.setattr(availability, "CHECKPOINTS", [replace(entry, **known) for entry in CHECKPOINTS])
    monkeypatch.setattr(http_client.RETRIES, "backoff_factor", 0)
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path))
    monkeypatch.setenv("NETRC", str(tmp_path / "netrc"))
    for name in [name for name in os.environ if name.lower().endswith(("_proxy", "_ca_bundle"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with serving(CONTENT) as running:
        monkeypatch.setenv(MIRROR_VARIABLE, running.url)
        yield running


def assert_delivered():
    assert provide_weights("raft-small") == FIRST_CHOICE


def failure(pattern):
    with pytest.raises(InputError, match=pattern) as failed:
        provide_weights("raft-small")
    return "".join(traceback.format_exception(failed.value))


@pytest.mark.slow
def test_an_answer_after_five_seconds_is_awaited(server, monkeypatch):
    speed_up = 10  # of the server's delay and of every limit alike
    for module, limit in (
        (first_use, "ANSWER_TIMEOUT_S"),
        (http_client, "CONNECT_TIMEOUT_S"),
        (http_client, "TIMEOUT_S"),
    ):
        monkeypatch.setattr(module, limit, getattr(module, limit) / speed_up)
    server.delay_s = 5 / speed_up
    assert_delivered()


def test_second_choice_weights_are_named_with_the_reason(server, monkeypatch):
    monkeypatch.setattr(networks, "require_network", lambda *_: None)  # the download needs no PyTorch
    server.refusals = [404]
    (note,) = networks.download_motion_weights(Config(motion=MotionConfig(flow="raft-small")), None)
    assert note.kind == "other_weights" and f"raft-small, because {FIRST_CHOICE}" in note and "404" in note


@pytest.mark.slow_after_first
@pytest.mark.parametrize("status, wait_s", [(503, 0), (429, 1), (503, 0.5)])
def test_a_busy_server_is_asked_again_when_it_says(server, status, wait_s):
    server.refusals, server.retry_after_s, start = [status], wait_s, time.monotonic()
    assert_delivered()
    assert time.monotonic() - start >= wait_s


def test_the_partial_file_outlasts_a_server_that_stays_busy(server, tmp_path):
    (tmp_path / f"{FIRST_CHOICE}.part").write_bytes(CONTENT[:1000])
    server.refusals = [429] * 8
    failure("returned 429")
    assert_delivered()
    assert server.ranges[-1] == "bytes=1000-"


def test_a_chunked_answer_is_resumed(server):
    server.is_chunked, server.breaks_after = True, [70_010]  # 10 bytes state the chunk's size
    assert_delivered()
    assert server.ranges == [None, "bytes=70000-"]


@pytest.mark.parametrize("states_length", [True, False])
def test_a_part_of_the_requested_range_is_continued(server, states_length):
    server.breaks_after, server.range_bytes_max = [20_000], 30_000
    server.states_length, server.is_chunked = states_length, not states_length
    assert_delivered()
    starts = [int(asked.removeprefix("bytes=").removesuffix("-")) for asked in server.ranges[1:]]
    assert starts == [starts[0] + 30_000 * index for index in range(3)]


def test_another_range_than_the_requested_one_is_not_appended(server):
    server.breaks_after, server.range_shift = [20_000], -1000
    assert_delivered()


@pytest.mark.parametrize("breaks_after", [[], [20_000]])
def test_a_compressed_answer_is_decoded(server, breaks_after):
    server.is_gzipped, server.breaks_after = True, breaks_after
    assert_delivered()


@pytest.mark.parametrize("variable, scheme", [("ALL_PROXY", "socks5"), ("http_proxy", "http"), ("all_proxy", "odd")])
def test_a_proxy_that_fails_is_named_by_its_variable(server, monkeypatch, variable, scheme):
    with serving(CONTENT) as gone:
        monkeypatch.setenv(variable, f"{scheme}://me:secret@127.0.0.1:{gone.server_address[1]}")
    monkeypatch.delenv("no_proxy")
    message = failure(variable)
    assert "secret" not in message and server.ranges == []
    assert ("PySocks" in message) == (scheme == "socks5" and find_spec("socks") is None)


@pytest.mark.parametrize("variable", http_client.CA_VARIABLES)
def test_a_missing_certificate_file_is_named_by_its_variable(server, tmp_path, monkeypatch, variable):
    monkeypatch.setenv(variable, str(tmp_path / "missing.pem"))
    monkeypatch.setenv(MIRROR_VARIABLE, server.url.replace("http", "https"))
    failure(f"missing.pem.*{variable}")


def test_a_name_lookup_that_hangs_is_given_up(monkeypatch):
    finished = threading.Event()
    monkeypatch.setattr(http_client, "CONNECT_TIMEOUT_S", 0.01)
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_: finished.wait(20) and [])
    failure("no answer")
    finished.set()


def test_a_folder_as_mirror_is_refused_with_the_alternative(tmp_path, monkeypatch):
    monkeypatch.setenv(MIRROR_VARIABLE, tmp_path.as_uri())
    failure("must begin with http.* set STABILIZE_WEIGHTS to it")


def test_a_login_is_sent_only_to_the_mirror_and_never_shown(server, monkeypatch):
    monkeypatch.setenv(MIRROR_VARIABLE, server.url.replace("//", "//me:secret@"))
    server.refusals, server.content = [401], CONTENT * 2
    assert "secret" not in failure("returned 401.*larger than")
    with serving(CONTENT) as other:
        server.redirect = other.url
        assert_delivered()
    assert (server.login, other.login) == ("Basic " + base64.b64encode(b"me:secret").decode(), None)


@pytest.mark.parametrize("login", ["", "token@", "me:a/b#c@", "me@work:a@b@"])
def test_any_login_is_left_out_of_an_address(login):
    assert http_client.without_login(f"http://{login}127.0.0.1:81/x") == "http://127.0.0.1:81/x"


def test_a_proxy_is_used(server, monkeypatch):
    with serving(CONTENT) as proxy:
        monkeypatch.setenv("no_proxy", "")
        monkeypatch.delenv("NO_PROXY", raising=False)
        monkeypatch.setenv("http_proxy", proxy.url)
        assert_delivered()
    assert (proxy.ranges, server.ranges) == ([None], [])


def write_certificate(file):
    """Write a self-signed certificate for loopback, and its key."""
    from cryptography import x509
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

    key, name = Ed25519PrivateKey.generate(), x509.Name.from_rfc4514_string("CN=test")
    validity = datetime(2020, 1, 1, tzinfo=UTC), datetime(2120, 1, 1, tzinfo=UTC)
    hosts = x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))])
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, *validity).add_extension(hosts, critical=False)
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    file.write_bytes(builder.sign(key, None).public_bytes(Encoding.PEM) + private)


@pytest.mark.slow
def test_an_unknown_certificate_names_the_variable_that_makes_it_trusted(server, tmp_path, monkeypatch):
    write_certificate(file := tmp_path / "certificate.pem")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(file)
    with serving(CONTENT, tls) as encrypted:
        monkeypatch.setenv(MIRROR_VARIABLE, encrypted.url.replace("http", "https"))
        assert "_ssl.c" not in failure("not trusted.*SSL_CERT_FILE")
        monkeypatch.setenv("SSL_CERT_FILE", str(file))
        encrypted.redirect = server.url
        failure("not safe to follow")
        encrypted.redirect = None
        assert_delivered()


@pytest.mark.parametrize("login", ["", "me:secret@"])
def test_the_default_login_of_netrc_reaches_no_server(server, tmp_path, monkeypatch, login):
    (tmp_path / "netrc").write_text("default login other password private\n")
    monkeypatch.setenv(MIRROR_VARIABLE, server.url.replace("//", f"//{login}"))
    with serving(CONTENT) as other:
        server.redirect = other.url
        assert_delivered()
    expected = "Basic " + base64.b64encode(b"me:secret").decode() if login else None
    assert (server.login, other.login) == (expected, None)


@pytest.mark.parametrize("start", ["ab/cd", "127.0.0.1:81/a", "me:secret@127.0.0.1/a"])
def test_what_may_be_a_token_or_a_path_is_visibly_left_out(start):
    assert http_client.without_login(f"http://{start}@v1/x") == "http://...@v1/x"


def test_a_server_that_has_answered_gets_the_full_time_for_its_data(server, monkeypatch):
    timeouts_s, send = [], http_client.HTTPAdapter.send

    def record_timeout(*arguments, **options):
        timeouts_s.append(options["timeout"])
        return send(*arguments, **options)

    monkeypatch.setattr(http_client.HTTPAdapter, "send", record_timeout)
    server.breaks_after = [0]
    assert_delivered()
    assert timeouts_s == [10, 30]

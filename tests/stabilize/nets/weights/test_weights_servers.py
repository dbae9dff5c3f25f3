"""Slow, busy and private mirrors deliver the first choice of weights. All servers are on loopback."""

import base64
import hashlib
import os
import ssl
import time
import traceback
from dataclasses import replace

import pytest

from stabilize.errors import InputError
from stabilize.nets.weights import availability, first_use, http_client
from stabilize.nets.weights.checkpoints import CHECKPOINTS
from stabilize.nets.weights.first_use import provide_weights
from stabilize.nets.weights.locations import MIRROR_VARIABLE
from stabilize.pipeline import networks
from stabilize.settings import MotionConfig
from stabilize.settings.config import Config
from tests.stabilize.certificates import write_certificate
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
    monkeypatch.setattr(first_use, "ANSWER_TIMEOUT_S", first_use.ANSWER_TIMEOUT_S / speed_up)
    server.delay_s = 5 / speed_up
    assert_delivered()


def test_second_choice_weights_are_named_with_the_reason(server, monkeypatch):
    monkeypatch.setattr(networks, "require_network", lambda *_: None)  # the download needs no PyTorch
    server.refusals = [404]
    (note,) = networks.download_motion_weights(Config(motion=MotionConfig(flow="raft-small")), None)
    assert note.kind == "other_weights" and f"raft-small, because {FIRST_CHOICE}" in note and "404" in note


@pytest.mark.slow_after_first
@pytest.mark.parametrize("status, wait_s", [(503, 0), (429, 1)])
def test_a_busy_server_is_asked_again_when_it_says(server, status, wait_s):
    server.refusals, server.retry_after_s, start = [status], wait_s, time.monotonic()
    assert_delivered()
    assert time.monotonic() - start >= wait_s


@pytest.mark.parametrize("wait", ["soon", "1.5", "9" * 5000], ids=["word", "fraction", "huge"])
def test_an_invalid_retry_after_is_ignored(server, monkeypatch, wait):
    monkeypatch.setattr("urllib3.Retry.get_backoff_time", lambda _: 0)
    server.refusals, server.retry_after_s = [503] * 99, wait
    failure("the server returned 503")
    server.refusals = [503]
    assert_delivered()


def test_a_compressed_answer_is_decoded(server):
    server.is_gzipped = True
    assert_delivered()


@pytest.mark.parametrize("variable, scheme", [("ALL_PROXY", "socks5"), ("http_proxy", "http"), ("all_proxy", "odd")])
def test_a_proxy_that_fails_is_not_bypassed_and_its_password_is_not_shown(server, monkeypatch, variable, scheme):
    with serving(CONTENT) as gone:
        monkeypatch.setenv(variable, f"{scheme}://me:secret@127.0.0.1:{gone.server_address[1]}")
    monkeypatch.delenv("no_proxy")
    message = failure("cannot be downloaded")
    assert "secret" not in message and server.requests == 0


@pytest.mark.parametrize("variable", ["REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"])
def test_a_missing_certificate_file_is_named(server, tmp_path, monkeypatch, variable):
    monkeypatch.setenv(variable, str(tmp_path / "missing.pem"))
    monkeypatch.setenv(MIRROR_VARIABLE, server.url.replace("http", "https"))
    failure("missing.pem")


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


@pytest.mark.parametrize("login", ["ab/cd@", "token@", "me:a/b#c@", "me@work:a@b@"])
def test_any_login_is_left_out_of_an_address(login):
    assert http_client.without_login(f"http://{login}127.0.0.1:81/x") == "http://...@127.0.0.1:81/x"


def test_a_proxy_is_used(server, monkeypatch):
    with serving(CONTENT) as proxy:
        monkeypatch.setenv("no_proxy", "")
        monkeypatch.delenv("NO_PROXY", raising=False)
        monkeypatch.setenv("http_proxy", proxy.url)
        assert_delivered()
    assert (proxy.requests, server.requests) == (1, 0)


@pytest.mark.slow
def test_an_unknown_certificate_is_refused_until_it_is_trusted(server, tmp_path, monkeypatch):
    write_certificate(file := tmp_path / "certificate.pem")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(file)
    with serving(CONTENT, tls) as encrypted:
        monkeypatch.setenv(MIRROR_VARIABLE, encrypted.url.replace("http", "https"))
        failure("certificate verify failed")
        monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(file))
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


@pytest.mark.parametrize("login", ["me:secret/x@", "me:secret#x@", "me:[secret@", "me:secret @"])
def test_a_password_that_spoils_the_address_is_not_shown(server, monkeypatch, login):
    monkeypatch.setenv(MIRROR_VARIABLE, server.url.replace("//", f"//{login}"))
    server.refusals = [401, 401]
    assert "secret" not in failure("could not be downloaded")

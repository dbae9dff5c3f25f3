"""Weights are downloaded when the user names their network, and only then. A mirror on loopback serves them."""

import hashlib
import json
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.errors import InputError, UsageError
from stabilize.nets.weights import availability, first_use, read
from stabilize.nets.weights.checkpoints import CHECKPOINTS, checkpoint
from stabilize.nets.weights.download import fetch
from stabilize.nets.weights.first_use import provide_weights
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.video import clipmaker

pytestmark = pytest.mark.usefixtures("downloads")
CONTENT = b"\x80" + bytes(200_000)
RAFT_SMALL = TEST_DATA / "nets" / "raft-small.pth"


@pytest.fixture(autouse=True)
def mirror(tmp_path, monkeypatch):
    """A server of its `folder`, which records the `requests`. The weights folder is empty."""

    class Handler(SimpleHTTPRequestHandler):
        def log_request(self, *_):
            server.requests.append(self.path)

        def log_error(self, *_):
            pass

    (folder := tmp_path / "mirror").mkdir()
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=folder)) as server:
        server.folder, server.requests = folder, []
        monkeypatch.setenv("STABILIZE_WEIGHTS_MIRROR", f"http://127.0.0.1:{server.server_port}/")
        monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


@pytest.fixture
def small_files(monkeypatch):
    """Makes CONTENT the published file of every checkpoint."""
    known = {"size": len(CONTENT), "sha256": hashlib.sha256(CONTENT).hexdigest()}
    monkeypatch.setattr(availability, "CHECKPOINTS", [replace(entry, **known) for entry in CHECKPOINTS])


@pytest.fixture
def clip(tmp_path):
    pytest.importorskip("torch")
    return clipmaker.write(tmp_path / "clip.mp4")


@pytest.mark.usefixtures("small_files")
def test_a_source_with_another_file_is_passed_over(mirror):
    (mirror.folder / "raft-small-torchvision.pth").write_bytes(CONTENT[:-1] + b"x")
    (mirror.folder / "raft-small.pth").write_bytes(CONTENT)
    calls = []
    assert provide_weights("raft-small", lambda *call: calls.append(call)) == "raft-small"
    assert mirror.requests == ["/raft-small-torchvision.pth", "/raft-small.pth"]
    assert read("raft-small") == CONTENT and calls[-1] == ("download raft-small", 200, 200)


@pytest.mark.usefixtures("small_files")
def test_parallel_workers_download_once(mirror):
    (mirror.folder / "raft-small.pth").write_bytes(CONTENT)
    with ThreadPoolExecutor(4) as pool:
        assert set(pool.map(provide_weights, ["raft-small"] * 4)) == {"raft-small"}
    assert len(mirror.requests) == len(set(mirror.requests))


def test_a_server_that_never_answers_is_given_up_and_the_file_is_named(monkeypatch):
    monkeypatch.setattr(first_use, "ANSWER_TIMEOUT_S", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        monkeypatch.setenv("STABILIZE_WEIGHTS_MIRROR", f"http://127.0.0.1:{silent.getsockname()[1]}")
        with pytest.raises(InputError, match=r"timed out.*raft_small_C_T_V2.*weights import raft-small-torchvision"):
            provide_weights("raft-small")


@pytest.mark.parametrize("network", ["pwc", "flownet2", "difrint", "fusta", "edvr"])
def test_weights_that_need_consent_or_a_browser_are_not_downloaded(mirror, network):
    with pytest.raises(UsageError):
        provide_weights(network)
    assert not mirror.requests


def test_the_switch_forbids_every_download(mirror, monkeypatch):
    monkeypatch.setenv("STABILIZE_DOWNLOADS", "off")
    for download in (partial(provide_weights, "raft"), partial(fetch, checkpoint("raft-things"))):
        with pytest.raises(UsageError, match="STABILIZE_DOWNLOADS"):
            download()
    assert not mirror.requests


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"flow": "auto"}, {"flow": "pwc"}])
def test_other_runs_download_nothing_and_report_what_ran(mirror, clip, options):
    report = stabilize.stabilize_video(clip, clip.with_name("out.mp4"), end=0.15, **options)
    stands_in = options.get("flow") == "pwc"
    assert not mirror.requests and list(report.weights) == ["pwc-small-bundled"] * stands_in
    assert ("bundled_pwc" in {note["kind"] for note in report.record()["notes"]}) == stands_in


@pytest.mark.slow
@pytest.mark.skipif(not RAFT_SMALL.exists(), reason=NO_TEST_DATA)
def test_raft_runs_in_one_command_on_colour_frames(mirror, clip, capsys, monkeypatch):
    from stabilize.nets.flow.estimator import FlowEstimator

    dimensions, estimate = set(), FlowEstimator.along
    monkeypatch.setattr(FlowEstimator, "along", lambda *args: dimensions.add(args[1][0].ndim) or estimate(*args))
    (mirror.folder / "raft-small.pth").write_bytes(RAFT_SMALL.read_bytes())
    assert run(["run", str(clip), "--flow", "raft-small", "--end", "0.15", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["weights"] == ["raft-small"] and dimensions == {3}

"""A failed allocation is reported as a lack of memory, whichever library raises it."""

import errno
import subprocess
import sys

import av
import cv2
import numpy as np
import pytest

from stabilize.batches import worker
from stabilize.cli.boundary import INTERNAL_ERROR, describe
from tests.stabilize.cli.result import ROOT

EXIT_CODE = 9
HUGE = 1 << 25  # px per side: more than any address space


def numpy_fails(*_):
    np.empty((HUGE, HUGE))


def opencv_fails():
    cv2.resize(np.zeros((2, 2)), (HUGE, HUGE))


def ffmpeg_fails():
    av.error.err_check(-errno.ENOMEM)


def system_fails():
    raise OSError(errno.ENOMEM, "Cannot allocate memory")


def torch_fails():
    pytest.importorskip("torch").empty(HUGE, HUGE)


def cuda_fails():
    raise RuntimeError("CUDA out of memory. Tried to allocate 2.00 GiB")


@pytest.mark.parametrize(
    "fail",
    [
        numpy_fails,
        opencv_fails,
        ffmpeg_fails,
        system_fails,
        cuda_fails,
        pytest.param(torch_fails, marks=pytest.mark.slow),
    ],
)
def test_a_command_ends_with_the_exit_code_for_memory(cli, clip, monkeypatch, fail):
    monkeypatch.setattr("stabilize.cli.info.plan", lambda *_: fail())
    result = cli("info", clip)
    assert result.code == EXIT_CODE and result.err.count("\n") == 1
    assert ("GPU" in result.err) == (fail is cuda_fails)


def test_other_errors_of_those_libraries_stay_internal():
    with pytest.raises(cv2.error) as caught:
        cv2.resize(np.zeros((2, 2)), (0, 0))
    assert describe(caught.value, debug=False)[1] == INTERNAL_ERROR


def test_a_batch_worker_gives_the_same_message(monkeypatch):
    monkeypatch.setattr(worker, "_stabilize", numpy_fails)
    ended = worker._run_job(None)
    assert ended.status == "failed" and describe(MemoryError(), debug=False) == (ended[2], EXIT_CODE)


@pytest.mark.parametrize("method", ["open_device", "_to_av_frame"])
def test_a_failed_allocation_while_writing_is_not_an_output_error(cli, clip, monkeypatch, method):
    monkeypatch.setattr(f"stabilize.video.encode.encoder.FrameEncoder.{method}", lambda *_: ffmpeg_fails())
    assert cli("run", clip, "-t", "0.1").code == EXIT_CODE
    assert list(clip.parent.iterdir()) == [clip]


def test_a_failed_allocation_while_reading_is_not_an_input_error(cli, clip, monkeypatch):
    monkeypatch.setattr("stabilize.video.decode.frame_reader.FrameReader._decode", lambda *_: ffmpeg_fails())
    assert cli("analyse", clip).code == EXIT_CODE


def test_an_encoder_that_fails_with_enough_memory_gives_an_output_error(cli, clip, monkeypatch):
    def refuse(*_):
        raise av.error.ExternalError(1, "refused")

    monkeypatch.setattr("stabilize.video.encode.encoder.FrameEncoder._to_av_frame", refuse)
    assert cli("run", clip, "-t", "0.1").code == 4


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="not applicable: only Linux enforces RLIMIT_AS")
def test_x264_without_room_for_its_frames(clip):
    """The limit is set after the imports, because their address space grows with the number of cores."""
    program = (
        "import resource, sys, psutil, stabilize.pipeline\n"
        "from stabilize.cli.boundary import run\n"
        "limit = psutil.Process().memory_info().vms + (600 << 20)\n"
        "resource.setrlimit(resource.RLIMIT_AS, (limit, limit))\n"
        "sys.exit(run(sys.argv[1:]))"
    )
    command = [sys.executable, "-c", program, "run", clip, "-s", "x8640", "-c:v", "libx264", "-t", "0.1"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == EXIT_CODE, done.stderr

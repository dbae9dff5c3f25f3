"""Live video from files, cameras and networks: nothing of it is lost, and whatever ends it is said."""

import json
import os
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import av
import numpy as np
import pytest

from stabilize.errors import InputError
from stabilize.streaming.feed import Feed
from stabilize.streaming.newest import Newest
from stabilize.streaming.sources import Opened, Source, find_source
from stabilize.video.decode.open_input import OpenInput
from stabilize.video.probe import probe
from tests.stabilize.video import clipmaker, hostile

pytestmark = pytest.mark.timeout(120)  # what does not come would be waited for
QUICK = ["--look-ahead", "2", "--set", "motion.mesh=false", "--encoder-preset", "ultrafast"]
type Live = Callable[..., tuple[int, str, str]]


@pytest.fixture
def stdin() -> Iterator[Callable[[Path], None]]:
    """Make a file the standard input of this process."""
    before = os.dup(0)

    def replace(file: Path) -> None:
        with file.open("rb") as stream:
            os.dup2(stream.fileno(), 0)

    yield replace
    os.dup2(before, 0)
    os.close(before)


def _frames(file: Path) -> int:
    with av.open(str(file)) as container:
        return sum(1 for _ in container.decode(video=0))


@pytest.mark.slow
@pytest.mark.parametrize("defect", [hostile.corrupt_middle, hostile.scratched, hostile.changing_size])
def test_damage_is_passed_over_and_said(defect: Callable[[Path], Path], tmp_path: Path, live: Live) -> None:
    clip = defect(tmp_path)
    code, _, said = live(clip, "-o", tmp_path / "out.mkv", *QUICK)
    assert code == 0 and "warning: " in said and "frames" in said
    assert _frames(tmp_path / "out.mkv") >= len(clipmaker.demuxed(clip)) - 2


@pytest.mark.slow
def test_damage_in_a_pipe_is_passed_over(tmp_path: Path, live: Live, stdin: Callable[[Path], None]) -> None:
    """A pipe is read once, and what was looked at first is not lost."""
    clip = hostile.corrupt_middle(tmp_path)
    stdin(clip)
    assert live("-", "-o", tmp_path / "out.mkv", *QUICK)[0] == 0
    assert _frames(tmp_path / "out.mkv") >= len(clipmaker.demuxed(clip)) - 2


class _Camera:
    """A file as a camera, which answers with an error after so many packets."""

    def __init__(self, clip: Path, after: int, error: BaseException) -> None:
        self._container, self._left, self._errors = av.open(str(clip)), after, [error]
        self._packets = self._container.demux()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._container, name)

    def demux(self, *_: object) -> Iterator[Any]:
        while True:
            if self._left == 0 and self._errors:
                raise self._errors.pop()
            self._left -= 1
            packet = next(self._packets, None)
            if packet is None:
                return
            yield packet


def _camera(monkeypatch: pytest.MonkeyPatch, *containers: Any) -> None:
    """`v4l2:` opens one of these after the other."""
    waiting, really = iter(containers), av.open

    def opened(place: Any, *words: Any, **options: Any) -> Any:
        return next(waiting) if options.get("format") == "v4l2" else really(place, *words, **options)

    monkeypatch.setattr(av, "open", opened)


@pytest.mark.parametrize("after", [0, 5])
def test_no_frame_yet_is_not_the_end(after: int, tmp_path: Path, live: Live, monkeypatch: pytest.MonkeyPatch) -> None:
    """AVFoundation answers so whenever it is asked between two frames."""
    clip = clipmaker.write(tmp_path / "clip.mp4", options=hostile.INTRA)
    _camera(monkeypatch, _Camera(clip, after, av.BlockingIOError(11, "Resource temporarily unavailable")))
    code, out, _ = live("v4l2:/dev/video0", "-o", tmp_path / "out.mkv", "--json", *QUICK)
    assert code == 0 and json.loads(out)["frames"] + json.loads(out)["dropped"] == 12
    assert _frames(tmp_path / "out.mkv") == json.loads(out)["frames"]


def test_a_camera_that_breaks_off_is_an_error_and_its_video_is_kept(
    tmp_path: Path, live: Live, monkeypatch: pytest.MonkeyPatch
) -> None:
    clip = clipmaker.write(tmp_path / "clip.mp4", options=hostile.INTRA)
    _camera(monkeypatch, _Camera(clip, 8, av.OSError(19, "No such device")))
    code, _, said = live("v4l2:/dev/video0", "-o", tmp_path / "out.mkv", *QUICK)
    assert code == 3 and "v4l2:/dev/video0: the stream was interrupted (no such device)" in said
    assert 0 < _frames(tmp_path / "out.mkv") <= 8


def test_a_connection_that_gives_up_is_opened_again(
    tmp_path: Path, live: Live, monkeypatch: pytest.MonkeyPatch
) -> None:
    clip = clipmaker.write(tmp_path / "clip.mp4", options=hostile.INTRA)
    _camera(monkeypatch, _Camera(clip, 8, av.ExitError(1, "Immediate exit requested")), av.open(str(clip)))
    code, out, said = live("v4l2:/dev/video0", "-o", tmp_path / "out.mkv", "--json", *QUICK)
    assert code == 0 and said == "v4l2:/dev/video0: no video was received for 10 s; reconnecting\n"
    assert json.loads(out)["frames"] + json.loads(out)["dropped"] == 8 + 12


@pytest.mark.slow
def test_a_camera_that_falls_silent_is_opened_again(tmp_path: Path) -> None:
    """Frames before and after come at the times at which they were filmed."""
    clip = clipmaker.write(tmp_path / "clip.mp4", options=hostile.INTRA)
    asked: list[int] = []
    said: list[str] = []

    def frames(first: bool) -> Iterator[Any]:
        yield from find_source(str(clip)).open().frames
        if first:
            threading.Event().wait(100)

    def opened() -> Opened:
        asked.append(1)
        return Opened(OpenInput(probe(clip), av.open(str(clip))), frames(len(asked) == 1))

    feed = Feed(Source("camera", opened, waits=False), 2.0, said.append, lambda: False)
    feed.open()
    came = [frame.pts for frame in feed]
    assert len(asked) == 2 and len(said) == 1 and said[0].kind == "source_silent"
    assert len(came) + feed.dropped == 24 and came == sorted(set(came))
    resumed = came[int(np.argmax(np.diff(came))) + 1]
    assert 2.0 <= resumed * probe(clip).video.time_base < 60


def test_a_camera_that_is_not_switched_on_is_given_up() -> None:
    tries: list[int] = []

    def refused() -> Opened:
        tries.append(1)
        threading.Event().wait(100 if len(tries) == 1 else 0)
        raise InputError("connection refused")

    feed = Feed(Source("camera", refused, waits=False), 0.1, lambda _: None, lambda: False)
    with pytest.raises(InputError, match="camera: no video was received in 6 attempts"):
        feed.open()
    assert len(tries) == 6


def test_a_stop_ends_what_waits_for_a_silent_camera() -> None:
    over = threading.Event()
    silent = Source("camera", lambda: threading.Event().wait(100), waits=False)  # type: ignore[arg-type, return-value]
    threading.Timer(0.2, over.set).start()
    with pytest.raises(InputError, match=r"no video was received$"):
        Feed(silent, 100, lambda _: None, over.is_set).open()


def test_the_error_of_a_source_comes_after_its_items() -> None:
    def items() -> Iterator[int]:
        yield 1
        raise RuntimeError("broken")

    newest = Newest(items())
    assert next(newest) == 1
    with pytest.raises(RuntimeError, match="broken"):
        next(newest)


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("srt://{host}", "do not support srt; pipe the video from a program"),
        ("avfoundation:0", "do not support avfoundation; supported camera inputs: v4l2"),
        ("http://me:secret@{host}/", "stabilize: http://{host}/: cannot be read (connection refused)"),
    ],
)
def test_what_this_ffmpeg_cannot_open_is_said(
    name: str, words: str, live: Live, tmp_path: Path, refusing_host: str
) -> None:
    code, _, said = live(name.format(host=refusing_host), "-o", tmp_path / "out.mkv")
    assert code == 3 and said.count("\n") == 1 and words.format(host=refusing_host) in said.lower()


@pytest.mark.parametrize(
    "words",
    [
        ["--solver", "least-squares"],
        ["--solver", "rotation"],
        ["--deblur"],
        ["--max-fill", "0.3"],
        ["--lens-correction", "1"],
        ["--horizon", "0"],
        ["--full-frame"],
        ["--frame", "expand"],
        ["--set", "part.end_s=1"],
        ["--set", "gyro.focal_px=900"],
        ["--flow", "none"],
    ],
)
def test_settings_that_live_video_cannot_follow_are_refused(words: list[str], live: Live, tmp_path: Path) -> None:
    code, _, said = live("no.mp4", "-o", tmp_path / "out.mkv", *words)
    assert code == 2 and "is not possible with live video: " in said


def test_the_help_offers_only_what_is_possible(live: Live) -> None:
    shown = live("--help-all")[1]
    assert "--look-ahead" in shown and not any(word in shown for word in ("--solver", "--full-frame", "--deblur"))


def test_standard_output_is_not_encoded(live: Live) -> None:
    code, _, said = live("no.mp4", "--codec", "hevc")
    assert code == 2 and "--codec has no effect here: standard output is not encoded" in said
    code, _, said = live("no.mp4", "--json")
    assert code == 2 and "--json" in said


@pytest.mark.slow
@pytest.mark.parametrize("words", [["--scale", "0.5"], ["--output-size", "48x"]])
def test_the_size_can_be_chosen(words: list[str], live: Live, tmp_path: Path) -> None:
    clip = clipmaker.write(tmp_path / "clip.mp4")
    assert live(clip, "-o", tmp_path / "out.mkv", *QUICK, *words)[0] == 0
    assert (probe(tmp_path / "out.mkv").video.width, probe(tmp_path / "out.mkv").video.height) == (48, 32)


@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="needs named pipes")
def test_a_named_pipe_is_read_like_standard_input(live: Live, tmp_path: Path) -> None:
    clip = clipmaker.write(tmp_path / "clip.mkv")
    os.mkfifo(pipe := tmp_path / "video.mkv")
    threading.Thread(target=pipe.write_bytes, args=(clip.read_bytes(),), daemon=True).start()
    assert live(pipe, "-o", tmp_path / "out.mkv", *QUICK)[0] == 0
    assert _frames(tmp_path / "out.mkv") == _frames(clip)
    assert live(pipe, "-o", pipe, "--format", "mpegts")[0] not in (0, 70)  # without opening it, which would block
    assert live(pipe, "--follow", "-o", tmp_path / "followed.mkv")[0] == 2

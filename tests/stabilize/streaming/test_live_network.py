"""A network source loses frames only if processing is slower than real time, and each loss is counted.

Every listener is this test's own, on the loopback interface. The jitter buffer gets a clock that the machine's load
does not move.
"""

import json
import time
from fractions import Fraction
from functools import partial
from types import SimpleNamespace

import av
import numpy as np
import pytest

from stabilize.errors import InputError
from stabilize.streaming import jitter_buffer
from stabilize.streaming.feed import Feed
from stabilize.streaming.jitter_buffer import JitterBuffer
from stabilize.streaming.newest import Newest, SilenceError
from stabilize.streaming.packets import LivePackets
from stabilize.streaming.sources import find_source
from tests.stabilize.streaming.flashes import FPS, assert_whole, write_flashes
from tests.stabilize.streaming.servers import tcp_source, web_server

pytestmark = pytest.mark.timeout(240)
QUICK = ("--look-ahead", "2", "--set", "motion.mesh=false", "--timeout", "100", "--json")
INTERVAL_S = Fraction(1, FPS)


@pytest.fixture
def clock(monkeypatch):
    """A clock that only the test moves."""
    clock = SimpleNamespace(now_s=0.0)
    monkeypatch.setattr(jitter_buffer, "monotonic", lambda: clock.now_s)
    return clock


@pytest.fixture
def idle_machine(monkeypatch):
    """Only this process's own work takes time."""
    origin_s = time.monotonic() - time.process_time()
    monkeypatch.setattr(jitter_buffer, "monotonic", lambda: origin_s + time.process_time())


def wait_until(condition):
    while not condition():
        time.sleep(0.0001)


def thirds(data: bytes) -> list[bytes]:
    """Split a transport stream between its packets."""
    return [rows.tobytes() for rows in np.array_split(np.frombuffer(data, np.uint8).reshape(-1, 188), 3)]


def assert_recorded_whole(live, url, tmp_path, seconds):
    code, out, said = live(url, "-o", tmp_path / "out.mkv", *QUICK)
    assert code == 0, said
    assert [json.loads(out)[key] for key in ("frames", "dropped", "warnings")] == [seconds * FPS, 0, []]
    assert_whole((tmp_path / "out.mkv").read_bytes(), seconds)


@pytest.mark.slow
def test_a_stall_of_three_seconds_loses_no_frame_and_no_audio(live, tmp_path, idle_machine):
    first, second, third = thirds(write_flashes(tmp_path / "clip.ts", 6).read_bytes())
    with tcp_source(first, 3.0, second + third) as url:
        assert_recorded_whole(live, url, tmp_path, 6)


@pytest.mark.slow
def test_the_segments_of_live_hls_are_recorded_whole(live, tmp_path, idle_machine):
    segments, requests = thirds(write_flashes(tmp_path / "clip.ts", 3).read_bytes()), []

    def respond(path):
        if path.endswith(".ts"):
            return segments[int(path[1])]
        requests.append(path)
        count = min(len(requests) + 1, len(segments))
        rows = "".join(f"#EXTINF:1,\n{number}.ts\n" for number in range(count))
        return ("#EXTM3U\n#EXT-X-TARGETDURATION:1\n" + rows + "#EXT-X-ENDLIST\n" * (count == len(segments))).encode()

    with web_server(respond) as url:
        assert_recorded_whole(live, f"{url}/live.m3u8", tmp_path, 3)


@pytest.mark.slow
def test_a_reconnection_keeps_the_audio_of_the_frames_in_the_look_ahead(live, tmp_path, idle_machine, monkeypatch):
    data, read = write_flashes(tmp_path / "clip.ts", 2).read_bytes(), LivePackets._read
    endings = [[], [SilenceError()]]

    def read_until_silent(*words):
        yield from read(*words)
        for error in endings.pop():
            raise error

    monkeypatch.setattr(LivePackets, "_read", read_until_silent)
    with web_server(lambda _: data) as url:
        assert live(f"{url}/clip.ts", "-o", tmp_path / "out.mkv", *QUICK, "--look-ahead", 30)[0] == 0
    assert_whole((tmp_path / "out.mkv").read_bytes(), 4)


@pytest.mark.slow
def test_a_stream_that_breaks_off_keeps_all_that_has_arrived(live, tmp_path, idle_machine, monkeypatch):
    read = LivePackets._read

    def read_until_reset(*words):
        yield from read(*words)
        raise InputError("the stream was interrupted")

    monkeypatch.setattr(LivePackets, "_read", read_until_reset)
    with tcp_source(write_flashes(tmp_path / "clip.ts", 2).read_bytes()) as url:
        assert live(url, "-o", tmp_path / "out.mkv", *QUICK, "--look-ahead", 30)[0] == 3
    assert_whole((tmp_path / "out.mkv").read_bytes(), 2)


def fake_packet(number: int, size: int = 1000):
    return SimpleNamespace(stream_index=0, size=size, dts=number, time_base=INTERVAL_S, is_keyframe=True)


def first_late_frame(arrivals_s, work_s: float, clock) -> int | None:
    """Simulate frames that arrive at some times, and that each take the same time to process."""
    delivered = 0

    def packets():
        nonlocal delivered
        for number, arrival_s in enumerate([*arrivals_s, np.inf]):  # a live source does not end
            wait_until(lambda: clock.now_s >= arrival_s)  # noqa: B023
            yield fake_packet(number)
            delivered += 1

    buffer = JitterBuffer(packets(), 0, INTERVAL_S, is_recorded=False)
    taken = buffer.demux()
    try:
        for number, arrival_s in enumerate(arrivals_s):
            clock.now_s = max(clock.now_s, arrival_s)
            next(taken)
            wait_until(lambda: delivered == np.searchsorted(arrivals_s, clock.now_s, "right"))
            if buffer.is_late:
                return number
            clock.now_s += work_s
        return None
    finally:
        buffer.stop()
        clock.now_s = np.inf


CAPTURED_S = np.arange(40 * FPS) / FPS
ARRIVALS_S = {
    "even": CAPTURED_S,
    "stalls of 3 s": np.maximum(CAPTURED_S, CAPTURED_S // 4 * 4 + 3),
    "three segments of 8 s, then one by one": np.maximum(CAPTURED_S // 8 * 8 - 16, 0),
}


@pytest.mark.parametrize("name", ARRIVALS_S)
def test_a_machine_that_just_keeps_up_is_never_late(name, clock):
    assert first_late_frame(ARRIVALS_S[name], 0.99 / FPS, clock) is None


@pytest.mark.parametrize("name", ARRIVALS_S)
def test_a_machine_at_half_speed_is_late_once_it_has_lost_the_allowed_time(name, clock):
    """Each frame loses one interval. The clock moves in steps of two, so an arrival is noticed up to that late."""
    assert 0 <= first_late_frame(ARRIVALS_S[name], 2 / FPS, clock) - jitter_buffer.LAG_MAX_S * FPS <= 3


@pytest.mark.parametrize(("size", "held"), [(1000, 30 * FPS), (8 << 20, 32)], ids=["30 s", "256 MiB"])
def test_a_full_buffer_reads_no_more(size, held, clock):
    read = []
    packets = (read.append(number) or fake_packet(number, size) for number in range(10_000))
    buffer = JitterBuffer(packets, 0, INTERVAL_S, is_recorded=False)
    for taken, _ in zip(range(1, 500), buffer.demux(), strict=False):
        wait_until(lambda: len(read) > taken + held)  # noqa: B023
        assert len(read) == taken + held + 1, "one more waits for room"
    buffer.stop()
    buffer.join()


def write_numbered(path, count: int) -> bytes:
    """Write frames with open groups of pictures, whose brightness counts in fives up to 200."""
    options = {"preset": "veryfast", "qp": "5", "x264-params": "keyint=12:scenecut=0:b-adapt=0:bframes=2:open-gop=1"}
    with av.open(str(path), "w") as out:
        video = out.add_stream("libx264", rate=FPS, width=32, height=32, options=options)
        for number in range(count):
            planes = np.full((48, 32), 20 + 5 * (number % 36), np.uint8)
            out.mux(video.encode(av.VideoFrame.from_ndarray(planes, format="yuv420p")))
        out.mux(video.encode(None))
    return path.read_bytes()


class RecordedNewest(Newest):
    def __init__(self, instances, *words, **options):
        super().__init__(*words, **options)
        instances.append(self)


def read_slowly(url: str, clock, monkeypatch, *, decoding_s: float, processing_s: float):
    """Return how many frames were dropped, how many of those undecoded, and the numbers of the others."""
    feed = Feed(find_source(url, patience_s=100), 100, print, lambda: False)
    opened = feed.open()
    buffer, time_base = opened.buffer, opened.input.info.video.time_base

    def spend(seconds):
        """The sender is always ahead, however the threads are scheduled."""
        wait_until(lambda: buffer._has_ended or buffer._duration_s >= jitter_buffer.DURATION_MAX_S)
        clock.now_s += seconds

    def decoded(frames):
        for frame in frames:
            spend(decoding_s)
            yield frame

    object.__setattr__(opened, "frames", decoded(opened.frames))
    queues, numbers = [], []
    monkeypatch.setattr("stabilize.streaming.feed.Newest", partial(RecordedNewest, queues))
    for frame in feed:
        numbers.append(round((frame.pts - feed.first[0]) * time_base * FPS))
        assert frame.planes[0].mean() == pytest.approx(20 + 5 * (numbers[-1] % 36), abs=1), "it is not damaged"
        if processing_s:  # In that time, a real decoder catches up.
            spend(processing_s)
            wait_until(lambda: queues[0]._ended or (len(queues[0]._waiting) == 2 and not buffer.is_late))
    assert not opened.warnings()
    return feed.dropped, buffer.skipped, np.array(numbers)


@pytest.mark.slow
@pytest.mark.parametrize(("stage", "suffix"), [("processing", ".ts"), ("decoding", ".ts"), ("decoding", ".flv")])
def test_a_source_that_is_too_fast_loses_frames_that_are_all_counted(stage, suffix, tmp_path, clock, monkeypatch):
    """The machine runs at a third of real time. The last 30 s are in the buffer when the stream ends."""
    count, costs = 90 * FPS, {"decoding_s": 0, "processing_s": 0, f"{stage}_s": 3 / FPS}
    with tcp_source(write_numbered(tmp_path / f"clip{suffix}", count)) as url:
        dropped, skipped, numbers = read_slowly(url, clock, monkeypatch, **costs)
    assert len(numbers) + dropped == count and numbers[-1] == count - 1
    assert (skipped > 0) == (stage == "decoding")
    if stage == "processing":
        assert np.mean(np.diff(numbers[(numbers > 100) & (numbers < 500)])) == pytest.approx(3, abs=0.2)
    else:
        assert skipped > 250


@pytest.mark.slow
def test_a_finished_video_on_a_web_server_waits_for_a_slow_machine(tmp_path, clock, monkeypatch):
    data = write_numbered(tmp_path / "clip.mkv", 50 * FPS)
    with web_server(lambda _: data) as url:
        dropped, _, numbers = read_slowly(f"{url}/clip.mkv", clock, monkeypatch, decoding_s=0, processing_s=3 / FPS)
    assert dropped == 0 and numbers.tolist() == list(range(50 * FPS))

"""Streams whose timestamps restart, jump or are missing, and playlists with several renditions.

Every server is this test's own, on the loopback interface.
"""

import io
import json
import os
import threading
import time
from fractions import Fraction
from types import SimpleNamespace

import av
import numpy as np
import pytest
from PIL import Image

from stabilize.streaming.arrival_times import ArrivalTimes
from tests.stabilize.streaming.servers import tcp_source, web_server
from tests.stabilize.video.joined_recordings import FLASH_FRAME, FPS, assert_in_step, section

pytestmark = pytest.mark.timeout(240)
QUICK = ("--look-ahead", "2", "--set", "motion.mesh=false", "--timeout", "100", "--json")


def playlist(*segments):
    rows = "#EXT-X-DISCONTINUITY\n".join(f"#EXTINF:1,\n{name}\n" for name in segments)
    return f"#EXTM3U\n#EXT-X-TARGETDURATION:1\n{rows}#EXT-X-ENDLIST\n".encode()


@pytest.mark.slow
@pytest.mark.parametrize("second_start_s", [10, 610], ids=["restart", "jump"])
def test_a_discontinuity_of_hls_is_closed_in_all_tracks(live, tmp_path, second_start_s):
    files = {"/a.m3u8": playlist("0.ts", "1.ts"), "/0.ts": section(10), "/1.ts": section(second_start_s)}
    with web_server(files.get) as url:
        code, out, said = live(f"{url}/a.m3u8", "-o", tmp_path / "out.mkv", *QUICK)
    assert code == 0 and json.loads(out)["warnings"] == [], said
    assert_in_step(tmp_path / "out.mkv", 2 * FPS, [FLASH_FRAME, FLASH_FRAME + FPS])


@pytest.mark.slow
def test_a_master_playlist_gives_its_largest_rendition_with_one_audio_track(live, tmp_path):
    sizes, files, requests = {"small": (32, 24), "large": (96, 72), "medium": (64, 48)}, {}, []
    master = "#EXTM3U\n"
    for name, size in sizes.items():
        master += f"#EXT-X-STREAM-INF:BANDWIDTH={1000 * size[0]}\n{name}.m3u8\n"
        files[f"/{name}.m3u8"] = playlist(*(f"{name}{number}.ts" for number in range(5)))
        files |= {f"/{name}{number}.ts": section(10, size=size) for number in range(5)}
    files["/master.m3u8"] = master.encode()
    with web_server(lambda path: requests.append(path) or files[path]) as url:
        code, _, said = live(f"{url}/master.m3u8", "-o", tmp_path / "out.mkv", *QUICK)
    assert code == 0, said
    with av.open(str(tmp_path / "out.mkv")) as output:
        assert [stream.type for stream in output.streams] == ["video", "audio"]
        assert output.streams[0].codec_context.width == 96
    assert_in_step(tmp_path / "out.mkv", 5 * FPS, range(FLASH_FRAME, 5 * FPS, FPS))
    assert [path for path in requests if path.endswith("4.ts")] == ["/large4.ts"]


def mjpeg_part():
    file = io.BytesIO()
    Image.new("RGB", (64, 48), "gray").save(file, "JPEG")
    return b"--frame\r\nContent-Type: image/jpeg\r\nContent-Length: %d\r\n\r\n%b\r\n" % (file.tell(), file.getvalue())


def frame_times_s(path):
    with av.open(str(path)) as container:
        return np.array([frame.time for frame in container.decode(video=0)])


@pytest.mark.slow
def test_an_mjpeg_camera_is_recorded_at_its_own_rate(live, tmp_path):
    with tcp_source(*[mjpeg_part(), 0.1] * 35) as url:
        start_s = time.monotonic()
        code, _, said = live(url, "-o", tmp_path / "out.mkv", *QUICK)
    assert code == 0, said
    times_s = frame_times_s(tmp_path / "out.mkv")
    assert len(times_s) == 35
    assert 2.5 < times_s[-1] < 1.3 * (time.monotonic() - start_s), "at FFmpeg's 25 fps it would be 1.4 s"


@pytest.mark.slow
def test_fps_is_the_rate_of_a_stream_without_timestamps_only(live, tmp_path):
    with tcp_source(mjpeg_part() * 20) as url:
        assert live(url, "-o", tmp_path / "out.mkv", "--fps", "8", *QUICK)[0] == 0
    np.testing.assert_allclose(frame_times_s(tmp_path / "out.mkv"), np.arange(20) / 8, atol=0.001)
    with tcp_source(section(10)) as url:
        code, _, said = live(url, "-o", tmp_path / "other.mkv", "--fps", "8", *QUICK)
    assert code == 2 and "--fps" in said


@pytest.mark.slow
@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="needs named pipes")
def test_jpeg_images_without_a_container_are_read_at_the_stated_rate(live, tmp_path):
    images, pipe = mjpeg_part().partition(b"\r\n\r\n")[2][:-2] * 20, tmp_path / "pipe"
    os.mkfifo(pipe)
    threading.Thread(target=pipe.write_bytes, args=(images,), daemon=True).start()
    with tcp_source(images) as url:
        for source in (pipe, url):
            code, _, said = live(source, "-o", tmp_path / "out.mkv", "--overwrite", "--fps", "8", *QUICK)
            assert code == 0, said
            np.testing.assert_allclose(frame_times_s(tmp_path / "out.mkv"), np.arange(20) / 8, atol=0.001)


def stamped_s(arrivals_s):
    """Return the timestamps and the measured rate for frames that arrive at these times."""
    now = SimpleNamespace(s=0.0)

    def packets():
        for now.s in np.maximum.accumulate(arrivals_s):
            yield SimpleNamespace()

    times = ArrivalTimes(SimpleNamespace(), None, lambda: now.s)
    return np.array([float(one.pts * one.time_base) for one in times.stamp(packets())]), times.rate


def test_jitter_and_stalls_of_the_network_do_not_reach_the_timestamps():
    captured_s = np.arange(200) / 10
    arrivals_s = captured_s - 1.25 + np.random.default_rng(0).uniform(0, 0.03, 200)
    arrivals_s[:13], arrivals_s[100:120] = 0, arrivals_s[119]  # read while probing; held up for two seconds
    times_s, rate = stamped_s(arrivals_s)
    assert rate == 10 and np.abs(times_s - captured_s).max() < 0.04
    assert np.std(np.diff(times_s)) < np.std(np.diff(arrivals_s[130:])) / 4


def test_timestamps_follow_a_pause_and_a_change_of_the_rate():
    captured_s = np.cumsum([1 / 30] * 60 + [5.0] + [1 / 30] * 30 + [1 / 15] * 150)
    times_s, rate = stamped_s(captured_s)
    errors_s = times_s - (captured_s - captured_s[0])
    assert rate == 30 and np.abs(errors_s).max() < 0.15 and abs(errors_s[-1]) < 0.01


def test_a_sender_that_is_faster_than_real_time_keeps_the_default_rate():
    times_s, rate = stamped_s(np.arange(400) * 1e-5)
    assert rate == Fraction(25) and np.allclose(np.diff(times_s), 0.04)

"""Measure the latency of `stabilize live`, from the end of a frame's input to the end of its output.

The source is a pipe that sends frames in real time, as a camera does.
"""

import subprocess
import sys
import threading
import time
from pathlib import Path

import numpy as np

from stabilize.video.y4m import read_header, read_y4m

from ..peers import CLIPS, ROOT
from ..study import TEXT, Results, Study, table

SIZE, FPS, SECONDS = (1280, 720), 30, 20
FRAMES = 120  # are played forwards and backwards
CASES = {"live-0": ("hippo", 0), "live-10": ("hippo", 10), "live-30": ("hippo", 30), "live-selfie": ("selfie", 30)}
"""The clip and the look-ahead. In `selfie`, a subject is followed."""
WARM_UP_S = 5.0  # that do not count: the program loads what it needs with the first frames


def raw_frames(clip: Path) -> tuple[bytes, list[bytes]]:
    """The header and the frames of a clip as Y4M."""
    width, height = SIZE
    raw = ("-vf", f"scale={width}:{height}", "-pix_fmt", "yuv420p", "-f", "yuv4mpegpipe", "-")
    command = ["ffmpeg", "-v", "error", "-i", str(clip), "-frames:v", str(FRAMES), *raw]
    header, _, data = subprocess.run(command, check=True, capture_output=True).stdout.partition(b"\n")
    step = len(b"FRAME\n") + width * height * 3 // 2
    return header + b"\n", [data[i : i + step] for i in range(0, len(data), step)]


def latencies_ms(header: bytes, frames: list[bytes], look_ahead: int) -> np.ndarray:
    """Of each frame that came before the end of the input."""
    command = [sys.executable, "-m", "stabilize", "live", "-", "--look-ahead", str(look_ahead), "--quiet"]
    count = SECONDS * FPS
    sent, came = np.zeros(count), []
    with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdin and process.stdout
        stdin, stdout = process.stdin, process.stdout
        stdin.write(header)
        stdin.flush()

        def send() -> None:
            start = time.perf_counter() + 3  # once the program is there
            there_and_back = [*range(len(frames)), *range(len(frames) - 2, 0, -1)]
            for i in range(count):
                time.sleep(max(0.0, start + i / FPS - time.perf_counter()))
                stdin.write(frames[there_and_back[i % len(there_and_back)]])
                stdin.flush()
                sent[i] = time.perf_counter()
            stdin.close()

        threading.Thread(target=send, daemon=True).start()
        for _ in read_y4m(stdout, read_header(stdout)):  # type: ignore[arg-type]
            came.append(time.perf_counter())
    return np.asarray(1e3 * (np.array(came) - sent))[round(WARM_UP_S * FPS) : count - look_ahead]


def measure(case: str, _: Path) -> dict[str, float]:
    """Return the median and the 99th percentile of the latency beyond the look-ahead, in ms."""
    clip, look_ahead = CASES[case]
    beyond_ms = latencies_ms(*raw_frames(CLIPS / f"{clip}.mp4"), look_ahead) - 1e3 * look_ahead / FPS
    return {"median_ms": float(np.median(beyond_ms)), "p99_ms": float(np.percentile(beyond_ms, 99))}


def latency_table(results: Results) -> str:
    """Write a row for each case."""
    rows = ((f"`{CASES[case][0]}`", CASES[case][1], one["median_ms"], one["p99_ms"]) for case, one in results.items())
    return table({"clip": TEXT, "look-ahead (frames)": 0, "median (ms)": 0, "99th percentile (ms)": 0}, rows)


STUDY = Study(list(CASES), measure, {"live": latency_table}, timed=True)

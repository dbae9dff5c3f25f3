"""Measure the latency of `stabilize live`, from the end of a frame's input to the end of its output.

The source is a pipe that sends frames in real time, as a camera does.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import threading
import time
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from stabilize.video.y4m import read_header, read_y4m

from ..arguments import make_parser
from ..peers import CLIPS, ROOT

WARM_UP_S = 5.0  # that do not count: the program loads what it needs with the first frames


def raw_frames(clip: Path, count: int, size: str = "1280x720") -> tuple[bytes, list[bytes]]:
    """The header and the frames of a clip as Y4M."""
    width, height = map(int, size.split("x"))
    raw = ("-vf", f"scale={width}:{height}", "-pix_fmt", "yuv420p", "-f", "yuv4mpegpipe", "-")
    command = ["ffmpeg", "-v", "error", "-i", str(clip), "-frames:v", str(count), *raw]
    header, _, data = subprocess.run(command, check=True, capture_output=True).stdout.partition(b"\n")
    step = len(b"FRAME\n") + width * height * 3 // 2
    return header + b"\n", [data[i : i + step] for i in range(0, len(data), step)]


def latencies_ms(  # noqa: PLR0917
    header: bytes, frames: list[bytes], look_ahead: int, seconds: float, fps: float, options: Sequence[str] = ()
) -> np.ndarray:
    """Of each frame that came before the end of the input."""
    command = [sys.executable, "-m", "stabilize", "live", "-", "--look-ahead", str(look_ahead), "--quiet", *options]
    count = round(seconds * fps)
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
                time.sleep(max(0.0, start + i / fps - time.perf_counter()))
                stdin.write(frames[there_and_back[i % len(there_and_back)]])
                stdin.flush()
                sent[i] = time.perf_counter()
            stdin.close()

        threading.Thread(target=send, daemon=True).start()
        for _ in read_y4m(stdout, read_header(stdout)):  # type: ignore[arg-type]
            came.append(time.perf_counter())
    return 1e3 * (np.array(came) - sent)[round(WARM_UP_S * fps) : count - look_ahead]


def main(arguments: Sequence[str]) -> int:
    parser = make_parser("speed.live", __doc__)
    parser.add_argument("--look-ahead", type=int, nargs="+", default=[0, 10, 30], help="look-ahead values, in frames")
    parser.add_argument("--seconds", type=float, default=30, help="duration of each run")
    parser.add_argument("--clip", default="hippo", help="name of a test clip")
    parser.add_argument("--size", default="1280x720", help="frame size")
    parser.add_argument("--fps", type=float, default=30.0, help="frame rate")
    parser.add_argument("--options", nargs=argparse.REMAINDER, default=[], help="passed on to `stabilize live`")
    args = parser.parse_args(arguments)
    header, frames = raw_frames(CLIPS / f"{args.clip}.mp4", 120, args.size)
    for look_ahead in args.look_ahead:
        beyond = (
            latencies_ms(header, frames, look_ahead, args.seconds, args.fps, args.options) - 1e3 * look_ahead / args.fps
        )
        values = ", ".join(f"p{p} {np.percentile(beyond, p):.0f}" for p in (50, 95, 99))
        print(f"look-ahead {look_ahead}: {values} ms beyond its {1e3 * look_ahead / args.fps:.0f} ms", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

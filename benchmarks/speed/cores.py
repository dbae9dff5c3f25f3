"""Time a default run beside a transcode on different numbers of cores, and print a row of a table for each case.

The transcode uses PyAV's FFmpeg, as the run does, so the machine needs no FFmpeg program. It must have as many cores
as the largest case, and be idle.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Sequence
from fractions import Fraction
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory

import av

from ..arguments import make_parser

FPS, LOOP_S = 30, 10
X264 = {"crf": "18", "preset": "veryfast"}
COLUMNS = ("height (px)", "length (s)", "cores", "transcode (s)", "run (s)", "ratio", "analysis (s)", "rendering (s)")
_TRANSCODE = f"""
import av, sys
with av.open(sys.argv[1]) as source, av.open(sys.argv[2], "w") as target:
    video = source.streams.video[0]
    stream = target.add_stream("libx264", {FPS}, {X264}, width=video.width, height=video.height)
    video.codec_context.thread_type = stream.codec_context.thread_type = "AUTO"
    for frame in source.decode(video):
        frame.pict_type = 0
        target.mux(stream.encode(frame))
    target.mux(stream.encode())
"""


def write_loop(source: Path, target: Path, height: int) -> None:
    """Write the start of a clip at 16:9, forwards and then backwards, so that it can be repeated without a cut."""
    width = height * 16 // 9
    with av.open(source) as container:
        frames = list(islice(container.decode(video=0), FPS * LOOP_S // 2))
    with av.open(target, "w") as container:
        stream = container.add_stream("libx264", FPS, X264, width=width, height=height)
        stream.codec_context.thread_type = "AUTO"
        for index, frame in enumerate(frames + frames[::-1]):
            scaled = frame.reformat(width, height, "yuv420p")
            scaled.pts, scaled.time_base, scaled.pict_type = index, Fraction(1, FPS), 0
            container.mux(stream.encode(scaled))
        container.mux(stream.encode())


def write_repeated(loop: Path, target: Path, seconds: int) -> None:
    """Repeat the packets of a loop for a multiple of its length."""
    with av.open(loop) as template, av.open(target, "w") as container:
        stream = container.add_stream_from_template(template.streams.video[0])
        for start_s in range(0, seconds, LOOP_S):
            with av.open(loop) as source:
                for packet in source.demux(video=0):
                    if packet.pts is not None and packet.dts is not None:
                        offset = int(start_s / packet.time_base)
                        packet.pts, packet.dts, packet.stream = packet.pts + offset, packet.dts + offset, stream
                        container.mux(packet)


def time_python(arguments: Sequence[str | Path], cores: int, cache: Path) -> tuple[float, bytes]:
    """Run Python on the first cores of this process, and return its wall time in seconds and its output."""
    chosen = ",".join(map(str, sorted(os.sched_getaffinity(0))[:cores]))
    command = ["taskset", "-c", chosen, sys.executable, *arguments]
    start = time.perf_counter()
    result = subprocess.run(command, capture_output=True, check=True, env=os.environ | {"XDG_CACHE_HOME": str(cache)})
    return time.perf_counter() - start, result.stdout


def measure(clip: Path, cores: int) -> list[float]:
    """Return the values of `COLUMNS` from the transcode's time on, without a cached analysis."""
    with TemporaryDirectory() as name:
        folder = Path(name)
        transcode_s, _ = time_python(["-c", _TRANSCODE, clip, folder / "plain.mp4"], cores, folder)
        run: list[str | Path] = ["-m", "stabilize", "run", clip, "-o", folder / "steady.mp4", "--json"]
        encoder = ["--crf", X264["crf"], "--set", f"encode.preset={X264['preset']}"]
        run_s, report = time_python([*run, *encoder], cores, folder)
    stages = json.loads(report)["seconds"]
    return [transcode_s, run_s, run_s / transcode_s, stages["analyse"], stages["render"]]


def main(arguments: Sequence[str]) -> None:
    """Measure the cases in the given order."""
    parser = make_parser("speed.cores", __doc__)
    parser.add_argument("clip", type=Path, help=f"a video with at least {FPS * LOOP_S // 2} frames")
    parser.add_argument("cases", nargs="+", metavar="HEIGHT:SECONDS:CORES", help="such as 1080:10:16")
    args = parser.parse_args(arguments)
    print("|", " | ".join(COLUMNS), "|")
    with TemporaryDirectory() as folder:
        for case in args.cases:
            height, seconds, cores = map(int, case.split(":"))
            loop, clip = Path(folder, f"{height}.mp4"), Path(folder, f"{height}_{seconds}.mp4")
            if not loop.exists():
                write_loop(args.clip, loop, height)
            write_repeated(loop, clip, seconds)
            values = " | ".join(f"{value:.1f}" for value in measure(clip, cores))
            print(f"| {height} | {seconds} | {cores} | {values} |", flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])

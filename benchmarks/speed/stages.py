"""Measure the CPU time of each pipeline stage, in ms per frame.

The decoder's time is subtracted from stages that need decoded frames. Encoders also report file size and PSNR.
"""

import os
import time
from collections import deque
from collections.abc import Callable
from functools import partial
from pathlib import Path

import cv2
import numpy as np

from stabilize import pipeline
from stabilize.config import Config, with_settings
from stabilize.motion.stream import picture_size
from stabilize.pipeline.source import select_video
from stabilize.rendering.renderer import FrameRenderer
from stabilize.runtime.parallel import prepare_process
from stabilize.video.decode.open_input import reopen
from stabilize.video.decode.reader import read_frames, read_luma
from stabilize.video.encode.writer import VideoWriter
from stabilize.video.probe import MediaInfo

from ..arguments import make_parser
from ..peers import WORK
from ..study import Results, Study, table
from .runs import NO_ENCODER, ROUNDS, measure_stages, stage_times_ms


def encode(info: MediaInfo, target: Path, encoder: str) -> None:
    """The frames as they are, by CODEC:PRESET."""
    codec, preset = encoder.split(":")
    config = with_settings(Config(), [f"encode.codec={codec}", f'encode.preset="{preset}"', "encode.overwrite=true"])
    with reopen(info) as source, VideoWriter(source, target, config.encode) as writer:
        for frame in read_frames(source):
            writer.write(frame)


def psnr_db(info: MediaInfo, encoded: Path) -> float:
    """Mean over the frames, of luma of 8 bits."""
    pairs = zip(read_frames(info), read_frames(encoded), strict=True)
    return float(np.mean([cv2.PSNR(one.planes[0], other.planes[0]) for one, other in pairs]))


def cpu_time_s() -> float:
    """Return the CPU time of this process and of the helper processes that have ended."""
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


def measure(*_: object) -> dict[str, float]:
    """Return the median time of each stage for the 1080p clip, without an encoder."""
    rounds = [stage_times_ms(one) for one in measure_stages(ROUNDS)["ours"]]
    return {stage: float(np.median([one[stage] for one in rounds])) for stage in rounds[0]}


def stages_table(results: Results) -> str:
    """Write the stages and their sum in one row."""
    (times_ms,) = results.values()
    titles = [{"decode, reduced": "decode for analysis", "sync": "synchronise"}.get(stage, stage) for stage in times_ms]
    return table(dict.fromkeys([*titles, "total"], 1), [[*times_ms.values(), sum(times_ms.values())]])


STUDY = Study([NO_ENCODER], measure, {"stages": stages_table}, timed=True)


def main() -> None:
    """Print a line for each stage."""
    parser = make_parser("speed.stages", __doc__)
    parser.add_argument("video", type=Path)
    parser.add_argument("--encoders", nargs="*", default=["h264:veryfast"], help="CODEC:PRESET (default: %(default)s)")
    args, config, spent_ms = parser.parse_args(), Config(), {"": 0.0}
    prepare_process()
    info = select_video(args.video, config)

    def stage[T](name: str, work: Callable[[], T], includes: str = "") -> T:
        start = cpu_time_s()
        result = work()
        spent_ms[name] = 1000 * (cpu_time_s() - start) / info.video.frames - spent_ms[includes]
        print(f"{name:20}{spent_ms[name]:8.1f}", flush=True)
        return result

    stage("decode, reduced", lambda: deque(read_luma(info, picture_size(info.video.geometry, config.motion)), 0))
    motion = stage("motion", lambda: pipeline.analyse(info), "decode, reduced")
    rotation, _ = stage("sync", lambda: pipeline.gyro_rotation(args.video, motion))
    path = stage("solve", lambda: pipeline.solve(motion, gyro=rotation))
    stage("decode", lambda: deque(read_frames(info), 0))
    stage("warp", lambda: deque(FrameRenderer(info, path, config.render).frames(), 0), "decode")
    WORK.mkdir(exist_ok=True)
    target = WORK / "stages.mkv"
    for encoder in args.encoders:
        stage(encoder, partial(encode, info, target, encoder), "decode")
        print(f"  {target.stat().st_size / 1000:.0f} kB, {psnr_db(info, target):.2f} dB")


if __name__ == "__main__":
    main()

"""Time the flow networks, the decoder and the warp on a CUDA GPU, and print two tables. The machine must be idle."""

import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice, pairwise
from pathlib import Path
from tempfile import TemporaryDirectory
from time import perf_counter

import numpy as np
import torch

from stabilize.core import WarpField
from stabilize.motion.sources.network import BATCH_PAIRS
from stabilize.nets.flow.estimator import FlowEstimator
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import RenderConfig
from stabilize.video.decode.hwaccel import with_hwaccel
from stabilize.video.decode.reader import read_frames, read_luma
from stabilize.video.probe import MediaInfo, probe

from ..arguments import make_parser
from ..networks.architectures import MOTION
from ..study import TEXT, table
from .cores import FPS, LOOP_S, write_loop

NETWORKS = ("pwc-small", "pwc", "raft-small", "raft")
FLOW_SIZE = (640, 360)
HEIGHTS = (1080, 2160)
ROUNDS, WARP_ROUNDS = 3, 30


def median_ms(call: Callable[[], object], frames: int, rounds: int = ROUNDS) -> float:
    """Return the median wall time per frame of a call, after a first one that warms it up."""
    times_s = []
    for _ in range(1 + rounds):
        start_s = perf_counter()
        call()
        times_s.append(perf_counter() - start_s)
    return 1000 * float(np.median(times_s[1:])) / frames


def _peak_mb() -> float:
    """Return the most that PyTorch has allocated since the last call."""
    peak = torch.cuda.max_memory_allocated()
    torch.cuda.reset_peak_memory_stats()
    return peak / 1e6


def flow_row(name: str, frames: Sequence[np.ndarray]) -> list[str | float]:
    """Time both directions of the flow, pair by pair and in a batch. The time does not depend on the weights."""
    estimator = FlowEstimator(MOTION[name]().eval(), "cuda")
    _peak_mb()
    single_ms = median_ms(lambda: [estimator(*pair) for pair in pairwise(frames)], BATCH_PAIRS)
    single_mb = _peak_mb()
    return [f"`{name}`", single_ms, single_mb, median_ms(partial(estimator.along, frames), BATCH_PAIRS), _peak_mb()]


def _decode(info: MediaInfo) -> None:
    for _ in read_frames(info):
        pass


def video_rows(clip: Path) -> Iterator[list[str | float]]:
    """Time decoding into main memory, and a warp from and into main memory by one thread."""
    info = probe(clip)
    width, height = info.video.width, info.video.height
    on_gpu = with_hwaccel(info, "cuda")
    yield [f"decoding, {height}p", *(median_ms(partial(_decode, one), FPS * LOOP_S) for one in (info, on_gpu)), np.nan]

    (source,) = islice(read_frames(info), 1)
    out = replace(source, planes=tuple(plane.copy() for plane in source.planes))
    nodes = np.dstack(np.meshgrid(np.linspace(0.05, 0.95, 17) * width, np.linspace(0.05, 0.95, 10) * height))
    field = WarpField((nodes + 0.01 * nodes[..., ::-1]).astype(np.float32))
    _peak_mb()
    times_ms = []
    for backend in ("cpu", "cuda"):
        warp = open_backend(RenderConfig(backend=backend), "left")
        times_ms.append(median_ms(partial(warp, source, field, out), 1, WARP_ROUNDS))
    yield [f"warp, {height}p", *times_ms, _peak_mb()]


def main(arguments: Sequence[str]) -> None:
    """Print the tables."""
    parser = make_parser("speed.gpu", __doc__)
    parser.add_argument("clip", type=Path, help=f"a video with at least {FPS * LOOP_S // 2} frames")
    clip = parser.parse_args(arguments).clip
    frames = [gray.copy() for _, gray in islice(read_luma(probe(clip), FLOW_SIZE), BATCH_PAIRS + 1)]
    titles = {"one pair (ms)": 1, "its memory (MB)": 0, "in a batch (ms)": 1, "the batch's memory (MB)": 0}
    print(table({"network": TEXT} | titles, [flow_row(name, frames) for name in NETWORKS]), end="\n\n", flush=True)
    rows: list[list[str | float]] = []
    with TemporaryDirectory() as folder:
        for height in HEIGHTS:
            write_loop(clip, loop := Path(folder, f"{height}.mp4"), height)
            rows += video_rows(loop)
    print(table({"step": TEXT, "CPU (ms)": 1, "GPU (ms)": 1, "GPU memory (MB)": 0}, rows))


if __name__ == "__main__":
    main(sys.argv[1:])

"""`python -m benchmarks.flow_pairs [--size W H] [--clips NAME...] [--methods NAME...]`: dense flow on shared clips.

Of one pair of each clip, there and back, on one thread, each method in a fresh process:

- back: how far from home a pixel ends that follows both, px, median
- levels: mean difference of the first picture from the second, read where the flow leads, in gray levels
- s, MB: processor time of a pair both ways (of the last clip), and the most memory of the process

Networks whose weights are not here run on random ones, for time and memory alone.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import sys
from collections.abc import Callable
from itertools import islice
from time import process_time

import cv2
import numpy as np
from numpy.typing import NDArray
from rich.console import Console
from rich.table import Table

from .flow import PRESETS
from .judge import frames
from .peers import CLIPS, call, machine

Float32 = NDArray[np.float32]
UInt8 = NDArray[np.uint8]
BothWays = Callable[[UInt8, UInt8], tuple[Float32, Float32]]
FIRST = {"snowboard": 380, "fpv": 90, "selfie": 44}  # frames at which little is found by default
METHODS = (*PRESETS, "raft-small", "gmflow", "raft", "pwc")


def both_ways(method: str) -> tuple[BothWays, bool]:
    """The flow there and back, and whether its values mean anything."""
    if method in PRESETS:
        search = cv2.DISOpticalFlow.create(PRESETS[method])
        return lambda a, b: (search.calc(a, b, None), search.calc(b, a, None)), True  # type: ignore
    import torch

    from stabilize.errors import UsageError
    from stabilize.nets.flow.estimator import FlowEstimator

    torch.set_num_threads(1)
    try:
        return FlowEstimator(method, "cpu"), True
    except UsageError:
        return untrained(method), False


def untrained(method: str) -> BothWays:
    """A network with random weights."""
    import torch
    from torch.nn import functional

    from stabilize.nets.flow.estimator import FlowNetwork
    from stabilize.nets.flow.pwc import Pwc
    from stabilize.nets.flow.raft import LARGE, Raft

    network: FlowNetwork = Pwc().eval() if method == "pwc" else Raft(LARGE).eval()

    def flow(a: UInt8, b: UInt8) -> tuple[Float32, Float32]:
        height, width = a.shape
        fill = (0, -width % network.multiple, 0, -height % network.multiple)
        with torch.inference_mode():
            pixels = (torch.from_numpy(one)[None, None].float().expand(-1, 3, -1, -1) for one in (a, b))
            one, two = (network.encode(functional.pad(x, fill, mode="replicate")) for x in pixels)
            flows = network.flow(one, two), network.flow(two, one)
        there, back = (x[0, :, :height, :width].permute(1, 2, 0).contiguous().numpy() for x in flows)
        return there, back

    return flow


def measure(method: str, clips: list[str], size: tuple[int, int]) -> dict[str, float]:
    """Means over the clips."""
    flow, known = both_ways(method)
    back, levels, seconds = [], [], []
    for clip in clips:
        pair = islice(frames(CLIPS / f"{clip}.mp4"), FIRST[clip], FIRST[clip] + 2)
        a, b = (np.asarray(cv2.resize(one, size, interpolation=cv2.INTER_AREA), np.uint8) for one in pair)
        start = process_time()
        there, home = flow(a, b)
        seconds.append(process_time() - start)
        at = np.stack(np.meshgrid(*(np.arange(n, dtype=np.float32) for n in size)), axis=-1) + there
        returned = there + cv2.remap(home, at, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)  # type: ignore
        seen = cv2.remap(b, at, None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)  # type: ignore
        back.append(float(np.median(np.linalg.norm(returned, axis=2))))
        levels.append(float(np.abs(seen.astype(np.float32) - a).mean()))
    megabytes = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    means = {"back": np.mean(back), "levels": np.mean(levels)} if known else {"back": np.nan, "levels": np.nan}
    return {name: float(value) for name, value in means.items()} | {"s": seconds[-1], "MB": megabytes}


def main() -> int:
    """Exit code 0: it was measured."""
    parser = argparse.ArgumentParser(
        prog="python -m benchmarks.flow_pairs", description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("--size", nargs=2, type=int, default=(640, 360), metavar=("W", "H"))
    parser.add_argument("--clips", nargs="+", default=list(FIRST), choices=list(FIRST), metavar="NAME")
    parser.add_argument("--methods", nargs="+", default=list(METHODS), choices=METHODS, metavar="NAME")
    parser.add_argument("--here", action="store_true", help="one method, in this process; prints JSON")
    args = parser.parse_args()
    cv2.setNumThreads(1)
    if args.here:
        print(json.dumps(measure(args.methods[0], args.clips, tuple(args.size))))
        return 0
    os.environ |= {"OMP_NUM_THREADS": "1", "OMP_WAIT_POLICY": "PASSIVE"}
    out = Table("method", "back", "levels", "s", "MB", title=f"{args.size[0]}x{args.size[1]}, {machine()}")
    own = (sys.executable, "-m", "benchmarks.flow_pairs", "--here", "--size", *map(str, args.size))
    for method in args.methods:
        found = json.loads(call([*own, "--clips", *args.clips, "--methods", method]))
        out.add_row(method, f"{found['back']:.2f}", f"{found['levels']:.1f}", f"{found['s']:.2f}", f"{found['MB']:.0f}")
    Console(width=100).print(out)
    return 0


if __name__ == "__main__":
    sys.exit(main())

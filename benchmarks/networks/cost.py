"""Measure the parameter count, CPU time and memory of each motion network on a 640x360 frame.

Each network runs on one thread in its own process. The weights are synthetic (../shared/data/nets/zoo) or untrained,
which does not change the cost. Flow is computed in one direction.
"""

from __future__ import annotations

import json
import resource
import subprocess
import sys
from collections.abc import Callable
from time import process_time
from typing import Any

import numpy as np
from rich.console import Console
from rich.table import Table

from ..arguments import make_parser, parse_names
from ..peers import machine

SIZE = 384, 640  # 360 rows, made a multiple of 64
Run = Callable[[Any, Any], Any]
"""run(network, frames (n, 3, h, w) from 0 to 1)."""


def _flow(network: Any, frames: Any) -> Any:
    return network.flow(*(network.encode(255 * frame) for frame in frames[:2].split(1)))


def _fusion(network: Any, frames: Any) -> Any:
    none = frames.new_zeros(11, 2, *SIZE)
    return network(frames[[0] * 11], none, none, none[:1], 32)


RUNS: dict[str, Run] = {
    **dict.fromkeys(("FlowNet2S", "FlowNet2SD", "FlowNet2C", "FlowNet2", "resnet34"), _flow),
    **dict.fromkeys(("raft-small", "raft", "pwc", "gmflow", "pwc-small", "multigrid"), _flow),
    "RFDet": lambda network, frames: network(frames[:1, :1]),
    "Smoother": lambda network, frames: network.smoothed(frames[0, :2, :300, :88].reshape(2, 30, 22, 40)),  # 30 frames
    "dvs": lambda network, frames: network(frames.new_zeros(1, network.inputs), None),  # without the code of its flow
    "xu2018": lambda network, frames: list(network.follow(255 * frames[:2, 0, :144, :256])),
    "yu2020": lambda network, frames: network(frames.new_zeros(1, 2, 20, 8, 8)),
    "stabNet": lambda network, frames: network(frames.new_zeros(1, 13, 288, 512)),
    "DIFNet2": lambda network, frames: network(*frames[:3].split(1)),
    "AdaCoFNet": _fusion,
    "EDVR_M_hrin_predeblur": lambda network, frames: network(frames[None]),
    **dict.fromkeys(("v4.6", "v4.25"), lambda network, frames: network(*frames[:2].split(1), 0.5)),
}


def built(name: str) -> Any:
    """A network whose weights mean nothing."""
    from stabilize.nets.flow import gmflow, multigrid, pwc, pwc_fine, raft
    from stabilize.nets.path import dvs, xu2018, yu2020
    from tests.stabilize.nets.formula import weights_by_formula
    from tests.stabilize.nets.test_zoo import CASES, ZOO

    untrained: dict[str, Callable[[], Any]] = {
        "raft-small": lambda: raft.Raft(raft.SMALL),
        "raft": lambda: raft.Raft(raft.LARGE),
        "pwc": pwc.Pwc,
        "gmflow": gmflow.GmFlow,
        "pwc-small": pwc_fine.PwcFine,
        "multigrid": multigrid.MultiGridFine,
        "dvs": dvs.RotationNet,
        "xu2018": lambda: xu2018.Xu2018(regressor=True),
        "yu2020": yu2020.Yu2020,
    }
    if name in untrained:
        return untrained[name]().eval()
    case = next(case for case in CASES if case.name == name)
    return case.build(weights_by_formula(json.loads((ZOO / case.folder / "shapes.json").read_text())[name], case.gain))


def measure(name: str) -> dict[str, float]:
    """In this process: millions of parameters, seconds of the first call, and megabytes."""
    import torch

    torch.set_num_threads(1)
    network = built(name)
    frames = torch.tensor(np.random.default_rng(1).random((5, 3, *SIZE), np.float32))
    with torch.inference_mode():
        start = process_time()
        RUNS[name](network, frames)
        seconds = process_time() - start
    parameters = sum(tensor.numel() for tensor in network.parameters())
    memory = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    return {"parameters": parameters / 1e6, "seconds": seconds, "memory": memory}


def main() -> None:
    """Each network in a process of its own."""
    table = Table("network", "parameters, M", "CPU time, ms", "memory, MB", title=machine())
    for name in parse_names(make_parser("networks.cost", __doc__), RUNS, "networks"):
        program = f"import json; from benchmarks.networks.cost import measure; print(json.dumps(measure({name!r})))"
        answer = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
        found = json.loads(answer.stdout)
        table.add_row(name, f"{found['parameters']:.2f}", f"{1000 * found['seconds']:.0f}", f"{found['memory']:.0f}")
    Console().print(table)


if __name__ == "__main__":
    main()

"""Measure the CPU time and the peak memory of each network for one 640x360 frame, on one thread."""

import os
from pathlib import Path
from time import process_time

from ..peers import peak_memory_mb
from ..study import TEXT, Results, Study, table

NETWORKS = (
    *(
        "pwc-small",
        "multigrid",
        "raft-small",
        "raft",
        "gmflow",
        "pwc",
        "flownet2",
        "ca-udhn",
        "dut-keypoints",
        "stabnet",
    ),
    *("ovs-bundled", "difrint", "fusta", "film-bundled", "film", "rife", "superslomo", "rrin", "flavr"),
    *("sttn-bundled", "edvr", "nafssr"),
)


def measure(name: str, _: Path) -> dict[str, float]:
    """Time the first call. The memory is that of this whole process."""
    import torch

    from .architectures import prepare_call

    torch.set_num_threads(1)
    call = prepare_call(name)
    with torch.inference_mode():
        start_s = process_time()
        call()
    return {"processor_s": process_time() - start_s, "peak_mb": peak_memory_mb(os.getpid())}


def costs(results: Results) -> str:
    """Write a row for each network."""
    rows = ([f"`{name}`", one["processor_s"], one["peak_mb"]] for name, one in results.items())
    return table({"network": TEXT, "CPU time (s)": 2, "peak memory, with PyTorch (MB)": 0}, rows)


STUDY = Study(NETWORKS, measure, {"network-cost": costs}, timed=True)

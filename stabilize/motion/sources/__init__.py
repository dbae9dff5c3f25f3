"""Where motion comes from: each source finds the points of one picture in the next, and declares what it needs.

`SOURCES` names them. A new one is a file beside `klt.py`, an entry here, and its name in `FlowName` of
`settings/`.
"""

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from stabilize.errors import UsageError
from stabilize.motion.sources.contract import (
    DenseField,
    Follow,
    MotionSource,
    Needs,
    PicturePair,
    PointMatches,
    at_points,
)
from stabilize.motion.sources.dis import DIS
from stabilize.motion.sources.klt import KLT
from stabilize.motion.sources.network import checkpoint_network, exported_network, network
from stabilize.motion.sources.picture import Picture, prepare
from stabilize.notes.motion import network_absent
from stabilize.runtime.plugins import Registry
from stabilize.settings import Device, FlowName
from stabilize.settings.values import CHECKPOINT_SUFFIXES, NETWORK_SUFFIXES

CLASSICAL_SOURCES = ("klt", "dis")  # built in, and without a network
# Several of these may run at once. A network uses all cores by itself, and a plug-in promises nothing.
PARALLEL_SOURCES = (*CLASSICAL_SOURCES, "auto")
FALLBACK_NETWORK = "raft-small"  # the last resort of the method "auto"
NETWORKS = (
    *("raft-small", "raft", "pwc", "gmflow", "flownet2", "flownet2-s", "flownet2-sd", "flownet2-c"),
    *("ca-udhn", "dut", "pwc-small", "multigrid"),
)


def is_network_file(name: str) -> bool:
    """Return whether a flow method's name is a file's path. A plug-in with a name like `mylab.pt` takes precedence."""
    if not name.lower().endswith(NETWORK_SUFFIXES) or name in SOURCES:
        return False
    from importlib.metadata import entry_points  # imported late: most runs do not need it

    return not entry_points(group=SOURCES.group, name=name)


def flow_in_use(flow: str) -> str:
    """Return the method that runs for a name: our bundled variant stands in for PWC-Net's non-commercial weights."""
    if flow != "pwc":
        return flow
    from stabilize.nets.weights.availability import has_weights  # imported late: most runs do not need it

    return flow if has_weights(flow) else "pwc-small"


class _Sources(Registry[MotionSource]):
    """A name may also be that of a checkpoint or an ONNX file."""

    def __getitem__(self, name: str) -> MotionSource:
        return super().__getitem__(flow_in_use(name))

    def __missing__(self, name: str) -> MotionSource:
        if name.lower().endswith(CHECKPOINT_SUFFIXES) and is_network_file(name):
            return checkpoint_network(Path(name))
        return exported_network(Path(name)) if name.lower().endswith(".onnx") else super().__missing__(name)


SOURCES: Registry[MotionSource] = _Sources(
    "stabilize.flows",
    {
        "klt": KLT,
        "dis": DIS,
        **{name: network(name) for name in NETWORKS},
        "auto": replace(KLT, further=(DIS, network(FALLBACK_NETWORK, reduction=2, downloads=False))),
    },
)


def available_sources(sources: Iterable[MotionSource], device: Device) -> tuple[list[MotionSource], list[str]]:
    """Return the sources that can be used, and for each other one the reason."""
    here, reasons = [], []
    for source in sources:
        try:
            source.check(device)
            here.append(source)
        except UsageError as error:
            reasons.append(str(error))
    return here, reasons


def further_sources(flow: FlowName, device: Device) -> tuple[list[MotionSource], list[str]]:
    """Return the fallback methods of a source that are installed, and for each other one a note with the remedy."""
    here, reasons = available_sources(SOURCES[flow].further, device)
    return here, [network_absent(flow, reason) for reason in reasons]


__all__ = [
    "NETWORKS",
    "SOURCES",
    "DenseField",
    "Follow",
    "MotionSource",
    "Needs",
    "Picture",
    "PicturePair",
    "PointMatches",
    "at_points",
    "further_sources",
    "prepare",
]

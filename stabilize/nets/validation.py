"""Check that a checkpoint fits its network, by building the network as a run would."""

from collections.abc import Callable
from typing import Any

import torch

from stabilize.errors import InputError
from stabilize.nets import weights
from stabilize.nets.flow.estimator import NETWORKS
from stabilize.nets.frame_network import KINDS
from stabilize.nets.path import dut, dvs, stabnet, xu2018, yu2020
from stabilize.nets.weights.checkpoints import checkpoint
from stabilize.nets.weights.entries import Checkpoint, Trained
from stabilize.nets.weights.file_format import UnreadableError
from stabilize.nets.weights.reader import PICKLE_ERRORS, state_dict_of
from stabilize.nets.weights.state_dict import State

BUILDERS: dict[str, Callable[[State], object]] = {
    **NETWORKS,
    "dut-keypoints": dut.keypoints,
    "dut-propagation": dut.propagation,
    "dut-smoother": dut.smoother,
    "stabnet": stabnet.stabnet,
    "xu2018": xu2018.xu2018,
    "yu2020": yu2020.yu2020,
}


def build_network(entry: Checkpoint, load: Callable[..., State]) -> Any:
    """Build the network of a checkpoint. `load` has the signature of `weights.load`."""
    if entry.network in KINDS:
        return KINDS[entry.network].build(entry.name, load)
    if entry.network == "dvs":
        state = load(entry.name)
        return dvs.NarrowDvs(state) if dvs.is_narrow(state) else dvs.Dvs(state, load(entry.name, "unet") or None)
    return BUILDERS[entry.network](load(entry.name))


def installed_network(name: str) -> Any:
    """Build a network from its installed weights. Raises UsageError if they are missing, InputError if damaged."""
    return build_network(checkpoint(weights.weights_for(name)), weights.load)


def check_content(entry: Checkpoint, content: Any) -> None:
    """Raise UnreadableError if a checkpoint's content lacks tensors, has wrong shapes or is not finite."""
    # On the meta device, layers are neither allocated nor initialised. Our own networks are too small to gain by it.
    device = torch.device("cpu" if isinstance(entry.origin, Trained) else "meta")
    try:
        with device:
            build_network(entry, lambda name, part=None: state_dict_of(content, part))
    except InputError as error:
        raise UnreadableError(error.args[0]) from error
    except PICKLE_ERRORS as error:  # builders infer their size from the shapes, which can be anything
        raise UnreadableError(f"the weights do not fit the network {entry.network} ({error})") from error

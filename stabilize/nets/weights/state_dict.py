"""Check a state dict against a network, and load it."""

from collections.abc import Mapping

from torch import Tensor, nn

from stabilize.errors import InputError

type State = Mapping[str, Tensor]  # tensors by name


class UnusableWeightsError(InputError):
    """A state dict does not fit its network. The only argument is the cause; the message adds advice."""

    def __str__(self) -> str:
        return f"{self.args[0]}; replace them with `stabilize weights import`"


class NonFiniteWeightsError(UnusableWeightsError):
    """A state dict has the shapes of its network, but contains NaN or infinity."""


def load_weights[Network: nn.Module](network: Network, state: State) -> Network:
    """Load a state dict and return the network, frozen for inference.

    Extra keys are ignored: they are training-only layers or aliases of shared tensors. Raises InputError as
    `check_fit` does, and for values that are not finite.
    """
    check_fit(network, state)
    tensors = {name: state[name].to(own.dtype) for name, own in network.state_dict().items()}
    for name, tensor in tensors.items():
        if not tensor.sum().isfinite():  # needs no temporary of the tensor's size
            raise NonFiniteWeightsError(f"the weights contain NaN or infinity, first in {name}")
    network.load_state_dict(tensors, assign=True)
    return network.eval().requires_grad_(False)


def check_fit(network: nn.Module, state: State) -> None:
    """Raise InputError if a tensor of the network is missing from `state` or has another shape."""
    own = network.state_dict()
    wrong = [name for name, tensor in own.items() if name not in state or state[name].shape != tensor.shape]
    if wrong:
        name = wrong[0]
        fault = "is missing"
        if name in state:
            fault = f"has the shape {tuple(state[name].shape)} instead of {tuple(own[name].shape)}"
        why = f"{len(wrong)} of {len(own)} tensors do not match, starting with {name}, which {fault}"
        raise UnusableWeightsError(f"the weights are not for {type(network).__name__}: {why}")

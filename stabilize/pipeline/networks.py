"""Which network weights each stage uses, for the summary of a run and the ledger of a batch."""

from __future__ import annotations

from pathlib import Path

from stabilize.errors import UsageError
from stabilize.motion.sources import FALLBACK_NETWORK, further_sources, is_network_file
from stabilize.motion.sources import NETWORKS as FLOW_NETWORKS
from stabilize.nets.weights import find, path_of, weights_for
from stabilize.nets.weights.checkpoints import checkpoint, parts_of
from stabilize.path.solvers import NETWORKS as SOLVER_NETWORKS
from stabilize.settings.config import Config


def motion_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the analysis uses, and the path of a flow network's file.

    RAFT with `--flow auto` and the person segmentation count if they are installed, though few frames may need them.
    """
    flow: str = config.motion.flow
    if flow == "auto" and not further_sources("auto", config.motion.device)[1]:
        flow = FALLBACK_NETWORK
    installed = _weights(flow if flow in FLOW_NETWORKS else None, "people" if find(checkpoint("people")) else None)
    return (flow, *installed) if is_network_file(flow) else installed


def solver_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the solver uses."""
    return _weights(SOLVER_NETWORKS.get(config.path.solver))


def render_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the renderer uses."""
    render = config.render
    interpolator = render.between if render.between != "flow" and render.has_new_pictures else None
    return _weights(render.fill_net, render.restore, interpolator)


def weight_files(config: Config) -> list[Path]:
    """Return the installed checkpoints that a whole run uses, or none if some are missing and it cannot run."""
    try:
        names = [name for stage in (motion_weights, solver_weights, render_weights) for name in stage(config)]
        return [path_of(name) for name in names if not is_network_file(name)]
    except UsageError:
        return []


def _weights(*networks: str | None) -> tuple[str, ...]:
    return tuple(weights_for(part) for network in networks if network for part in parts_of(network))

"""Which network weights each stage uses, for the summary of a run."""

from __future__ import annotations

from stabilize.config import Config
from stabilize.motion.sources import NETWORKS as FLOW_NETWORKS
from stabilize.motion.sources import further_sources
from stabilize.nets.weights import find, weights_for
from stabilize.nets.weights.checkpoints import checkpoint, parts_of
from stabilize.path.solvers import NETWORKS as SOLVER_NETWORKS


def motion_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the analysis uses.

    RAFT with `--flow auto` and the person segmentation count if they are installed, though few frames may need them.
    """
    flow = config.motion.flow
    if flow == "auto" and not further_sources(flow, config.motion.device)[1]:
        flow = "raft-small"
    return _weights(flow if flow in FLOW_NETWORKS else None, "people" if find(checkpoint("people")) else None)


def solver_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the solver uses."""
    return _weights(SOLVER_NETWORKS.get(config.path.solver))


def render_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the renderer uses."""
    render = config.render
    interpolator = render.between if render.between != "flow" and render.has_new_pictures else None
    return _weights(render.fill_net, render.restore, interpolator)


def _weights(*networks: str | None) -> tuple[str, ...]:
    return tuple(weights_for(part) for network in networks if network for part in parts_of(network))

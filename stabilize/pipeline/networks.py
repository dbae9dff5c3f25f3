"""Which network weights each stage uses: to download them, and for the summary of a run."""

from stabilize.motion.sources import FALLBACK_NETWORK, flow_in_use, further_sources, is_network_file
from stabilize.motion.sources import NETWORKS as FLOW_NETWORKS
from stabilize.nets.weights import find, require_network, weights_for
from stabilize.nets.weights.availability import downloadable
from stabilize.nets.weights.checkpoints import checkpoint, parts_of
from stabilize.notes.motion import bundled_pwc
from stabilize.notes.note import Note
from stabilize.runtime.progress import StageProgress
from stabilize.settings import Device
from stabilize.settings.config import Config
from stabilize.storage.input_files import networks_of


def download_motion_weights(config: Config, progress: StageProgress | None) -> tuple[Note, ...]:
    """Download the weights of the flow network on its first use, like `download_missing`."""
    flow = flow_in_use(config.motion.flow)
    return _download([flow], config.motion.device, progress) if flow in FLOW_NETWORKS else ()


def download_render_weights(config: Config, progress: StageProgress | None) -> tuple[Note, ...]:
    """Download the weights of the renderer's networks on their first use, like `download_missing`."""
    return _download(networks_of(config, "render"), config.render.device, progress)


def _download(networks: list[str], device: Device, progress: StageProgress | None) -> tuple[Note, ...]:
    notes: tuple[Note, ...] = ()
    for network in networks:
        for part in filter(downloadable, parts_of(network)):
            from stabilize.nets.weights.first_use import download_missing  # imported late: most runs do not need it

            require_network(network, device)  # nothing is downloaded for a network that could not run
            notes += download_missing(part, progress)
    return notes


def substitution_notes(flow: str) -> tuple[Note, ...]:
    """Return a note if another flow network runs than the named one."""
    return () if flow_in_use(flow) == flow else (bundled_pwc(),)


def motion_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the analysis uses, and the path of a flow network's file.

    RAFT with `--flow auto` and the person segmentation count if they are installed, though few frames may need them.
    """
    if config.motion.is_log_only:
        return ()
    flow = flow_in_use(config.motion.flow)
    if flow == "auto" and not further_sources("auto", config.motion.device)[1]:
        flow = FALLBACK_NETWORK
    installed = _weights(flow if flow in FLOW_NETWORKS else None, "people" if find(checkpoint("people")) else None)
    return (flow, *installed) if is_network_file(flow) else installed


def solver_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the solver uses."""
    return _weights(*networks_of(config, "path"))


def render_weights(config: Config) -> tuple[str, ...]:
    """Return the names of the checkpoints that the renderer uses."""
    return _weights(*networks_of(config, "render"))


def _weights(*networks: str | None) -> tuple[str, ...]:
    return tuple(weights_for(part) for network in networks if network for part in parts_of(network))

"""The registry of warp backends, which resample frames along warp fields."""

from collections.abc import Callable

from stabilize.core import WarpField
from stabilize.errors import UsageError
from stabilize.rendering.warp.cpu_backend import CpuWarp
from stabilize.rendering.warp.torch_backend import TorchWarp, cuda_warp
from stabilize.runtime.plugins import Registry
from stabilize.settings import RenderConfig
from stabilize.video.frame import Frame

# Warps the first frame by the field into the planes of the second. Several threads may call it at once.
type Warp = Callable[[Frame, WarpField, Frame], None]
# A backend is opened with the settings and a chroma siting (FFmpeg's name of the location, by default left).
type Backend = Callable[[RenderConfig, str], Warp]
BACKENDS: Registry[Backend] = Registry("stabilize.renderers", {"cpu": CpuWarp, "torch": TorchWarp, "cuda": cuda_warp})


def open_backend(config: RenderConfig, siting: str) -> Warp:
    """Open the configured backend. Raises UsageError if it, its device or its interpolation is unavailable."""
    networks = config.fill_net or config.restore or config.between != "flow"
    if config.backend == "cpu" and not networks and config.device not in ("auto", "cpu"):
        raise UsageError(f"render.device={config.device} needs render.backend=torch; set that, or remove the device")
    return BACKENDS[config.backend](config, siting)

"""How each bundled network is trained, apart from those of `pretraining.online`."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

CORPUS_FRAMES = 6000  # 300 frames of each recording


@dataclass(frozen=True, slots=True)
class Recipe:
    """One training run."""

    steps: int
    options: Mapping[str, Any] = field(default_factory=dict)
    """Fields of `TrainingJob` that differ from the defaults of `stabilize train`."""
    corpus: bool = True
    """Whether it trains on the corpus, besides what its task generates."""
    float16: bool = True
    """Whether the weights are stored at half precision."""


RECIPES: dict[str, Recipe] = {
    # Motion estimation
    "pwc-small": Recipe(8000, {"bf16": True, "loss": {"census": 0, "smoothness": 0, "consistency": 0}}),
    "multigrid": Recipe(2500, {"bf16": True}),
    # Mesh warps
    "xu2018": Recipe(4000),
    "yu2020": Recipe(1200, corpus=False),
    # Border fill
    "ovs": Recipe(4600, {"bf16": True}),
    # Restoration and frame interpolation
    # The losses keep their default ratios, but are scaled up so that gradient clipping limits an outlier batch.
    "sttn": Recipe(5500, {"channels": 48, "batch_size": 3, "bf16": True, "loss": {"charbonnier": 30, "flow": 3e-3}}),
    "film": Recipe(4500, {"batch_size": 2, "bf16": True, "loss": {"charbonnier": 20, "flow": 5}}),
}

"""The networks that we train, with the weights that their training starts from."""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

from stabilize.nets import weights
from stabilize.nets.weights.checkpoints import checkpoint


def build_untrained(name: str) -> Any:
    """Initialise a motion network with a fixed seed."""
    import torch

    from stabilize.nets.flow import multigrid, pwc_fine
    from stabilize.nets.path import dvs, xu2018, yu2020

    factories: dict[str, Callable[[], Any]] = {
        "pwc-small": pwc_fine.PwcFine,
        "multigrid": multigrid.MultiGridFine,
        "dvs": dvs.NarrowNet,
        "xu2018": lambda: xu2018.Xu2018(regressor=True),
        "yu2020": yu2020.Yu2020,
    }
    torch.manual_seed(0)
    return factories[name]().eval()


@contextmanager
def untrained_weights(name: str) -> Iterator[None]:
    """Install the initial weights of a network in a temporary folder."""
    import torch

    with TemporaryDirectory() as folder, patch.dict(os.environ, {weights.FOLDER_VARIABLE: folder}):
        torch.save(build_untrained(name).state_dict(), file := Path(folder, "untrained"))
        weights.store(checkpoint(name), file, exact=False)
        yield

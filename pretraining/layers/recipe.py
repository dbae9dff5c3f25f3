"""Make the bundled weights of the layer classifier from nothing but the corpus."""

import shutil
from pathlib import Path

import numpy as np

from pretraining.layers.data import build_examples
from pretraining.layers.training import Training, train_classifier
from stabilize.motion.layers.classifier import WEIGHTS_FILE


def train_layers(folder: Path, *, resume: bool) -> Path:
    """Generate the examples in a folder, train, and return the file of the weights, which this replaces.

    Unless it is to `resume`, it discards what an earlier run has left there.
    """
    if folder.exists() and not resume:
        shutil.rmtree(folder)
    weights = train_classifier(build_examples(folder), Training(), folder / "checkpoint.pth")
    np.savez(WEIGHTS_FILE, *weights)
    return WEIGHTS_FILE

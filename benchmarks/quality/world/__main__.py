"""Train the layer classifier, or print its accuracy on scenes that were held out of the training.

Run it with --save after changing the classifier's features. It needs PyTorch, and about an hour of processor time.
"""

import sys
from collections import defaultdict
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context

import numpy as np

from stabilize.core import Float32
from stabilize.motion.layers.classifier import WEIGHTS_FILE, bundled_weights, classify_cells
from stabilize.motion.layers.features import CellGraph
from stabilize.runtime.parallel import prepare_process

from ...arguments import make_parser
from ...study import TEXT, table
from .examples import LabelledShot, label_shot
from .shots import RECORDED_SHOTS

SHOTS = 6600
HELD_OUT = ("corridor", "deer", "kitchen")


def accuracy_table(shots: Sequence[LabelledShot], weights: list[Float32]) -> str:
    """Tabulate the fraction of the cells that get the right class, by what is in front of the scene."""
    accuracies = defaultdict(list)
    for shot in shots:
        for features, affinity, label in shot.examples:
            logits = classify_cells(CellGraph(features, np.arange(len(features)), affinity), weights)
            for kind in ("all", *shot.things):
                accuracies[kind].append(np.mean(logits.argmax(axis=0) == label.argmax(axis=1)))
    rows = [(kind, len(values), float(np.mean(values))) for kind, values in sorted(accuracies.items())]
    return table({"shots": TEXT, "windows": 0, "right cells": 2}, rows)


def main(arguments: Sequence[str]) -> None:
    """Generate the examples, and train."""
    parser = make_parser("quality.world", __doc__)
    parser.add_argument("--shots", type=int, default=SHOTS, help="number of generated shots (default: %(default)s)")
    parser.add_argument("--save", action="store_true", help="train on all scenes, and replace the package's weights")
    parser.add_argument(
        "--resume", action="store_true", help="start from the package's weights, which have seen the held-out scenes"
    )
    args = parser.parse_args(arguments)
    from .fitting import train_classifier  # imported late, so that --help and the workers need no PyTorch

    numbers, shots = range(-len(RECORDED_SHOTS), args.shots), []
    with ProcessPoolExecutor(None, get_context("spawn"), prepare_process) as pool:
        for shot in pool.map(label_shot, numbers):
            shots.append(shot)
            print(f"{len(shots)} of {len(numbers)} shots", end="\r", file=sys.stderr)
    examples = [one for shot in shots if args.save or shot.clip not in HELD_OUT for one in shot.examples]
    weights = train_classifier(examples, start=bundled_weights() if args.resume else None)
    if args.save:
        np.savez(WEIGHTS_FILE, *weights)
    else:
        print(accuracy_table([shot for shot in shots if shot.clip in HELD_OUT], weights))


if __name__ == "__main__":
    main(sys.argv[1:])

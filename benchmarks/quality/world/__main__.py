"""Fit the classifier that chooses the world among two layers, and print its cross-validated accuracy.

Run this after changing the split or the traits of layers. Each shot takes about two seconds of processor time.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import asdict
from itertools import product
from multiprocessing import get_context

import numpy as np

from stabilize.motion.layers.world_classifier import WEIGHTS_FILE, WorldClassifier
from stabilize.motion.parameters import PARAMETERS
from stabilize.runtime.parallel import prepare_process

from ...arguments import make_parser
from ...study import TEXT, table
from .examples import Example, label_generated_shot, label_shot
from .fitting import cross_validate, fit_classifier
from .shots import CALM_RECORDINGS, CALM_SCALES, calm_shot

SHOTS = 1440


def accuracy_table(examples: Sequence[Example]) -> str:
    """Tabulate how often the choice is right on scenes that the fit has not seen, and how often confidently wrong."""
    log_odds = cross_validate(examples)
    is_right, is_misled = log_odds > 0, log_odds < -np.mean(PARAMETERS.world.certain_log_odds)
    kinds = np.array([one.things[0] if len(one.things) == 1 else "two things" for one in examples])
    groups = {str(kind): kinds == kind for kind in np.unique(kinds)} | {"all": np.ones(len(kinds), bool)}
    rows = [[kind, int(own.sum()), is_right[own].mean(), is_misled[own].mean()] for kind, own in groups.items()]
    return table({"other layer": TEXT, "examples": 0, "right": 2, "confidently wrong": 2}, rows)


def save_classifier(classifier: WorldClassifier) -> None:
    """Replace the weights of the package."""
    stored = {name: weights.round(4).tolist() for name, weights in asdict(classifier).items()}
    WEIGHTS_FILE.write_text(json.dumps(stored).replace("], ", "],\n ") + "\n", encoding="utf-8")


def main(arguments: Sequence[str]) -> None:
    """Generate the examples, and fit."""
    parser = make_parser("quality.world", __doc__)
    parser.add_argument("--shots", type=int, default=SHOTS, help="number of generated shots (default: %(default)s)")
    parser.add_argument("--save", action="store_true", help="replace the weights of the package")
    args = parser.parse_args(arguments)
    examples: list[Example] = []
    with ProcessPoolExecutor(None, get_context("spawn"), prepare_process) as pool:
        for done, labelled in enumerate(pool.map(label_generated_shot, range(args.shots)), 1):
            examples += labelled
            print(f"{done} of {args.shots} shots", end="\r", file=sys.stderr)
    for clip, scale in product(CALM_RECORDINGS, CALM_SCALES):
        examples += label_shot(calm_shot(clip, scale))
    print(accuracy_table(examples))
    if args.save:
        save_classifier(fit_classifier(examples))


if __name__ == "__main__":
    main(sys.argv[1:])

"""Fit the classifier by maximum likelihood with weight decay."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import compress

import numpy as np
from scipy.optimize import minimize
from scipy.special import expit

from stabilize.motion.layers.world_classifier import WorldClassifier, trait_vector

from ...judge import Float
from .examples import Example

HIDDEN_UNITS = 16
WEIGHT_DECAY = 12.0  # in examples
# Real shots differ from generated ones. Noise on the traits, in standard deviations, keeps any one from deciding.
TRAIT_NOISE, NOISY_COPIES = 0.4, 8


def fit_classifier(examples: Sequence[Example]) -> WorldClassifier:
    """Return the classifier that explains the examples best."""
    rng = np.random.default_rng(0)
    traits = np.array([[trait_vector(one.world) for one in examples], [trait_vector(one.other) for one in examples]])
    mean, deviation = traits.mean(axis=(0, 1)), traits.std(axis=(0, 1))
    noisy = np.tile((traits - mean) / deviation, (1, NOISY_COPIES, 1))
    noisy += rng.normal(0, TRAIT_NOISE, noisy.shape)
    inputs = np.vstack(list(np.dstack([noisy, noisy[::-1], np.ones(noisy.shape[:2])])), dtype=np.float32)

    def loss_and_gradient(flat: Float) -> tuple[float, Float]:
        weights = flat.reshape(HIDDEN_UNITS, -1).astype(np.float32)  # The last column holds the output weights.
        hidden = np.tanh(inputs @ weights[:, :-1].T)
        world_score, other_score = (hidden @ weights[:, -1]).reshape(2, -1)
        loss = np.logaddexp(0, other_score - world_score).sum(dtype=float) / NOISY_COPIES
        miss = expit(other_score - world_score) / NOISY_COPIES
        by_score = np.concatenate([-miss, miss])
        by_activation = np.outer(by_score, weights[:, -1]) * (1 - hidden**2)
        gradient = np.column_stack([by_activation.T @ inputs, by_score @ hidden])
        return loss + WEIGHT_DECAY * flat @ flat / 2, gradient.ravel() + WEIGHT_DECAY * flat

    start = rng.normal(0, 0.2, HIDDEN_UNITS * (inputs.shape[1] + 1))
    fit = minimize(loss_and_gradient, start, jac=True, method="L-BFGS-B", options={"maxiter": 300})
    weights = fit.x.reshape(HIDDEN_UNITS, -1)
    own, other = (part / deviation for part in np.hsplit(weights[:, :-2], 2))
    return WorldClassifier(own, other, weights[:, -2] - (own + other) @ mean, weights[:, -1])


def cross_validate(examples: Sequence[Example], folds: int = 4) -> Float:
    """Return the log odds of the right answer for each example, from a fit that has not seen its scene."""
    fold = np.unique([one.clip for one in examples], return_inverse=True)[1] % folds
    fits = [fit_classifier(list(compress(examples, fold != held))) for held in range(folds)]
    return np.array([fits[held].log_odds(one.world, one.other) for held, one in zip(fold, examples, strict=True)])

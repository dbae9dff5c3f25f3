"""Simulated matches of points at infinity, which move only with the camera's rotation."""

import numpy as np

import samples
from stabilize.gyro.estimate import (
    Tracks,
)


def far_tracks(spec: samples.ClipSpec, features: int = 60) -> Tracks:
    """Matches of points at infinity, with a tenth of a pixel of noise."""
    true, rng = samples.truth(spec), np.random.default_rng(7)
    pairs = len(true.time_s) - 1
    prev = rng.uniform((0, 0), (spec.width - 1, spec.height - 1), (pairs, features, 2))
    next_ = np.array(
        [true.project(true.position_m[i] + 1e7 * true.directions_world(prev[i], i), i + 1) for i in range(pairs)]
    )
    next_ += rng.normal(0, 0.1, next_.shape)
    inside = ((next_ >= 0) & (next_ <= (spec.width - 1, spec.height - 1))).all(axis=2)
    pair = np.repeat(np.arange(pairs), features).reshape(pairs, features)
    return Tracks(true.time_s, spec.width, spec.height, pair[inside], prev[inside], next_[inside])

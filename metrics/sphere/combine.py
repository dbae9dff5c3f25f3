"""Give video with spherical metadata both the flat and the rotational metrics, as far as each can be measured."""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from stabilize.metrics.errors import MismatchError
from stabilize.metrics.model import Judgement
from stabilize.metrics.names import FLAT_SPHERE_NOTE
from stabilize.metrics.progress import Tick

type Measurement = Callable[[Tick | None], Judgement]


def measure_both_ways(as_flat: Measurement, as_sphere: Measurement, tick: Tick | None) -> Judgement:
    """Combine the two measurements. Raises `MismatchError` only if the videos match in neither way."""
    try:
        flat = as_flat(tick)
    except MismatchError:  # the output may face in another direction
        sphere = as_sphere(tick)
        return replace(sphere, notes=(*sphere.notes, "no flat metrics: the videos match only as spheres"))
    try:
        sphere = as_sphere(None)
    except MismatchError:  # the output may have been stabilised as flat video, and cropped
        return replace(flat, notes=(*flat.notes, "no rotational metrics: the videos do not match as whole spheres"))
    t_s, sphere_t_s = flat.frames["t_s"], sphere.frames["t_s"]
    angles = {name: np.interp(t_s, sphere_t_s, column) for name, column in sphere.frames.items() if name != "t_s"}
    notes = (*sphere.notes, FLAT_SPHERE_NOTE)  # the advice in the flat notes does not apply to a sphere
    frames = flat.frames | angles
    return replace(sphere, scores=sphere.scores + flat.scores, notes=notes, frames=frames, extra=flat.extra)

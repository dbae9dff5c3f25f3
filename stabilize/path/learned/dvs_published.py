"""`--solver dvs-compat`: rotate the virtual camera as the authors' program of DVS does, with its quirks.

- It applies the rotation for 40 ms once per frame, whatever the frame rate; the network's memory counts frames.
- The virtual pose of 40 ms ago is interpolated from earlier results. Where none is that recent, as below 25 fps and at
  the second frame, the real pose is used.
- The network runs twice for the first step.
- Rotations about an axis are soft-thresholded at 0.07 degrees.
"""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
from scipy.spatial.transform import Rotation, Slerp

from stabilize.core import Float

STEP_S = 0.04  # between the orientations in the network's input
REACH_STEPS = 10  # before and after the frame
THRESHOLD = 0.0006  # that threshold, for the vector part of a quaternion


def turns_by_frame(
    real: Callable[[Float], Rotation], time_s: Float, flows: Sequence[Any], next_turn: Callable[[Float, Any], Float]
) -> Rotation:
    """Return the virtual camera's orientations at the times of n frames, given the flow of each pair."""
    times: list[float] = []
    virtual: list[Rotation] = []
    for at_s, flow in zip(time_s[1:], flows, strict=True):
        anchor = real(np.array([at_s - STEP_S]))[0].inv()
        context = real(at_s + STEP_S * np.arange(-REACH_STEPS, REACH_STEPS + 1)) * anchor
        before = Rotation.concatenate([_virtual_at(at_s - k * STEP_S, times, virtual, real) for k in (2, 1)])
        numbers = np.concatenate([context.as_quat(), (before * anchor).as_quat()]).ravel()
        if not times:
            next_turn(numbers, flow)
        turn = next_turn(numbers, flow)
        turn[:3] = np.sign(turn[:3]) * np.maximum(np.abs(turn[:3]) - THRESHOLD, 0)
        times.append(at_s)
        virtual.append(Rotation.from_quat(turn) * before[1])
    return Rotation.concatenate([virtual[0], *virtual])


def _virtual_at(
    at_s: float, times: list[float], virtual: list[Rotation], real: Callable[[Float], Rotation]
) -> Rotation:
    place = int(np.searchsorted(times, at_s))
    if len(times) < 2 or place == len(times) or at_s < times[0]:
        return real(np.array([at_s]))[0]
    if times[place] == at_s:
        return virtual[place]
    ends = slice(place - 1, place + 1)
    return Slerp(times[ends], Rotation.concatenate(virtual[ends]))(at_s)

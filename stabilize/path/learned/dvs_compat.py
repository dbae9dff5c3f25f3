"""How the authors' program of DVS turns its virtual camera, with its quirks: for `--solver dvs-compat`.

- It turns it once a frame, but always by what 40 ms take; the network's memory counts frames.
- The virtual camera of 40 ms ago is interpolated between earlier results. Where there are none that late, as below 25
  frames a second, and at the second frame, the real camera's orientation stands in.
- The network is asked about the first step twice.
- Turns of less than .07 degrees about an axis are none, and all others are as much smaller.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
from scipy.spatial.transform import Rotation, Slerp

from stabilize.core import Float

STEP_S = 0.04  # between the orientations that the network is told
REACH_STEPS = 10  # before and after the frame
QUIET = 0.0006  # of the vector part of a turn: what is less is none


def turns_by_frame(
    real: Callable[[Float], Rotation], time_s: Float, flows: Sequence[Any], next_turn: Callable[[Float, Any], Float]
) -> Rotation:
    """The virtual camera's orientations at the times of n frames, with the flow between each and the next."""
    times: list[float] = []
    virtual: list[Rotation] = []
    for at_s, flow in zip(time_s[1:], flows, strict=True):
        anchor = real(np.array([at_s - STEP_S]))[0].inv()
        told = real(at_s + STEP_S * np.arange(-REACH_STEPS, REACH_STEPS + 1)) * anchor
        before = Rotation.concatenate([_virtual_at(at_s - k * STEP_S, times, virtual, real) for k in (2, 1)])
        numbers = np.concatenate([told.as_quat(), (before * anchor).as_quat()]).ravel()
        if not times:
            next_turn(numbers, flow)
        turn = next_turn(numbers, flow)
        turn[:3] = np.sign(turn[:3]) * np.maximum(np.abs(turn[:3]) - QUIET, 0)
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
    ends = [place - 1, place]
    return Slerp([times[i] for i in ends], Rotation.concatenate([virtual[i] for i in ends]))([at_s])[0]

"""Measure how much a camera shakes, without counting its deliberate moves.

A deliberate move speeds up once and slows down once, and takes some time for that. Shake is any other change of the
velocity. A linear filter could not tell the two apart, because it responds to the start of every pan. A pan that
reverses is two such moves. Only its size sets it apart from sway.
"""

from math import ceil

import numpy as np

from stabilize.core import Float
from stabilize.geometry.smoothing import (
    in_frames,
    mirrored_mean,
    running_maximum,
    running_median,
    running_sum,
    smoothstep,
)
from stabilize.path.crop_solver.parameters import ObjectiveParameters


def squared_shake(velocity: Float, interval_s: float, parameters: ObjectiveParameters) -> Float:
    """Return the squared speed (n,) of the oscillation and the jolts in the velocities (n-1, k) between n frames."""
    brief_frames = in_frames(parameters.short_sigma_s, interval_s)
    # Vibration is filtered out, because it varies the velocity most but needs the least correction.
    smoothed = mirrored_mean(velocity, 2 * brief_frames)
    radius = ceil(in_frames(parameters.shake_radius_s, interval_s))
    beyond_one_move = excess_variation(smoothed, radius)
    beyond_one_each_way = sum(excess_variation((sign * smoothed).clip(min=0), radius) for sign in (1, -1))
    reverses = smoothstep(_return_distance(running_sum(smoothed * interval_s), radius), *parameters.reversal_distances)
    oscillation = beyond_one_move + reverses * (beyond_one_each_way - beyond_one_move)
    # A median removes a brief peak. It also flattens the top of a deliberate move, but by less than what it leaves.
    lasting = np.column_stack([running_median(axis, 2 * ceil(brief_frames) + 1, "symmetric") for axis in velocity.T])
    jolt = np.maximum(np.linalg.norm(velocity - lasting, axis=1) - np.linalg.norm(lasting, axis=1), 0)
    # In a very short shot, sway has no time to come back, and a deliberate move has none to start and end.
    short_shot_variance = sum(velocity.var(axis=0)) * max(1 - len(velocity) * interval_s / parameters.shake_radius_s, 0)
    return np.asarray(
        short_shot_variance
        + np.vecdot(oscillation, oscillation)
        + parameters.jolt_weight * np.convolve(jolt**2, (1, 1)) / 2
    )


def _return_distance(position: Float, radius: int) -> Float:
    """Return how far (n, k) the camera goes out and back, around any turning point within `radius` frames."""
    leg_frames = 2 * radius
    distances = []
    for sign in (1, -1):
        before, after = (running_maximum(sign * position, leg_frames + 1, before=start) for start in (leg_frames, 0))
        distances.append(np.minimum(before, after) - sign * position)
    return running_maximum(np.maximum(*distances), 2 * radius + 1)


def excess_variation(velocity: Float, radius: int) -> Float:
    """Return the total variation (n, k) within `radius` pairs of each frame that one rise and fall do not explain."""
    padded, length = np.pad(velocity, ((radius, radius), (0, 0)), "edge"), 2 * radius
    first, last = slice(len(velocity) + 1), slice(length - 1, None)  # of the pairs around each frame
    variation = np.cumsum(np.abs(np.diff(padded, axis=0, prepend=padded[:1])), axis=0)
    highest, lowest = (sign * running_maximum(sign * padded, length, before=0)[first] for sign in (1, -1))
    ends = padded[first] + padded[last]
    of_one_move = np.maximum(2 * highest - ends, ends - 2 * lowest)
    return np.asarray(variation[last] - variation[first] - of_one_move)

"""`--hyperlapse`: select the frames whose views give the smoothest path.

After Joshi et al. 2015, Real-Time Hyperlapse Creation via Optimal Frame Selection: dynamic programming weighs the
alignment of the views against an even speed. The paper matches each frame with many others; here the camera path gives
their alignment. Each output slot gets exactly one frame, so the duration is exact and the audio stays in sync.

The path contains only the selected frames, with their own pts and a time base divided by the speed-up factor.

The spacing is nearly even, because a freer one can double the shake. Unless a log gives the horizon, slow roll is not
corrected, because parallax passes for it and would tilt the horizon.
"""

import logging
from dataclasses import replace
from functools import reduce
from itertools import accumulate, pairwise, starmap
from math import ceil

import numpy as np

from stabilize.core import CameraPath, Float, Int, Timeline
from stabilize.core.timeline import TIME_BASE_MAX
from stabilize.errors import SolveError, UsageError
from stabilize.geometry.frame_selection import take_rows
from stabilize.geometry.similarity import compose, to_complex, to_real
from stabilize.geometry.smoothing import high_pass, in_frames, running_sum
from stabilize.notes.messages import Message, Option
from stabilize.path.crop_solver.parameters import HyperlapseParameters
from stabilize.path.crop_solver.solve import solve_path
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.runtime.progress import SolverProgress
from stabilize.settings import FuseConfig, PathConfig

logger = logging.getLogger(__name__)

REACH_FRAMES_MAX = 64  # largest search radius in input frames; the index of a candidate must fit in a byte
STRIDE_MIN = 0.998  # input frames per output frame: 1, but 29.97 frames/s may stand for 30


def scale_wobble_window(
    config: FuseConfig, times: int, *, parameters: PathParameters = DEFAULT_PARAMETERS
) -> FuseConfig:
    """Widen the wobble filter by the speed-up factor, because slow parallax becomes fast in a hyperlapse."""
    return replace(config, wobble_s=min(config.wobble_s * times, parameters.hyperlapse.wobble_max_s))


def solve_hyperlapse(
    camera: CameraPath,
    times: int,
    config: PathConfig,
    progress: SolverProgress | None = None,
    *,
    fps: float | None = None,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> SimilarityPath:
    """Return the path of an output that is `times` as fast, at `fps` frames/s or else at the rate of the input.

    Raises SolveError; UsageError for a rate that needs more frames than there are.
    """
    timeline = camera.timeline
    if (timeline.time_base / times).denominator > TIME_BASE_MAX:
        raise SolveError(
            Message(
                "the time base is too fine for ", Option("--hyperlapse"), "; remux first: ffmpeg -i IN -c copy IN.mkv"
            )
        )
    rate = (len(timeline) - 1) / max(timeline.time_at(len(timeline) - 1), timeline.interval_s)
    stride = times if fps is None else times * rate / fps
    if stride < STRIDE_MIN:
        raise UsageError(
            Message(
                Option("--hyperlapse", times),
                f" allows at most {times * rate:.4g} fps for this video: lower ",
                Option("--fps"),
            )
        )
    camera = _without_slow_roll(camera, parameters.hyperlapse) if camera.level is None else camera
    chosen = [
        frames
        for shot in camera.shots
        if len(frames := chosen_frames(camera, shot, max(stride, 1), parameters=parameters.hyperlapse))
    ]
    logger.info("hyperlapse: selected %d of %d frames", sum(map(len, chosen)), len(timeline))
    path = solve_path(
        _of_frames(camera, chosen, timeline.interval_s * stride / times), config, progress, parameters=parameters
    )
    shown = Timeline(timeline.pts[np.concatenate(chosen)], timeline.time_base / times, source=timeline.source)
    return replace(path, camera=replace(path.camera, timeline=shown))


def _without_slow_roll(camera: CameraPath, parameters: HyperlapseParameters) -> CameraPath:
    """Leave the slow roll in: parallax accumulates as a false roll, and removing that would tilt the horizon."""
    step, sigma = to_complex(camera.step).copy(), in_frames(parameters.slow_roll_sigma_s, camera.timeline.interval_s)
    for shot in camera.shots:
        turn = step[shot.start : shot.stop - 1, 0]
        turn[:] = np.abs(turn) * np.exp(1j * np.diff(high_pass(running_sum(np.angle(turn)), sigma)))
    return replace(camera, step=to_real(step))


def chosen_frames(camera: CameraPath, shot: slice, times: float, *, parameters: HyperlapseParameters) -> Int:
    """Return the frames of a shot, in order: one for each multiple of `times` (at least 1) among its indices."""
    multiples = np.arange(ceil((shot.start - 0.5) / times), ceil((shot.stop - 0.5) / times)) * times
    steps = (multiples + 0.5).astype(np.int64).clip(shot.start, shot.stop - 1) - shot.start
    if len(steps) < 3:
        return np.asarray(steps + shot.start)
    reach = min(round(parameters.search_radius_strides * times), REACH_FRAMES_MAX)
    near = (steps[:, None] + np.arange(-reach, reach + 1)).clip(0, shot.stop - shot.start - 1)
    near[[0, -1]] = steps[[0, -1], None]  # or a shaky end would be skipped
    return np.asarray(shot.start + near[np.arange(len(near)), _cheapest(near, _views(camera, shot), times, parameters)])


def _views(camera: CameraPath, shot: slice) -> Float:
    """Return the accumulated shift and roll (n, 3) of each frame, in units; the roll as an RMS displacement."""
    turn, shift = to_complex(camera.step[shot.start : shot.stop - 1]).T
    radius = np.hypot(*camera.geometry.half_extent) / np.sqrt(3)
    return np.column_stack([running_sum(steps) for steps in (shift.real, shift.imag, radius * np.angle(turn))])


def _cheapest(near: Int, views: Float, times: float, parameters: HyperlapseParameters) -> Int:
    """Return the index of the best candidate (slots, k) for each slot, by dynamic programming."""

    def moves(first: Int, second: Int) -> tuple[Float, Float]:
        """Return the cost (k, k) and the velocity (k, k, 4) of each move between the candidates of two slots."""
        speed, turn = (second - first[:, None]) / times, views[second] - views[first, None]
        cost = (
            parameters.view_speed_weight * np.square(turn).sum(axis=2)
            + parameters.playback_speed_weight * (speed - 1) ** 2
        )
        return np.where(speed > 0, cost, np.inf), np.dstack(
            [turn, np.sqrt(parameters.playback_acceleration_weight) * speed]
        )

    total, last = moves(near[0], near[1])  # by the last two frames
    came_from = spool.zeros((len(near) - 2, *total.shape), np.uint8)
    for step, (cost, move) in enumerate(starmap(moves, pairwise(near[1:]))):
        # |move - last|^2, multiplied out, as (middle, next, first) frame
        ways = (total + np.square(last).sum(axis=2)).T[:, None] - 2 * move @ last.transpose(1, 2, 0)
        came_from[step] = ways.argmin(axis=2)
        spool.release(came_from)
        total, last = ways.min(axis=2) + np.square(move).sum(axis=2) + cost, move
    backwards = list(divmod(int(total.argmin()), len(total))[::-1])
    for before in came_from[::-1]:
        backwards.append(int(before[backwards[-1], backwards[-2]]))
    return np.array(backwards[::-1])


def _of_frames(camera: CameraPath, chosen: list[Int], interval_s: float) -> CameraPath:
    """Return the camera path of the chosen frames of each shot, at even intervals."""
    frames, steps, timeline = np.concatenate(chosen), to_complex(camera.step), camera.timeline
    step = np.array([reduce(compose, steps[a:b][::-1]) for a, b in pairwise(frames)], complex).reshape(-1, 2)
    starts = list(accumulate(map(len, chosen), initial=0))
    step[[start - 1 for start in starts[1:-1]]] = 1, 0
    wobble = take_rows(camera.wobble, frames)
    mismatch = None if camera.mismatch is None else take_rows(camera.mismatch, frames)
    even = Timeline(np.arange(len(frames)) * max(1, round(interval_s / timeline.time_base)), timeline.time_base)
    shots = tuple(slice(*ends) for ends in pairwise(starts))
    level = None if camera.level is None else camera.level[frames]
    lens = None if camera.lens is None else camera.lens[frames]
    return CameraPath(even, camera.geometry, to_real(step), wobble, shots, level, mismatch=mismatch, lens=lens)

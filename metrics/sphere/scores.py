"""The mode `robust` for spheres: from frames to rotational shake and jerk."""

from collections.abc import Iterable

import numpy as np

from stabilize.metrics.model import Better, Judgement, Score, Series
from stabilize.metrics.names import SPHERE_KEYS
from stabilize.metrics.parallel import Work
from stabilize.metrics.robust.jerk import worst
from stabilize.metrics.robust.series import resample_linearly
from stabilize.metrics.sphere.shake import Shake, measure_shake
from stabilize.metrics.sphere.tracking import SphereFrame, candidate_steps, choose_steps, prepare_frame
from stabilize.metrics.video import FramePair, FramePairs, VideoInfo
from stabilize.notes.note import UNTYPED, remark

AXES = "yaw", "pitch", "roll"
NO_SHAKE = "it needs one continuous second of trackable rotation, slower than 400 degrees per second"
NO_JERK = "no three consecutive frames could be tracked"

type Link = tuple[SphereFrame | None, SphereFrame]
"""A frame after its predecessor in the same video."""


def score_spheres(shakes: list[Shake], out: VideoInfo, ref: VideoInfo | None) -> Judgement:
    """Score an equirectangular output, and its input if `ref` is given."""
    after, before = shakes
    values, inputs = _values(after), _values(before)
    counts = after.failures, max(len(after.t_s) - 1, 0)
    scores = []
    for key in SPHERE_KEYS:
        is_time = key.endswith("_time")
        better: Better = "neither" if is_time else "lower"
        reason = "" if key in values else NO_JERK if "jerk" in key else NO_SHAKE
        scores.append(Score(key, values.get(key), "s" if is_time else "deg", better, inputs.get(key), *counts, reason))
    columns = {"t_s": after.t_s} | _columns("out", after, after.t_s) | _columns("in", before, after.t_s)
    notes = _notes("output", after) + _notes("input", before)
    return Judgement("robust", out, ref, tuple(scores), notes, columns, projection="equirect")


def track_spheres(pairs: FramePairs, work: Work) -> list[Shake]:
    """Return the shake of the output and of the input. The latter has no frames if there is no input."""
    times_s: tuple[list[float], list[float]] = [], []
    candidates: tuple[list[Series], list[Series]] = [], []
    for video, time_s, of_pair in work.map(_track_link, _links(work.map(_prepare_pair, pairs))):
        times_s[video].append(time_s)
        if of_pair is not None:
            candidates[video].append(of_pair)
    arrays = ((np.array(t_s), np.array(steps)) for t_s, steps in zip(times_s, candidates, strict=True))
    return [measure_shake(t_s, choose_steps(t_s, steps)) for t_s, steps in arrays]


def _prepare_pair(pair: FramePair) -> list[SphereFrame]:
    return [prepare_frame(frame) for frame in pair if frame is not None]


def _links(pairs: Iterable[list[SphereFrame]]) -> Iterable[tuple[int, Link]]:
    """Yield the links of the output (0) and the input (1). An input frame that is paired again is skipped."""
    latest: dict[int, SphereFrame] = {}
    for pair in pairs:
        for video, current in enumerate(pair):
            previous, latest[video] = latest.get(video), current
            if previous is None or previous.frame.index != current.frame.index:
                yield video, (previous, current)


def _track_link(task: tuple[int, Link]) -> tuple[int, float, Series | None]:
    video, (previous, current) = task
    return video, current.frame.t_s, None if previous is None else candidate_steps(previous, current)


def _values(shake: Shake) -> dict[str, float]:
    """Return the scores that could be measured, by key."""
    values = {}
    if np.isfinite(shake.angles).any():
        rms = np.sqrt(np.nanmean(shake.angles**2, axis=0))
        values = {f"{axis}_shake": float(value) for axis, value in zip(AXES, rms, strict=True)}
        values["rotational_shake"] = float(np.linalg.norm(rms))
    if jerk := worst(shake.t_s, shake.jerk):
        values |= {"rotational_jerk": jerk.size, "rotational_jerk_time": jerk.t_s}
    return values


def _columns(name: str, shake: Shake, at_s: Series) -> dict[str, Series]:
    if not len(shake.t_s):
        return {}
    angles = resample_linearly(shake.t_s, shake.angles, at_s)
    return {f"{axis}_shake_{name}_deg": angles[:, k] for k, axis in enumerate(AXES)}


def _notes(name: str, shake: Shake) -> tuple[str, ...]:
    frames, left_out, notes = len(shake.t_s), int(np.isnan(shake.angles[:, 0]).sum()), []
    if shake.failures:
        notes.append(
            remark(UNTYPED, f"motion of {shake.failures} of {frames - 1} frame pairs could not be measured", name)
        )
    if 0 < left_out < frames:
        notes.append(remark(UNTYPED, f"the shake leaves out {left_out} of {frames} frames, because {NO_SHAKE}", name))
    return tuple(notes)

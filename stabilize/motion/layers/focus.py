"""What a reframed window follows where there is no subject: the salient region that stays in view.

Regions (`layers.saliency`) are found a few times a second. Dynamic programming links them into the tracks with the most
evidence, one at a time. Each track has to pay for its start, so the window does not leave the centre, or one region for
another, for a moment's motion.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import pairwise

import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.core import Float, Motion, UInt8
from stabilize.geometry.smoothing import true_runs
from stabilize.motion.fitting.models import transfer
from stabilize.motion.layers.focus_parameters import FOCUS_PARAMETERS, FocusParameters
from stabilize.motion.layers.saliency import moving_pixels, person_pixels, salient_regions
from stabilize.nets.person_segmentation import PeopleNet
from stabilize.runtime.interpolation import interpolate_columns
from stabilize.runtime.parallel import cores, map_in_order

type Numbered = tuple[int, UInt8]  # a frame's index and its image


@dataclass(frozen=True, slots=True)
class Sample:
    """The salient regions of one frame."""

    frame: int
    regions: Float
    """(k, 6) as from `salient_regions`."""


def searched_parts(motion: Motion, parameters: FocusParameters = FOCUS_PARAMETERS) -> list[slice]:
    """Return the frame ranges, each within one shot, that lack a subject for long enough."""
    time_s = motion.timeline.time_s
    lacking = np.ones(len(time_s), bool) if motion.subject is None else motion.subject.share == 0
    parts = [
        slice(shot.start + p.start, shot.start + p.stop) for shot in motion.shots for p in true_runs(lacking[shot])
    ]
    return [part for part in parts if time_s[part.stop - 1] - time_s[part.start] >= parameters.linking.searched_min_s]


def find_focus(motion: Motion, samples: Iterable[Sample], parameters: FocusParameters = FOCUS_PARAMETERS) -> Float:
    """Return `Motion.focus` (n, 4) from the samples of `searched_parts`, in their order."""
    focus, samples = np.full((len(motion.timeline), 4), np.nan), list(samples)
    frames = np.array([sample.frame for sample in samples])
    for part in searched_parts(motion, parameters):
        within = samples[slice(*np.searchsorted(frames, [part.start, part.stop]))]
        tracks = _best_tracks(within, motion, parameters)
        tracks = _without_passers_by(tracks, motion, (part.stop - part.start) / 2, parameters)
        tracks = [track for track in tracks if _is_worth_following(track, motion, parameters)]
        ends = [track[[0, -1], 0].astype(np.intp) for track in tracks]
        for track, (first, last) in zip(tracks, ends, strict=True):
            focus[first : last + 1] = _between(track[:, 1:5], track[:, 0].astype(np.intp), motion.H_next_prev)
        for _, last in ends:
            _wait(focus, range(last, part.stop), motion, parameters)
        for first, _ in ends:
            _wait(focus, range(first, part.start - 1, -1), motion, parameters)
    return focus


def sample_frames(
    motion: Motion,
    images: Iterable[UInt8],
    net: PeopleNet | None,
    excluded: NDArray[np.bool_] | None = None,
    parameters: FocusParameters = FOCUS_PARAMETERS,
) -> Iterator[Sample]:
    """Return the samples of `searched_parts` from an RGB image of each frame.

    Pixels in the `excluded` blocks (n, rows, cols) of their frame do not count.
    """
    spacing = max(round(parameters.linking.sample_s / motion.timeline.interval_s), 1)
    rotation = motion.geometry.rotation
    measured = motion.measured

    def sample(three: tuple[Numbered, ...]) -> Sample:
        (first, _), (frame, rgb), (last, _) = three
        moving = np.zeros(rgb.shape[:2], np.float32)
        shown = np.ones(moving.shape, bool)
        if excluded is not None:
            blocks = excluded[frame].astype(np.uint8)
            shown = cv2.resize(blocks, moving.shape[::-1], interpolation=cv2.INTER_NEAREST) == 0
        if measured[first:last].all():
            earlier, gray, later = (np.asarray(cv2.cvtColor(one, cv2.COLOR_RGB2GRAY), np.uint8) for _, one in three)
            back = np.asarray(np.linalg.pinv(_camera_motion(motion.H_next_prev[first:frame])), np.float64)
            moving = moving_pixels(
                gray, [(earlier, back), (later, _camera_motion(motion.H_next_prev[frame:last]))], parameters
            )
        regions = [salient_regions(moving * shown, rotation, parameters=parameters)]
        if net is not None:
            regions.append(
                salient_regions(moving, rotation, person_pixels(net, rgb, rotation, parameters) * shown, parameters)
            )
        return Sample(frame, np.concatenate(regions))

    return map_in_order(sample, _triples(images, searched_parts(motion, parameters), spacing), cores())


def _triples(images: Iterable[UInt8], parts: list[slice], spacing: int) -> Iterator[tuple[Numbered, ...]]:
    """Yield every `spacing`-th image of the parts between its neighbours at that distance."""
    numbered = enumerate(images)
    for part in parts:
        recent: deque[Numbered] = deque(maxlen=3)
        for frame, image in numbered:
            if frame >= part.start and (frame - part.start) % spacing == 0:
                recent.append((frame, image.copy()))
                if len(recent) == 3:
                    yield tuple(recent)
            if frame == part.stop - 1:
                break


def _camera_motion(H_next_prev: Float) -> Float:
    """Return the homography (3, 3) across consecutive pairs (m, 3, 3)."""
    H = np.eye(3)
    for step in H_next_prev:
        H = step @ H
    return H


def _best_tracks(samples: list[Sample], motion: Motion, parameters: FocusParameters) -> list[Float]:
    """Return the tracks, which do not overlap in time, each as rows (k, 7) of frame and region."""
    thresholds = parameters.linking
    rows = [np.insert(sample.regions, 0, sample.frame, axis=1) for sample in samples]
    nodes = np.concatenate([np.zeros((0, 7)), *rows])
    clock_s = motion.timeline.time_s
    time_s, centre = clock_s[nodes[:, 0].astype(np.intp)], nodes[:, 1:3]
    carried = centre.copy()  # where each region would be now, had it stayed with the background
    evidence, before, is_first = np.zeros(len(nodes)), np.full(len(nodes), -1), np.ones(len(nodes), bool)
    reaches_side, was_outside = _at_side(centre, motion, parameters), np.zeros(len(nodes), bool)
    unbroken_s = 2.5 * thresholds.sample_s  # A longer gap between two regions of a track is a pause.
    best, best_evidence, done, frame = -1, 0.0, 0, samples[0].frame if samples else 0
    for sample in samples:
        now_s = clock_s[sample.frame]
        old, new = (
            slice(int(np.searchsorted(time_s[:done], now_s - thresholds.pause_s)), done),
            done + np.arange(len(sample.regions)),
        )
        carried[old] = transfer(_camera_motion(motion.H_next_prev[frame : sample.frame]), carried[old])
        gap_s = now_s - time_s[old]
        is_outside = (np.abs(carried[old]) > motion.geometry.half_extent).any(axis=1)
        was_outside[old] |= is_outside
        # A track ends where it leaves the frame, or where the camera looks away and returns.
        has_left = (reaches_side[old] | (was_outside[old] & ~is_outside)) & (gap_s > unbroken_s)
        for node in new:
            # A subject either stays in the frame or, while it pauses, on the background.
            distance = np.fmin(*(np.hypot(*(places[old] - centre[node]).T) for places in (centre, carried)))
            # Often only a part of it is seen.
            distance = np.maximum(distance - np.abs(nodes[old, 3:5] - nodes[node, 3:5]).max(axis=1), 0)
            tolerance = thresholds.jump_units + thresholds.jump_units_per_s * gap_s
            cost = thresholds.start_cost * (distance / tolerance) ** 4 + thresholds.idle_score * gap_s
            continued = np.where(has_left, -np.inf, evidence[old] - cost)
            evidence[node], before[node] = best_evidence - thresholds.start_cost, best
            if continued.max(initial=-np.inf) > evidence[node]:
                evidence[node], before[node], is_first[node] = continued.max(), old.start + continued.argmax(), False
        # What was followed to the side has left. Otherwise a pause could skip that, and join two passers-by.
        for node in new[reaches_side[new]]:
            later, earlier = node, before[node]
            while not (is_first[later] or reaches_side[earlier]) and time_s[later] - time_s[earlier] <= unbroken_s:
                reaches_side[earlier] = True
                later, earlier = earlier, before[earlier]
        evidence[new] += thresholds.sample_s * nodes[new, 5]
        if evidence[new].max(initial=0) > best_evidence:
            best, best_evidence = int(new[evidence[new].argmax()]), float(evidence[new].max())
        done, frame = done + len(new), sample.frame
    chain: list[int] = []
    while best >= 0:
        chain.insert(0, best)
        best = int(before[best])
    return np.split(nodes[chain], np.flatnonzero(is_first[chain]))[1:]


def _at_side(centre: Float, motion: Motion, parameters: FocusParameters) -> NDArray[np.bool_]:
    """Return which points (k, 2) are near the left or right edge of the displayed frame."""
    axis = int(motion.geometry.lies_on_its_side)
    return np.asarray(np.abs(centre[:, axis]) > parameters.linking.side_position * motion.geometry.half_extent[axis])


def _without_passers_by(
    tracks: list[Float], motion: Motion, enough_frames: float, parameters: FocusParameters
) -> list[Float]:
    """Drop what does not stay in view and, where several things come and go, all that comes or goes."""
    thresholds = parameters.linking
    ends = [_at_side(track[[0, -1], 1:3], motion, parameters) for track in tracks]
    is_street = sum(at_side.all() for at_side in ends) > 1
    kept, interval_s = [], motion.timeline.interval_s
    for track, at_side in zip(tracks, ends, strict=True):
        frames = track[-1, 0] - track[0, 0]
        duration_s = frames * interval_s
        is_fast = np.hypot(*(track[-1, 1:3] - track[0, 1:3])) > thresholds.speed_max * duration_s
        stays = (duration_s >= thresholds.duration_min_s or frames >= enough_frames) and not is_fast
        if stays and not (is_street and at_side.any()):
            kept.append(track)
    return kept


def _is_worth_following(track: Float, motion: Motion, parameters: FocusParameters) -> bool:
    """Return whether a track shows a moving person, a large moving object, or a close person who keeps still."""
    thresholds = parameters.linking
    area = np.percentile(track[:, 3] * track[:, 4], 75) / np.prod(motion.geometry.half_extent)
    if np.percentile(track[:, 6], 90) >= thresholds.moving_fraction_min:
        is_person = np.percentile(track[:, 5], 75) > 1  # only a person scores more than 1
        return bool(area >= thresholds.area_min or is_person)
    samples = (track[-1, 0] - track[0, 0]) * motion.timeline.interval_s / thresholds.sample_s + 1
    return bool(area >= thresholds.still_area_min and track[:, 5].sum() > samples)


def _between(boxes: Float, frames: NDArray[np.intp], H_next_prev: Float) -> Float:
    """Interpolate boxes (k, 4) for every frame from the first of `frames` (k,) to the last, with the camera's shake."""
    every = np.arange(frames[0], frames[-1] + 1)
    result = interpolate_columns(every, frames, boxes)
    shift = [transfer(H, at) - at for H, at in zip(H_next_prev[every[:-1]], result[:-1, :2], strict=True)]
    way = np.cumsum([np.zeros(2), *shift], axis=0)
    result[:, :2] += way - interpolate_columns(every, frames, way[frames - frames[0]])
    return result


def _wait(focus: Float, frames: range, motion: Motion, parameters: FocusParameters) -> None:
    """Continue the box of the first of `frames` through the others, in place, as if it stood still in the scene."""
    for known, frame in pairwise(frames[: round(parameters.linking.pause_s / motion.timeline.interval_s)]):
        H = motion.H_next_prev[min(known, frame)]
        centre = transfer(H if frame > known else np.asarray(np.linalg.pinv(H), np.float64), focus[known, :2])
        is_at_side = _at_side(centre[None], motion, parameters)[0]
        is_inside = (np.abs(centre) < motion.geometry.half_extent).all() and not is_at_side
        if not is_inside or np.isfinite(focus[frame, 0]):
            return
        focus[frame] = *centre, *focus[known, 2:]

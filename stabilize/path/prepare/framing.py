"""Keep a subject inside the output window, and place that window for `--aspect` and `--center`.

Every window must contain a *box*: the subject's head and body. Where the body touches the frame's edge, the box ends
as close to that edge as a window without sway can come, so it moves the crop to the other side but costs no steadiness.
Without a subject, it is the focus (`CameraPath.focus`), or else a narrow window stays near the centre. The box gives a
corridor for the window's pose, within which the solver smooths freely. Leaving the corridor has an exact penalty
instead of a constraint, so there is always a solution. The box moves without a new jerk, and leaves the room that the
removal of vibration needs.
"""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from stabilize.core import CameraPath, Float, FrameGeometry
from stabilize.geometry.crop import half_span, output_span
from stabilize.geometry.similarity import complex_points, real_points, to_complex
from stabilize.geometry.smoothing import (
    gaussian_mean,
    in_frames,
    interpolate_gaps,
    local_line,
    local_mean,
    mirrored_mean,
    running_maximum,
    running_sum,
    smoothstep,
)
from stabilize.geometry.subject import displacement_at
from stabilize.geometry.warp import Margin
from stabilize.notes.messages import Message, Option
from stabilize.notes.path import (
    MAX_CROP_MOST,
    center_ignored,
    no_subject_to_center,
    no_subject_to_frame,
    round_up_limit,
    subject_off_centre,
    window_off_subject,
)
from stabilize.path.crop_solver.room import room_of
from stabilize.path.measure import SolvedPath
from stabilize.path.parameters import DEFAULT_PARAMETERS, PathParameters
from stabilize.path.prepare.acceleration_limit import allowed_acceleration, limit_acceleration
from stabilize.path.prepare.head import head_boxes, touched_edges
from stabilize.path.prepare.parameters import FramingParameters
from stabilize.path.shake import PERCENT_PER_UNIT
from stabilize.path.similarity import SimilarityPath
from stabilize.runtime import spool
from stabilize.settings import PathConfig
from stabilize.settings.keyframes import values_at

ANYWHERE_UNITS = 2.0  # a half width of the corridor that is too large to restrict the window
MAX_FILL = 0.5  # the largest limit that a note suggests
ADVISED_PERCENTILE = 90  # of the frames in which the suggested limit centres the subject


@dataclass(frozen=True, slots=True)
class Framing:
    """The box that the window must contain in n frames. Positions are in units of the rectified frame."""

    middle: Float
    """(n, 2) of the box."""
    half: Float
    """(n, 2) its half size. The window's centre may be as far from the middle as the window is larger than this."""
    slack_max: Float
    """(n, 2) a further limit of that distance, which keeps a reframed window near its subject or the centre."""
    presence: Float
    """(n,) from 0 where the window has no subject to 1 where it follows one."""
    centred: Float | None
    """(n, 2) where `center` draws the window; None without that setting."""


@dataclass(frozen=True, slots=True)
class _Target:
    """What the window follows in the n frames of a shot: the subject, and the focus where there is none."""

    presence: Float
    """(n,) as in `Framing`."""
    body: Float
    """(n, 2) centre of the whole."""
    head: Float
    """(n, 2) smoothed centre of the part that has to be in view."""
    half: Float
    """(n, 2) half size of that part."""
    touches: Float
    """(2, n, 2) its `touched_edges`."""


def framing_of(
    camera: CameraPath,
    config: PathConfig,
    window: Margin,
    blended_step: Float | None = None,
    *,
    parameters: FramingParameters,
) -> Framing | None:
    """Return the framing of an output with the margin `window`, or None if nothing restricts that window.

    `blended_step` (n-1, 4) are the steps that the solver stabilises, if they are not those of the camera.
    """
    frames, interval_s = len(camera.timeline), camera.timeline.interval_s
    keeps_subject = any(window) or not config.tripod  # A locked view is the one that all frames contain.
    has_target = camera.subject is not None or camera.focus is not None
    if not (any(window) or (has_target and (keeps_subject or config.center))):
        return None
    output, room = output_span(camera.geometry, window), room_of(camera, config, window).centre_range(camera.geometry)
    smallest = (1 - values_at(config.max_crop, camera.timeline.time_s))[:, None] * output
    usual = parameters.slack_without_subject if any(window) and not config.tripod else ANYWHERE_UNITS
    middle, half, slack_max = np.zeros((frames, 2)), np.zeros((frames, 2)), np.full((frames, 2), usual)
    presence, centred = np.zeros(frames), np.zeros((frames, 2))
    for shot in camera.shots:
        target = _target(camera, shot, window, parameters)
        if target is None:
            continue
        presence[shot] = target.presence
        there, step = presence[shot, None], camera.step[shot.start : shot.stop - 1]
        if config.center:
            reach = parameters.center_room_fraction * room[shot]
            centred[shot] = _without_jerks(there * target.body.clip(-reach, reach), step, interval_s, parameters)
        if keeps_subject:
            stabilised = step if blended_step is None else blended_step[shot.start : shot.stop - 1]
            corners = _kept_box(camera, target, stabilised, window, parameters)
            if any(window):
                corners = np.array([_without_jerks(corner, step, interval_s, parameters) for corner in corners])
            low, high = corners
            middle[shot], half[shot] = (low + high) / 2, np.minimum((high - low) / 2, parameters.scale_max * output)
        if any(window):
            beside_head = np.maximum(smallest[shot] - half[shot], parameters.slack_min)
            slack_max[shot] = there * np.where(np.less(window, 0), beside_head, ANYWHERE_UNITS) + (1 - there) * usual
    if not (any(window) or config.center or (np.abs(middle) + half + room > smallest).any()):
        return None
    return Framing(middle, half, slack_max, presence, centred if config.center else None)


def is_narrow(geometry: FrameGeometry, window: Margin, *, parameters: PathParameters = DEFAULT_PARAMETERS) -> bool:
    """Return whether a window with this margin shows so little of the frame that it may miss the subject."""
    return bool(min(np.divide(window, (geometry.width, geometry.height))) < -parameters.framing.narrow_margin)


def _seen(camera: CameraPath, frames: slice) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
    """Return which of some frames (n,) have a subject, and which have a focus."""
    never = np.zeros(frames.stop - frames.start, bool)
    has_subject = never if camera.subject is None else camera.subject.share[frames] > 0
    return has_subject, never if camera.focus is None else np.isfinite(camera.focus[frames, 0])


def _target(camera: CameraPath, shot: slice, window: Margin, parameters: FramingParameters) -> _Target | None:
    """Return what the window follows in a shot, or None."""
    subject, interval_s, pairs = camera.subject, camera.timeline.interval_s, slice(shot.start, shot.stop - 1)
    has_subject, has_focus = _seen(camera, shot)
    if not (seen := has_subject | has_focus).any():
        return None
    boxes, moved = np.zeros((3, len(seen), 2)), np.zeros(len(seen) - 1, np.complex128)
    body, head, half = boxes
    touches = np.zeros((2, len(seen), 2))
    if subject is not None and has_subject.any():
        with_body = window[0] >= 0, window[1] >= 0  # A narrowed window has no room for it.
        boxes[0] = subject.centre[shot]
        boxes[1:] = head_boxes(subject, camera.geometry, shot, with_body, parameters=parameters.head)
        touches = touched_edges(subject, shot, parameters=parameters.head)
        moved = np.where(subject.weight[pairs] > 0, displacement_at(subject.step[pairs], head[:-1]), 0)
    if camera.focus is not None and has_focus.any():
        focus = camera.focus[shot][has_focus]
        body[has_focus] = head[has_focus] = focus[:, :2]
        in_narrow_window = np.minimum(focus[:, 2:] + parameters.focus_padding, parameters.focus_half_size_max)
        half[has_focus] = in_narrow_window if any(window) else focus[:, 2:]
        for points in boxes:
            points[:] = interpolate_gaps(points[seen], seen)
        # It has no tracked motion. It shakes with the background, and its own motion is taken to be smooth.
        carried = real_points(displacement_at(camera.step[pairs], head[:-1]))
        own = local_mean(np.diff(head, axis=0) - carried, in_frames(parameters.focus_velocity_sigma_s, interval_s))
        moved = np.where(has_focus[1:] & has_focus[:-1], complex_points(carried + own), moved)
    way = real_points(running_sum(moved))
    # Its motion is precise from frame to frame, its silhouette only on average.
    head = way + gaussian_mean(head - way, in_frames(parameters.position_sigma_s, interval_s))
    held = np.maximum(
        _held(has_subject, parameters.subject_hold_s, interval_s), _held(has_focus, parameters.focus_hold_s, interval_s)
    )
    presence = gaussian_mean(held, in_frames(parameters.fade_sigma_s, interval_s)).clip(0, 1)
    return _Target(presence, np.where(has_focus[:, None], head, body), head, half, touches)


def _held(seen: NDArray[np.bool_], reach_s: float, interval_s: float) -> Float:
    """Return 1 (n,) within `reach_s` of a frame that is `seen` (n,), else 0."""
    return running_maximum(seen.astype(np.float64), 2 * round(in_frames(reach_s, interval_s)) + 1)


def _staying(position: Float, interval_s: float, parameters: FramingParameters) -> Float:
    """Return a weight (n, 1) that is 0 where a subject at the positions (n, 2) only passes through the frame."""
    if len(position) < 2:
        return np.ones((1, 1))
    velocity = mirrored_mean(np.gradient(position, axis=0), in_frames(parameters.position_sigma_s, interval_s))
    return 1 - smoothstep(np.hypot(*velocity.T) / interval_s, *parameters.passing_speeds)[:, None]


def _kept_box(
    camera: CameraPath, target: _Target, step: Float, window: Margin, parameters: FramingParameters
) -> Float:
    """Return two opposite corners (2, n, 2) of as much of the target as a window without vibration can show."""
    interval_s, frame = camera.timeline.interval_s, half_span(camera.geometry)
    output = output_span(camera.geometry, window)
    sigma = in_frames(parameters.size_sigma_s, interval_s)
    track = running_sum(np.column_stack([step[:, 2:], np.arctan2(step[:, 1], step[:, 0])]))
    vibration = track - local_line(track, in_frames(parameters.vibration_sigma_s, interval_s))
    shift, roll = np.hsplit(vibration, [2])
    for_shift = running_maximum(np.abs(shift), 2 * round(in_frames(parameters.vibration_reach_s, interval_s)) + 1)
    reach = frame - parameters.wobble_room - mirrored_mean(for_shift + np.abs(roll) * output[::-1], sigma)
    half = np.minimum(gaussian_mean(target.half, sigma) + parameters.head_padding, parameters.scale_max * output)
    corners = np.array([target.head - half, target.head + half]).clip(shift - reach, shift + reach)
    corners *= target.presence[:, None]
    if any(window):  # Such a window has to keep up with the subject.
        return np.asarray(corners)
    corners = _extended_to_edges(corners, target, track[:, :2], camera, parameters)
    # Any other has room for the subject's own bounce, which would be a vibration of the scene.
    corners *= _staying(target.head, interval_s, parameters)
    bounce_sigma = in_frames(parameters.bounce_sigma_s, interval_s)
    return np.array([shift + mirrored_mean(corner - shift, bounce_sigma) for corner in corners])


def _extended_to_edges(
    corners: Float, target: _Target, track: Float, camera: CameraPath, parameters: FramingParameters
) -> Float:
    """Extend a box (2, n, 2) towards the edges that the target touches, leaving room for the sway of a track (n, 2)."""
    interval_s = camera.timeline.interval_s
    sigma = in_frames(parameters.size_sigma_s, interval_s)
    length = 2 * round(in_frames(parameters.vibration_reach_s, interval_s)) + 1
    sway = track - local_line(track, in_frames(parameters.sway_sigma_s, interval_s))
    for_sway = mirrored_mean(running_maximum(np.abs(sway), length), sigma)
    reach = half_span(camera.geometry) - parameters.wobble_room - for_sway
    extended = []
    for outward, corner, touches in zip((-1, 1), corners, target.touches, strict=True):
        missing = (reach + outward * (sway - corner)).clip(min=0)
        weight = mirrored_mean(running_maximum(touches, 2 * round(sigma) + 1), sigma)
        extended.append(corner + outward * weight * missing)
    return np.array(extended)


def _without_jerks(position: Float, step: Float, interval_s: float, parameters: FramingParameters) -> Float:
    """Return the nearest positions (n, 2) that move without a jerk against a background of steps (n-1, 4)."""
    if len(step) < 2:
        return position
    at = complex_points(position)
    against = np.diff(at) - displacement_at(step, position[:-1])
    limit = allowed_acceleration(to_complex(step)[:, 1], interval_s, parameters=parameters.acceleration_limit)
    limited = limit_acceleration(against, limit, parameters=parameters.acceleration_limit)
    return real_points(at + running_sum(limited - against))


def center_notes(
    path: SolvedPath,
    config: PathConfig,
    hyperlapse: bool = False,
    remedies: tuple[str, ...] = (),
    *,
    parameters: PathParameters = DEFAULT_PARAMETERS,
) -> tuple[str, ...]:
    """Return a warning if the subject cannot be centred, or if a narrow window has none to follow.

    `remedies` are the ways to find one, apart from --subject.
    """
    if not isinstance(path, SimilarityPath):
        return ()
    camera = path.camera
    has_subject, has_focus = _seen(camera, slice(0, len(camera.timeline)))
    seen = has_subject | has_focus
    if not config.center:
        is_blind = not seen.any() and config.steady != "background" and not hyperlapse and config.lock_at_s is None
        return (
            (no_subject_to_frame(*remedies),)
            if is_narrow(path.geometry, path.margin, parameters=parameters) and is_blind
            else ()
        )
    if hyperlapse:
        return (center_ignored(),)
    window = min(path.margin[0], 0), min(path.margin[1], 0)
    if not seen.any():
        return (no_subject_to_center(*remedies),)
    centre = np.zeros((len(seen), 2)) if camera.subject is None else camera.subject.centre
    centre = centre if camera.focus is None else np.where(has_focus[:, None], camera.focus[:, :2], centre)
    away = np.abs(centre[seen])
    room = room_of(camera, config, window).centre_range(camera.geometry)
    lacking = (away - parameters.framing.center_room_fraction * room[seen]).max(axis=1)
    if np.mean(lacking > parameters.framing.off_centre_distance) < parameters.framing.off_centre_fraction:
        return _window_notes(path, centre, seen, window, parameters.framing) if any(window) else ()
    frame, output = half_span(camera.geometry), output_span(camera.geometry, window)
    needed = np.percentile(away, ADVISED_PERCENTILE, axis=0) / parameters.framing.center_room_fraction
    crop = float((1 - (frame - needed) / output).max())
    fill = float(((needed + output) / frame - 1).max() / 2)
    suffices = config.output_border == "crop" and crop <= MAX_CROP_MOST
    max_fill = min(round_up_limit(fill), MAX_FILL)
    option: str = Message(Option("--border", "fill"), " ", Option("--max-fill", f"{max_fill:.2g}"))
    if suffices:
        option = Option("--max-crop", f"{round_up_limit(crop):.2g}")
    return (
        subject_off_centre(
            PERCENT_PER_UNIT * float(np.percentile(lacking, ADVISED_PERCENTILE)), option, suffices=suffices
        ),
    )


def _window_notes(
    path: SimilarityPath, centre: Float, seen: NDArray[np.bool_], window: Margin, parameters: FramingParameters
) -> tuple[str, ...]:
    """Return a note if a reframed window stays beside the subject's `centre` (n, 2), relative to its own size."""
    half_size = path.width_share[:, None] * output_span(path.geometry, window)
    middle = np.concatenate([path.source_points(part, np.zeros((1, 2)))[:, 0] for part in spool.chunks(len(seen))])
    offset = ((centre - middle) / half_size)[seen]
    sigma = in_frames(parameters.position_sigma_s, path.timeline.interval_s)
    distance = np.abs(gaussian_mean(offset, sigma)).max(axis=1)
    if np.mean(distance > parameters.off_centre_distance) < parameters.off_centre_fraction:
        return ()
    return (window_off_subject(PERCENT_PER_UNIT * float(np.percentile(distance, ADVISED_PERCENTILE))),)

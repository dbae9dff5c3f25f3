"""How far a camera path is from its own Gaussian smooth: shake, roll and breathing, and how fast the picture zooms."""

from dataclasses import dataclass

import numpy as np
from scipy.ndimage import maximum_filter1d

from stabilize.metrics.robust.path import CUT, MIN_WINDOW_S, Path, in_frames, integrate
from stabilize.metrics.robust.series import TRUNCATE, Signal, gaussian, usual_interval_s

SMOOTH_S = 0.5  # standard deviation of the smooth path; what is slower is the camera's intended motion
SPEED_SMOOTH_S = 0.1  # of the scale, before its speed is taken: what is quicker is the measurement's own noise
# In a pan, the smooth path covers 4 to 8 % of the long side, in any direction, from 1 s before a frame to 1 s after it.
PAN_RADIUS_S, PAN_TRAVEL = 1.0, (0.04, 0.08)
# Repeating a Gaussian high-pass filter steepens it. This one passes half at 1 Hz, where vibration starts.
VIBRATION_SIGMA_S, VIBRATION_PASSES = 0.355, 8
# Interpolated steps may add an RMS error of this fraction of the shake, which raises it by 5 %, or else of this
# fraction of the long side, which is 0.5 px at 640.
BRIDGING_RATIO_MAX, BRIDGING_ERROR_SMALL = 0.3, 0.0008
STEP_ENERGY = (2**0.5 - 1) / np.pi**0.5  # integral of the squared departure of a unit step, per standard deviation


@dataclass(frozen=True)
class Departure:
    """RMS departure of one video's path from its own smooth, over all its frames."""

    shift: float
    """Of the picture's centre, as a share of the long side."""
    roll: float
    """Radians."""
    log_scale: float
    """Natural log: 0.01 is 1 %."""
    zoom_speed: float
    """Peak speed of the log scale, per second."""
    shift_without_pans: float
    """Like `shift`, but in and next to a pan only vibration counts, because its start and its stop are no shake."""


def departure(path: Path, other: Path | None = None) -> Departure | None:
    """Return the departure of a path of (dx, dy, roll, log scale); None if no piece of it lasts 1 s.

    Each piece is smoothed by itself, along its frames: the standard deviation is 0.5 s of their usual interval.
    A pan must also be in the `other` video's path: sway that a stabiliser adds, or a move that it removes, is shake.
    """
    pieces = [piece for piece in path.pieces if piece[0][-1] - piece[0][0] >= MIN_WINDOW_S - 1e-6]
    if not pieces:
        return None
    shakes = [(t_s, x - smoothed(t_s, x, SMOOTH_S)) for t_s, x in pieces]
    whole = np.concatenate([shake for _, shake in shakes])
    across, down, roll, log_scale = np.sqrt((whole**2).mean(axis=0))
    paths = [pieces, other.pieces] if other and other.pieces else [pieces]
    pans = [np.hstack([_pan_weights(*piece) for piece in one]) for one in paths]
    all_s = np.concatenate([t_s for t_s, _ in pieces])
    in_pan = np.min([np.interp(all_s, *weights) for weights in pans], axis=0)
    slow = np.concatenate([_slow_part(t_s, shake[:, :2]) for t_s, shake in shakes])
    without_pans = whole[:, :2] - in_pan[:, None] * slow
    speed = max(_zoom_speed(t_s, x) for t_s, x in pieces)
    shift_without_pans = float(np.sqrt((without_pans**2).sum(axis=1).mean()))
    return Departure(float(np.hypot(across, down)), float(roll), float(log_scale), speed, shift_without_pans)


def reliable_path(t_s: Signal, step: Signal) -> Path:
    """Return the path of `integrate`, but split at every failed pair if interpolating them would falsify the shake.

    That happens under jitter, where a step cannot be predicted from its neighbours.
    """
    path = integrate(t_s, step)
    is_failed = np.asarray(np.isnan(step).any(axis=1))
    shift = np.where(np.isfinite(step[:, :2]), step[:, :2], np.nan)
    squared_errors = np.square(np.diff(shift, 2, axis=0) / 2).sum(axis=1)  # of interpolating the measured steps
    if not is_failed.any() or np.isnan(squared_errors).all() or (away := departure(path)) is None:
        return path
    pair_count = sum(len(times) - 1 for times, _ in path.pieces)
    bridged_fraction = max(1 - np.isfinite(shift[:, 0]).sum() / pair_count, 0)
    error = np.sqrt(np.nanmedian(squared_errors) * bridged_fraction * STEP_ENERGY * in_frames(SMOOTH_S, t_s))
    if error <= max(BRIDGING_RATIO_MAX * away.shift, BRIDGING_ERROR_SMALL):
        return path
    return integrate(t_s, np.where(is_failed[:, None], CUT, step))


def _pan_weights(t_s: Signal, x: Signal) -> Signal:
    """Return the times and a weight (2, N) that is 1 in and next to a pan, and 0 far from one."""
    radius = max(round(in_frames(PAN_RADIUS_S, t_s)), 1)
    position = np.pad(smoothed(t_s, x[:, :2], SMOOTH_S) @ [1, 1j], radius, mode="edge")
    distance = np.append(0, np.abs(np.diff(position)).cumsum())
    travel = distance[2 * radius :] - distance[: -2 * radius]
    largest_nearby = maximum_filter1d(travel, 2 * radius + 1, mode="constant")
    fraction = np.interp(largest_nearby, PAN_TRAVEL, (0, 1))
    return np.array([t_s, fraction**2 * (3 - 2 * fraction)])


def _slow_part(t_s: Signal, shake: Signal) -> Signal:
    vibration = shake
    for _ in range(VIBRATION_PASSES):
        vibration = vibration - smoothed(t_s, vibration, VIBRATION_SIGMA_S)
    return shake - vibration


def _zoom_speed(t_s: Signal, x: Signal) -> float:
    log_scale = smoothed(t_s, x[:, 3:], SPEED_SMOOTH_S)
    return float(np.abs(np.diff(log_scale, axis=0)).max()) / usual_interval_s(t_s)


def smoothed(t_s: Signal, x: Signal, sigma_s: float) -> Signal:
    """Return the Gaussian smooth of positions (N, K). Ends are mirrored through their last point: a pan stays a pan."""
    sigma = sigma_s / usual_interval_s(t_s)
    pad = min(len(x) - 1, int(TRUNCATE * sigma) + 1)
    longer = np.pad(x, ((pad, pad), (0, 0)), mode="reflect", reflect_type="odd")
    smooth = gaussian(longer, sigma)
    return np.asarray(smooth[pad : len(longer) - pad])

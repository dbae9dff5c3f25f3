"""Compare the output's poses with the intended ones. This shares no code with the stabiliser or its metrics."""

from dataclasses import dataclass

import numpy as np
from scipy.ndimage import find_objects, label
from scipy.signal import detrend

from .cases import HEIGHT, WIDTH, Shot

SPEED_INTERVAL_S = 1 / 3
RADIUS_PX = 300
REST_PX_S = 1.5
MOVING_PX_S = 2 * REST_PX_S  # leaves out the ends of an eased move, where rest is no fault
HOLD_S_MIN = 2
RING = RADIUS_PX * np.array([1, 1j, -1, -1j])
CORNERS = np.array([complex(x, y) / 2 for x in (-WIDTH, WIDTH) for y in (-HEIGHT, HEIGHT)])


@dataclass(frozen=True)
class Scores:
    """The results of one shot, as benchmarks/README.md defines them. NaN means that a score does not apply."""

    rest: float
    rest_allowed: float
    hold_px_s: float
    hold_allowed_px_s: float
    velocity_error_px_s: float
    false_rest: float
    deviation_px: float
    sway_px: float
    added_zoom_percent_s: float
    cropping_ratio: float


def relative(reference: np.ndarray, poses: np.ndarray) -> np.ndarray:
    """Return poses (n, 2) in the coordinates of the frames with the poses `reference` (n, 2)."""
    return np.asarray((poses - reference * [0, 1]) / reference[:, :1])


def velocity(poses: np.ndarray, fps: int, lag: int = 1) -> np.ndarray:
    """Return the change of pose per second (n - lag, 2) over `lag` frames, in the earlier frame's coordinates."""
    return np.asarray((poses[lag:] - poses[:-lag]) / poses[:-lag, :1] * fps / lag)


def find_holds(shot: Shot) -> list[slice]:
    """Return the ranges of frames in which the intended pose is constant for at least `HOLD_S_MIN`."""
    is_still = (shot.intended[1:] == shot.intended[:-1]).all(axis=1)
    runs = filter(None, find_objects(label(is_still)[0]))
    return [slice(run.start, run.stop + 1) for (run,) in runs if run.stop - run.start >= HOLD_S_MIN * shot.fps]


def can_hold(filmed: np.ndarray, max_crop: float) -> bool:
    """Return whether one window at the crop limit and the mean roll fits into all frames with these poses (n, 2).

    The window may be shifted. The effect of each frame's small roll on that shift is neglected.
    """
    window = filmed.mean(axis=0, keepdims=True) * [1 - max_crop, 1]
    corners = _apply(relative(filmed, window), CORNERS)
    return bool(np.ptp(corners.real) <= WIDTH and np.ptp(corners.imag) <= HEIGHT)


def score(shot: Shot, output: np.ndarray, max_crop: float) -> Scores:
    """Score the poses (n, 2) of the output frames, which were solved with the crop limit `max_crop`."""
    lag = round(SPEED_INTERVAL_S * shot.fps)
    speed = _speed_px_s(output, shot.fps, lag)
    in_hold, in_allowed_hold = np.zeros((2, len(speed)), bool)
    for hold in find_holds(shot):
        in_hold[hold.start : hold.stop - lag] = True
        in_allowed_hold[hold.start : hold.stop - lag] = can_hold(shot.filmed[hold], max_crop)
    in_move = _speed_px_s(shot.intended, shot.fps, lag) >= MOVING_PX_S

    crop, error = relative(shot.filmed, output), relative(shot.intended, output)
    log_zoom = np.log(np.abs(error[:, 0]))
    is_clean = np.array_equal(shot.filmed, shot.intended)
    return Scores(
        rest=_mean(speed[in_hold] < REST_PX_S),
        rest_allowed=_mean(speed[in_allowed_hold] < REST_PX_S),
        hold_px_s=_mean(speed[in_hold]),
        hold_allowed_px_s=_mean(speed[in_allowed_hold]),
        velocity_error_px_s=_velocity_error_px_s(shot, error),
        false_rest=_mean(speed[in_move] < REST_PX_S),
        deviation_px=float(np.abs(_apply(crop, CORNERS) - CORNERS).max()) if is_clean else np.nan,
        sway_px=_rms(detrend(_apply(error, RING), axis=0)),
        added_zoom_percent_s=100 * _mean(np.abs(log_zoom[lag:] - log_zoom[:-lag])) * shot.fps / lag,
        cropping_ratio=_mean(np.abs(crop[:, 0])),
    )


def rates_agree(scores: list[Scores]) -> bool:
    """Return whether sway agrees within 25 % or 0.1 px, and the cropping ratio within 0.02."""
    sway_px, ratios = [one.sway_px for one in scores], [one.cropping_ratio for one in scores]
    return bool(np.ptp(sway_px) <= max(0.25 * min(sway_px), 0.1) and np.ptp(ratios) <= 0.02)


def _velocity_error_px_s(shot: Shot, error: np.ndarray) -> float:
    """Return the RMS speed of the output within the intended view, during moves. A constant crop has none.

    It uses consecutive frames, because a longer interval would hide fast shake and the hitch of a duplicate.
    """
    in_move = _speed_px_s(shot.intended, shot.fps, 1) >= MOVING_PX_S
    return _rms(np.diff(_apply(error, RING), axis=0)[in_move]) * shot.fps


def _speed_px_s(poses: np.ndarray, fps: int, lag: int) -> np.ndarray:
    """Return the speed (n - lag,) of the fastest point at `RADIUS_PX` from the centre."""
    return np.asarray(np.abs(velocity(poses, fps, lag)) @ [RADIUS_PX, 1])


def _apply(poses: np.ndarray, points: np.ndarray) -> np.ndarray:
    return np.asarray(poses[:, :1] * points + poses[:, 1:])


def _mean(values: np.ndarray) -> float:
    return float(values.mean()) if values.size else np.nan


def _rms(values: np.ndarray) -> float:
    return float(_mean(np.abs(values) ** 2) ** 0.5)

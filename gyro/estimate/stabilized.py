"""Synchronisation of the log of an image that the camera has stabilised (`GyroLog.image`).

The camera states the orientation of each frame, so timing and axes are known, and there is neither bias nor rolling
shutter. That matters, because little rotation is left in such a video: parallax often hides it from a search by
correlation. The log is accepted unless the video contradicts it, and the lens is measured if the rotation shows it.
"""

from dataclasses import replace

import numpy as np
from scipy.spatial.transform import Rotation

from stabilize.gyro.errors import SyncError
from stabilize.gyro.log import Float, GyroLog

from .evidence import EXPLAINED_SHARE_MIN, LOG_RATE_MIN_DEG_S, shake_frames
from .integrate import integrals
from .known.assumed import PAIRS_MIN, assumed_sync, fit_from_prior, with_wide_lens
from .problem import NormalizedMatches, SyncSettings, make_problems, normalize_points, visual_rates
from .result import SyncResult, make_result
from .seed import Seed
from .smoothing import running_mean
from .tracks import Tracks

# An editor that copies the tracks of a recording can move them against each other by some frames.
SLIP_MAX_S, SLIP_STEPS_MAX = 0.25, 60
SLIP_PAIRS_MIN, SLIP_PAIRS_MAX = 20, 5000
CLEAR_SIGMAS = (3.0, 1.0)  # standard errors by which a slip or a roll must beat what is stated, and no log
# Below it, removing the log's rotation more than doubles the energy of the shake. A log without the camera's
# correction gives about -20, and a right one on a road, where parallax is all that shows, about 0.
EXPLAINED_SHAKE_MIN = -1.0
NOTE = (
    "the camera stabilised the video and recorded the orientation of each frame, which is used instead of the "
    "gyroscope; it has also corrected rolling shutter"
)


def image_sync(tracks: Tracks, log: GyroLog, offset_s: float, settings: SyncSettings) -> SyncResult | None:
    """Return the accepted synchronisation of an image's log at a stated offset; None if the video contradicts it."""
    settings = with_wide_lens(settings, tracks)
    points = normalize_points(tracks, settings)
    seed = _seed(points, log, offset_s)
    settings = replace(settings, R_cam_gyro=seed.R_cam_gyro, stated_rotation_std_rad=0.0)
    settings = replace(settings, max_drift=0.0, bias_std_rad_s=0.0)
    try:
        problem = make_problems(points, log, seed, settings, PAIRS_MIN)[0]
    except SyncError:
        return _accepted(assumed_sync(tracks, seed, settings))
    problem = replace(problem, prior=problem.prior.fixed("offset_s", "blur"))
    fit, evidence = fit_from_prior(problem)
    if evidence.explained < EXPLAINED_SHARE_MIN:  # parallax would drive the focal length anywhere
        problem = replace(problem, prior=problem.prior.fixed("log_focal", "k1"))
        fit, evidence = fit_from_prior(problem, iterations=1)
    if evidence.explained_shake < EXPLAINED_SHAKE_MIN and evidence.log_deg_s >= LOG_RATE_MIN_DEG_S:
        return None
    evidence = replace(evidence, correlation=seed.score, steadied=False)
    return _accepted(make_result(problem, fit, evidence, 0.0))


def _accepted(sync: SyncResult) -> SyncResult:
    unknown = tuple(name for name in sync.unobservable if name in ("focal_px", "k1"))
    return replace(sync, refusal=None, notes=(NOTE,), unobservable=unknown)


def _seed(points: NormalizedMatches, log: GyroLog, offset_s: float) -> Seed:
    """Return the stated offset and axes, moved by whole frames or quarter turns where that is clearly better."""
    if np.count_nonzero(points.matches) < SLIP_PAIRS_MIN:
        return Seed(offset_s, 0.0, 0.0, Rotation.identity(), False, np.eye(3), 0.0)
    seen, time_s = (values[:SLIP_PAIRS_MAX] for values in visual_rates(points))
    interval_s = points.tracks.interval_s
    steps = min(int(SLIP_MAX_S / interval_s), SLIP_STEPS_MAX)
    slips_s = interval_s * np.arange(-steps, steps + 1)
    starts_s = time_s + offset_s - interval_s / 2 + slips_s[:, None]
    turned = integrals(log.time_s, log.gyro_rad_s, starts_s.ravel(), starts_s.ravel() + interval_s)
    logged = turned.reshape(len(slips_s), -1, 3) / interval_s
    # With the wrong roll, a slip by half a swing would fit, so it has to beat the best roll at the stated time.
    predictions = logged.copy()
    predictions[steps] = _quarter_turns(seen, logged[steps], interval_s).apply(logged[steps])
    # Parallax changes slowly, so the changes of the rates are compared.
    best = _clearly_best(np.diff(seen, axis=0), np.diff(predictions, axis=1), stated=steps)
    R_cam_log = _quarter_turns(seen, logged[best], interval_s)
    a, b = (rates - rates.mean(axis=0) for rates in (seen, R_cam_log.apply(logged[best])))
    correlation = float(np.sum(a * b) / max(np.sqrt(np.sum(a * a) * np.sum(b * b)), 1e-300))
    return Seed(offset_s + float(slips_s[best]), 0.0, 0.0, R_cam_log, False, np.eye(3), correlation)


def _quarter_turns(seen: Float, logged: Float, interval_s: float) -> Rotation:
    """Return the roll with which the frames are stored, from the rates (pairs, 3) in the video and in the log."""
    frames = shake_frames(interval_s, len(seen))
    seen, logged = (rates - running_mean(rates, frames) for rates in (seen, logged))
    rolls = [Rotation.from_rotvec([0, 0, quarters * np.pi / 2]) for quarters in range(4)]
    return rolls[_clearly_best(seen, np.array([roll.apply(logged) for roll in rolls]), stated=0)]


def _clearly_best(seen: Float, predictions: Float, *, stated: int) -> int:
    """Return the index of the prediction (k, pairs, 3) that best fits the shake (pairs, 3); in doubt, `stated`.

    It must fit better than no log, and significantly better than the stated one. A paired test shows that even where
    parallax is several times the rotation.
    """
    scale = np.maximum(np.median(np.abs(seen), axis=0), 1e-9)
    residuals = np.array([*(seen - predictions), seen])
    loss = np.log1p(np.mean((residuals / scale) ** 2, axis=2))
    best = int(loss[:-1].sum(axis=1).argmin())
    gain = loss[[stated, -1]] - loss[best]
    is_clear = np.all(gain.mean(axis=1) > np.array(CLEAR_SIGMAS) * gain.std(axis=1) / np.sqrt(len(seen)))
    return best if is_clear else stated

"""Jerks: changes of the image motion from one frame to the next, and those that the stabiliser has added."""

from dataclasses import dataclass

import numpy as np
from scipy.ndimage import maximum_filter1d, median_filter

from stabilize.metrics.robust.path import combined, in_frames
from stabilize.metrics.robust.series import Signal
from stabilize.metrics.robust.sweeps import Times, split_at

ADDED_MIN = 0.005  # of the long side, by which a jerk must exceed both limits below: 3.2 px of 640
INPUT_FACTOR = 1.5  # a jerk of the input that merely passes through is measured differently in a cropped frame
USUAL_FRAMES, USUAL_FACTOR = 31, 3.0  # an added jerk also stands out from the output's median jerk around it
SPREAD_S = 0.25  # A stabiliser spreads a bump that it cannot remove over about this time on either side.
# A frame is smeared if both its pairs keep less than this fraction of the tracks that are usual within the given time.
# In a walk at dusk, frames with streaks of 6 % of the long side keep 0.15, and less blurred ones over 0.3.
SMEARED_TRACKS_FRACTION, USUAL_TRACKS_S = 0.25, 2.0


@dataclass(frozen=True)
class Jerk:
    """One jerk."""

    size: float
    """RMS change of displacement over the frame, as a fraction of the long side."""
    t_s: float


def jerks(t_s: Signal, step: Signal, radius: float, sweeps: Times) -> Signal:
    """Return the jerk (N,) at each frame, from the steps (N-1, 4) between them; NaN where it is unknown or in a sweep.

    Uneven timestamps may be real (dropped frames) or not (a jittery clock), so the smoother reading counts.
    """
    if len(t_s) < 3:
        return np.full(len(t_s), np.nan)
    step = split_at(sweeps, t_s, step)
    step[~np.isfinite(step)] = np.nan
    interval_s = np.diff(t_s)[:, None]
    readings = (step, step * np.median(interval_s) / interval_s)
    square = np.minimum(*(combined(np.diff(reading, axis=0) ** 2, radius) for reading in readings))
    return np.pad(np.sqrt(square), 1, constant_values=np.nan)


def without_smeared_frames(t_s: Signal, sizes: Signal, track_counts: Signal) -> Signal:
    """Return the jerks (N,) with NaN at and beside each smeared frame, given the tracks (N-1,) of each pair.

    Such a frame has no single position. Its few tracks follow one end of the streaks, and all of them the same end, so
    their agreement says nothing about their error. A jump between two sharp frames costs the tracks of only one pair.
    """
    if len(t_s) < 3:
        return sizes
    usual = median_filter(track_counts, _window_frames(USUAL_TRACKS_S, t_s), mode="reflect")
    has_few_tracks = np.pad(track_counts < SMEARED_TRACKS_FRACTION * usual, 1)
    is_smeared = has_few_tracks[:-1] & has_few_tracks[1:]
    return np.where(maximum_filter1d(is_smeared, 3), np.nan, sizes)


def added_jerks(t_s: Signal, tracked: Signal, implied: Signal, of_input: Signal) -> Signal:
    """Return the output's jerks (N,) that its input lacks; NaN elsewhere. All three are in the output's scale.

    `tracked` is measured in the output, `implied` by the input's motion and the alignment of the two videos. A tracker
    that switches between foreground and background shows a jerk in only one of them, so the smaller counts.
    A jerk near a larger one of the input is what remains of that, even if the input is calm in that very frame.
    """
    confirmed = np.fmin(tracked, implied)
    padded = np.pad(np.nan_to_num(confirmed), USUAL_FRAMES // 2, mode="reflect")
    usual = np.median(np.lib.stride_tricks.sliding_window_view(padded, USUAL_FRAMES), axis=1)
    nearby_in_input = maximum_filter1d(np.nan_to_num(of_input), _window_frames(SPREAD_S, t_s))
    limit = np.max([INPUT_FACTOR * of_input, nearby_in_input, USUAL_FACTOR * usual], axis=0) + ADDED_MIN
    return np.where(confirmed > limit, confirmed, np.nan)


def _window_frames(radius_s: float, t_s: Signal) -> int:
    """Return the odd length of a window that reaches so far on either side, but at least one frame."""
    radius = int(np.clip(round(in_frames(radius_s, t_s)), 1, max(len(t_s) // 2, 1)))
    return 2 * radius + 1


def worst(t_s: Signal, sizes: Signal) -> Jerk | None:
    """Return the largest of the jerks (N,); None if none is known."""
    if np.isnan(sizes).all():
        return None
    index = np.nanargmax(sizes)
    return Jerk(float(sizes[index]), float(t_s[index]))

"""The vibration of a path: its RMS image displacement from 1 to 12 Hz, by shift, roll and scale together.

It is estimated by Welch's method, with the windows and the band that define the score "vibration" of `metrics`.
"""

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from stabilize.core import Float
from stabilize.geometry.similarity import Complex
from stabilize.geometry.smoothing import running_sum
from stabilize.path.measure import SolvedPath, path_intervals
from stabilize.runtime.interpolation import interpolate_columns

LONG_SIDE_PX = 1920  # of the frame to which the result refers
LOW_HZ, HIGH_HZ = 1.0, 12.0
WINDOW_S, HOP_S = 3.9, 1.0
INTERVAL_RANGE = 0.25, 10.0  # relative to the usual one; beyond it lie repeated timestamps and pauses
TREND_TERMS = 3  # a parabola is removed from each window, so that a pan may start or stop in it


def vibration_px(
    runs: list[slice], path: SolvedPath, steps: Complex, margin: tuple[int, int] = (0, 0), *, is_retimed: bool = False
) -> float:
    """Return the vibration of steps (n-1, 2) over at least one range of pairs, in px at a long side of 1920.

    `margin` is that of the output, if the steps are the output's. The frames count at their timestamps, because an
    even pan on a jittery clock vibrates in playback. If the output `is_retimed`, they count at their capture times.
    """
    geometry, timeline = path.geometry, path.timeline
    displayed = np.diff(timeline.pts) * float(timeline.time_base) / timeline.interval_s
    is_plausible = (displayed > INTERVAL_RANGE[0]) & (displayed < INTERVAL_RANGE[1])
    intervals = np.where(is_plausible & (not is_retimed), displayed, path_intervals(path))
    half_extent = np.array(geometry.half_extent) * (1 + 2 * np.array(margin) / (geometry.width, geometry.height))
    rms_radius = np.linalg.norm(half_extent) / np.sqrt(3)
    # The logarithm of a step's complex factor is its log scale plus i times its roll.
    moves = np.column_stack([steps[:, 1], rms_radius * np.log(steps[:, 0])])
    positions = [_even_positions(moves[run], intervals[run]) for run in runs]
    return _band_rms(positions, path.timeline.interval_s) * LONG_SIDE_PX / (2 * float(half_extent.max()))


def _even_positions(moves: Complex, intervals: Float) -> Complex:
    """Accumulate moves (m, k) that take relative `intervals` (m,), and sample them at even times."""
    time = running_sum(intervals)
    even = np.linspace(0, time[-1], max(round(time[-1]), 1) + 1)
    positions = running_sum(moves)
    return interpolate_columns(even, time, positions)


def _band_rms(parts: list[Complex], interval_s: float) -> float:
    """Return the RMS length of signals (m, k) in the band. The window shrinks if none of them fills it."""
    length = min(round(WINDOW_S / interval_s), max(map(len, parts)))
    if length <= TREND_TERMS:
        return 0.0
    trends = np.linalg.qr(np.vander(np.linspace(-1, 1, length), TREND_TERMS))[0]
    taper = np.sin(np.pi * np.arange(length) / length) ** 2
    lower_edge_hz = np.abs(np.fft.fftfreq(length, interval_s)) - 0.5 / (length * interval_s)
    in_band = (lower_edge_hz > LOW_HZ) & (lower_edge_hz <= HIGH_HZ)
    energies = []
    for part in (part for part in parts if len(part) >= length):
        for window in sliding_window_view(part, length, axis=0)[:: max(round(HOP_S / interval_s), 1)]:
            spectrum = np.fft.fft((window - window @ trends @ trends.T) * taper)
            energies.append(np.sum(np.abs(spectrum[:, in_band]) ** 2))
    return float(np.sqrt(np.mean(energies) / (length * np.sum(taper**2))))

"""The scores of the camera's motion: stability, shake, vibration, swim and jerk."""

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from stabilize.metrics.model import Better, Score, Series
from stabilize.metrics.robust import path
from stabilize.metrics.robust.departure import Departure, departure, reliable_path
from stabilize.metrics.robust.jerk import added_jerks, jerks, without_smeared_frames, worst
from stabilize.metrics.robust.measure import Measured
from stabilize.metrics.robust.sweeps import split_at, sweeps
from stabilize.metrics.robust.swim import rms_swim
from stabilize.metrics.robust.tracking import Track
from stabilize.metrics.video import VideoInfo

REPORT_LONG_SIDE_PX = 1920.0  # lengths are reported in px of a frame of this long side, whatever the video size
LONG_SIDE_PERCENT = "% of the long side"


@dataclass(frozen=True)
class Vibration:
    """Vibration of one video, from the spectra of its camera path."""

    windows: path.Windows
    radius: float
    """RMS distance of the frame's points from its centre, as a share of the long side."""

    def rms(self, low_hz: float, high_hz: float, derivative: int = 0) -> float:
        """Return the RMS displacement in the band, or that of its derivative, in shares of the long side (per s^n)."""
        return float(np.sqrt(self._square(low_hz, high_hz, derivative).mean()))

    def stability(self) -> float:
        """Return the mean over windows of r / sqrt(r^2 + vibration^2)."""
        return float(path.stability(self._square(path.WALK_HZ, path.TOP_HZ)).mean())

    def spectrum(self) -> Series:
        """Return the RMS amplitude per bin over all windows, in shares of the long side, (F,)."""
        power = self.windows.power.mean(axis=0)
        return np.asarray(np.sqrt(path.combined(power, self.radius)))

    def _square(self, low_hz: float, high_hz: float, derivative: int = 0) -> Series:
        return path.combined(self.windows.mean_square(low_hz, high_hz, derivative), self.radius)


@dataclass(frozen=True)
class Motion:
    """What is known of how one video's camera moves."""

    vibration: Vibration
    departure: Departure


def motion(
    track: Track, size: tuple[int, int], filmed: Track | None = None, share: float = 1.0, *, output: Track | None = None
) -> Motion | None:
    """Return the motion of a tracked video of this native size; None if no continuous second was tracked.

    Sweeps are left out: those of the camera that `filmed` the input, where there is one. `share` is how much of the
    picture moves so. The track of an input comes with that of its `output`, which shows the pans that were kept.
    """
    if len(track.t_s) < 3:
        return None
    source = track if filmed is None or len(filmed.t_s) < 3 else filmed
    skipped = sweeps(*source.arrays)
    whole, other = (
        reliable_path(np.array(one.t_s), split_at(skipped, *one.arrays))
        for one in (track, output if output and len(output.t_s) >= 3 else source)
    )
    windows, away = path.windows(whole), departure(whole, other)
    if windows is None or away is None:
        return None
    return Motion(Vibration(windows, path.frame_radius(size) * share**0.5), away)


def camera_motions(measured: Measured, out: VideoInfo, ref: VideoInfo | None) -> tuple[Motion | None, Motion | None]:
    """Return the motion of the output and that of the input."""
    ref_motion = motion(measured.ref, ref.size, output=measured.out) if ref else None
    return motion(measured.out, out.size, measured.ref), ref_motion


def camera_scores(
    measured: Measured, motions: tuple[Motion | None, Motion | None], out: VideoInfo, ref: VideoInfo | None
) -> list[Score]:
    """Return the scores of shake, vibration, swim and jerk."""
    return [*motion_scores(*motions, measured.out), _swim_score(measured), *_jerk_scores(measured, out, ref)]


def _vibration_px(low_hz: float, high_hz: float, derivative: int = 0) -> Callable[[Motion], float]:
    return lambda m: REPORT_LONG_SIDE_PX * m.vibration.rms(low_hz, high_hz, derivative)


MOTION_SCORES: tuple[tuple[str, str, Better, Callable[[Motion], float]], ...] = (
    ("stability", "share", "higher", lambda m: m.vibration.stability()),
    ("shake", LONG_SIDE_PERCENT, "lower", lambda m: 100 * m.departure.shift),
    ("shake_without_pans", LONG_SIDE_PERCENT, "lower", lambda m: 100 * m.departure.shift_without_pans),
    ("roll", "deg", "lower", lambda m: float(np.degrees(m.departure.roll))),
    ("breathing", "%", "lower", lambda m: 100 * m.departure.log_scale),
    ("zoom_speed", "% / s", "neither", lambda m: 100 * m.departure.zoom_speed),
    ("vibration", "px at 1920", "lower", _vibration_px(path.WALK_HZ, path.TOP_HZ)),
    ("vibration_walk", "px at 1920", "lower", _vibration_px(path.WALK_HZ, path.TREMOR_HZ)),
    ("vibration_tremor", "px at 1920", "lower", _vibration_px(path.TREMOR_HZ, path.TOP_HZ)),
    ("acceleration", "px at 1920 / s²", "lower", _vibration_px(0, path.TOP_HZ, derivative=2)),
)


def motion_scores(out_motion: Motion | None, ref_motion: Motion | None, track: Track) -> list[Score]:
    """Return the `MOTION_SCORES`. The output's `track` gives the failure counts."""
    reason = "" if out_motion else too_short_note(track) or "the motion could not be tracked for one continuous second"
    return [
        Score(
            name,
            score(out_motion) if out_motion else None,
            unit,
            better,
            score(ref_motion) if ref_motion else None,
            track.failures,
            len(track.step),
            reason,
        )
        for name, unit, better, score in MOTION_SCORES
    ]


def too_short_note(track: Track) -> str:
    """Return the reason for a missing score if the video is too short for a spectrum, or else nothing."""
    is_short = not track.t_s or track.t_s[-1] - track.t_s[0] < path.MIN_WINDOW_S - 1e-6
    return f"the video is too short: its first and last frames must be {path.MIN_WINDOW_S:g} s apart" * is_short


def _swim_score(measured: Measured) -> Score:
    track = measured.out
    value, before = rms_swim(track.swim_square), rms_swim(measured.ref.swim_square)
    if value is None:
        reason = too_short_note(track) or "too little of the frame could be tracked for one continuous second"
        return Score("swim", None, "px at 640", "lower", before, track.failures, len(track.step), reason)
    return Score("swim", value, "px at 640", "lower", before, int(np.isnan(track.swim_square).sum()), len(track.step))


def _jerk_scores(measured: Measured, out: VideoInfo, ref: VideoInfo | None) -> list[Score]:
    """Return the worst jerk with its time and, given the input, the worst jerk that the input does not have."""
    filmed = measured.ref if len(measured.ref.t_s) >= 3 else measured.out
    skipped = sweeps(*filmed.arrays)
    (t_s, step), (ref_t_s, ref_step) = measured.out.arrays, measured.ref.arrays
    tracked = jerks(t_s, step, path.frame_radius(out.size), skipped)
    in_output = without_smeared_frames(t_s, tracked, np.array(measured.out.track_counts))
    before = added = None
    if ref is not None and len(t_s) >= 3:
        in_input = jerks(ref_t_s, ref_step, path.frame_radius(ref.size), skipped)
        before = worst(ref_t_s, without_smeared_frames(ref_t_s, in_input, np.array(measured.ref.track_counts)))
        steps = np.array(measured.overlap.steps[1:]).reshape(-1, 2, 4)
        of_input, implied = (jerks(t_s, steps[:, k], path.frame_radius(out.size), skipped) for k in (0, 1))
        if before and out.fps > 1.1 * ref.fps:  # input frames repeat, so the alignment gives no steps
            of_input = np.fmax(of_input, np.interp(t_s, ref_t_s, in_input))
        sizes = added_jerks(t_s, tracked, implied, of_input)
        added, in_output = worst(t_s, sizes), np.fmax(in_output, sizes)  # a jump may be too large to track
    after = worst(t_s, in_output)
    counts = measured.out.failures, len(measured.out.step)
    reason = "" if after else "no three consecutive frames could be tracked"
    percent = [100 * jerk.size if jerk else None for jerk in (after, before)]
    times_s = [jerk.t_s if jerk else None for jerk in (after, before)]
    scores = [
        Score("worst_jerk", percent[0], LONG_SIDE_PERCENT, "lower", percent[1], *counts, reason),
        Score("worst_jerk_time", times_s[0], "s", "neither", times_s[1], *counts, reason),
    ]
    if ref is not None:
        size = 100 * added.size if added else 0.0 if after else None
        scores.append(Score("added_jerk", size, LONG_SIDE_PERCENT, "lower", 0.0, *counts, reason))
    if added:
        scores.append(Score("added_jerk_time", added.t_s, "s", "neither", None, *counts))
    return scores

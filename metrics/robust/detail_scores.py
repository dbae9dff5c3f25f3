"""The scores of motion that only the full table shows, and the values per frame."""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from stabilize.metrics.model import Better, Judgement, Score, Series
from stabilize.metrics.robust.camera_scores import REPORT_LONG_SIDE_PX, Motion, motion, motion_scores, too_short_note
from stabilize.metrics.robust.front import Subject, Subjects, find_subjects
from stabilize.metrics.robust.geometry import EDGES
from stabilize.metrics.robust.measure import Measured
from stabilize.metrics.robust.pulse import SOFT_DEVIATION, sharpness_deviations
from stabilize.metrics.robust.rest import Speeds, measure_speeds
from stabilize.metrics.robust.series import finite_mean, reduce_finite, resample_linearly
from stabilize.metrics.robust.tracking import Track
from stabilize.metrics.robust.wobble import wobble_map
from stabilize.metrics.video import VideoInfo

SUBJECT_NOTE = "a foreground subject was measured separately; the other metrics do not depend on it"
SUBJECT_SCORES = ("shake", "vibration", "acceleration")  # of the `MOTION_SCORES`


def detail_scores(measured: Measured, out: VideoInfo, ref: VideoInfo | None) -> Judgement:
    """Return the scores of motion that the default table does not show, and the columns per frame."""
    subjects = find_subjects(measured.out, measured.ref if ref else None)
    out_speeds, wobble_out, wobble_in = _speeds(measured.out), _wobble(measured.out), _wobble(measured.ref)
    scores = (
        *_speed_scores(out_speeds, _speeds(measured.ref), measured.out),
        *(_subject_scores(subjects, measured, out, ref) if subjects else ()),
        _wobble_score(wobble_out, wobble_in, measured.out),
        *_itf_scores(measured),
        *_pulse_scores(measured),
    )
    columns = _columns(measured, ref, subjects) | {name: values(out_speeds) for name, _, _, values in SPEED_SCORES}
    extra = {"wobble_out": wobble_out * REPORT_LONG_SIDE_PX, "wobble_in": wobble_in * REPORT_LONG_SIDE_PX}
    return Judgement("robust", out, ref, scores, (SUBJECT_NOTE,) if subjects else (), columns, extra)


SPEED_SCORES: tuple[tuple[str, str, Better, Callable[[Speeds], Series]], ...] = (
    ("rest", "share", "higher", lambda speeds: speeds.rest),
    ("travel", "px at 1920 / s", "lower", lambda speeds: REPORT_LONG_SIDE_PX * speeds.travel),
    ("mean_zoom_speed", "% / s", "lower", lambda speeds: 100 * speeds.zoom_speed),
)


def _speeds(track: Track) -> Speeds:
    return measure_speeds(*track.arrays, track.key_steps)


def _speed_scores(out: Speeds, ref: Speeds, track: Track) -> list[Score]:
    reason = "" if np.isfinite(out.rest).any() else "the motion could not be tracked for a continuous third of a second"
    return [
        Score(name, out.mean(values(out)), unit, better, ref.mean(values(ref)), track.failures, len(track.step), reason)
        for name, unit, better, values in SPEED_SCORES
    ]


def _subject_scores(subjects: Subjects, measured: Measured, out: VideoInfo, ref: VideoInfo | None) -> list[Score]:
    """Return how much of the picture the subject takes up, and how it moves while in view."""
    filmed = measured.ref if ref else measured.out

    def moves(subject: Subject | None, video: VideoInfo | None) -> Motion | None:
        return motion(subject.track, video.size, filmed, subject.share) if subject and video else None

    scores = motion_scores(moves(subjects.out, out), moves(subjects.ref, ref), subjects.out.track)
    failures, total = subjects.out.failures, subjects.out.pairs
    return [
        Score("subject", subjects.out.share, "share", "neither", subjects.ref.share if subjects.ref else None),
        *(
            replace(score, name=f"subject_{score.name}", failures=failures, total=total)
            for score in scores
            if score.name in SUBJECT_SCORES
        ),
    ]


def _wobble(track: Track) -> Series:
    if len(track.t_s) < 3:
        return np.full((1, 1), np.nan)
    return wobble_map(np.array(track.t_s), np.array(track.grid))


def _rms(values: Series) -> float | None:
    return reduce_finite(values, lambda finite: np.sqrt(np.mean(finite**2)))


def _wobble_score(out_value: Series, ref_value: Series, track: Track) -> Score:
    value, before = _rms(out_value * REPORT_LONG_SIDE_PX), _rms(ref_value * REPORT_LONG_SIDE_PX)
    unmeasured = int(np.isnan(out_value).sum())
    sparse = f"{unmeasured} of {out_value.size} grid cells had too few tracks" if unmeasured else ""
    note = too_short_note(track) or sparse
    return Score("wobble", value, "px at 1920", "lower", before, track.failures, len(track.step), note)


def _itf_scores(measured: Measured) -> list[Score]:
    total, reason = len(measured.out.itf_db), "the video has fewer than two frames"
    plain, aligned = finite_mean(measured.out.itf_db), finite_mean(measured.out.aligned_itf_db)
    return [
        Score(
            "itf",
            plain,
            "dB",
            "higher",
            finite_mean(measured.ref.itf_db),
            0,
            total,
            "" if plain is not None else reason,
        ),
        Score(
            "itf_aligned",
            aligned,
            "dB",
            "higher",
            finite_mean(measured.ref.aligned_itf_db),
            int(np.isnan(measured.out.aligned_itf_db).sum()),
            total,
            "" if aligned is not None else "no pair of frames could be aligned",
        ),
    ]


def _pulse_scores(measured: Measured) -> list[Score]:
    out, ref = (
        sharpness_deviations(np.array(track.t_s[1:]), np.array(track.sharpness_levels), np.array(track.is_cut))
        for track in (measured.out, measured.ref)
    )
    soft_out, soft_in = (finite_mean((one.min(axis=1) < SOFT_DEVIATION).astype(float)) for one in (out, ref))
    reason = "" if len(out) else "the video has fewer than three frames"
    return [
        Score("pulse", _rms(out), "log ratio", "lower", _rms(ref), 0, len(out), reason),
        Score("soft_frames", soft_out, "share", "lower", soft_in, 0, len(out), reason),
    ]


def _columns(measured: Measured, ref: VideoInfo | None, subjects: Subjects | None) -> dict[str, Series]:
    """Return columns per output frame; the input path is sampled at its times. Lengths in px at 1920, degrees, the
    scale in % of the first frame's.
    """
    t_s = np.array(measured.out.t_s)
    columns = {"t_s": t_s, **_path_columns("out", measured.out, t_s)}
    if subjects is not None:
        columns |= _path_columns("subject_out", subjects.out.track, t_s)
        columns |= _path_columns("subject_in", subjects.ref.track, t_s) if subjects.ref else {}
    columns["itf_db"] = np.concatenate([[np.nan], measured.out.itf_db])[: len(t_s)]
    if ref is None:
        return columns
    columns |= _path_columns("in", measured.ref, t_s)
    for name in ("visible", "empty", "distortion", "sharpness"):
        columns[name] = np.array(getattr(measured.overlap, name), float)
    margins = np.array(measured.overlap.margins, float).reshape(-1, 4)
    return columns | {f"crop_{edge}": margins[:, i] for i, edge in enumerate(EDGES)}


def _path_columns(name: str, track: Track, sample_s: Series) -> dict[str, Series]:
    names = [f"x_{name}_px", f"y_{name}_px", f"roll_{name}_deg", f"zoom_{name}_percent"]
    if len(track.t_s) < 2:
        return {column: np.full(len(sample_s), np.nan) for column in names}
    steps = np.nan_to_num(np.array(track.step), posinf=0.0)  # a failed pair adds no motion to the plotted path
    position = np.vstack([np.zeros(4), np.cumsum(steps, axis=0)])
    position[:, :2] *= REPORT_LONG_SIDE_PX
    position[:, 2], position[:, 3] = np.degrees(position[:, 2]), 100 * np.exp(position[:, 3])
    is_measured = np.pad(np.isfinite(np.asarray(track.step)).all(axis=1), 1)
    position[~(is_measured[:-1] | is_measured[1:])] = np.nan  # frames that no measured pair includes
    return dict(zip(names, resample_linearly(np.asarray(track.t_s), position, sample_s).T, strict=True))

"""A run whose matches disagree with its fitted motion warns, and predicts no factor. The camera jitters by 1 px."""

from dataclasses import replace
from fractions import Fraction

import numpy as np
import pytest

from stabilize.core import MATCH_PARTS, PairStatus, Timeline
from stabilize.core.gyro_sync import GyroSync
from stabilize.reporting.doubt import FitQuality, confidence_of_frames, fit_quality
from stabilize.reporting.summary import verdict
from stabilize.reporting.tracking import tracking_of
from tests.stabilize.note_kinds import kinds
from tests.stabilize.path.jittering_camera import FRAMES, PX, SHIFT, motion_of, wrong_gyro
from tests.stabilize.reporting.solved_evidence import PAIRS, evidence_of, fractions, losing


def noise(sigma_px, pairs=FRAMES - 1):
    values = np.random.default_rng(1).normal(0, sigma_px * PX, (pairs, *MATCH_PARTS, 2))
    return np.broadcast_to(values, (FRAMES - 1, *values.shape[1:])).astype(np.float16)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "fault",
    [
        {"match_residual": noise(1.5)},
        {"match_residual": noise(1.5), "status": np.full(FRAMES - 1, PairStatus.FAINT, np.uint8)},
        {"error": fractions(2.5 * PX)},
        {"residual": fractions(PX)},
    ],
    ids=["noisy matches", "faint matches", "imprecise fit", "snow"],
)
def test_a_doubtful_run_warns_and_claims_no_factor(fault):
    evidence = evidence_of(motion_of(**fault))
    assert evidence.shake_unknown == "doubtful" and evidence.vibration_bound_px is None
    assert "tracking_unreliable" in [note.kind for note in evidence.notes if note.severity == "warning"]
    assert "lower" not in verdict(evidence)


@pytest.mark.parametrize(
    ("motion", "rotation"),
    [
        (motion_of(8 * SHIFT, match_residual=noise(1.5), residual=fractions(PX)), None),
        (motion_of(0 * SHIFT, match_residual=noise(1.5)), None),
        (motion_of(match_residual=noise(3, pairs=1)), None),
        (motion_of(match_residual=noise(1.5)), wrong_gyro()[1]),
        (motion_of(match_residual=None), None),
    ],
    ids=["violent shake", "tripod", "steady parallax", "gyro log", "old file"],
)
def test_residuals_that_cannot_spoil_the_result_raise_no_doubt(motion, rotation):
    assert not tracking_of(motion, rotation, motion.timeline).is_doubtful


def test_shake_within_the_tracking_errors_is_left_as_it_is():
    motion = motion_of(match_residual=noise(1.5), error=fractions(2 * PX))
    evidence = evidence_of(motion)
    assert evidence.least_crop_kept == pytest.approx(1) and "left_unchanged" in kinds(evidence.notes)
    locked = evidence_of(motion, "path.tripod=true")
    assert locked.crop_kept < 0.99 and "left_unchanged" not in kinds(locked.notes)


@pytest.mark.parametrize(("rough_fraction", "confidence"), [(0.3, 1), (0.7, 0)])
def test_a_minority_of_rough_pairs_does_not_hide_the_shake(rough_fraction, confidence):
    error = np.float32(PX * np.where(rough_fraction * len(PAIRS) > PAIRS, 6, 0.1))
    assert fit_quality(motion_of(match_residual=noise(1.5), error=error), PAIRS).confidence == confidence


@pytest.mark.parametrize("rough_fraction", [0.3, 0.4, 0.48])
def test_the_noise_of_scattered_rough_pairs_is_not_taken_for_shake(rough_fraction):
    """Most accelerations then include a rough pair, although most pairs are precise."""
    random = np.random.default_rng(0)
    error = PX * np.where(random.permutation(PAIRS) < rough_fraction * len(PAIRS), 2, 0.05)
    fitted_noise = random.normal(size=SHIFT.shape) * error[:, None] / np.sqrt(2)
    still_camera = motion_of(fitted_noise, match_residual=noise(1.5), error=np.float32(error))
    assert fit_quality(still_camera, PAIRS).confidence == 0


def test_the_correction_fades_out_only_in_the_stretch_that_is_not_confirmed():
    short, pairs = motion_of(), np.arange(480)
    names = "H_next_prev", "mesh", "status", "model", "coverage", "residual", "match_residual"
    motion = replace(
        short,
        timeline=Timeline(np.arange(481), Fraction(1, 30)),
        error=np.float32(PX * np.where(pairs < 240, 0.02, 3)),
        **{name: getattr(short, name)[pairs % len(PAIRS)] for name in names},
    )
    confidence = confidence_of_frames(motion, motion.shots)
    assert (confidence[:150] == 1).all() and (confidence[330:] == 0).all()
    assert np.abs(np.diff(confidence)).max() < 0.05


@pytest.mark.parametrize(
    ("acceleration", "unexplained", "error", "confidence"),
    [(0.45, 0.35, 0.22, 0), (0.9, 2.4, 0.07, 1), (2.5, 1.6, 0.9, 1), (0.1, 0.4, 0.2, 1), (0.4, 0.1, 0.2, 1)],
    ids=["plain walls", "parallax", "strong shake", "slow sway", "clean matches"],
)
def test_any_one_sign_of_a_gain_keeps_the_correction(acceleration, unexplained, error, confidence):
    assert FitQuality(acceleration, unexplained, error, 0.3).confidence == confidence


def swaying(deformation_px, shake=0.0, phase_axes=(10, 17), zoom=1.0):
    """A layer that sways by 2 px, and whose parts sway with phases of their own along some axes of the mesh."""
    angle = 2 * np.pi * 0.6 * np.arange(FRAMES) / 30
    phase = np.random.default_rng(2).uniform(0, 2 * np.pi, (*phase_axes, 2))
    mesh = np.diff(deformation_px * PX * np.sin(angle[:, None, None, None] + phase), axis=0) * np.ones((10, 17, 1))
    shift = np.diff(2 * PX * np.sin(angle))[:, None] + shake * SHIFT
    motion = motion_of(shift, mesh=mesh.astype(np.float16), error=fractions(0.02 * PX))
    return replace(motion, H_next_prev=motion.H_next_prev @ np.diag([zoom, zoom, 1]))


@pytest.mark.parametrize(
    ("motion", "confidence"),
    [
        (swaying(0.3), 1),
        (swaying(3), 0),
        (swaying(3, shake=3), 1),
        (swaying(3, zoom=1.01), 1),
        (swaying(3, phase_axes=(10, 1)), 1),
        (swaying(3, phase_axes=(1, 17)), 1),
    ],
    ids=["parallax", "rippling light", "with strong shake", "a walk on a gimbal", "slow jello", "rotated jello"],
)
def test_the_sway_of_a_layer_that_deforms_as_much_is_not_corrected(motion, confidence):
    assert confidence_of_frames(motion, motion.shots) == pytest.approx(confidence)


@pytest.mark.parametrize(("columns", "is_rigid", "cause"), [(4, True, "ambiguous"), (4, False, None), (2, True, None)])
def test_a_still_half_beside_a_shaking_one_is_not_already_steady(columns, is_rigid, cause):
    residual = np.zeros((len(PAIRS), *MATCH_PARTS, 2), np.float16)
    residual[:, :, :columns] = 2 * SHIFT[:, None, None] if is_rigid else noise(2.8)[:, :, :columns]
    assert evidence_of(motion_of(0 * SHIFT, match_residual=residual)).shake_unknown == cause


def test_a_part_that_jerks_before_a_hand_held_camera_does_not_dispute_the_background():
    residual = np.zeros((len(PAIRS), *MATCH_PARTS, 2), np.float16)
    residual[:, :, :3] = 2 * SHIFT[::-1, None, None]
    assert evidence_of(motion_of(0.3 * SHIFT, match_residual=residual)).shake_unknown != "ambiguous"


@pytest.mark.parametrize(("snow_s", "is_doubtful"), [(5, False), (20, True)])
def test_a_third_of_a_minute_raises_doubt_and_a_few_seconds_do_not(snow_s, is_doubtful):
    short, pairs = motion_of(), np.arange(1800)
    names = "H_next_prev", "mesh", "status", "model", "coverage", "match_residual"
    motion = replace(
        short,
        timeline=Timeline(np.arange(1801), Fraction(1, 30)),
        residual=np.float32(PX * (pairs < 30 * snow_s)),
        **{name: getattr(short, name)[pairs % len(PAIRS)] for name in names},
    )
    assert tracking_of(motion, None, motion.timeline).is_doubtful == is_doubtful


@pytest.mark.parametrize(("tracked_pairs", "is_unconfirmed"), [(15, True), (40, False)])
def test_half_a_second_of_tracks_does_not_confirm_a_log(tracked_pairs, is_unconfirmed):
    sync = GyroSync(offset_s=0, video_start_s=0, readout_s=0, focal_px=640, ois="none")
    motion, rotation = losing(tracked_pairs <= PAIRS, PairStatus.DARK), replace(wrong_gyro()[1], sync=sync)
    assert tracking_of(motion, rotation, motion.timeline).is_unconfirmed == is_unconfirmed


@pytest.mark.parametrize(("rough_fraction", "cause"), [(0.3, None), (0.7, "imprecise")])
def test_a_log_alone_gives_no_bound_of_the_result(rough_fraction, cause):
    status = np.where(rough_fraction * len(PAIRS) > PAIRS, PairStatus.FAINT, PairStatus.OK).astype(np.uint8)
    evidence = evidence_of(motion_of(SHIFT, status=status), rotation=wrong_gyro()[1])
    assert evidence.shake_unknown == cause
    assert (evidence.vibration_bound_px is None) == (cause == "imprecise")


@pytest.mark.parametrize("fps", [30, 60, 120])
def test_the_acceleration_does_not_depend_on_the_frame_rate(fps):
    position_px = 0.5 * (30 * np.arange(FRAMES) / fps) ** 2 / 10  # 0.1 px per (1/30 s) squared
    shift = np.diff(position_px)[:, None] * (PX, 0)
    motion = motion_of(shift, timeline=Timeline(np.arange(FRAMES), Fraction(1, fps)))
    assert fit_quality(motion, PAIRS).acceleration_px == pytest.approx(0.1)

"""What a gyroscope's rotation makes of points, against the truth of cameras that were never drawn."""

import shutil
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import numpy as np
import pytest

import samples
from stabilize import gyro_rotation, stabilize_video
from stabilize.config import Config
from stabilize.core import Motion
from stabilize.fusion.gyro.rotation_fields import rotation_fields
from stabilize.fusion.sync.rotation import camera_rotation
from stabilize.geometry.grid import node_positions, sample
from stabilize.gyro.errors import GyroError, LensError
from stabilize.settings import GyroConfig
from tests import generated
from tests.stabilize.fusion.exact_gyro import CAMERAS, COLS, FRAMES, ROWS, known_gyro, motion_of

CLIP = Path(__file__).parents[3] / "samples" / "clips" / "handheld.mp4"


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", CAMERAS)
def test_fields_map_points_at_infinity_like_the_true_camera(name: str) -> None:
    """From an ideal point to the real picture, into the world, and back by the next frame."""
    spec, true = CAMERAS[name], samples.truth(CAMERAS[name])
    motion = motion_of(spec)
    fields, geometry = rotation_fields(camera_rotation(motion, known_gyro(spec)), (ROWS, COLS)), motion.geometry
    displacement, shutter = fields.displacement(slice(0, FRAMES - 1)), fields.shutter(slice(0, FRAMES))
    nodes = node_positions(ROWS, COLS, geometry.half_extent).reshape(-1, 2)
    inner = np.all(np.abs(nodes) < np.array(geometry.half_extent) * 0.8, axis=1)
    errors, moved = [], []
    for i in range(FRAMES - 1):
        real = nodes + shutter[i].reshape(-1, 2)
        looks = true.directions_world(geometry.to_px(real), i)
        expected = true.project(true.position_m[i] + 1e7 * looks, i + 1)
        ideal = nodes + displacement[i].reshape(-1, 2)
        found = ideal + sample(shutter[i + 1][None], ideal[None], geometry.half_extent)[0]
        errors.append((geometry.to_px(found) - expected)[inner])
        moved.append((expected - geometry.to_px(nodes))[inner])
    assert fields.known.all()
    assert np.sqrt(np.mean(np.square(moved))) > 2  # px: there was something to be explained
    assert np.sqrt(np.mean(np.square(errors))) < (0.1 if spec.ois else 0.05)


@pytest.mark.slow
def test_rows_are_straight_under_strong_shake() -> None:
    """33 ms of readout at 5 Hz: where an ideal frame's points look is what a pinhole without shutter would see."""
    spec = replace(CAMERAS["down"], lens=samples.Lens(520))
    true, motion = samples.truth(spec), motion_of(spec)
    fields, geometry = rotation_fields(camera_rotation(motion, known_gyro(spec)), (ROWS, COLS)), motion.geometry
    shutter = fields.shutter(slice(0, FRAMES))
    nodes = node_positions(ROWS, COLS, geometry.half_extent).reshape(-1, 2)
    still = replace(spec, shutter=samples.Shutter())
    bent: list[np.ndarray] = []
    straight: list[np.ndarray] = []
    for i in range(FRAMES):
        for source, out in ((nodes, bent), (nodes + shutter[i].reshape(-1, 2), straight)):
            looks = true.directions_world(geometry.to_px(source), i)
            seen = samples.truth(still).project(true.position_m[i] + 1e7 * looks, i)
            out.append(seen - geometry.to_px(nodes))
    assert np.sqrt(np.mean(np.square(bent))) > 4
    assert np.sqrt(np.mean(np.square(straight))) < 0.1


def test_a_gap_in_the_log_is_not_known() -> None:
    spec = CAMERAS["down"]
    gyro = known_gyro(spec)
    gap = replace(gyro, track=replace(gyro.track, gaps_s=np.array([[0.1, 0.2]])))
    t = motion_of(spec).timeline.time_s
    expected = [not any(0.1 < s < 0.2 for s in pair) for pair in pairwise(t)]
    assert rotation_fields(camera_rotation(motion_of(spec), gap), (ROWS, COLS)).known.tolist() == expected


@pytest.mark.slow
def test_a_log_of_another_clip_is_refused(handheld: Path, handheld_motion: Motion, tmp_path: Path) -> None:
    """Whichever way it disagrees, a note gives the reason and the log is not used."""
    other = replace(samples.CLIPS["handheld"], seed=99)
    samples.write_log(samples.sample_log(other), tmp_path / "other.csv")
    fields, notes = gyro_rotation(handheld, handheld_motion, tmp_path / "other.csv")
    assert fields is None
    assert notes[0].kind == "gyro_unused"
    (tmp_path / "none.csv").write_text("nothing\n")
    with pytest.raises(GyroError):
        gyro_rotation(handheld, handheld_motion, tmp_path / "none.csv")


@pytest.mark.slow
def test_a_file_with_only_the_name_of_a_log_causes_a_note(tmp_path: Path) -> None:
    """Boxes that a tracker wrote beside the clip: alone they are a note, and the log behind them is used."""
    clip, motion = tmp_path / "clip.mp4", motion_of(CAMERAS["global"])
    shutil.copy(CLIP, clip)
    (tmp_path / "clip.csv").write_text("frame,x,y,w,h\n" + "".join(f"{i},{i % 7},3,40,50\n" for i in range(60)))
    fields, notes = gyro_rotation(clip, motion)
    assert fields is None
    assert [note.kind for note in notes] == ["gyro_unused"] and "clip.csv" in notes[0]
    with pytest.raises(GyroError):  # it is an error only where it is named
        gyro_rotation(clip, motion, tmp_path / "clip.csv")
    shutil.copy(CLIP.with_suffix(".csv"), tmp_path / "clip_gyro.csv")
    fields, notes = gyro_rotation(clip, generated.motion_of(clip))
    assert fields is not None and fields.known.any()
    assert [note.kind for note in notes] == ["gyro_unused"] and "clip.csv" in notes[0]


def test_given_files_are_read_before_any_work_and_unused_logs_are_noted(tmp_path: Path) -> None:
    motion, log = motion_of(CAMERAS["global"]), CLIP.with_suffix(".csv")
    off = Config(gyro=GyroConfig(use="off"))
    rotation, (note,) = gyro_rotation(CLIP, motion, log, off)
    assert rotation is None and note.kind == "gyro_off" and str(log) in note
    assert gyro_rotation(CLIP, motion, config=off) == (None, ())
    (tmp_path / "lens.json").write_text("{}")
    stages: list[str] = []
    with pytest.raises(LensError):
        stabilize_video(
            CLIP,
            tmp_path / "out.mp4",
            Config(gyro=GyroConfig(lens=str(tmp_path / "lens.json"))),
            lambda stage, *_: stages.append(stage),
        )
    assert not stages and not (tmp_path / "out.mp4").exists()


def test_the_lens_log_of_a_recording_is_used(tmp_path: Path) -> None:
    """The three files of a DVS recording, the lens shift with them: as far from the truth as the clock allows."""
    from stabilize.gyro.readers import read_log

    spec = replace(samples.CLIPS["ois"], duration_s=1.0)
    log = read_log(samples.write_dvs(spec, tmp_path / "v"))
    assert log.ois is not None and log.readout_s == pytest.approx(spec.shutter.readout_s)
    t = log.ois.time_s - samples.gyrolog.DVS_START_S + log.origin_s
    px = log.ois.shift * np.array([640 / 4032, 360 / 2272])
    np.testing.assert_allclose(px, samples.truth(spec).lens_shift_px(t), atol=2e-3)
    rate = log.gyro_rad_s @ np.asarray(log.R_cam_gyro).T
    expected = samples.sample_log(spec)
    np.testing.assert_allclose(rate, expected.gyro_rad_s, atol=1e-6)  # PHONE's axes are the camera's


@pytest.mark.slow
def test_progress_of_synchronisation() -> None:
    seen: list[tuple[str, int, int]] = []
    motion = generated.motion_of(CLIP)
    fields, _ = gyro_rotation(CLIP, motion, config=Config(), progress=lambda *step: seen.append(step))
    assert fields is not None
    assert seen[-1] == ("gyro", len(motion.timeline), len(motion.timeline))

"""OIS samples from tables: reading, `--ois`, the calibration of their scale and signs, and `--ois-free`."""

import json
import re
from dataclasses import replace

import av
import cv2
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from benchmarks.gyro import ois_clips
from stabilize import analyse, stabilize_video
from stabilize.cli.boundary import run
from stabilize.cli.gyro_logs import sync_facts
from stabilize.cli.gyroscope import measure_tracks
from stabilize.errors import UsageError
from stabilize.fusion.sync.find import candidate_logs
from stabilize.fusion.sync.match import compare_logs, synced_gyro
from stabilize.gyro.concatenate import concatenate_logs
from stabilize.gyro.estimate import logged_shift, match_logs
from stabilize.gyro.log import RawOis
from stabilize.gyro.readers import Candidate, read_log
from stabilize.gyro.readers.ois_table import select_ois
from stabilize.settings import GyroConfig
from stabilize.settings.config import Config
from stabilize.storage.input_files import with_absolute_files
from stabilize.video.probe import probe
from tests.gray import to_gray
from tests.gyro import dvs_recording as dvs
from tests.gyro.commandline import CLIPS
from tests.gyro.dvs_recording import write_table
from tests.gyro.estimate import simulate
from tests.recordings import NO_TEST_DATA, TEST_DATA

TIME_S = np.arange(100) / 200
STAMP_NS = (1.7e9 + TIME_S) * 1e9
RATES, POSITION = np.sin(TIME_S[:, None] * [3, 5, 7]), np.cos(TIME_S[:, None] * [4, 6])
GYRO_HEADER = "timestamp_ns,gx,gy,gz,"
SCENE = simulate.Scene("hand", 1.5, ois_gain=0.8, translate=False, features=25)


@pytest.fixture
def table(tmp_path):
    return write_table(tmp_path / "g.csv", GYRO_HEADER + "ois_x,ois_y", STAMP_NS, RATES, POSITION)


@pytest.fixture(scope="module")
def dvs_video(tmp_path_factory):
    return dvs.render(tmp_path_factory.mktemp("dvs") / "v.mp4")


@pytest.fixture(scope="module")
def video_without_ois(tmp_path_factory):
    return dvs.render(tmp_path_factory.mktemp("dvs") / "v.mp4", 45, ois=False)


@pytest.fixture
def log_without_ois(tmp_path):
    gyro = np.loadtxt(dvs.GYRO)[:400]
    return write_table(tmp_path / "g.csv", "t_us,gx_rad_s,gy_rad_s,gz_rad_s", gyro[:, :4])


def match_of(log, tracks):
    match, _ = match_logs([Candidate(log)], lambda: tracks)
    assert match.sync.accepted
    return match


def frame_shift_px(match):
    shift = logged_shift(match.log.ois, match.sync, match.tracks.width, match.tracks.height).at(match.capture_s)
    return shift - shift.mean(axis=0)


@pytest.mark.parametrize("names", ["ois_x,ois_y", "xShift,yShift", "OIS X (px),OIS Y (pixels)"])
def test_ois_columns_are_read_from_the_rows_that_have_them(tmp_path, names):
    sparse = np.where(np.arange(100)[:, None] % 2, np.nan, POSITION)
    path = write_table(tmp_path / "g.csv", GYRO_HEADER + names, STAMP_NS, RATES, sparse)
    path.write_text(path.read_text().replace("nan", ""))
    log = read_log(path)
    assert len(log.time_s) == 100 and log.raw_ois.is_in_pixels == ("px" in names)
    np.testing.assert_allclose(log.raw_ois.time_s, TIME_S[::2], atol=1e-5)
    np.testing.assert_allclose(log.raw_ois.position, POSITION[::2])
    assert len(concatenate_logs([log, log], [0, 0.5]).raw_ois.time_s) == 100


@pytest.mark.parametrize(
    "names", ["ois_pitch,ois_yaw", "ois0,ois1", "eis_shift_x_px,eis_shift_y_px", "noise_a,noise_b"]
)
def test_other_columns_are_not_used_and_give_a_warning_if_they_name_ois(tmp_path, names):
    log = read_log(write_table(tmp_path / "g.csv", GYRO_HEADER + names, STAMP_NS, RATES, POSITION))
    assert log.raw_ois is None and bool(log.warnings) == names.startswith("ois")


def test_a_single_ois_column_gives_a_warning(tmp_path):
    log = read_log(write_table(tmp_path / "g.csv", GYRO_HEADER + "ois_x", STAMP_NS, RATES, POSITION[:, 0]))
    assert log.raw_ois is None and "ois_y" in log.warnings[0]


@pytest.mark.parametrize("separator, delimiter, point", [(",", ",", "."), (".", ";", ","), (" ", ";", ",")])
def test_timestamps_may_have_thousands_separators(table, separator, delimiter, point):
    stamps = [f"{int(stamp):,}".replace(",", separator) for stamp in STAMP_NS]
    file = table.with_name("o.csv")
    rows = [("t_ns", "ois_x", "ois_y"), *((f'"{stamp}"', f"{i}{point}5", "0") for i, stamp in enumerate(stamps))]
    file.write_text("\n".join(map(delimiter.join, rows)))
    samples = select_ois(read_log(table), str(file)).raw_ois
    np.testing.assert_allclose(samples.time_s, TIME_S, atol=1e-5)
    np.testing.assert_allclose(samples.position[:, 0], np.arange(100) + 0.5)


def test_an_invalid_first_row_is_not_taken_for_the_header(tmp_path):
    gyro = write_table(tmp_path / "g.csv", "t_ns,gz,gy,gx\n1,N/A,0,0", STAMP_NS, RATES)
    log = read_log(gyro)
    np.testing.assert_allclose(log.gyro_rad_s, RATES[:, ::-1])
    log = select_ois(log, str(write_table(tmp_path / "o.csv", "t_ns,ois_y,ois_x\n1,N/A,0", STAMP_NS, POSITION)))
    np.testing.assert_allclose(log.raw_ois.position, POSITION[:, ::-1])
    assert "line 2" in log.notes[-1]


def test_the_setting_replaces_or_removes_the_samples(tmp_path, table):
    video, off = tmp_path / "v.mp4", Config(gyro=GyroConfig(ois="off"))
    file = write_table(tmp_path / "o.csv", "ois_y,ois_x,t", POSITION, STAMP_NS / 1e6)
    [replaced] = candidate_logs(video, table, GyroConfig(ois=str(file)))
    np.testing.assert_allclose(replaced.log.raw_ois.position, POSITION[:, ::-1])
    [removed] = candidate_logs(video, table, with_absolute_files(off).gyro)
    assert removed.log.raw_ois is None
    video.write_bytes(b"no log")
    with pytest.raises(UsageError, match="gyro log"):
        candidate_logs(video, None, GyroConfig(ois=str(file)))


@pytest.mark.parametrize(
    "header, stamps, position, reason",
    [
        ("t_ns,a,b", STAMP_NS, POSITION, "no column"),
        ("t_s,ois_x,ois_y", TIME_S, POSITION, "overlap"),
        ("t_ns,ois_x,ois_y", STAMP_NS, 0 * POSITION, "never changes"),
        ("t_ns,ois_x,ois_y", STAMP_NS[:3], POSITION[:3], "has 3"),
        ("t_ns,ois_x,ois_y", STAMP_NS, np.vstack([POSITION[:40], np.full((60, 2), np.inf)]), "line 42"),
        ("t_ns,ois_x,ois_y", STAMP_NS[:0], POSITION[:0], "no line"),
    ],
)
@pytest.mark.usefixtures("no_work")
def test_a_bad_file_is_refused_before_any_work(table, command, *, header, stamps, position, reason):
    file = write_table(table.with_name("o.csv"), header, stamps, position)
    code, message = command("gyro", "sync", CLIPS / "walk.mp4", table, "--ois", file)
    assert code == 1 and "o.csv" in message and reason in message


@pytest.mark.slow
def test_scale_signs_axes_and_delay_are_estimated_unless_they_are_stated():
    log, tracks, world = simulate.log(SCENE), simulate.tracks(SCENE), simulate.World(SCENE)
    shift_px = world.lens_shift(log.time_s - SCENE.offset_s) * SCENE.focal_px
    raw = RawOis(log.time_s - 0.003, 2048 + shift_px[:, ::-1] * (-30, 40))
    true_px = world.lens_shift(tracks.time_s) * SCENE.focal_px
    for samples in (raw, RawOis(raw.time_s, shift_px, True)):
        error_px = frame_shift_px(match_of(replace(log, raw_ois=samples), tracks)) - true_px
        assert error_px.std(axis=0).max() < 0.1 * true_px.std()
    inverted = RawOis(log.time_s, -shift_px, True, source="logs/o.csv")
    contradicted, notes = match_logs([Candidate(replace(log, raw_ois=inverted))], lambda: tracks)
    assert contradicted.sync.accepted and contradicted.log.ois is None and contradicted.notes
    assert any(note.startswith("o.csv") for note in notes)


@pytest.mark.slow
def test_the_delay_is_given_with_a_standard_error_that_covers_the_truth_and_grows_with_parallax():
    def delay_and_error_ms(scene):
        log = simulate.log(scene)
        shift_px = simulate.World(scene).lens_shift(log.time_s - scene.offset_s) * scene.focal_px
        match = match_of(replace(log, raw_ois=RawOis(log.time_s - 0.003, shift_px, True)), simulate.tracks(scene))
        return re.search(r"(\S+) \+- (\S+) ms", " ".join(match.notes)).groups()

    delay_ms, error_ms = np.array([delay_and_error_ms(replace(SCENE, translate=on)) for on in (False, True)], float).T
    assert (np.abs(delay_ms - 3) < 2 * error_ms).all()
    assert error_ms[0] < 1 < error_ms[1] < 3


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.exhaustive  # test_ois_columns_are_read_... and test_scale_signs_axes_... cover its two steps
def test_ois_from_a_csv_gives_the_result_of_the_dvs_files(tmp_path, dvs_video):
    tracks, gyro = measure_tracks(probe(dvs_video)), np.loadtxt(dvs.GYRO)
    columns = gyro[:, 0] * 1e3, gyro[:, 1:4], dvs.ois_counts(gyro[:, 0] * 1e-6)
    table = write_table(tmp_path / "g.csv", GYRO_HEADER + "ois_x,ois_y", *columns)
    own, csv = (match_of(read_log(file), tracks) for file in (dvs.GYRO, table))
    np.testing.assert_allclose(csv.sync.log_time(csv.capture_s), own.sync.log_time(own.capture_s), atol=1e-3)
    assert csv.sync.readout_s == pytest.approx(own.sync.readout_s, abs=1e-3)
    assert csv.sync.focal_px == pytest.approx(own.sync.focal_px, rel=0.02)
    np.testing.assert_allclose(frame_shift_px(csv), frame_shift_px(own), atol=0.3)
    facts = sync_facts(csv)
    assert facts["residual_with_ois_px"] < 0.1 < facts["residual_px"]


@pytest.mark.slow
@pytest.mark.parametrize("improper", [False, True])
def test_sync_gives_the_start_in_the_log_and_the_misalignment(improper):
    mount = Rotation.from_euler("zx", [90, 4], degrees=True)
    scene = replace(SCENE, ois_gain=0, R_cam_gyro=mount, improper=improper)
    facts = sync_facts(match_of(simulate.log(scene, pad_s=2), simulate.tracks(scene)))
    assert facts["video_start_s"] == pytest.approx(2, abs=0.002)
    assert facts["misalignment_deg"] == pytest.approx(4, abs=0.5)
    assert facts["residual_px"] < 2 * scene.noise_px and facts["residual_with_ois_px"] is None


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_the_report_gives_the_synchronisation(dvs_video, tmp_path):
    report = stabilize_video(dvs_video, tmp_path / "out.mp4", gyro=dvs.GYRO, ois=dvs.OIS, scale=0.4)
    sync = json.loads(json.dumps(report.record()))["gyro_sync"]
    assert sync["ois"] == "logged" and sync["focal_px"] == pytest.approx(dvs.FOCAL_PX, rel=0.02)
    assert (sync["offset_s"], sync["readout_s"]) == pytest.approx((1639.501, dvs.READOUT_S), abs=1e-3)
    assert f"{report.cropping_ratio:.2f}" in report.verdict


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_solve_gives_the_synchronisation(dvs_video, tmp_path, capsys):
    motion, path = str(tmp_path / "m.npz"), str(tmp_path / "p.npz")
    assert run(["analyze", str(dvs_video), "--end", "0.6", "-o", motion, "-q"]) == 0
    capsys.readouterr()
    assert run(["solve", motion, "--gyro", str(dvs.GYRO), "-o", path, "--json"]) == 0
    sync = json.loads(capsys.readouterr().out)["gyro_sync"]
    assert sync["ois"] == "logged" and sync["offset_s"] == pytest.approx(1639.501, abs=2e-3)


def displacement_px(video, reference):
    """Return the displacement (frames, points, 2) between the same frames of two videos, on a grid."""
    points = np.mgrid[40 : dvs.WIDTH - 30 : 100, 35 : dvs.HEIGHT - 30 : 40].reshape(2, -1).T.astype(np.float32, "C")
    displacements = []
    with av.open(str(video)) as first, av.open(str(reference)) as second:
        for frames in zip(first.decode(video=0), second.decode(video=0), strict=False):
            assert frames[0].time == frames[1].time
            images = [to_gray(frame) for frame in frames]
            displacements.append(cv2.calcOpticalFlowPyrLK(*images, points, None)[0] - points)
    return np.array(displacements)


@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.exhaustive
def test_the_ois_free_video_equals_frames_rendered_without_ois(video_without_ois, tmp_path, command):
    video = dvs.render(tmp_path / "v.mp4", 45)
    assert command("gyro", "sync", video, dvs.GYRO, "--ois-free", tmp_path / "free.mp4", "--json")[0] == 0
    before, after = (displacement_px(file, video_without_ois) for file in (video, tmp_path / "free.mp4"))
    within_frames = before - before.mean(axis=1, keepdims=True)  # one shift for all rows would leave this
    assert after.shape == before.shape
    assert np.sqrt(np.mean(after**2)) < 0.1 < within_frames.std()  # the measurement itself has an error of 0.05 px


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_no_ois_free_video_is_written_without_ois(video_without_ois, log_without_ois, tmp_path, command):
    code, message = command("gyro", "sync", video_without_ois, log_without_ois, "--ois-free", tmp_path / "free.mp4")
    assert code == 1 and "--ois" in message and not list(tmp_path.glob("free*"))


@pytest.mark.slow
@pytest.mark.usefixtures("no_work")
@pytest.mark.parametrize("words, code", [("new.mp4 --ois off", 2), ("new.txt", 2), ("-", 2), ("old.mp4", 4)])
def test_an_impossible_ois_free_video_is_refused_before_any_work(table, command, monkeypatch, words, code):
    monkeypatch.chdir(table.parent)
    table.with_name("old.mp4").write_text("kept")
    assert command("gyro", "sync", CLIPS / "walk.mp4", table, "--ois-free", *words.split())[0] == code


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_ois_off_also_disables_the_estimate_from_the_video(dvs_video, log_without_ois):
    motion = analyse(dvs_video, end=1)
    for ois in (None, "off"):
        config = GyroConfig(ois=ois, focal_px=dvs.FOCAL_PX)
        comparison = compare_logs(motion, candidate_logs(dvs_video, log_without_ois, config), config)
        assert (synced_gyro(comparison, 0).shift is None) == (ois == "off")


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
def test_samples_of_another_time_are_refused_under_their_own_name(video_without_ois, log_without_ois, command):
    time_s, target = read_log(log_without_ois).time_s, log_without_ois.with_name("free.mp4")
    file = write_table(target.with_name("early.csv"), "t_s,ois_x,ois_y", time_s[:11], POSITION[:11])
    code, message = command("gyro", "sync", video_without_ois, log_without_ois, "--ois", file, "--ois-free", target)
    assert code == 1 and "early.csv" in message and f"{time_s[10] - time_s[0]:.2f} s" in message
    assert "g.csv" not in message and "--ois" not in message


@pytest.mark.slow
@pytest.mark.parametrize("late_s", [0.1, -0.23])
@pytest.mark.ci_cases("-0.23")
def test_samples_on_a_wrong_clock_are_moved_to_the_right_time(late_s):
    log, tracks, world = simulate.log(SCENE), simulate.tracks(SCENE), simulate.World(SCENE)
    raw = RawOis(log.time_s + late_s, 40 * world.lens_shift(log.time_s - SCENE.offset_s))
    match = match_of(replace(log, raw_ois=raw), tracks)
    true_px = world.lens_shift(tracks.time_s) * SCENE.focal_px
    assert (frame_shift_px(match) - true_px).std(axis=0).max() < 0.1 * true_px.std()
    delay_ms = float(re.search(r"(\S+) \+- \S+ ms", " ".join(match.notes))[1])
    assert delay_ms == pytest.approx(1000 * abs(late_s), abs=2)


@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.slow
def test_the_estimated_shift_of_a_real_lens_is_saved_in_a_form_that_ois_reads(dvs_video, log_without_ois, capsys):
    saved, plot = log_without_ois.with_name("ois.csv"), log_without_ois.with_name("sync.png")
    arguments = ["gyro", "sync", str(dvs_video), str(log_without_ois), "--json"]
    assert run([*arguments, "--save-ois", str(saved), "--plot", str(plot)]) == 0
    facts = json.loads(capsys.readouterr().out)
    assert 0.7 < facts["ois_model"]["gain"] < 1.1 and facts["residual_with_ois_px"] < facts["residual_px"] / 3
    table = np.loadtxt(saved, delimiter=",", skiprows=1)
    frame_s = facts["offset_s"] + read_log(log_without_ois).origin_s + np.arange(3, 42) / 30
    found_px = np.diff([np.interp(frame_s, table[:, 0], axis) for axis in table[:, 1:].T]).T
    true_px = np.diff(dvs.ois_counts(frame_s) * dvs.PX_PER_COUNT, axis=0)
    assert np.linalg.norm(found_px - true_px) < 0.3 * np.linalg.norm(true_px)
    assert run([*arguments, "--ois", str(saved)]) == 0
    assert json.loads(capsys.readouterr().out)["lens_log"]
    assert run([*arguments, "--save-ois", str(saved)]) == 4  # It exists.


@pytest.mark.slow
@pytest.mark.skipif(not TEST_DATA.is_dir(), reason=NO_TEST_DATA)
@pytest.mark.exhaustive  # the test above estimates unlogged OIS in rendered frames
def test_a_real_walk_is_calibrated_behind_a_simulated_lens(tmp_path):
    clip = ois_clips.phone_clip("walk301", ois_clips.SimulatedLens(0.85, 0.12, 1.3), tmp_path / "v.mp4")
    sync = match_of(read_log(clip.log), measure_tracks(probe(clip.video))).sync
    assert sync.ois_model.gain == pytest.approx(0.85, abs=0.15)
    assert sync.offset_s + read_log(clip.log).origin_s == pytest.approx(ois_clips.PHONE_START_S["walk301"], abs=0.008)
    assert sync.focal_px == pytest.approx(ois_clips.PHONE_FOCAL_PX, rel=0.1)
    assert sync.readout_s == pytest.approx(0.029, abs=0.006)

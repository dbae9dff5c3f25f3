"""The readers of DJI, Sony, Insta360 and CAMM: real metadata, and generated files against their ground truth."""

import json
import struct
from dataclasses import replace
from functools import partial

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

import samples
from stabilize.cli import gyro_logs as cli
from stabilize.gyro.errors import LogError, NoLogError
from stabilize.gyro.estimate import integrate
from stabilize.gyro.estimate.slow_logs import with_more_samples
from stabilize.gyro.lens import project
from stabilize.gyro.readers import find_logs, read_log
from stabilize.gyro.readers.discovery import stated_by_camera
from tests import generated
from tests.gyro.readers import camera_writers as writers
from tests.gyro.readers.camera_clips import CAPTURE, SPEC, VARIANTS, real
from tests.gyro.readers.camera_writers import Capture, proto


@pytest.fixture(scope="module")
def video():
    return generated.generated_clip(SPEC)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "name, expected",
    [
        ("camm_pixelxl.mp4", {"samples": 47, "camera": "Google Pixel XL"}),
        ("camm_vr180_mesh.mp4", {"samples": 149, "rate_hz": 29.97}),
        ("dji_action5pro.djmd", {"samples": 82, "rate_hz": 23.976, "accel": "yes", "eis": "on (RockSteady)"}),
        ("dji_action6_one_sample.djmd", {"samples": 1, "camera": "DJI OsmoAction6"}),
        ("gopro_hero10_boost.LRV", {"samples": 373, "readout": "0 ms", "camera": "GoPro HERO10 Black"}),
        ("gopro_hero13_header.gpmf", {"samples": 0, "readout": "0 ms", "camera": "GoPro HERO13 Black"}),
        ("profiles/hero6_wide_no_eis_16by9.json", {"format": "lens profile"}),
        ("insta360_go2_trailer.bin", {"samples": 606, "readout": "23.517 ms", "camera": "Insta360 GO 2"}),
        ("insta360_oner.insv", {"samples": 1178, "readout": "22.278 ms", "eis": "off (FlowState)"}),
        ("insta360_oners_trailer.insv", {"samples": 48432, "rate_hz": 1000, "readout": "33.323 ms"}),
        (
            "sony_fx3_one_sample.mp4",
            {"samples": 83, "rate_hz": 2000, "readout": "8.8334 ms", "ois": "8 lens positions"},
        ),
    ],
)
def test_gyro_info_reads_real_files(name, expected, capsys):
    cli.info(real(name), as_json=True)
    facts = json.loads(capsys.readouterr().out)
    assert {key: facts[key] for key in expected} == expected


@pytest.mark.parametrize("name, sensor_ms", [("gopro_hero10_boost.LRV", 13.312), ("gopro_hero13_header.gpmf", 15.564)])
def test_a_note_has_the_readout_time_that_a_gopro_corrects_itself(name, sensor_ms):
    assert any(f"{sensor_ms} ms" in note for note in stated_by_camera(real(name)).notes)


@pytest.mark.parametrize("name", ["sony_fx3_one_sample.mp4", "insta360_oners_trailer.insv"])
def test_a_real_upright_camera_measures_gravity_along_its_y_axis(name):
    log = read_log(real(name))
    np.testing.assert_allclose(log.R_cam_gyro @ np.median(log.accel_m_s2, axis=0), [0, -9.8, 0], atol=1.2)


def test_real_dji_accelerations_stay_vertical_when_turned_by_the_rates():
    log = read_log(real("dji_action5pro.djmd"))
    assert np.linalg.norm(log.accel_m_s2.mean(axis=0)) == pytest.approx(9.8, abs=0.5)
    force = integrate(log, use_accel=False).evaluate(log.time_s).apply(log.accel_m_s2)
    assert np.linalg.norm(force.mean(axis=0)) > np.linalg.norm(log.accel_m_s2.mean(axis=0))


def test_a_real_sony_lens_is_rectilinear_after_the_cameras_correction():
    """The lens alone has a pincushion distortion of 3.6 %; the mesh enlarges the middle to remove it."""
    log = read_log(real("sony_fx3_one_sample.mp4"))
    assert log.camera == "Sony ILME-FX3" and "timecode 16:56:07:00 (drop-frame flag not shown)" in log.notes
    tangent = np.linspace(0.02, 0.33, 9)
    x_px = project(log.camera_lens, np.column_stack([tangent, 0 * tangent, 1 + 0 * tangent]))[:, 0] - 1919.5
    np.testing.assert_allclose(x_px / tangent, 1.04 * 57.9 / 35.616 * 3840, rtol=0.006)


def test_a_real_insta360_lens_sees_200_degrees_in_its_circle():
    """The file's older calibration, which is not read, gives a radius of 1632 of the sensor's pixels for that."""
    lens = read_log(real("insta360_oners_trailer.insv")).camera_lens
    edge = project(lens, np.array([np.sin(np.radians(100)), 0, np.cos(np.radians(100))]))
    assert (edge[0] - lens.K[0, 2]) * 3200 / 3072 == pytest.approx(1632, rel=0.03)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", VARIANTS)
def test_generated_files_give_the_true_motion(tmp_path, video, name):
    write, log_format, zero_s = VARIANTS[name]
    (candidate,) = find_logs(write(video, tmp_path / "clip.mp4", CAPTURE))
    log = candidate.log
    assert (log.format, log.embedded, log.damage, log.needs_confirmation) == (log_format, True, (), True)
    inner = slice(20, -20)
    t_s, rate = log.time_s[inner] - zero_s, log.gyro_rad_s[inner] @ log.R_cam_gyro.T
    np.testing.assert_allclose(rate, CAPTURE.rate(t_s), atol=0.006)
    assert np.abs(rate).max() > 0.1
    upright = CAPTURE.orientation(t_s).inv().apply([0, -writers.G, 0])
    force = upright if log.from_orientations else CAPTURE.force(t_s)
    np.testing.assert_allclose(log.accel_m_s2[inner] @ log.R_cam_gyro.T, force, atol=0.06 + 0.2 * (name == "camm"))
    assert log.first_frame_s == pytest.approx(zero_s, abs=1e-5)
    assert log.readout_s == (None if name == "camm orientations" else pytest.approx(0.012))
    if log_format != "camm":
        np.testing.assert_allclose(log.frame_time_s - zero_s, CAPTURE.frame_s, atol=6e-4 if "doubles" in name else 2e-5)
        corner = project(log.camera_lens, np.array([79.5 / 130, 44.5 / 130, 1]))
        np.testing.assert_allclose(corner, [159, 89], atol=0.05)
        assert log.camera_stabilization is False and log.camera.split()[0] in ("DJI", "Sony", "Insta360")


@pytest.mark.slow
def test_one_orientation_per_frame_integrates_to_the_same_orientations(tmp_path, video):
    log = read_log(writers.write_dji(video, tmp_path / "clip.mp4", CAPTURE, product="ac204"))
    found = integrate(with_more_samples(log), use_accel=False).evaluate(log.time_s[3:-3])
    true = CAPTURE.orientation(CAPTURE.frame_s[3:-3])
    steps = [(R[:-1].inv() * R[1:]).as_rotvec() for R in (found, true)]
    assert np.std(steps[0] @ log.R_cam_gyro.T - steps[1]) < 0.04 * np.std(steps[1])


@pytest.mark.slow
@pytest.mark.parametrize("ibis", [0.0, 0.7, 1.0])
@pytest.mark.ci_cases("0.7")
def test_sonys_sensor_and_lens_shifts_add_up(tmp_path, video, ibis):
    capture = Capture(replace(SPEC, ois=samples.Ois()))
    ois = read_log(writers.write_sony(video, tmp_path / "clip.mp4", capture, ibis=ibis)).ois
    true = capture.shift_px(ois.time_s - writers.SONY_FRAME_S)
    np.testing.assert_allclose(ois.shift / (4032, 2272) * (160, 90), true, atol=1e-3)
    assert np.abs(true).max() > 0.5


@pytest.mark.slow
@pytest.mark.parametrize(
    "write, name",
    [
        (partial(writers.write_dji, eis=1), "RockSteady"),
        (partial(writers.write_dji, eis=2, product="wa530"), "HorizonSteady"),
        (partial(writers.write_sony, active=True), "Active SteadyShot"),
        (partial(writers.write_insta360, flowstate=True), "FlowState"),
    ],
)
def test_electronic_stabilisation_is_recognised(tmp_path, video, write, name):
    log = read_log(write(video, tmp_path / "clip.mp4", CAPTURE))
    assert (log.camera_stabilization, log.camera_stabilization_name) == (True, name)


def sony_with_tags(video, path, tags):
    """Read three generated frames, with further tags that override the writer's."""
    extra = b"".join(struct.pack(">HH", tag, len(value)) + value for tag, value in tags.items())
    frames = zip(CAPTURE.frame_s[:3], writers.sony_sets(CAPTURE), strict=False)
    return read_log(writers.mux(video, path, b"rtmd", [(t, b"\0\2" + sets + extra) for t, sets in frames]))


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "sensor_rows, unit, readout_s", [(3000, 1, 0.008), (3000, 16, 0.008), (0, 1, 0.012), (900, 1, 0.012)]
)
def test_sonys_readout_time_is_that_of_the_recorded_rows(tmp_path, video, sensor_rows, unit, readout_s):
    tags = {
        0xE405: struct.pack(">HH", 5000, sensor_rows),
        0xE408: struct.pack(">i", unit),
        0xE40A: struct.pack(">II", 3556 * unit, 2000 * unit),
    }
    assert sony_with_tags(video, tmp_path / "clip.mp4", tags).readout_s == pytest.approx(readout_s)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("lens_mm, is_used", [(28, True), (35, True), (0, True), (57, False), (15, False)])
def test_a_sony_distortion_table_for_another_focal_length_is_not_used(tmp_path, video, lens_mm, is_used):
    """The table is for 28.9 mm."""
    log = sony_with_tags(video, tmp_path / "clip.mp4", {0x8005: struct.pack(">H", 0xC000 + 10 * lens_mm)})
    assert (log.camera_lens is not None) == is_used
    assert any(f"{lens_mm} mm" in note for note in log.notes) != is_used


@pytest.mark.slow_after_first
@pytest.mark.parametrize("zeroed", [[0], [20], [20, 21, 22], [20, 22], [39]])
@pytest.mark.parametrize("kind", [0, 2], ids=["orientations", "rates"])
def test_zeroed_camm_records_are_damage(tmp_path, video, kind, zeroed):
    records = [bytes(16) if i in zeroed else struct.pack("<HH3f", 0, kind, 0.1 + i / 100, 0, 0) for i in range(40)]
    log = read_log(writers.mux(video, tmp_path / "clip.mp4", b"camm", [(i / 30, r) for i, r in enumerate(records)]))
    assert np.abs(log.gyro_rad_s).max() < 0.5 and len(log.time_s) == 40 - len(zeroed)
    assert {round(one.time_s * 30) for one in log.damage} >= set(zeroed)


@pytest.mark.parametrize("steps", [range(40), range(-20, 20), [0] * 10 + list(range(30))])
def test_a_camm_orientation_may_really_be_zero(tmp_path, video, steps):
    packets = [(i / 30, struct.pack("<HH3f", 0, 0, step / 100, 0, 0)) for i, step in enumerate(steps)]
    log = read_log(writers.mux(video, tmp_path / "clip.mp4", b"camm", packets))
    assert len(log.time_s) == 40 and not log.damage


def test_a_zeroed_record_does_not_change_the_peak_rate_of_a_real_camm_track(tmp_path):
    data = bytearray(real("camm_vr180_mesh.mp4").read_bytes())
    data[2832505 : 2832505 + 16] = bytes(16)
    (tmp_path / "clip.mp4").write_bytes(data)
    log = read_log(tmp_path / "clip.mp4")
    assert log.damage and np.abs(log.gyro_rad_s).max() < 0.25


def test_a_slow_camera_track_is_refused_without_advice_on_units(tmp_path, video):
    packets = [(i, struct.pack("<HH3f", 0, 2, i / 100, 0, 0)) for i in range(5)]
    (candidate,) = find_logs(writers.mux(video, tmp_path / "clip.mp4", b"camm", packets))
    assert candidate.log is None and "--time-unit" not in candidate.problem


@pytest.mark.slow
def test_sony_slow_motion_keeps_real_time(tmp_path, video):
    sets = [bytes([0, 28]) + bytes(26) + one for one in writers.sony_sets(CAPTURE)]
    log = read_log(
        writers.mux(video, tmp_path / "clip.mp4", b"rtmd", list(zip(4 * CAPTURE.frame_s, sets, strict=True)))
    )
    np.testing.assert_allclose(np.diff(log.frame_time_s), 1 / 30, rtol=1e-3)
    assert not len(log.gaps_s)


def test_camm_exposures_give_frame_times_and_packets_may_hold_several_records(tmp_path, video):
    exposure, rates = struct.pack("<HHii", 0, 1, 4_000_000, 12_000_000), CAPTURE.rate(CAPTURE.frame_s)
    packets = [
        (t, exposure + struct.pack("<HH3f", 0, 2, *w) + bytes(32)) for t, w in zip(CAPTURE.frame_s, rates, strict=True)
    ]
    log = read_log(writers.mux(video, tmp_path / "clip.mp4", b"camm", packets))
    np.testing.assert_allclose(log.frame_time_s, CAPTURE.frame_s + 0.008, atol=1e-5)
    np.testing.assert_allclose(log.gyro_rad_s, rates, atol=1e-6)


GIMBAL = proto(_1=proto(_1=proto(_1=b"dvtm_wm265e.proto", _10=b"DJI Mavic3"), _9=proto(_1=1))) + proto(
    _3=proto(_1=proto(_2=5), _2=proto(_9=proto(_1=1.0)), _3=proto(_2=proto(_1=0.5, _2=0.5, _3=0.7)))
)
OLD_SONY = bytes([0, 28]) + bytes(26) + struct.pack(">HH", 0x8114, 12) + b"ILCE-7M3 123"


@pytest.mark.parametrize(
    "code, packet, camera",
    [
        (b"djmd", GIMBAL, "DJI Mavic3"),
        (b"rtmd", OLD_SONY, "Sony ILCE-7M3"),
        (b"camm", struct.pack("<HH3d", 0, 5, 48.0, 11.0, 520.0), None),
    ],
    ids=["gimbal", "no gyroscope", "GPS only"],
)
def test_metadata_without_motion_names_the_camera_and_is_no_candidate(tmp_path, video, code, packet, camera):
    path = writers.mux(video, tmp_path / "clip.mp4", code, [(t, packet) for t in CAPTURE.frame_s])
    with pytest.raises(NoLogError, match="no gyroscope data or orientations"):
        read_log(path)
    stated = stated_by_camera(path)
    assert not list(find_logs(path)) and (stated.camera, stated.camera_stabilization) == (camera, None)


@pytest.mark.slow
@pytest.mark.parametrize("code", [b"djmd", b"rtmd", b"camm"])
def test_a_damaged_packet_is_a_gap_and_many_are_an_error(tmp_path, video, code):
    sony = [bytes([0, 28]) + bytes(26) + one for one in writers.sony_sets(CAPTURE)]
    packets, damage = {
        b"djmd": (writers.dji_packets(CAPTURE), lambda data: data[:-5]),
        b"rtmd": (list(zip(CAPTURE.frame_s, sony, strict=True)), lambda data: data.replace(b"\xe4\x39", b"\xe4\x77")),
        b"camm": (writers.camm_packets(CAPTURE, orientations=True), lambda data: data[:9]),
    }[code]

    def with_damaged(places):
        spoiled = [(t, damage(data) if i in places else data) for i, (t, data) in enumerate(packets)]
        return writers.mux(video, tmp_path / "clip.mp4", code, spoiled)

    log = read_log(with_damaged({20}))
    assert len(log.gaps_s) == 1 and log.damage[0].time_s == pytest.approx(packets[20][0], abs=2e-3)
    with pytest.raises(LogError, match="packets of its motion data are damaged"):
        read_log(with_damaged(range(3, 10_000)))
    (candidate,) = find_logs(tmp_path / "clip.mp4")
    assert candidate.problem.startswith("the gyroscope log inside the video was not used: clip.mp4: ")


def test_an_index_that_repeats_the_same_bytes_is_refused(tmp_path, video):
    path = writers.mux(video, tmp_path / "clip.mp4", b"rtmd", [(t, bytes(100)) for t in CAPTURE.frame_s])
    data = bytearray(path.read_bytes())
    struct.pack_into(">I", data, data.rindex(b"stsz") + 8, len(data) // 8)  # the size of every sample
    chunks = data.rindex(b"stco") + 8
    count = int.from_bytes(data[chunks : chunks + 4])
    data[chunks + 4 : chunks + 4 + 4 * count] = struct.pack(">I", 48) * count
    path.write_bytes(data)
    with pytest.raises(LogError, match="larger than the file"):
        read_log(path)


@pytest.mark.parametrize(
    "name", ["camm", "sony", "sony with other axes", "sony mxf", "insta360", "insta360 in doubles"]
)
def test_telemetry_parser_reads_the_same_rates(tmp_path, video, name):
    parser = pytest.importorskip("telemetry_parser")
    path = VARIANTS[name][0](video, tmp_path / f"clip.{'mxf' if 'mxf' in name else 'mp4'}", CAPTURE)
    log, rows = read_log(path), parser.Parser(str(path)).normalized_imu()
    R_cam_theirs = np.array([[0, -1, 0], [-1, 0, 0], [0, 0, -1]])  # its axes are up, left, backward
    theirs = {key: np.array([row[key] for row in rows if row[key]]) @ R_cam_theirs.T for key in ("gyro", "accl")}
    np.testing.assert_allclose(log.gyro_rad_s @ log.R_cam_gyro.T, np.radians(theirs["gyro"]), atol=1e-6)
    if name != "camm":  # there, it gives the accelerations the timestamps of the rates
        np.testing.assert_allclose(log.accel_m_s2 @ log.R_cam_gyro.T, theirs["accl"], atol=1e-4)
    their_s = np.array([row["timestamp_ms"] for row in rows if row["gyro"]]) / 1000
    # It starts Sony's samples at 0 and spaces them evenly.
    np.testing.assert_allclose(log.time_s - log.time_s[0] * ("sony" in name), their_s, atol=5e-4)


@pytest.mark.parametrize("name", ["camm orientations", "dji air unit"])
def test_telemetry_parser_reads_the_same_orientations(tmp_path, video, name):
    parser = pytest.importorskip("telemetry_parser")
    path = VARIANTS[name][0](video, tmp_path / "clip.mp4", CAPTURE)
    rows = [row for sample in parser.Parser(str(path)).telemetry() for row in sample["Quaternion"]["Data"]]
    log, theirs = read_log(path), Rotation.from_quat([[row["v"][key] for key in "xyzw"] for row in rows])
    np.testing.assert_allclose(log.time_s, [row["t"] / 1000 for row in rows], atol=7e-4)
    ours = integrate(log, use_accel=False).evaluate(log.time_s)
    turned = (ours[0].inv() * ours).as_rotvec() @ log.R_cam_gyro.T
    np.testing.assert_allclose(turned, (theirs[0].inv() * theirs).as_rotvec() * [1, -1, -1], atol=2e-4)

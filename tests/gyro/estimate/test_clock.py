"""Frames arrive at their true log times, whatever an app stamps and whichever source supplies exposure and delay."""

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from stabilize.cli.gyro_logs import profile_notes
from stabilize.gyro.errors import SyncError
from stabilize.gyro.estimate import StatedValues, Tracks, assume_log, match_logs
from stabilize.gyro.lens import CameraProfile, save_camera_profile
from stabilize.gyro.log import GyroLog
from stabilize.gyro.readers import Candidate, read_log
from stabilize.gyro.readers.frame_times import with_frame_times
from tests.gyro.estimate import simulate
from tests.gyro.readers.videoimu_writer import message

FRAMES, BOOT_S = 60, 5000.0
# The header, a row, and whether the stamp is the end of the first line's exposure instead of its start
TABLES = {
    "plain": ("", "{ns}", False),
    "savetxt": ("# frame t_s\n", "{index} {s:.9f}", False),
    "Android": (
        "Timestamp[nanosec],Frame No.,Exposure time[nanosec],Frame readout time[nanosec]\n",
        "{ns},{index},{exposure_ns},{readout_ns}",
        False,
    ),
    "no units": ("frame,timestamp,exposure\n", "{index},{ns},{exposure_ms:.6f}", False),
    "microseconds": ("frame,timestamp,exposure\n", "{index},{ns},{exposure_us:.3f}", False),
    "other exposure columns": ("t_ns,exposure_compensation,exposure_time_ns\n", "{ns},1,{exposure_ns}", False),
    "Picamera2": ("SensorTimestamp,ExposureTime\n", "{ns},{exposure_us:.3f}", True),
    "rpicam-vid": ("# timecode format v2\n", "{ms:.6f}", True),
}


def black(video_s, first=0, stop=None):
    part_s = video_s[first:stop]
    return Tracks(part_s - part_s[0], 640, 360, np.zeros(0, int), *np.zeros((2, 0, 2)), start_s=float(part_s[0]))


def still_log():
    return GyroLog("log.csv", "delimited", BOOT_S + np.arange(1000) / 200, np.zeros((1000, 3)))


def write_table(file, layout, middle_s, exposure_s, readout_s, *, rows=slice(None)):
    header, row, stamps_end = TABLES[layout]
    exposure_s = np.broadcast_to(exposure_s, len(middle_s))
    first_line_start_s = middle_s - readout_s / 2 - exposure_s / 2
    stamp_s = first_line_start_s + exposure_s * stamps_end
    lines = []
    for index in np.arange(len(middle_s))[rows]:
        s, exposure = stamp_s[index], exposure_s[index]
        durations = {"exposure_ms": 1e3 * exposure, "exposure_us": 1e6 * exposure, "exposure_ns": round(1e9 * exposure)}
        lines.append(
            row.format(index=index, s=s, ms=1e3 * s, ns=round(1e9 * s), readout_ns=readout_s * 1e9, **durations)
        )
    file.write_text(header + "\n".join(lines) + "\n")
    return file


def videoimu_log(file, middle_s, exposure_s, readout_s, rows):
    sizes = [(number, message((1, 640), (2, 360))) for number in (11, 12)]
    fields = [(2, message((1, [500.0]), *sizes))]
    for index, time_s in enumerate(still_log().time_s):
        fields.append((4, message((1, round(time_s * 1e9)), (2, [np.sin(index / 9), 0.1, 0.2]))))
    for index in np.arange(len(middle_s))[rows].tolist():
        stamp_s = middle_s[index] - readout_s / 2 - exposure_s[index] / 2
        values = zip((1, 3, 5), (stamp_s, exposure_s[index], readout_s), strict=True)
        fields.append((5, message((2, index), *((number, round(1e9 * value)) for number, value in values))))
    file.write_bytes(message(*fields))
    return read_log(file)


def frame_times_s(log, frames, lens=None, **stated):
    match = assume_log(log, frames, 500, lens, StatedValues(axes="XYZ", **stated))
    return match.sync.log_time(match.capture_s)


@settings(max_examples=80)
@given(st.integers(0, 2**32), st.sampled_from([*TABLES, "VideoIMUCapture"]))
def test_frames_get_their_true_times(tmp_path_factory, seed, source):
    rng, folder = np.random.default_rng(seed), tmp_path_factory.mktemp("clock")
    is_own_log = source == "VideoIMUCapture"
    row = "{index}{exposure" if is_own_log else TABLES[source][1]
    is_numbered, has_exposure = "{index}" in row, "{exposure" in row

    # The truth: a camera that drops frames, whose exposure follows the light, and a gyroscope that lags.
    rate_hz = rng.choice([24, 30, 60])
    tick_s = np.cumsum(rng.choice([1, 2], FRAMES, p=[0.95, 0.05])) / rate_hz
    readout_s, delay_s = rng.uniform(0.004, 0.9 / rate_hz), rng.uniform(-0.01, 0.01)
    typical_s = rng.uniform(0.002, 0.8 / rate_hz)
    exposure_s = typical_s * (1 + 0.1 * has_exposure * np.linspace(-1, 1, FRAMES))
    middle_s = BOOT_S + 1 + tick_s
    video_s = (tick_s - tick_s[0]) * rng.choice([1, 1.001, 1.2])  # the container's rate may be another

    # Rows are lost at the end, and also elsewhere if the others are numbered.
    rows = np.arange(FRAMES) < FRAMES - rng.integers(6)
    if is_numbered:
        rows &= (np.arange(FRAMES) >= rng.integers(4)) & (rng.random(FRAMES) > 0.1)

    stated, values, origin = {"readout_s": readout_s}, {}, None
    has_own_clock = not is_own_log and rng.random() < 0.3
    if has_own_clock:
        stated["start_s"] = middle_s[0] + delay_s - BOOT_S
    elif rng.random() < 0.5:
        origin, values["time_shift_ms"] = "middle", (1000 * delay_s, 1)
    else:  # as measured at another exposure time
        calibrated_s = rng.uniform(0.001, 0.02)
        half_exposure_s = calibrated_s / 2 * (-1 if not is_own_log and TABLES[source][2] else 1)
        values["time_shift_ms"] = (1000 * (delay_s + readout_s / 2 + half_exposure_s), 1)
        origin, values["exposure_ms"] = "timestamp", (1000 * calibrated_s, 0)
    if not has_exposure and ("exposure_ms" in values or rng.random() < 0.5):
        stated["exposure_s"] = typical_s
    elif not has_exposure:
        values["exposure_ms"] = (1000 * typical_s, 0)
    save_camera_profile(CameraProfile(640, 360, values, time_shift_from=origin), folder / "camera.toml")

    if is_own_log:
        log = videoimu_log(folder / "video_meta.pb3", middle_s, exposure_s, readout_s, rows)
    else:
        table = write_table(folder / "t.csv", source, middle_s - 900 * has_own_clock, exposure_s, readout_s, rows=rows)
        log = with_frame_times(still_log(), table, video_s, needs_log_clock=not has_own_clock)
    first = rng.choice([0, rng.integers(FRAMES - 10)])
    found_s = frame_times_s(
        replace(log, frame_timestamp_s=video_s), black(video_s, first), folder / "camera.toml", **stated
    )
    assert found_s == pytest.approx(middle_s[first:] + delay_s, rel=0, abs=2e-5)


VIDEO_S = np.arange(FRAMES) / 30
MIDDLE_S = BOOT_S + 1 + VIDEO_S


@pytest.mark.parametrize("is_table", [False, True])
def test_kalibrs_shift_counts_from_the_recorded_stamps(tmp_path, is_table):
    (kalibr := tmp_path / "kalibr.yaml").write_text(
        "cam0:\n  intrinsics: [500, 500, 320, 180]\n  resolution: [640, 360]\n  timeshift_cam_imu: 0.018\n"
    )
    if is_table:
        log = with_frame_times(still_log(), write_table(tmp_path / "t.csv", "Android", MIDDLE_S, 0.01, 0.02))
    else:
        log = videoimu_log(tmp_path / "video_meta.pb3", MIDDLE_S, np.full(FRAMES, 0.01), 0.02, slice(None))
    assert frame_times_s(log, black(VIDEO_S), kalibr) == pytest.approx(MIDDLE_S + 0.003, rel=0, abs=1e-6)


def test_the_shift_of_format_1_is_added_to_the_times_that_the_log_shows(tmp_path):
    (profile := tmp_path / "camera.toml").write_text("camera_profile = 1\nwidth = 640\nheight = 360\ntime_shift_ms = 7")
    table = with_frame_times(still_log(), write_table(tmp_path / "t.csv", "Android", MIDDLE_S, 0.03, 0.02))
    own = videoimu_log(tmp_path / "video_meta.pb3", MIDDLE_S, np.full(FRAMES, 0.03), 0.02, slice(None))
    for log, shown_s in ((table, MIDDLE_S - 0.025), (own, MIDDLE_S)):
        assert log.frame_time_s == pytest.approx(shown_s, rel=0, abs=1e-6)
        assert frame_times_s(log, black(VIDEO_S), profile) == pytest.approx(shown_s + 0.007, rel=0, abs=1e-6)


def test_frame_times_that_a_program_sets_replace_the_recorded_ones(tmp_path):
    log = videoimu_log(tmp_path / "video_meta.pb3", MIDDLE_S, np.full(FRAMES, 0.03), 0.02, slice(None))
    log = replace(log, frame_time_s=MIDDLE_S + 0.1, first_frame_s=MIDDLE_S[0] + 0.1)
    assert frame_times_s(log, black(VIDEO_S)) == pytest.approx(MIDDLE_S + 0.1, rel=0, abs=1e-6)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("layout", "day_s", "delay_s"), [("Android", None, 0.005), ("plain", 0.006, 0.005), ("plain", None, 0)]
)
def test_a_profile_made_by_day_holds_at_night(tmp_path, layout, day_s, delay_s):
    scene = simulate.Scene("hand", duration_s=2, translate=False, features=40)
    middle_s, log = scene.offset_s + VIDEO_S, simulate.log(scene)
    stamped_s = middle_s - delay_s
    day, night = (
        with_frame_times(log, write_table(tmp_path / f"{seconds}.csv", layout, stamped_s, seconds, scene.readout_s))
        for seconds in (0.006, 0.033)
    )
    match, _ = match_logs([Candidate(day)], lambda: simulate.tracks(scene), stated=StatedValues(exposure_s=day_s))
    is_estimated = layout == "plain" and day_s is None
    assert any("--exposure" in note for note in profile_notes(match)) == is_estimated
    save_camera_profile(match.profile, tmp_path / "camera.toml")
    exposure_s = 0.033 if layout == "plain" else None
    found_s = frame_times_s(night, black(VIDEO_S), tmp_path / "camera.toml", exposure_s=exposure_s)
    assert found_s == pytest.approx(middle_s, rel=0, abs=0.001)


@pytest.mark.parametrize("name", ["frame_timestamps.txt", "movie_metadata.csv"])
def test_mars_loggers_tables_are_joined_by_time(tmp_path, name):
    """Its metadata has rows for captures that were not encoded, numbered since the camera was opened."""
    captured_s, exposure_s = BOOT_S + 1 + np.arange(-3, FRAMES + 2) / 30, np.linspace(0.01, 0.03, FRAMES + 5)
    write_table(tmp_path / "movie_metadata.csv", "Android", captured_s, exposure_s, 0.02)
    write_table(tmp_path / "frame_timestamps.txt", "plain", captured_s, exposure_s, 0.02, rows=slice(3, -2))
    log = with_frame_times(still_log(), tmp_path / name, VIDEO_S)
    assert frame_times_s(log, black(VIDEO_S)) == pytest.approx(MIDDLE_S, rel=0, abs=1e-6)
    assert not log.warnings and len(log.beside) == 2


def test_rows_without_numbers_are_placed_by_their_gaps(tmp_path):
    rows = np.delete(np.arange(FRAMES), [20, 41])
    table = write_table(tmp_path / "t.csv", "plain", MIDDLE_S, 0, 0, rows=rows)
    found_s = frame_times_s(with_frame_times(still_log(), table, VIDEO_S), black(VIDEO_S), readout_s=0)
    assert found_s == pytest.approx(MIDDLE_S, rel=0, abs=1e-6)


def test_a_short_table_is_extended_with_a_note_and_a_much_shorter_one_is_named(tmp_path):
    def match(row_count):
        table = write_table(tmp_path / "times.csv", "plain", MIDDLE_S, 0, 0, rows=slice(row_count))
        log = with_frame_times(still_log(), table, VIDEO_S)
        return assume_log(log, black(VIDEO_S), 500, stated=StatedValues(axes="XYZ", readout_s=0))

    assert len(match(FRAMES - 2).notes) == 1 and not match(FRAMES).notes
    with pytest.raises(SyncError, match=r"times\.csv"):
        match(20)


@pytest.mark.parametrize(("log_start_s", "needs_log_clock", "warnings"), [(0, True, 1), (0, False, 0), (-1, True, 0)])
def test_a_table_and_a_log_that_both_count_from_0_may_have_two_clocks(tmp_path, log_start_s, needs_log_clock, warnings):
    log = replace(still_log(), time_s=log_start_s + np.arange(1000) / 200)
    table = write_table(tmp_path / "pts.txt", "rpicam-vid", VIDEO_S, 0, 0)
    assert len(with_frame_times(log, table, VIDEO_S, needs_log_clock=needs_log_clock).warnings) == warnings


def test_an_exposure_time_without_effect_is_mentioned():
    stated = StatedValues(1.0, "XYZ", 0.02, exposure_s=0.03)
    match = assume_log(still_log(), black(VIDEO_S), 500, stated=stated)
    assert match.sync.offset_s == BOOT_S + 1 and "--exposure" in match.notes[0]

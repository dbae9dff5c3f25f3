"""The DVS dataset as its authors distribute it: one folder per clip."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.fusion.sync.find import candidate_logs
from stabilize.fusion.sync.recordings import load_orientations
from stabilize.gyro.errors import InputError, NoLogError
from stabilize.gyro.readers import find_log, read_log
from stabilize.gyro.readers.companions import log_files
from stabilize.settings import GyroConfig


def write_clip(folder, start_s=1600, ois_id="1_2"):
    (folder / "flo").mkdir(parents=True)
    us, ns = start_s * 10**6, start_s * 10**9
    files = {
        "gyro_log_1_2.txt": [f"{us + i * 5000} {np.sin(i / 9):.5f} 0.2 0.1 {us + i * 5001} 7" for i in range(200)],
        f"ois_log_{ois_id}.txt": [f"7 {i % 9} -3.5 {ns + i * 5000000}" for i in range(200)],
        "frame_timestamps_1_2.txt": [f"{t} 2000000 319 16000000 {t} 1.0 7" for t in range(ns, ns + 10**9, 40000000)],
        "calib.txt": ['{"rs_time_us": 16000, "fov": 1.28}'],
        f"VID_{start_s}.mp4": ["no video"],
        "flo/0.flo": ["no log"],
    }
    for name, lines in files.items():
        (folder / name).write_text("\n".join(lines) + "\n")
    return folder / f"VID_{start_s}.mp4"


@pytest.mark.parametrize("ois_id", ["1_2", "1_3"])
def test_the_folder_of_a_clip_is_read(tmp_path, ois_id):
    video = write_clip(tmp_path, ois_id=ois_id)
    log = read_log(tmp_path)
    assert (log.format, log.readout_s, len(log.ois.time_s)) == ("dvs", pytest.approx(0.016), 200)
    # A timestamp ends the first line's exposure: 1 ms after its middle, which is 8 ms before that of the middle line.
    np.testing.assert_allclose(log.frame_time_s, 1600.007 + np.arange(25) * 0.04, rtol=0, atol=1e-9)
    assert log.first_frame_s == log.frame_time_s[0]
    assert log.camera_lens.K[0, 0] == pytest.approx(1500)
    assert str(find_log(video)) == log.source
    assert set(map(str, log_files(tmp_path))) == set(log.files) and len(log.files) == 4


def test_frames_of_another_recording_and_a_bad_calibration_are_left_out(tmp_path):
    write_clip(tmp_path)
    (tmp_path / "frame_timestamps_1_2.txt").write_text("5 1 0 1 5 1 0\n9 1 0 1 9 1 1\n")
    (tmp_path / "calib.txt").write_text('{"fov": 0}')
    log = read_log(tmp_path)
    assert log.frame_time_s is None and log.camera_lens is None
    assert sum(note.startswith("not used") for note in log.notes) == 2


@pytest.mark.parametrize("name", ["ois_log_1_2.txt", "frame_timestamps_1_2.txt"])
def test_the_other_files_are_no_logs(tmp_path, name):
    write_clip(tmp_path)
    with pytest.raises(NoLogError, match=r"a companion file of gyro_log_1_2\.txt"):
        read_log(tmp_path / name)


def test_a_dataset_gives_each_video_its_log_and_training_all_of_them(tmp_path):
    videos = {start_s: write_clip(tmp_path / "test" / f"s_{start_s}", start_s) for start_s in (100, 200)}
    for start_s, video in videos.items():
        (candidate,) = candidate_logs(video, tmp_path, GyroConfig())
        assert candidate.log.time_s[0] == pytest.approx(start_s)
    with pytest.raises(InputError, match="logs of 2 recordings; give the folder of one"):
        candidate_logs(tmp_path / "other.mp4", tmp_path, GyroConfig())
    complaints = []
    assert len(load_orientations(tmp_path, 0.04, 10, complaints.append)) == 2
    assert complaints == []


def test_a_short_clip_is_extended_for_training_without_a_jerk(tmp_path):
    write_clip(tmp_path)
    own, extended = (Rotation.from_quat(load_orientations(tmp_path, 0.01, steps, print)[0]) for steps in (100, 250))
    assert (len(own), len(extended)) == (100, 250)
    assert np.max((extended[:100] * own.inv()).magnitude()) < 1e-9
    jerks = [np.abs(np.diff((turns[1:] * turns[:-1].inv()).as_rotvec(), axis=0)).max() for turns in (own, extended)]
    assert jerks[1] == pytest.approx(jerks[0])


def test_another_programs_gyro_log_is_a_plain_table(tmp_path):
    path = tmp_path / "gyro_log.txt"
    path.write_text("".join(f"{i} {i / 100} {np.sin(i):.3f} 0.1 0.2\n" for i in range(50)))
    log = read_log(path)
    assert (log.format, log.rate_hz) == ("delimited", pytest.approx(100))

"""360-degree video through the commands: logs, saved stages, and refusals."""

import struct

import av
import cv2
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

import stabilize
from stabilize.errors import InputError, UsageError
from stabilize.video.decode.sphere_detection import detect_layout
from tests.gray import read_gray_frames
from tests.gyro.readers.camera_writers import mux
from tests.recordings import NO_TEST_DATA, TEST_DATA
from tests.stabilize.sphere import room
from tests.stabilize.sphere.room import HEIGHT, RATE, angles_deg

pytestmark = pytest.mark.slow
TIME_S, UP = np.arange(120) / RATE, np.array([0.0, -1, 0])
needs_footage = pytest.mark.skipif(not (TEST_DATA / "sphere").is_dir(), reason=NO_TEST_DATA)


def camera(time_s):
    return room.shaky(time_s, (0, 15, 0)) * Rotation.from_rotvec((12, 0, -8), degrees=True)


@pytest.fixture(scope="module")
def frames():
    return np.array(room.film(camera(TIME_S)))


@pytest.fixture(scope="module")
def clip(frames, tmp_path_factory):
    return room.write(tmp_path_factory.mktemp("sphere") / "room.mp4", frames[:45])


def decode(file):
    return np.array(read_gray_frames(file), float)


@pytest.mark.parametrize("kind", ["csv", "camm rates", "camm orientations"])
@pytest.mark.ci_cases("csv", "camm orientations")
def test_a_log_bridges_darkness_and_levels_the_horizon(frames, tmp_path, kind):
    video, log = room.write(tmp_path / "dark.mp4", frames * (np.abs(TIME_S - 2) > 0.2)[:, None, None]), None
    log_s = np.arange(-0.7 * (kind == "csv"), 4, 0.005)
    rates = (camera(log_s - 5e-4).inv() * camera(log_s + 5e-4)).as_rotvec() / 1e-3
    force = camera(log_s).inv().apply(9.81 * UP)
    if kind == "csv":
        log, header = tmp_path / "imu.csv", "time (s),gx (rad/s),gy (rad/s),gz (rad/s),ax,ay,az"
        table = np.c_[log_s + 0.7, np.roll(rates, 1, axis=1), np.roll(force, 1, axis=1)]
        np.savetxt(log, table, delimiter=",", header=header, comments="")
    else:
        records = {2: rates, 3: force} if kind == "camm rates" else {0: camera(log_s).as_rotvec()}
        packets = [
            (time_s, b"".join(struct.pack("<HH3f", 0, code, *values[index]) for code, values in records.items()))
            for index, time_s in enumerate(log_s)
        ]
        video = mux(video, tmp_path / "camm.mp4", b"camm", packets)
    motion = stabilize.analyse(video, projection="equirect")
    rotation, notes = stabilize.gyro_rotation(video, motion, log)
    assert rotation is not None, notes
    output = room.output_orientations(camera(TIME_S), stabilize.solve(motion, gyro=rotation, horizon=0))
    assert np.degrees(np.arccos(output.apply(UP) @ UP)).max() < 0.5
    assert angles_deg(output[:-1], output[1:]) == pytest.approx(15 / RATE, abs=0.05)


def test_a_locked_sphere_stands_still_in_every_direction(clip, tmp_path):
    report = stabilize.stabilize_video(clip, tmp_path / "out.mp4", projection="equirect", tripod=True)
    before, after = (cv2.blur(decode(file).std(axis=0), (15, 15)) for file in (clip, report.target))
    assert after.max() < before.mean() / 3
    assert (report.cropping_ratio, report.projection, report.warnings) == (1, "equirect", ())
    assert report.shake_before.sphere_deg == pytest.approx(2, rel=0.25)


@pytest.mark.exhaustive
def test_a_path_remembers_its_projection(clip, tmp_path):
    stabilize.stabilize_video(clip, tmp_path / "run.mp4", projection="equirect", crf=0)
    path = stabilize.solve(stabilize.analyse(clip, projection="equirect"))
    stabilize.render(clip, path, tmp_path / "stages.mp4", crf=0)
    assert np.array_equal(decode(tmp_path / "run.mp4"), decode(tmp_path / "stages.mp4"))


@pytest.mark.parametrize("flat", [False, True])
def test_an_untagged_sphere_is_pointed_out_unless_it_is_meant_to_be_flat(clip, tmp_path, flat):
    report = stabilize.stabilize_video(clip, tmp_path / "out.mp4", flat=flat)
    assert report.projection is None
    assert ("looks_spherical" in {note.kind for note in report.notes}) != flat


@pytest.mark.parametrize(
    "options",
    [{"max_crop": 0.1}, {"full_frame": True}, {"aspect": "1:1"}, {"solver": "online"}, {"slow": 2}, {"flat": True}],
    ids=str,
)
def test_options_of_flat_video_are_refused(clip, tmp_path, options):
    with pytest.raises(UsageError, match=next(iter(options)).replace("_", ".")):
        stabilize.stabilize_video(clip, tmp_path / "out.mp4", projection="equirect", **options)
    assert not list(tmp_path.iterdir())


def test_other_layouts_are_refused(frames, tmp_path):
    disc = np.hypot(*np.indices((HEIGHT, HEIGHT)) - HEIGHT / 2) < HEIGHT / 2
    images = {
        "stereo": np.vstack([frames[0], np.roll(frames[0], 1, axis=1)]),
        "fisheye": frames[0] * np.tile(disc, 2),
        "half sphere": frames[0, :, :HEIGHT],
        "cube map": np.uint8(room.texture(0)[:240, :360]),
    }
    for cause, image in images.items():
        with pytest.raises(InputError, match=cause):
            stabilize.analyse(room.write(tmp_path / "in.mp4", [image] * 12), projection="equirect")


@needs_footage
def test_a_tagged_stereo_sphere_is_refused():
    with pytest.raises(InputError, match="one eye"):
        stabilize.analyse(TEST_DATA / "sphere/congo_stereo.mp4")


@needs_footage
@pytest.mark.parametrize("name", ["theta_handheld.mp4", "drone.mp4", "tagged.webm", "congo_stereo.mp4"])
@pytest.mark.ci_cases("theta_handheld.mp4", "tagged.webm", "congo_stereo.mp4")
def test_the_layout_of_real_footage_is_recognised(name):
    with av.open(TEST_DATA / "sphere" / name) as container:
        image = next(frame for frame in container.decode(video=0) if frame.time > 1).to_ndarray(format="gray")
    assert detect_layout(image) == ("top and bottom" if "stereo" in name else "equirect")

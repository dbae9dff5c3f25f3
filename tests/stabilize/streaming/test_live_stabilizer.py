"""The object that is pushed to: its warps hold the true scene still, whatever the order of frames and samples."""

import gc
import threading
import tracemalloc
from functools import cache

import cv2
import numpy as np
import pytest
from scipy.ndimage import map_coordinates

import stabilize
from stabilize import LiveStabilizer
from stabilize.errors import UsageError
from stabilize.gyro.errors import GyroError
from tests.gyro.stream.moving_camera import FOCAL_PX, READOUT_S, SIZE, MovingCamera

pytestmark = pytest.mark.timeout(120)
MOVING, CLOCK_S, EXPOSURE_S = MovingCamera(3), 7000.0, 0.01
CAMERA = {"focal": FOCAL_PX, "gyro_axes": "XYZ", "readout": 1000 * READOUT_S, "zoom": "static"}
SAMPLE_S = np.arange(-0.1, 5.2, 1 / 200)
RATE = MOVING.rate(SAMPLE_S)
PROBES = np.s_[2:-2:3, 2:-2:3]  # of a field's nodes


def stamp_s(number):
    """Return when the first line of a frame begins its exposure."""
    return CLOCK_S + number / 30 - (READOUT_S + EXPOSURE_S) / 2


def fields_only(look_ahead=3, **options):
    return LiveStabilizer(look_ahead=look_ahead, size=SIZE, flow="none", **CAMERA | options)


def replay(stabilizer, count, arrival_s=SAMPLE_S - 0.02, *, images=None, lens_px=None, rate=RATE):
    """Push each frame after the samples that have arrived by then. Return the frames, and how many each push gave."""
    sent, batches = 0, []
    for number in range(count):
        new = slice(sent, sent := int(np.searchsorted(arrival_s, number / 30)))
        stabilizer.push_gyro(CLOCK_S + SAMPLE_S[new], rate[new])
        if lens_px is not None:
            stabilizer.push_ois(CLOCK_S + SAMPLE_S[new], lens_px(SAMPLE_S[new]))
        if images is None:
            batches.append(stabilizer.push_timestamp(stamp_s(number), EXPOSURE_S))
        else:
            batches.append(stabilizer.push_frame(images[number], stamp_s(number), EXPOSURE_S))
    return [frame for batch in (*batches, stabilizer.finish()) for frame in batch], [len(batch) for batch in batches]


def jerks_px(frames, lens_px=None):
    """Return the RMS acceleration (n - 2,) of the true scene at fixed points of the output; None stands for no warp."""
    seen = []
    for number, frame in enumerate(frames):
        source = frame.field.source_px[PROBES].reshape(-1, 2).astype(float) if frame else _unwarped_probes()
        shift = 0 if lens_px is None else lens_px(number / 30 + READOUT_S * (source[:, 1] / (SIZE[1] - 1) - 0.5))
        seen.append(MOVING.directions(source - shift, number / 30))
    return np.sqrt(np.mean(np.sum(np.diff(seen, 2, axis=0) ** 2, axis=-1), axis=-1))


def _unwarped_probes():
    return np.stack(np.meshgrid([150.0, 320, 490], [80.0, 180, 280]), -1).reshape(-1, 2)


INPUT_JERK_PX = jerks_px([None] * 90).mean()


@cache
def filmed(count=150):
    """Return gray frames of a distant random texture."""
    noise = np.random.default_rng(0).random((SIZE[1] // 4 + 20, SIZE[0] // 4 + 20), np.float32)
    scene = (255 * cv2.resize(noise, None, fx=4, fy=4, interpolation=cv2.INTER_CUBIC).clip(0, 1)).astype(np.uint8)
    grid = np.stack(np.meshgrid(*((np.arange(side // 8) + 0.5) * 8 - 0.5 for side in SIZE)), -1)
    images = []
    for number in range(count):
        flow = MOVING.directions(grid.reshape(-1, 2), number / 30).reshape(grid.shape) - grid
        source = cv2.resize(flow, SIZE) + np.stack(np.meshgrid(*map(np.arange, SIZE)), -1) + 40
        images.append(cv2.remap(scene, source.astype(np.float32), None, cv2.INTER_LINEAR))
    return images


def test_timestamps_and_samples_alone_give_fields_that_hold_the_scene_still():
    frames, counts = replay(fields_only(), 45)
    assert counts == [0, 0] + [1] * 43
    assert [frame.time_s for frame in frames] == [stamp_s(number) for number in range(45)]
    assert frames[0].image is None and jerks_px(frames)[10:].mean() < 0.03 * INPUT_JERK_PX


@pytest.mark.slow
def test_without_the_rolling_shutter_the_same_replay_is_clearly_worse():
    assert jerks_px(replay(fields_only(readout=0), 45)[0])[10:].mean() > 0.1 * INPUT_JERK_PX


@pytest.mark.slow
def test_logged_ois_is_taken_into_account():
    def lens_px(time_s):
        return 0.7 * FOCAL_PX * MOVING.angle(time_s)[:, [1, 0]] * (1, -1)

    with_ois, without = (replay(fields_only(), 45, lens_px=one)[0] for one in (lens_px, None))
    assert jerks_px(with_ois, lens_px)[10:].mean() < 0.03 * INPUT_JERK_PX
    assert jerks_px(without, lens_px)[10:].mean() > 0.4 * INPUT_JERK_PX


@pytest.mark.slow
@pytest.mark.parametrize("arrival_s", [SAMPLE_S - 100, SAMPLE_S + 0.015], ids=["samples first", "frames first"])
def test_the_interleaving_does_not_change_the_fields(arrival_s):
    usual, other = (replay(fields_only(), 40, one)[0][:30] for one in (SAMPLE_S - 0.02, arrival_s))
    np.testing.assert_allclose([f.field.source_px for f in other], [f.field.source_px for f in usual], atol=0.02)


def test_a_frame_that_awaits_its_samples_is_ready_when_they_come():
    stabilizer = fields_only(look_ahead=1, fps=29.9871)
    assert not stabilizer.push_timestamp(stamp_s(0), EXPOSURE_S) and not stabilizer.ready()
    stabilizer.push_gyro(CLOCK_S + SAMPLE_S[:30], RATE[:30])
    assert [frame.time_s for frame in stabilizer.ready()] == [stamp_s(0)]


@pytest.mark.slow
def test_samples_may_come_one_by_one_from_another_thread():
    stabilizer, frames, has_come = fields_only(), [], threading.Semaphore(0)

    def sensor():
        for time_s, rate in zip(SAMPLE_S, RATE, strict=True):
            stabilizer.push_gyro(CLOCK_S + time_s, rate)
            has_come.release()

    threading.Thread(target=sensor).start()
    for number in range(60):
        for _ in range(7 if number else 30):
            has_come.acquire()
        frames += stabilizer.push_timestamp(stamp_s(number), EXPOSURE_S)
    assert jerks_px(frames + stabilizer.finish())[10:].mean() < 0.03 * INPUT_JERK_PX


@pytest.mark.slow
@pytest.mark.parametrize("look_ahead", [0, 10])
def test_without_an_image_a_log_that_stops_holds_no_frame_back_and_adds_no_jerk(look_ahead):
    with pytest.warns(UserWarning, match="no samples") as warned:
        frames, counts = replay(fields_only(look_ahead), 100, np.where(SAMPLE_S < 1.5, SAMPLE_S - 0.02, np.inf))
    assert len(warned) == 1 and (np.cumsum(counts) >= np.arange(1, 101) - look_ahead).all()
    assert jerks_px(frames).max() < 1.1 * jerks_px([None] * 100).max()
    correction = np.array([frame.field.source_px for frame in frames[55:]])
    assert np.abs(np.diff(correction, 2, axis=0)).max() < 0.15


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*gyro")
def test_the_correction_then_eases_out():
    frames, _ = replay(fields_only(), 300, np.where(SAMPLE_S < 3, SAMPLE_S - 0.02, np.inf))
    centre_px = np.array([frame.field.source_px.mean(axis=(0, 1)) for frame in frames]) - (np.array(SIZE) - 1) / 2
    assert np.abs(centre_px[:90]).max() > 3 and np.abs(centre_px[-1]).max() < 0.5


@pytest.mark.slow
def test_the_image_finds_another_clock_and_the_log_then_bridges_a_black_second():
    images = [0 * image if 105 <= number < 135 else image for number, image in enumerate(filmed())]
    stabilizer = LiveStabilizer(look_ahead=3, render=False, gyro_start=0.6, **CAMERA)
    frames, _ = replay(stabilizer, 150, images=images)
    assert stabilizer.gyro_start_s == pytest.approx(-SAMPLE_S[0], abs=0.002) and not stabilizer.notes
    assert jerks_px(frames)[100:140].mean() < 0.05 * INPUT_JERK_PX


@cache
def jerk_without_log_px(look_ahead):
    return jerks_px(replay_images(LiveStabilizer(look_ahead=look_ahead, render=False, zoom="static")))[10:]


def replay_images(stabilizer):
    return [frame for image in filmed()[:90] for frame in stabilizer.push_frame(image)] + stabilizer.finish()


FAULTS = {
    "bursts": {"arrival_s": np.ceil(SAMPLE_S / 0.25) * 0.25},
    "long bursts": {"arrival_s": np.ceil(SAMPLE_S)},
    "stop": {"arrival_s": np.where(SAMPLE_S < 1.5, SAMPLE_S - 0.02, np.inf)},
    "absent": {"arrival_s": SAMPLE_S + np.inf},
    "another clip": {"rate": MovingCamera(4).rate(SAMPLE_S)},
    "saturated": {"rate": np.where((np.abs(SAMPLE_S - 1.5) < 0.1)[:, None], 35.0, RATE)},
}


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*gyro")
@pytest.mark.parametrize("fault", FAULTS)
def test_a_faulty_log_leaves_no_more_jerk_than_no_log(fault):
    stabilizer = LiveStabilizer(look_ahead=10, render=False, **CAMERA)
    frames, counts = replay(stabilizer, 90, images=filmed(), **FAULTS[fault])
    jerks, without = jerks_px(frames)[10:], jerk_without_log_px(10)
    assert (np.cumsum(counts) >= np.arange(1, 91) - 10).all() and len(stabilizer.notes) <= 1
    assert jerks.mean() < without.mean() + 0.01 and jerks.max() < without.max() + 0.05  # the input has 3 px


@pytest.mark.slow
def test_the_field_is_the_warp_of_the_image():
    frame = replay(LiveStabilizer(look_ahead=0, flow="none", **CAMERA), 9, images=filmed())[0][-1]
    nodes = frame.field.source_px
    rows, cols = (
        (np.arange(side) + 0.5) / side * (count - 1) for side, count in zip(SIZE[::-1], nodes.shape, strict=False)
    )
    source = [map_coordinates(nodes[..., axis], np.meshgrid(rows, cols, indexing="ij"), order=1) for axis in (0, 1)]
    expected = cv2.remap(filmed()[8], *source, cv2.INTER_CUBIC)
    assert np.abs(expected.astype(int) - frame.image).mean() < 1


@pytest.mark.slow
def test_memory_is_flat_once_the_samples_fill_their_buffer(monkeypatch):
    monkeypatch.setattr("stabilize.gyro.stream.samples.SAMPLES_MAX", 2048)
    stabilizer, traced_bytes = fields_only(), []
    tracemalloc.start()
    try:
        for number in range(240):
            time_s = (number + np.arange(100) / 100) / 30
            stabilizer.push_gyro(time_s, MOVING.rate(time_s))
            stabilizer.push_timestamp(number / 30)
            if number in (150, 239):
                gc.collect()
                traced_bytes.append(tracemalloc.get_traced_memory()[0])
    finally:
        tracemalloc.stop()
    assert traced_bytes[1] - traced_bytes[0] < 50_000, "the samples of those frames have 500 kB"


def test_a_field_is_in_pixels_of_the_whole_frame():
    stabilizer = fields_only(look_ahead=0, active_area="80,0,480,360")
    centre_px = stabilizer.push_timestamp(0)[0].field.source_px.mean(axis=(0, 1))
    np.testing.assert_allclose(centre_px, (np.array(SIZE) - 1) / 2, atol=0.1)


def test_mistakes_are_named_and_lose_nothing():
    with pytest.raises(UsageError, match="`lens`"):
        LiveStabilizer().push_gyro(0, (0, 0, 0))
    with pytest.raises(UsageError, match="size"):
        LiveStabilizer(**CAMERA).push_timestamp(0)
    with pytest.raises(GyroError, match="`readout`"):
        fields_only(readout=None).push_timestamp(0)
    stabilizer = fields_only(look_ahead=0)
    with pytest.raises(UsageError, match=r"\(n, 3\)"):
        stabilizer.push_gyro([0, 1], [0, 0, 0])
    for push in (stabilizer.push_timestamp, lambda time_ns: stabilizer.push_gyro(time_ns, (0, 0, 0))):
        with pytest.raises(UsageError, match="in seconds"):
            push(3e14)
    stabilizer.push_timestamp(1.0)
    with pytest.raises(UsageError, match="increase"):
        stabilizer.push_timestamp(1.0)
    assert len(stabilizer.push_timestamp(1.03)) == 1


@pytest.mark.slow
def test_rotations_take_their_focal_length_from_a_profile(tmp_path):
    (profile := tmp_path / "camera.toml").write_text(
        f"camera_profile = 2\nwidth = {2 * SIZE[0]}\nheight = {2 * SIZE[1]}\nfocal_px = {2 * FOCAL_PX}\n"
    )
    rotations = np.diff(MOVING.angle(np.arange(-1, 8) / 30), axis=0)
    by_profile, by_focal = (
        list(stabilize.live(filmed()[:8], look_ahead=2, rotations=rotations, flow="none", **options))
        for options in ({"lens": profile}, {"focal": FOCAL_PX})
    )
    assert np.abs(np.array(by_profile, int) - by_focal).max() <= 1

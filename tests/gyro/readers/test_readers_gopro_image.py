"""The log of the image that HyperSmooth has stabilised, from generated payloads with a known camera."""

import struct
from dataclasses import replace

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from stabilize.gyro.concatenate import concatenate_logs
from stabilize.gyro.estimate import integrate
from stabilize.gyro.readers import read_log
from tests.gyro.readers.gpmf_writer import element, gyro_stream, nest, payload

FRAME_S = np.arange(120) / 30
ROLL_DEG = 7.0  # of the image; the body's is 10 degrees more
R_WORLD_IMAGE = Rotation.from_euler(
    "YZ", np.column_stack([20 * FRAME_S + np.sin(30 * FRAME_S), ROLL_DEG + 0 * FRAME_S]), degrees=True
)
R_IMAGE_BODY = Rotation.from_euler(
    "ZX", np.column_stack([10 + 0 * FRAME_S, 3 * np.sin(17 * FRAME_S)]), degrees=True
)  # the world's y axis points down


def frame_stream(key: str, values: np.ndarray, second: int) -> bytes:
    counts = np.rint(32767 * values[30 * second : 30 * second + 30]).astype(">i2")
    return nest(
        "STRM",
        element("STMP", "J", 8, struct.pack(">Q", second * 10**6)),
        element("TSMP", "L", 4, struct.pack(">L", 30 * second + 30)),
        element("SCAL", "s", 2, struct.pack(">h", 32767)),
        element(key, "s", 2 * values.shape[1], counts.tobytes()),
    )


def recorded(path, seconds=range(4), R_image_body=R_IMAGE_BODY, gravity=1.0, lost=None):
    R_body_world = (R_WORLD_IMAGE * R_image_body).inv()
    streams = {
        "CORI": (R_body_world * R_body_world[0].inv()).as_quat(scalar_first=True),
        "IORI": R_image_body.as_quat(scalar_first=True),
        "GRAV": gravity * R_body_world.apply([0, 1, 0]),
    }

    def second(s: int) -> bytes:
        kept = (frame_stream(key, values, s) for key, values in streams.items() if (key, s) != lost)
        return payload(gyro_stream(np.ones((200, 3)), 200 * s + 200), *kept)

    path.write_bytes(b"".join(map(second, seconds)))
    return read_log(path)


def step_errors_deg(log) -> np.ndarray:
    found = integrate(log, use_accel=False).evaluate(FRAME_S)
    steps = [one[:-1].inv() * one[1:] for one in (found, R_WORLD_IMAGE)]
    return np.degrees((steps[0].inv() * steps[1]).magnitude())


def test_the_rates_integrate_to_the_orientation_of_each_frame(tmp_path):
    image = recorded(tmp_path / "a.raw").image
    assert step_errors_deg(image).max() < 0.01  # the quaternions are rounded to 0.003 degrees
    assert image.readout_s == 0 and not len(image.gaps_s)


def test_gravity_is_that_of_the_image_not_of_the_body(tmp_path):
    up = integrate(recorded(tmp_path / "a.raw").image).evaluate(FRAME_S).inv().apply([0, 0, 1])
    np.testing.assert_allclose(np.degrees(np.arctan2(-up[:, 0], -up[:, 1])), ROLL_DEG, atol=0.1)


def test_gravity_of_zero_is_no_gravity(tmp_path):
    assert recorded(tmp_path / "a.raw", gravity=0).image.accel_m_s2 is None


def test_an_unstabilised_recording_has_only_its_rates(tmp_path):
    assert recorded(tmp_path / "a.raw", R_image_body=Rotation.identity(120)).image is None


def test_a_lost_payload_is_a_gap(tmp_path):
    assert recorded(tmp_path / "a.raw", (0, 1, 3)).image.gaps_s.tolist() == [pytest.approx([59 / 30, 3], abs=0.01)]


@pytest.mark.parametrize("key", ["CORI", "IORI", "GRAV"])
def test_a_stream_that_is_lost_in_one_payload_does_not_shift_the_others(tmp_path, key):
    image = recorded(tmp_path / "a.raw", lost=(key, 1)).image
    assert len(image.gaps_s) == (key != "GRAV") and step_errors_deg(image)[62:].max() < 0.01


@pytest.mark.parametrize("key", ["CORI", "IORI"])
def test_a_stream_that_is_lost_in_the_first_payload_does_not_shift_the_others(tmp_path, key):
    whole, damaged = recorded(tmp_path / "a.raw").image, recorded(tmp_path / "b.raw", lost=(key, 0)).image
    np.testing.assert_allclose(damaged.time_s[-300:], whole.time_s[-300:], atol=2e-3)  # a bare payload lasts 1.001 s
    np.testing.assert_allclose(damaged.gyro_rad_s[-300:], whole.gyro_rad_s[-300:], atol=1e-3)


def test_a_slight_correction_is_followed_where_the_header_is_missing(tmp_path):
    slight = Rotation.from_rotvec(np.outer(np.sin(17 * FRAME_S), [0.1, 0, 0]), degrees=True)
    assert step_errors_deg(recorded(tmp_path / "a.raw", R_image_body=slight).image).max() < 0.01


def test_a_chapter_without_orientations_leaves_those_of_the_others(tmp_path):
    chapters = [recorded(tmp_path / "a.raw", (0, 1)), replace(recorded(tmp_path / "b.raw", (2, 3)), image=None)]
    assert concatenate_logs(chapters, [0.0, 2.0]).image.time_s[-1] == pytest.approx(2, abs=0.04)


def test_chapters_join_without_a_gap(tmp_path):
    chapters = [recorded(tmp_path / f"{first}.raw", (first, first + 1)) for first in (0, 2)]
    image = concatenate_logs(chapters, [0.0, 2.0]).image
    assert not len(image.gaps_s) and np.delete(step_errors_deg(image), 59).max() < 0.01
    assert step_errors_deg(image)[59] < 0.3  # this step is extrapolated from both sides; the shake is 1 degree

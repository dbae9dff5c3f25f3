"""TOML is parsed as by `tomllib`, within limits of length."""

import time
import tracemalloc

import pytest

from stabilize.files.toml import MAX_CHARACTERS, parse_toml
from stabilize.gyro.errors import LensError
from stabilize.gyro.lens import CameraProfile, load_lens, save_camera_profile
from stabilize.gyro.lens.camera_profile import Clip, Known
from stabilize.gyro.lens.profiles import load_profile
from stabilize.settings.config import Config
from stabilize.settings.config_file import load_config, to_toml
from stabilize.settings.overrides import updated

NESTINGS = {
    "dotted key": lambda depth: ".".join("a" * depth) + " = 1.5",
    "quoted parts": lambda depth: " . ".join(['"=\\"#"', "',\\'"][i % 2] for i in range(depth)) + " = 1",
    "table header": lambda depth: "[" + ".".join("a" * depth) + "]",
    "array of tables": lambda depth: "[[" + ".".join("a" * (depth - 1)) + "]]",
    "key in an inline table": lambda depth: "a = {" + ".".join("a" * (depth - 1)) + " = 1}",
    "key after a long string": lambda depth: 'b = """\n\'#""""\n' + ".".join("a" * depth) + " = 1",
    "header and key": lambda depth: "[a.a.a]\n" + ".".join("a" * (depth - 3)) + " = 1",
    "arrays": lambda depth: "a = " + "[" * depth + "]" * depth,
}


@pytest.mark.parametrize("nested", NESTINGS.values(), ids=NESTINGS)
def test_a_deep_camera_profile_is_refused_in_little_memory(tmp_path, nested):
    file = tmp_path / "camera.toml"
    file.write_text("camera_profile = 1\n" + nested(30_000))
    tracemalloc.start()
    try:
        with pytest.raises(LensError, match=r"a line has more than|nested too deeply"):
            load_lens(file)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 20e6


def test_a_profile_that_was_measured_on_hundreds_of_clips_opens(tmp_path):
    clips = tuple(Clip(f"{number:016x}", 0.125, 12.625) for number in range(300))
    save_camera_profile(CameraProfile(640, 360, {"focal_px": Known(500, 5)}, clips=clips), tmp_path / "camera.toml")
    assert load_profile(tmp_path / "camera.toml")[1].clips == clips


def test_settings_with_thousands_of_keyframes_are_read_back(tmp_path):
    config = updated(Config(), {"path": {"max_crop": [[number + 0.5, 0.125] for number in range(5000)]}})
    (tmp_path / "settings.toml").write_text(to_toml(config))
    assert load_config(tmp_path / "settings.toml") == config


def test_many_shallow_keys_are_bounded_by_the_length():
    with pytest.raises(ValueError, match=str(MAX_CHARACTERS)):
        parse_toml("".join(f"k{i}.a.a.a = 1\n" for i in range(10_000)))


@pytest.mark.slow
@pytest.mark.parametrize("line", ["k{}{} = 1", "[k{}{}]"])
def test_the_deepest_keys_within_the_limits_are_parsed_quickly(line):
    text = "\n".join(line.format(number, ".a" * 998) for number in range(32))  # tomllib allows 1,000 parts
    start_s = time.process_time()
    assert len(parse_toml(text)) == 32 and time.process_time() - start_s < 20

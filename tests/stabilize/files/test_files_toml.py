"""TOML is parsed as by `tomllib`, within limits of length."""

import time
import tracemalloc

import pytest

from stabilize.files.toml import MAX_CHARACTERS, parse_toml
from stabilize.gyro.errors import LensError
from stabilize.gyro.lens import load_lens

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
        with pytest.raises(LensError, match="a line has more than"):
            load_lens(file)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 20e6


def test_many_shallow_keys_are_bounded_by_the_length():
    with pytest.raises(ValueError, match=str(MAX_CHARACTERS)):
        parse_toml("".join(f"k{i}.a.a.a = 1\n" for i in range(10_000)))


@pytest.mark.slow
@pytest.mark.parametrize("line", ["k{}{} = 1", "[k{}{}]"])
def test_the_deepest_keys_within_the_limits_are_parsed_quickly(line):
    text = "\n".join(line.format(number, ".a" * 1000) for number in range(32))
    start_s = time.process_time()
    assert len(parse_toml(text)) == 32 and time.process_time() - start_s < 20

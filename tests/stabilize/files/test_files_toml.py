"""TOML is parsed as by `tomllib`, within limits of depth and length."""

import tomllib
import tracemalloc

import pytest

from stabilize.files.toml import MAX_CHARACTERS, MAX_DEPTH, parse_toml
from stabilize.gyro.errors import LensError
from stabilize.gyro.lens import load_lens

DOTS = "." * 50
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
def test_the_depth_limit_is_exact(nested):
    assert parse_toml(nested(MAX_DEPTH)) == tomllib.loads(nested(MAX_DEPTH))
    with pytest.raises(ValueError, match=f"deeper than {MAX_DEPTH}"):
        parse_toml(nested(MAX_DEPTH + 1))


@pytest.mark.parametrize("nested", NESTINGS.values(), ids=NESTINGS)
def test_a_deep_camera_profile_is_refused_in_little_memory(tmp_path, nested):
    file = tmp_path / "camera.toml"
    file.write_text("camera_profile = 1\n" + nested(30_000))
    tracemalloc.start()
    try:
        with pytest.raises(LensError, match=f"deeper than {MAX_DEPTH}"):
            load_lens(file)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 20e6


@pytest.mark.parametrize(
    "text",
    [
        f"a = 1  # {DOTS}",
        f'"{DOTS}" = "\\"{DOTS}"',
        f"a = '{DOTS}'",
        f'a = """\n"{DOTS}\n{DOTS}"""',
        f"a = '''\n'{DOTS}\n{DOTS}'''",
        f"a = {[0.5] * 50}",
    ],
)
def test_dots_outside_keys_do_not_count(text):
    assert parse_toml(text) == tomllib.loads(text)


def test_many_shallow_keys_are_bounded_by_the_length():
    with pytest.raises(ValueError, match=str(MAX_CHARACTERS)):
        parse_toml("".join(f"k{i}.a.a.a = 1\n" for i in range(10_000)))

"""The camera profiles of each release since 0.7.0 keep their values and their effect."""

import json
import tomllib

import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.gyro.lens.profiles import load_profile
from stabilize.metrics import judge
from stabilize.storage.path_file import load_path
from tests.released.saved import saved
from tests.short_clips import CLIPS, SMALL, write_small


@pytest.mark.parametrize("file", [*saved("*/camera.toml"), *saved("*/camera.json")])
def test_a_camera_profile_keeps_every_stored_value(file):
    stored = (tomllib if file.suffix == ".toml" else json).loads(file.read_text())
    del stored["camera_profile"]  # the version of the format
    lens, profile = load_profile(file)
    for name, entry in stored.items():
        if isinstance(entry, dict):
            assert profile.values[name] == (entry["value"], entry["std"]), name
        else:
            assert json.loads(json.dumps(getattr(profile, name))) == entry, name
    assert lens.K[0, 0] == pytest.approx(stored["focal_px"]["value"])
    assert lens.readout_s == pytest.approx(stored["readout_ms"]["value"] / 1000)


@pytest.mark.slow
@pytest.mark.parametrize("file", saved("*/camera.toml"))
def test_a_camera_profile_stabilises_a_dark_clip(file, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    dark = str(file.with_name("dark.mp4"))
    log = ["--gyro", str(CLIPS / "shutter.csv"), "--lens", str(file), "--gyro-start", "1"]
    assert run(["analyse", dark, "-o", "motion.npz", "-q"]) == 0
    assert run(["solve", "motion.npz", "--video", dark, *log, "-o", "path.npz", "-q"]) == 0
    path, evidence, _ = load_path("path.npz")
    assert evidence.gyro_sync.is_assumed

    # Shake cannot be measured in the dark, so the path is applied to the same frames at their full contrast.
    clear = write_small("shutter", tmp_path / "clear.mp4", len(path.timeline), SMALL)
    stabilize.render(clear, path, "out.mp4", check_source=False)
    shake = judge("out.mp4", clear)["shake"]
    assert shake.value < 0.1 * shake.input

"""Steps repeat, so a start that is wrong by a stride fits the sample walk too. It must be corrected."""

import json

import pytest

from stabilize.cli.boundary import run
from stabilize.gyro.lens.profiles import load_profile
from tests.short_clips import CLIPS

pytestmark = pytest.mark.slow
VIDEO, LOG = str(CLIPS / "walk.mp4"), str(CLIPS / "walk.csv")
TRUE_START_S = 1.0
TRUE_FOCAL_PX = json.loads((CLIPS / "walk.truth.json").read_text())["spec"]["lens"]["f_px"]


@pytest.mark.parametrize("start_s", [0, 2])
@pytest.mark.ci_cases("0")
def test_sync_saves_the_calibration_of_the_true_start(start_s, tmp_path, capsys):
    profile = tmp_path / "camera.toml"
    assert (
        run(["gyro", "sync", VIDEO, LOG, "--gyro-start", str(start_s), "--save-profile", str(profile), "--json"]) == 0
    )
    assert json.loads(capsys.readouterr().out)["video_start_s"] == pytest.approx(TRUE_START_S, abs=0.002)
    assert load_profile(profile)[1].value("focal_px") == pytest.approx(TRUE_FOCAL_PX, rel=0.04)


@pytest.mark.parametrize("start_s", [2, 1])
@pytest.mark.ci_cases("2")
def test_live_ends_at_the_true_start(start_s, tmp_path, capsys):
    camera = ["--focal", str(TRUE_FOCAL_PX), "--gyro-axes", "yxz", "--readout", "20", "--gyro-start", str(start_s)]
    output = ["-o", str(tmp_path / "out.mkv"), "--encoder-preset", "ultrafast", "--json"]
    assert run(["live", VIDEO, "--gyro", LOG, *camera, *output]) == 0
    result = json.loads(capsys.readouterr().out)
    assert result["gyro_start_s"] == pytest.approx(TRUE_START_S, abs=0.005) and result["gyro_fraction"] > 0.8

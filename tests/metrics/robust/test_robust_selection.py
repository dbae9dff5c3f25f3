"""`--track-region` and `--ignore` choose the layer whose motion is measured."""

import json

import numpy as np
import pytest
from typer.testing import CliRunner

from stabilize_metrics.__main__ import app
from stabilize_metrics.errors import UsageError
from stabilize_metrics.robust.selection import select
from tests.metrics import scenes


@pytest.mark.slow
def test_a_smooth_pan_is_measured_beside_a_larger_jerking_object(tmp_path):
    def frame(index):
        train, scene = (scenes.view(scenes.similarity(dx)) for dx in (500 - 4 * index + 2 * (index % 2), index))
        return np.hstack([train[:, :220], scene[:, 220:]])

    clip = str(scenes.write(tmp_path / "a.mkv", map(frame, range(6))))

    def jerk(*words):
        return json.loads(CliRunner().invoke(app(), ["judge", clip, "--json", *words]).stdout)["scores"]["worst_jerk"]

    assert jerk()["value"] > 0.8
    assert jerk("--track-region", "70%,0,30%,100%")["value"] < 0.1
    compared = jerk("--ref", clip, "--ignore", "0,0,99,192;99,0,99,192", "--ignore", "198,0,26,192")
    assert max(compared["value"], compared["input"]) < 0.1


@pytest.mark.parametrize("text", ["1,2,3", "mask.png", "0,0,0,9", "0,0,0.5,0.5", "320,0,9,9", "0,0,100%,100%"])
def test_an_unusable_region_is_refused(text):
    with pytest.raises(UsageError, match="--ignore"):
        select((), [text], (320, 192))

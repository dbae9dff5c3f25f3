"""`metrics` without `--ref`: the input is found by its name and content, or the output is measured alone."""

import json
import shutil

import numpy as np
import pytest
from typer.testing import CliRunner

from stabilize.video.encode.containers import default_output
from stabilize_metrics.__main__ import app
from stabilize_metrics.errors import UsageError
from stabilize_metrics.judging import judge
from tests.metrics import scenes

pytestmark = pytest.mark.slow


def metrics(*words):
    return CliRunner().invoke(app(), ["judge", *map(str, words), "--json"])


def test_only_a_namesake_with_the_same_content_is_the_input(tmp_path):
    noise = np.random.default_rng(0).integers(16, 235, (2, 24, 40), np.uint8)
    own, other = ([image.repeat(6, 0).repeat(6, 1)] * 4 for image in noise)
    out = scenes.write(default_output(scenes.write(tmp_path / "a.mkv", other)), own)
    (tmp_path / "a.3gp").write_text("not a video")
    alone = metrics(out)
    assert json.loads(alone.stdout)["ref"] is None and "a.mkv" in alone.stderr

    source = shutil.copy(out, tmp_path / "a.webm")
    compared = metrics(out)
    assert json.loads(compared.stdout)["ref"]["path"] == str(source) and str(source) in compared.stderr
    assert json.loads(metrics(out, "--no-ref").stdout)["ref"] is None
    assert isinstance(metrics(out, "--csv", source, "--overwrite").exception, UsageError)
    assert source.read_bytes() == out.read_bytes()


def test_the_stability_of_a_paper_does_not_need_the_input(tmp_path):
    clip = scenes.write(tmp_path / "a.mkv", map(scenes.small_view, scenes.walk_cameras()[:16]))
    alone, compared = judge(clip, mode="difrint"), judge(clip, clip, "difrint")
    assert alone["stability"].value == compared["stability"].value < 1
    assert alone.ref is None and alone["stability"].input is None and "distortion" not in alone

"""`metrics` without `--ref`: the input is found by its name and content, or the output is measured alone."""

import json
import shutil

import numpy as np
import pytest
from typer.testing import CliRunner

from stabilize.files.leftovers import temporary_folder
from stabilize.files.videos import source_fingerprint
from stabilize.metrics.errors import UsageError
from stabilize.metrics.inputs.input_search import input_candidates
from stabilize.metrics.judging import judge
from stabilize.rendering.side_by_side import write_side_by_side
from stabilize.settings import EncodeConfig
from stabilize.video.encode.containers import default_output
from stabilize.video.encode.segments import join_segments
from stabilize.video.probe import probe
from tests.metrics import scenes
from tests.metrics.commandline import app
from tests.stabilize.video import clipmaker
from tests.stabilize.video.segment_encoding import encode_segments, encode_whole

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("cached_sift")]


def metrics(*words):
    return CliRunner().invoke(app(), ["metrics", *map(str, words), "--json"])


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


def transcode(source, target):
    target.parent.mkdir(exist_ok=True)
    encode_whole(probe(source), target, EncodeConfig())
    return target


@pytest.mark.parametrize("suffix", [".mp4", ".mov", ".mkv", ".webm"])
def test_an_output_records_only_the_fingerprint_of_its_own_input(tmp_path, suffix):
    source = clipmaker.write(tmp_path / "café 1.mp4", frames=4, setup=lambda out, _: out.metadata.update(title="Walk"))
    once = transcode(source, tmp_path / f"once{suffix}")
    assert input_candidates([once]) == [source] and "café".encode() not in once.read_bytes()

    joined, info = tmp_path / f"joined{suffix}", probe(source)
    join_segments(info, encode_segments(info, joined, EncodeConfig(), (2,)), joined, EncodeConfig())
    assert probe(joined).metadata == probe(once).metadata

    twice = transcode(once, tmp_path / "twice.mp4")
    assert input_candidates([twice]) == [once] and source_fingerprint(source).encode() not in twice.read_bytes()
    assert b"\xa9nam" in twice.read_bytes(), "the title stays in the iTunes list"
    assert input_candidates([twice, once]) == [source, once]
    with temporary_folder(tmp_path) as folder:
        assert input_candidates([transcode(shutil.copy(once, folder), tmp_path / f"nameless{suffix}")]) == []


def test_the_fingerprint_leads_to_the_input_and_not_to_another_result(tmp_path, monkeypatch):
    noise = np.random.default_rng(0).integers(16, 235, (2, 24, 40), np.uint8)
    own, other = ([image.repeat(6, 0).repeat(6, 1)] * 4 for image in noise)
    source = scenes.write(tmp_path / "a.mkv", own)
    out, sibling = (transcode(source, tmp_path / method / "a.mkv") for method in ("klt", "dis"))
    monkeypatch.chdir(sibling.parent)
    assert json.loads(metrics(out).stdout)["ref"]["path"] == str(source)
    scenes.write(source, other)
    assert json.loads(metrics(out).stdout)["ref"] is None
    source.unlink()
    assert "--ref" in metrics(out).stderr and "--ref" not in metrics(out, "--no-ref").stderr


@pytest.mark.parametrize("has_fingerprint", [True, False])
def test_the_tags_of_earlier_releases_lead_to_the_input(tmp_path, has_fingerprint):
    source = clipmaker.write(tmp_path / "a.mp4", frames=2).rename(tmp_path / "a.unusual")
    tags = {"stabilize_source": source.name}
    tags |= {"stabilize_source_fingerprint": source_fingerprint(source)} if has_fingerprint else {}
    out = clipmaker.write(tmp_path / "out.mkv", frames=2, setup=lambda out, _: out.metadata.update(tags))
    assert input_candidates([out]) == [source]


@pytest.mark.parametrize("name", ["{}/sub/a.mp4", "sub/a.mp4", "..", "sub", "*.mkv", "a" * 300, "\x1b[2J.mp4"])
def test_a_recorded_name_is_only_text(tmp_path, name):
    (tmp_path / "sub").mkdir()
    clipmaker.write(tmp_path / "sub" / "a.mp4", frames=2)
    tags = {"stabilize_source": name.format(tmp_path)}
    out = clipmaker.write(tmp_path / "out.mkv", frames=2, setup=lambda out, _: out.metadata.update(tags))
    result = metrics(out)
    assert input_candidates([out]) == [] and result.exit_code == 0 and "\x1b" not in result.stderr


def test_a_side_by_side_video_records_no_input(tmp_path):
    source = clipmaker.write(tmp_path / "in.mp4", frames=4)
    write_side_by_side(probe(source), transcode(source, tmp_path / "out.mp4"), tmp_path / "both.mp4", EncodeConfig())
    assert not input_candidates([tmp_path / "both.mp4"])

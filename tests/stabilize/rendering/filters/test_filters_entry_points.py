"""Every entry point shows the same colours, notices a changed LUT, and takes a chain only from the user."""

import json
import os
import subprocess
import sys
from contextlib import closing

import cv2
import numpy as np
import pytest

import stabilize
from stabilize import Config
from stabilize.batches.jobs import find_jobs
from stabilize.cli.boundary import run
from stabilize.errors import StabilizeError, UsageError
from stabilize.pipeline.checkpoints import segments
from stabilize.tuning.answers import Session
from stabilize.tuning.clip import Clip
from stabilize.tuning.form import changed
from stabilize.tuning.still import render_still
from stabilize.video.probe import probe
from tests.stabilize.pipeline.resuming import check_resumed, decoded, in_one_pass, interrupted, write_clip
from tests.stabilize.rendering.filters.charts import (
    COLOURS,
    centres,
    error_levels,
    filtered,
    grade,
    read_chart,
)

GRADED_AND_FLIPPED = grade(COLOURS)[:, ::-1]
TOLERANCE = 3  # 8-bit levels; the input is rounded too


@pytest.fixture
def walk(tmp_path, monkeypatch):
    """A clip of four segments."""
    monkeypatch.setattr(segments, "ONE_PASS_S", 0.4)
    monkeypatch.setattr(segments, "SEGMENT_S", 0.41)
    return write_clip(tmp_path / "walk.mp4")


def regrade(lut):
    """Change the middle of a LUT, but not its size or date."""
    status, lines = lut.stat(), lut.read_bytes().splitlines(keepends=True)
    third = len(lines) // 3
    lines[third:-third] = lines[third:-third][::-1]
    lut.write_bytes(b"".join(lines))
    os.utime(lut, ns=(status.st_atime_ns, status.st_mtime_ns))


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "run --preview 1", "run --workers 2", "live", "batch", "render"])
@pytest.mark.ci_cases("run", "live", "render")
def test_commands_show_the_same_colours(chart, lut, command, monkeypatch):
    monkeypatch.chdir(chart.parent)
    name, *words = command.split()
    if name == "render":
        assert run(["analyze", chart.name, "-o", "motion.npz"]) == 0
        assert run(["solve", "motion.npz", "--max-crop", "0", "-o", "path.npz"]) == 0
    words += ["--path", "path.npz"] if name == "render" else ["--max-crop", "0"]
    words += ["--lut", lut.name, "-vf", "hflip,scale=192:-2", "-color_range", "pc", "--codec", "h264", "--crf", "1"]
    assert run([name, chart.name, *words, "-o", "steady" if name == "batch" else "out.mkv"]) == 0
    output = "steady/chart.mkv" if name == "batch" else "out.mkv"
    assert probe(output).video.width == 192
    assert error_levels(read_chart(output), GRADED_AND_FLIPPED) < TOLERANCE


@pytest.mark.slow
def test_both_halves_of_a_comparison_are_graded(chart, lut):
    both = chart.with_name("both.mkv")
    chain = "hflip,scale=192:-2:out_range=pc"
    assert run(["run", str(chart), "--lut", str(lut), "-vf", chain, "--compare", str(both)]) == 0
    assert error_levels(read_chart(both, 4, 12), np.hstack([grade(COLOURS), GRADED_AND_FLIPPED])) < TOLERANCE


@pytest.mark.slow
def test_arrays_get_the_same_colours(chart, lut):
    images = [np.uint8(np.rint(255 * COLOURS)).repeat(16, 0).repeat(16, 1)] * 3
    options = {"lut": lut, "vf": "hflip,format=yuv420p10le", "colorspace": "bt2020nc", "max_crop": 0}
    for source in (chart, images, iter(images)):
        results = [centres(image) / 255 for _, image in stabilize.stabilize_frames(source, **options)]
        assert len(results) == 3 and error_levels(results, GRADED_AND_FLIPPED) < TOLERANCE


@pytest.mark.slow
def test_tune_shows_the_same_colours(chart, lut, monkeypatch):
    def patches(data):
        return centres(cv2.imdecode(np.frombuffer(data, np.uint8), cv2.IMREAD_COLOR))[..., ::-1] / 255

    monkeypatch.setattr("stabilize.tuning.pictures.QUALITY", 100)
    config = stabilize.with_options(None, lut=lut, vf="hflip,atadenoise,negate", color_range="pc", max_crop=0)
    clip = Clip(probe(chart), config, None)
    with closing(Session(clip, config, chart.with_name("out.mkv"))) as session:
        assert clip.analysis.ended.wait(60)
        still = render_still(clip.info, clip.solve(config, clip.analysis), 1)
        preview = session.pictures.at(0).jpeg
    expected = read_chart(filtered(chart, config=config))
    assert error_levels(patches(still), expected) < 1
    assert error_levels(patches(preview), expected[:, ::-1]) < TOLERANCE


@pytest.mark.slow
def test_a_resumed_run_equals_one_pass_also_after_the_lut_has_changed(walk, lut, tmp_path):
    config = stabilize.with_options(None, codec="ffv1", lut=lut, vf="unsharp,hue=h=90*t,scale=64:-2")
    check_resumed(walk, tmp_path, config)
    with interrupted("render", 2):
        stabilize.stabilize_video(walk, tmp_path / "again.mkv", config)
    regrade(lut)
    stabilize.stabilize_video(walk, tmp_path / "again.mkv", config)
    in_one_pass(walk, tmp_path / "new.mkv", config)
    assert decoded(tmp_path / "again.mkv") == decoded(tmp_path / "new.mkv") != decoded(tmp_path / "whole.mkv")


@pytest.mark.slow
def test_a_temporal_filter_has_no_seams(walk, tmp_path):
    config = stabilize.with_options(None, codec="ffv1", vf="tmix")
    stabilize.stabilize_video(walk, tmp_path / "long.mkv", config)
    in_one_pass(walk, tmp_path / "whole.mkv", config)
    assert decoded(tmp_path / "long.mkv") == decoded(tmp_path / "whole.mkv")


def test_a_batch_notices_changed_files(chart, lut, monkeypatch):
    monkeypatch.setattr("stabilize.files.fingerprints.SAMPLE_BYTES", 100)  # as for a large LUT
    clips = chart.with_name("clips.csv")
    clips.write_text(f"source,render.lut\n{chart.name},{lut.name}\n")
    jobs = [*find_jobs([clips], lut.parent / "out"), *find_jobs([chart], lut.parent / "out", vf=f"lut3d=file={lut}")]
    keys = {job.key() for job in jobs}
    regrade(lut)
    assert keys.isdisjoint(job.key() for job in jobs)


def test_inputs_are_never_overwritten(chart, lut):
    lut = lut.rename(lut.with_name("out.mkv"))
    before = lut.read_bytes(), chart.read_bytes()
    for options in ({}, *({"name": "other.mkv", "vf": f"metadata=print:file={file}"} for file in (lut, chart))):
        with pytest.raises(StabilizeError, match="input"):
            filtered(chart, lut=lut, **options)
    assert (lut.read_bytes(), chart.read_bytes()) == before


def test_a_chain_is_not_taken_from_the_page_a_list_or_a_file_that_was_found(chart, tmp_path):
    for name in ("render.vf", "render.lut"):
        with pytest.raises(UsageError, match="cannot be changed on the page"):
            changed(Config(), {name: "hflip"})
    (tmp_path / "clips.csv").write_text(f"source,render.vf\n{chart.name},hflip\n")
    with pytest.raises(UsageError, match="cannot set filters"):
        find_jobs([tmp_path / "clips.csv"], tmp_path / "out")
    (tmp_path / "stabilize-tuned.json").write_text(json.dumps({chart.name: {"render.vf": "hflip"}}))
    with pytest.raises(UsageError, match=r"render\.vf"):
        find_jobs([chart], tmp_path)


@pytest.mark.slow
def test_a_chain_is_taken_from_a_named_settings_file_but_not_from_a_saved_path(chart, monkeypatch):
    monkeypatch.chdir(chart.parent)
    chart.with_suffix(".toml").write_text('[render]\nvf = "hflip"\n')
    assert run(["analyze", chart.name, "--config", "chart.toml", "-o", "motion.npz"]) == 0
    assert run(["solve", "motion.npz", "--config", "chart.toml", "-o", "path.npz"]) == 0
    for words, expected in (([], COLOURS), (["--config", "chart.toml"], COLOURS[:, ::-1])):
        assert run(["render", chart.name, "--path", "path.npz", "-y", "-o", "out.mkv", *words]) == 0
        assert error_levels(read_chart("out.mkv"), expected) < 2


@pytest.mark.slow
def test_a_plain_run_loads_no_filter_code(chart):
    script = "import sys, stabilize; stabilize.stabilize_video(*sys.argv[1:]); print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", script, chart, chart.with_name("out.mkv")], text=True)
    assert not {"stabilize.rendering.filters", "stabilize.notes.filters"} & set(modules.split())

"""What a run says about its files and its flow network, and when."""

import re

import pytest

from stabilize.cli.boundary import run
from stabilize.errors import MotionError
from tests.released.clip import write_clip


@pytest.fixture
def clip(tmp_path):
    write_clip(str(tmp_path / "clip.mp4"), frames=6)
    return tmp_path / "clip.mp4"


@pytest.mark.slow
def test_the_summary_gives_the_sizes_of_output_and_input(clip, capsys):
    target = clip.with_name("out.mp4")
    assert run(["run", str(clip), "-o", str(target), "--crf", "40"]) == 0
    (row,) = (line for line in capsys.readouterr().out.splitlines() if "file size" in line)
    sizes = [1e3 * float(number) for number in re.findall(r"([\d.]+) kB", row)]
    assert sizes == pytest.approx([target.stat().st_size, clip.stat().st_size], rel=0.01)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("command", "output", "work"),
    [
        ("run", "out.mp4", "stabilize.pipeline.writing.write_run"),
        ("analyze", "out.npz", "stabilize.pipeline.analysis.measure"),
        ("handover", "out.csv", "stabilize.handover.formats.export_files"),
        ("inspect", "out.mp4", "stabilize.inspection.run.write_inspection"),
        ("batch", "out", "stabilize.batches.run.open_ledger"),
    ],
)
def test_a_substitute_for_pwc_is_named_before_the_analysis(command, output, work, *, clip, capsys, monkeypatch):
    said = []

    def stop(*_, **__):
        said.append(capsys.readouterr().err)
        raise MotionError("stopped")

    monkeypatch.setattr("stabilize.nets.weights.availability.has_weights", lambda network: network != "pwc")
    monkeypatch.setattr(work, stop)
    assert run([command, str(clip), "-o", str(clip.with_name(output)), "--flow", "pwc"]) != 0
    assert said[0].count("pwc-small") == 1

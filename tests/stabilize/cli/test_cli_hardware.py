"""`--encoder` and `--hwaccel` reach the commands, and a device that fails does so before the analysis."""

from dataclasses import replace

import pytest
import typer

from stabilize.video.probe import probe
from tests.stabilize.pipeline.resuming import write_clip
from tests.stabilize.video.decoding_device import ABSENT, install
from tests.stabilize.video.devices import Devices


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    return write_clip(tmp_path_factory.mktemp("hardware") / "in.mp4", range(8))


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "live"])
def test_auto_names_the_devices_that_it_uses(cli, source, tmp_path, monkeypatch, command):
    devices = Devices().install(monkeypatch)
    install(monkeypatch, decoded=(decoded := []))
    result = cli(command, source, "-o", tmp_path / "out.mp4", "--encoder", "auto", "--hwaccel", "auto")
    printed = result.out + result.err
    assert result.code == 0 and "encoded with h264_nvenc" in printed and "decoded with videotoolbox" in printed
    assert devices.opened and len(decoded) > 8


@pytest.mark.parametrize("option, code", [(("--encoder", "amf"), 4), (("--hwaccel", ABSENT), 3)])
def test_named_device_fails_in_one_line_before_the_analysis(cli, source, tmp_path, monkeypatch, *, option, code):
    Devices().install(monkeypatch)
    monkeypatch.setattr("stabilize.pipeline.stages.motion._measure", lambda *_: pytest.fail("the analysis has begun"))
    result = cli("run", source, "-o", tmp_path / "out.mp4", *option)
    assert result.code == code and f"{option[0]} auto" in result.err and len(result.err.splitlines()) == 1
    assert not list(tmp_path.iterdir())


def test_encoder_name_sets_codec_and_container(cli, source, monkeypatch):
    Devices(("videotoolbox",)).install(monkeypatch)
    result = cli("info", source, "--encoder", "prores_videotoolbox")
    assert result.code == 0 and "_stabilized.mov" in result.out and "p210le" in result.out


@pytest.fixture
def early_output(cli, source, tmp_path, monkeypatch):
    """Return what a run prints before its analysis, if the clip's header states a length and a 16:9 size."""

    def stop(*_, **__):
        raise typer.Exit

    def run(*options, frames=3600, height=2160, devices=()):
        info = probe(source)
        video = replace(info.video, width=height * 16 // 9, height=height, frames=frames)
        monkeypatch.setattr("stabilize.pipeline.source.probe", lambda _: replace(info, video=video))
        monkeypatch.setattr("stabilize.video.encode.forecast.cores", lambda: 2)
        monkeypatch.setattr("stabilize.pipeline.writing.write_run", stop)
        Devices(devices).install(monkeypatch)
        result = cli("run", source, "-o", tmp_path / "out.mp4", *options)
        assert result.code == 0, result.err
        return result.err

    return run


@pytest.mark.parametrize(("codec", "preset"), [("h264", "veryfast"), ("hevc", "superfast")])
def test_a_long_run_names_a_faster_preset_until_that_is_used(early_output, codec, preset):
    printed = early_output("--codec", codec)
    assert f"--encoder-preset {preset}" in printed and "--encoder " not in printed
    assert "--encoder" not in early_output("--codec", codec, "--encoder-preset", preset)


@pytest.mark.slow
def test_a_long_run_names_a_working_hardware_encoder_until_that_is_used(early_output):
    machine = {"frames": 30_000, "height": 720, "devices": ("qsv",)}
    assert "--encoder h264_qsv" in early_output(**machine)
    assert "--encoder" not in early_output("--encoder", "h264_qsv", **machine)


@pytest.mark.parametrize(
    ("options", "clip"),
    [((), {"frames": 60}), ((), {"frames": 0}), ((), {"frames": 100_000, "height": 180}), (("-q",), {})],
    ids=["short", "unknown length", "the analysis is the limit", "quiet"],
)
def test_other_runs_get_no_advice_about_the_encoder(early_output, options, clip):
    assert "--encoder" not in early_output(*options, **clip)

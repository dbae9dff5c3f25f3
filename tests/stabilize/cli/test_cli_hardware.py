"""`--encoder` and `--hwaccel` reach the commands, and a device that fails does so before the analysis."""

import pytest

from tests.stabilize.pipeline.test_resume import write_clip
from tests.stabilize.video.devices import Devices
from tests.stabilize.video.test_video_hwaccel import ABSENT, install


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
    monkeypatch.setattr("stabilize.pipeline.clip.Clip._measure", lambda _: pytest.fail("the analysis has begun"))
    result = cli("run", source, "-o", tmp_path / "out.mp4", *option)
    assert result.code == code and f"{option[0]} auto" in result.err and len(result.err.splitlines()) == 1
    assert not list(tmp_path.iterdir())


def test_encoder_name_sets_codec_and_container(cli, source, monkeypatch):
    Devices(("videotoolbox",)).install(monkeypatch)
    result = cli("info", source, "--encoder", "prores_videotoolbox")
    assert result.code == 0 and "_stabilized.mov" in result.out and "p210le" in result.out

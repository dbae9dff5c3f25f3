"""The error for an oversized frame names its size and the limit."""

import pytest


@pytest.mark.parametrize("command", ["run", "metrics"])
def test_an_oversized_y4m_input(cli, command, tmp_path):
    (tmp_path / "large.y4m").write_bytes(b"YUV4MPEG2 W16384 H16384 F30:1 Ip C420\nFRAME\n")
    result = cli(command, tmp_path / "large.y4m")
    assert result.code == 3 and "16384x16384" in result.err


@pytest.mark.parametrize("size", ["16385x16", "16x16385"])
def test_an_oversized_output_of_another_aspect_ratio(cli, clip, size):
    result = cli("run", clip, "-s", size)
    assert result.code == 2 and size in result.err and "16384" in result.err

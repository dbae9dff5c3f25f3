"""Values of settings as people write them, and messages for wrong ones that say what to write instead."""

import tomllib

import pytest

WRITTEN = [
    ("--set path.max_crop=.25", "path", "max_crop", 0.25),
    ("--max-crop .25", "path", "max_crop", 0.25),
    ("--set path.smoothness_s=2.", "path", "smoothness_s", 2.0),
    ("--smoothness 0:.5,3:1.", "path", "smoothness_s", [[0.0, 0.5], [3.0, 1.0]]),
    ("--set path.max_crop=[[0,.2],[3,.3]]", "path", "max_crop", [[0.0, 0.2], [3.0, 0.3]]),
    ("--set encode.preset=8", "encode", "preset", "8"),
    ("--set encode.preset=.5", "encode", "preset", ".5"),
    ("--max-crop 10%", "path", "max_crop", 0.1),
    ("--set path.max_crop=0.7%", "path", "max_crop", 0.007),
    ("--max-crop 0:10%,3:0.2", "path", "max_crop", [[0.0, 0.1], [3.0, 0.2]]),
    ("--max-borrow 2%", "path", "max_borrow", 0.02),
    ("--max-fill 5%", "path", "max_fill", 0.05),
    ("--lens-correction 100%", "path", "lens_correction", 1.0),
    ("--strength 50%", "path", "strength", {"x": 0.5, "y": 0.5, "roll": 0.5}),
    ("--strength x=0,roll=50%", "path", "strength", {"x": 0.0, "y": 1.0, "roll": 0.5}),
    ("--codec libx264", "encode", "codec", "h264"),
    ("--codec H265", "encode", "codec", "hevc"),
    ("--set encode.codec=libvpx-vp9", "encode", "codec", "vp9"),
]
WRONG = [
    ("--max-crop 80%", "80 % is 0.8"),
    ("--crf 20%", "--crf must be a number"),
    ("--set path.max_crop=0,25", "write 0.25"),
    ("--bitrate 1,5M", "not '1,5M'; write 1.5M"),
    ("--bitrate 2,500k", "write 2500k"),
    ("--aspect vertical", "stabilize: --aspect must be a ratio such as 9:16"),
    ("--speed 0:1,2:0", "stabilize: --speed: the value 0 at 2 s is out of range; it must be a number from 0.01 to 100"),
    ("--speed 0:1,-2:1", "stabilize: --speed: the keyframe time -2 is out of range"),
    ("--speed 0:1,2", "keyframes written as SECONDS:VALUE, not 0:1,2"),
    ("--set render.speed=[[0,1],[2]]", "render.speed must be a number from 0.01 to 100 or a list of keyframes ["),
    ("--strength roll=2", "stabilize: --strength: roll must be a number from 0 to 1"),
    ("--ignore 1,2,3", "stabilize: --ignore: '1,2,3' is neither"),
    ("--ignore 0.8,0,0.2,0.15", "use percent: 80%,0,20%,15%"),
    ("--bitrate 8", "stabilize: --bitrate must be from"),
    ("--bitrate 8M --crf 20", "stabilize: --bitrate and --crf cannot be combined"),
    ("--aspect 2,39:1", "write 2.39:1"),
    ("--interpolator nothing", "for '--interpolator': 'nothing' is not one of 'flow'"),
    ("--set path.strength=1", "path.strength.x, path.strength.y, path.strength.roll"),
    ("--zoom statik", "'--zoom': 'statik' is not one of 'dynamic', 'static'"),
    ("--workers many", "'--workers': give a whole number"),
    ("--workers 0", "'--workers': give at least 1"),
]


@pytest.mark.parametrize("words, section, name, value", WRITTEN, ids=[line[0] for line in WRITTEN])
def test_a_value_is_read_as_it_is_meant(words, section, name, value, cli):
    result = cli("run", "--print-config", *words.split())
    assert result.code == 0, result.err
    assert tomllib.loads(result.out)[section][name] == value


@pytest.mark.parametrize("words, hint", WRONG, ids=[line[0] for line in WRONG])
def test_a_wrong_value_is_answered_in_plain_english(words, hint, cli):
    result = cli("run", "--print-config", *words.split())
    assert (result.code, result.err.count("\n")) == (2, 1)
    assert hint in result.err
    assert "Value error" not in result.err and "Input should" not in result.err

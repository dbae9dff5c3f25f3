"""A path that was solved on a proxy fits the original, and the output can be an editor's intermediate codec."""

import json

import av
import numpy as np
import pytest

import stabilize
from stabilize.errors import MotionError
from stabilize.video.probe import probe
from tests.stabilize.counted_clip import read_counts, write_counted

FRAMES = 30


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("proxy")
    proxy = write_counted(folder / "proxy.mkv", FRAMES)
    write_counted(folder / "original.mov", FRAMES, scale=2)
    stabilize.save_path(stabilize.solve(stabilize.analyse(proxy), max_borrow=0), folder / "path.npz")
    return folder


@pytest.mark.slow
def test_the_original_is_rendered_and_exported(cli, folder, tmp_path):
    given = folder / "original.mov", "--path", folder / "path.npz"
    report = json.loads(cli("render", *given, "-o", tmp_path / "out.mov", "--json").out)
    assert [(note["kind"], note["severity"]) for note in report["notes"]] == [("other_source", "note")]
    assert probe(tmp_path / "out.mov").video.width == 512 and read_counts(tmp_path / "out.mov") == list(range(FRAMES))
    with av.open(tmp_path / "out.mov") as container:
        rows = np.array([frame.to_ndarray(format="gray")[40] for frame in container.decode(video=0)], float)
    assert rows.std(axis=0).mean() < 0.1 * rows.std()  # the camera only shakes
    assert cli("handover", *given, "-o", tmp_path / "original.json").code == 0
    assert cli("handover", folder / "proxy.mkv", *given[1:], "-o", tmp_path / "proxy.json").code == 0
    assert (tmp_path / "original.json").read_text() != (tmp_path / "proxy.json").read_text()


@pytest.mark.slow
def test_a_part_of_the_proxy_gives_that_part_of_the_original(folder, tmp_path):
    path = stabilize.solve(stabilize.analyse(folder / "proxy.mkv", start="11f", end="23f"))
    stabilize.render(folder / "original.mov", path, tmp_path / "out.mov")
    assert read_counts(tmp_path / "out.mov") == list(range(11, 23))


@pytest.mark.slow
@pytest.mark.parametrize("change", [{"first": 1}, {"seed": 1}], ids=["one frame late", "another take"])
def test_frames_that_do_not_correspond_are_refused(cli, folder, change, tmp_path):
    other = write_counted(tmp_path / "other.mov", FRAMES, scale=2, **change)
    for command, output in (("render", "out.mov"), ("handover", "out.csv")):
        assert cli(command, other, "--path", folder / "path.npz", "-o", tmp_path / output).code == 5
    assert list(tmp_path.iterdir()) == [other]


@pytest.mark.slow
def test_a_proxy_that_has_lost_a_late_frame_is_refused(tmp_path):
    path = stabilize.solve(stabilize.analyse(write_counted(tmp_path / "proxy.mov", 100, dropped=72)))
    with pytest.raises(MotionError):
        stabilize.render(write_counted(tmp_path / "original.mov", 100, scale=2), path, tmp_path / "out.mov")


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "codec, profile, written, pix_fmt",
    [
        ("dnxhr", None, "DNXHR HQ", "yuv422p"),
        ("dnxhr", "lb", "DNXHR LB", "yuv422p"),
        ("dnxhr", "hqx", "DNXHR HQX", "yuv422p10le"),
        ("dnxhr", "444", "DNXHR 444", "yuv444p10le"),
        ("prores", None, "HQ", "yuv422p10le"),
        ("prores", "proxy", "Proxy", "yuv422p10le"),
        ("prores", "4444", "4444", "yuv444p12le"),
    ],
)
def test_the_chosen_profile_is_written(cli, folder, codec, profile, written, pix_fmt, tmp_path):  # noqa: PLR0917
    chosen = ["--codec", codec, *(["--codec-profile", profile] if profile else [])]
    assert cli("render", folder / "proxy.mkv", "--path", folder / "path.npz", "-o", tmp_path, *chosen).code == 0
    (file,) = tmp_path.iterdir()
    assert (probe(file).video.profile, probe(file).video.pix_fmt) == (written, pix_fmt)
    assert read_counts(file) == list(range(FRAMES))


@pytest.mark.parametrize(
    "words, expected",
    [
        ("--codec-profile lt", "--codec prores"),
        ("--codec dnxhr --codec-profile lt", "hqx"),
        ("--codec prores --codec-profile lt --pix-fmt yuv444p10le", "yuv422p10le"),
        ("--codec dnxhr --scale 0.5", "256x120"),
    ],
)
def test_a_profile_that_does_not_fit_is_refused(cli, folder, words, expected, tmp_path):
    result = cli("run", folder / "proxy.mkv", "-o", tmp_path / "out.mov", *words.split())
    assert result.code == 2 and expected in result.err


@pytest.mark.slow
@pytest.mark.parametrize("matrix", ["smpte170m", "unknown"])
def test_dnxhr_keeps_the_colours_of_another_matrix(cli, tmp_path, matrix):
    red = av.VideoFrame.from_ndarray(np.full((144, 256, 3), (200, 60, 40), np.uint8))
    with av.open(tmp_path / "sd.mp4", "w") as container:
        stream = container.add_stream("libx264", 25, {"colorspace": matrix}, width=256, height=144)
        for frame in (red.reformat(format="yuv420p", dst_colorspace="ITU601"), None):
            container.mux(stream.encode(frame))
    assert cli("run", tmp_path / "sd.mp4", "-o", tmp_path / "out.mov", "--codec", "dnxhr").code == 0
    with av.open(tmp_path / "out.mov") as container:
        assert next(container.decode(video=0)).to_ndarray(format="rgb24")[9, 9] == pytest.approx((200, 60, 40), abs=3)


@pytest.mark.slow
def test_a_range_of_a_saved_path_is_not_exported_as_the_whole(cli, folder, tmp_path):
    words = "handover", folder / "proxy.mkv", "--path", folder / "path.npz", "-o", tmp_path / "out.csv"
    assert cli(*words, "--end", "5f").code == 2 and cli(*words, "--end", "30f").code == 0

"""An output without a rotation tag gets rotated pixels. FFmpeg's filters are the reference."""

import io
from fractions import Fraction

import av
import numpy as np
import pytest

from stabilize.cli.boundary import run
from stabilize.settings import EncodeConfig
from stabilize.video.encode.segments import join_segments
from stabilize.video.probe import probe
from tests.stabilize.video import clipmaker
from tests.stabilize.video.segment_encoding import encode_segments
from tests.stabilize.video.transcoding import rewrite

pytestmark = pytest.mark.slow
ONE = 1 << 16
# (a, b, c, d) of a display matrix, and the filters that show such a video.
DISPLAYS = {
    (0, 1, -1, 0): ["transpose=clock"],
    (0, -1, 1, 0): ["transpose=cclock"],
    (-1, 0, 0, -1): ["hflip", "vflip"],
    (-1, 0, 0, 1): ["hflip"],
    (0, 1, 1, 0): ["transpose=cclock_flip"],
}
PORTRAIT = (0, 1, -1, 0)
QUICK = ("--set", "motion.mesh=false")


def write_rotated(path, matrix, **more):
    def setup(_, stream):
        a, b, c, d = (ONE * value for value in matrix)
        stream.set_display_matrix((a, b, 0, c, d, 0, 0, 0, 1 << 30))
        stream.codec_context.sample_aspect_ratio = Fraction(4, 3)

    return clipmaker.write(path, setup=setup, **more)


def first_image(file, filters=()):
    """Return Y, Cb and Cr (3, h, w) of the first frame after these filters."""
    with av.open(file) as container:
        frame = next(container.decode(video=0)).reformat(format="yuv444p")
    graph = av.filter.Graph()
    source = graph.add_buffer(width=frame.width, height=frame.height, format=frame.format, time_base=Fraction(1, 25))
    nodes = [graph.add(*text.split("=")) for text in filters]
    graph.link_nodes(source, *nodes, graph.add("buffersink")).configure()
    graph.push(frame)
    return graph.pull().to_ndarray().astype(float)


def assert_alike(image, expected):
    assert image.shape == expected.shape and np.abs(image - expected).mean(axis=(1, 2)).max() < 2


@pytest.mark.parametrize(
    "matrix, suffix, pix_fmt",
    [*zip(DISPLAYS, (".ts", ".flv", ".avi", ".nut", ".ts"), ("yuv420p", "yuv422p", *["yuv420p"] * 3), strict=True)],
)
def test_a_file_without_a_rotation_tag_is_upright(tmp_path, matrix, suffix, pix_fmt):
    source, target = write_rotated(tmp_path / "in.mp4", matrix, pix_fmt=pix_fmt, frames=3), tmp_path / f"out{suffix}"
    assert not [note for note in rewrite(source, target).warnings if note.severity == "warning"]
    assert_alike(first_image(target), first_image(source, DISPLAYS[matrix]))
    assert probe(target).video.sample_aspect_ratio == (Fraction(4, 3) if matrix[0] else Fraction(3, 4))


def test_so_is_one_that_is_joined_from_segments(tmp_path):
    info, target = probe(write_rotated(tmp_path / "in.mp4", PORTRAIT, frames=4)), tmp_path / "out.ts"
    join_segments(info, encode_segments(info, target, EncodeConfig(), (2,)), target, EncodeConfig())
    assert_alike(first_image(target), first_image(info.path, DISPLAYS[PORTRAIT]))


@pytest.mark.parametrize("words", [("run", "-o", "-"), ("live", "--format", "y4m"), ("live", "--format", "flv")])
def test_so_is_a_pipe(tmp_path, capfdbinary, words):
    source, tagged = write_rotated(tmp_path / "in.mp4", PORTRAIT, numbers=[5] * 12), tmp_path / "tagged.mp4"
    assert run([words[0], str(source), "-o", str(tagged), *QUICK]) == 0
    capfdbinary.readouterr()
    assert run([words[0], str(source), *words[1:], *QUICK]) == 0
    assert_alike(first_image(io.BytesIO(capfdbinary.readouterr().out)), first_image(tagged, DISPLAYS[PORTRAIT]))


def test_the_comparison_and_the_mask_fit_a_rotated_output(tmp_path):
    source = write_rotated(tmp_path / "in.mp4", PORTRAIT, numbers=[5] * 12)
    out, both, mask = (tmp_path / name for name in ("out.ts", "both.mp4", "mask.mkv"))
    words = "-o", out, "--compare", both, "--full-frame", "--mask", mask
    assert run(["run", str(source), *map(str, words), *QUICK]) == 0
    left, right = np.split(first_image(both), 2, axis=2)
    assert_alike(left, first_image(source, DISPLAYS[PORTRAIT]))
    assert_alike(right, first_image(out))
    assert first_image(mask, DISPLAYS[PORTRAIT]).shape == right.shape and probe(mask).video.rotation == 90

"""`render --inverse` makes the filmed frames of the steady ones, with what was painted on those."""

from itertools import islice
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from tests.short_clips import write_small
from tests.stabilize.handover.conftest import FRAMES, SIZE, Cases, distance_px, exit_code, luma, program, stabilize

slow = pytest.mark.slow
LOSSLESS = ("--crf", 0, "--set", "encode.preset=ultrafast")


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["mesh", *(pytest.param(k, marks=slow) for k in ("turned", "rotation", "expanded"))])
def test_the_shake_comes_back(cases: Cases, tmp_path: Path, kind: str) -> None:
    case, middle = cases(kind), np.s_[:, 35:-35, 35:-35]
    stabilize("render", case.rendered, "--path", case.path, "--inverse", "-o", tmp_path / "a.mp4", *LOSSLESS)
    made = luma(tmp_path / "a.mp4")
    found_px = distance_px(made[middle], case.filmed[middle])
    psnr_db = cv2.PSNR(np.vstack(made[middle]), np.vstack(case.filmed[middle]))
    print(f"--inverse, {kind}: {found_px:.3f} px, {psnr_db:.1f} dB")
    assert made.shape == case.filmed.shape and found_px < 0.05
    assert (np.median(made[:, 0, 0]) == 16) == (kind != "expanded"), "what was cropped is black"


@slow
@pytest.mark.parametrize("rotation_deg", [0, 90])
def test_an_odd_size_comes_back_although_h264_has_cropped_it(cases: Cases, tmp_path: Path, rotation_deg: int) -> None:
    odd, steady, path = (tmp_path / name for name in ("odd.mkv", "steady.mp4", "path.npz"))
    with av.open(odd, "w") as output, av.open(cases("mesh").video) as source:
        stream = output.add_stream("ffv1", 30, width=255, height=143, pix_fmt="yuv420p")
        stream.set_display_rotation(rotation_deg)
        for frame in islice(source.decode(video=0), 8):
            output.mux(stream.encode(frame.reformat(255, 143)))
        output.mux(stream.encode())
    stabilize("analyse", odd, "-o", tmp_path / "motion.npz")
    stabilize("solve", tmp_path / "motion.npz", "-o", path)
    stabilize("render", odd, "--path", path, "-o", steady, *LOSSLESS)
    stabilize("render", steady, "--path", path, "--inverse", "--codec", "ffv1", "-o", tmp_path / "back.mkv")
    middles = []
    for file in (tmp_path / "back.mkv", odd):
        with av.open(file) as video:
            middles.append([frame.to_ndarray(format="gray")[30:-30, 30:-30] for frame in video.decode(video=0)])
    assert distance_px(*middles) < 0.05


@slow
@pytest.mark.parametrize("export", ["-pix_fmt yuv422p10le a.mov", "-pix_fmt yuvj420p a.mkv", "%03d.png"])
@pytest.mark.ci_cases("%03d.png")
def test_an_edit_in_another_size_clock_and_format_lies_over_the_video(
    cases: Cases, tmp_path: Path, export: str
) -> None:
    case, words = cases("square"), export.split()
    graph = "drawbox=80:80:20:20:white:fill,scale=360:360,setpts=N/25/TB"
    program("ffmpeg", "-i", case.rendered, "-vf", graph, "-r", 25, "-crf", 5, *words, folder=tmp_path)
    options = ("--path", case.path, "--inverse", "--video", case.video, "--crf", 1)
    stabilize("render", tmp_path / words[-1], *options, "-o", tmp_path / "b.mkv")
    program("ffmpeg", "-i", "b.mkv", "-vf", "scale=out_range=tv", "-pix_fmt", "yuv420p", "b.y4m", folder=tmp_path)
    difference = np.abs(luma(tmp_path / "b.y4m").astype(int) - case.filmed)
    assert difference[:, :30].mean() < 1, "what the crop has cut off"
    painted = (difference > 30).sum(axis=(1, 2))
    assert painted.min() > 200 and painted.max() < 500


@pytest.mark.slow
@pytest.mark.parametrize(
    ("frames", "size", "code", "said"),
    [(FRAMES + 1, (64, 36), 5, "more than the 24"), (2, (64, 64), 5, "aspect ratio"), (2, SIZE, 0, "only 2 of")],
)
def test_another_video_is_noticed(cases, tmp_path, capsys, *, frames, size, code, said) -> None:
    edited = write_small("walk", tmp_path / "a.mp4", frames, size)
    assert exit_code("render", edited, "--path", cases("mesh").path, "--inverse", *LOSSLESS) == code
    assert said in capsys.readouterr().err and (tmp_path / "a_shaken.mp4").exists() == (code == 0)


def test_the_filmed_video_is_neither_shaken_nor_replaced(cases: Cases) -> None:
    case = cases("mesh")
    options = ("--path", case.path, "--inverse")
    assert exit_code("render", case.video, *options) == 2
    assert exit_code("render", case.rendered, *options, "--video", case.video, "-o", case.video, "-y") == 2

"""FFmpeg's vid.stab reads our .trf files, and we read its own: text or binary, by its version."""

import struct
from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize.errors import MotionError
from stabilize.handover.vidstab import load_trf
from stabilize.storage.motion_file import load_motion
from stabilize.video.probe import probe
from tests.stabilize.handover.conftest import FRAMES, Case, Cases, distance_px, luma, program, stabilize

BINARY = b"TRF1" + bytes(20)


def filtered(case: Case, folder: Path, graph: str) -> np.ndarray:
    if "vidstab" not in program("ffmpeg", "-filters"):
        pytest.skip("needs FFmpeg with vid.stab")
    program("ffmpeg", "-y", "-i", case.video, "-vf", graph, "out.y4m", folder=folder)
    return luma(folder / "out.y4m")


def motion_error_px(case: Case, file: Path) -> float:
    """RMS distance of the motion in a .trf from our own, over the middle of the picture."""
    points = np.array([[[x, y] for x in (-0.5, 0, 0.5) for y in (-0.3, 0, 0.3)]])
    motions = load_motion(case.motion)[0], load_trf(file, probe(case.video))
    assert motions[1].measured.all() and np.array_equal(motions[0].timeline.pts, motions[1].timeline.pts)
    ours, read = (np.array([cv2.perspectiveTransform(points, H) for H in one.H_next_prev]) for one in motions)
    assert 160 * np.sqrt(2 * np.mean((ours - points) ** 2)) > 0.8, "there is motion to be found"
    found_px = float(160 * np.sqrt(2 * np.mean((ours - read) ** 2)))
    print(f"{file.name} {file.read_bytes()[:4]!r}: {found_px:.3f} px from our motion")
    return found_px


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "most_px"), [("rigid", 0.1), ("turned", 0.1), ("mesh", 1.0)])
def test_vidstab_renders_our_path(cases: Cases, tmp_path: Path, kind: str, most_px: float) -> None:
    case = cases(kind)
    case.handed(tmp_path / "a.trf")
    made = filtered(case, tmp_path, "vidstabtransform=input=a.trf:relative=0:smoothing=0:optzoom=0:interpol=bicubic")
    found_px, levels = distance_px(made, case.steady), np.abs(made.astype(int) - case.steady).mean()
    print(f"vidstabtransform, {kind}: {found_px:.3f} px and {levels:.2f} code values from the render")
    assert found_px < most_px


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["rigid", "turned"])
@pytest.mark.ci_cases("turned")
def test_motions_go_both_ways(cases: Cases, tmp_path: Path, kind: str) -> None:
    case, detected = cases(kind), tmp_path / "transforms.trf"
    filtered(case, tmp_path, "vidstabdetect")
    assert motion_error_px(case, detected) < 0.4
    encoding = "binary" if detected.read_bytes().startswith(b"TRF") else "text"
    stabilize("handover", case.video, "--motion", case.motion, "-o", tmp_path / "ours.trf", "--trf", encoding)
    filtered(case, tmp_path, "vidstabtransform=input=ours.trf:debug=1")
    assert motion_error_px(case, tmp_path / "global_motions.trf") < 0.3
    stabilize("solve", detected, "--video", case.video, "-o", tmp_path / "path.npz")
    stabilize("render", case.video, "--motion", detected, "--start", 0.2, "-o", tmp_path / "out.mp4")
    assert len(luma(tmp_path / "out.mp4")) == FRAMES - 6


@pytest.mark.slow
@pytest.mark.parametrize("saved_as", ["binary", "ascii", "utf-8-sig", "utf-16"])
def test_whole_pixels_keep_the_fractions_of_a_motion(cases: Cases, tmp_path: Path, saved_as: str) -> None:
    case, file, encoding = cases("square"), tmp_path / "a.trf", "binary" if saved_as == "binary" else "text"
    stabilize("handover", case.video, "--motion", case.motion, "-o", file, "--trf", encoding)
    if encoding == "text":
        file.write_bytes(file.read_text().replace("\n", " \r\n\r\n").encode(saved_as))
    assert motion_error_px(case, file) < 0.15


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("content", "said"),
    [
        (BINARY + struct.pack("<2i", 1, 2**31 - 1), "truncated after frame 0"),
        (BINARY + struct.pack("<4i", 1, 0, 2, -1), "truncated after frame 1"),
        (BINARY + b"\1", "truncated"),
        (BINARY + struct.pack("<2i", 2**31 - 1, 0), "has 2147483647 frames"),
        (b"VID.STAB 1\nFrame 1 (List 2 [(LM 1 1 5 5 16 0.5 1)])", "line 2"),
        (b"VID.STAB 1\nFrame 24 (List 1 [(LM 1 1 900 5 16 0.5 1)])", "different frame size"),
        (b"0 1 nan 0 0 0", "line 1"),
        (b"# nothing", "has 0 frames"),
        (b"# corrections by stabilize\n0 0 0 0 0 0", "no motion"),
    ],
)
def test_a_wrong_file_is_refused_with_the_cause(cases: Cases, tmp_path: Path, content: bytes, said: str) -> None:
    (tmp_path / "a.trf").write_bytes(content)
    with pytest.raises(MotionError, match=said):
        load_trf(tmp_path / "a.trf", probe(cases("mesh").video))

"""No export leaves an output pixel empty, although none but the STmaps holds the exact warp."""

import json
from xml.etree import ElementTree

import cv2
import numpy as np
import pytest

from stabilize.notes.messages import Message, Option
from stabilize.notes.path import FULL_FRAME, crop_limit_binds, still_shakes, without_full_frame
from stabilize.storage.path_file import load_path
from tests.stabilize.handover.conftest import PLAIN_CROP, SIZE, luma, melt, program, stabilize

pytestmark = pytest.mark.slow
CORNER_NAMES = "upper_left", "upper_right", "lower_right", "lower_left"
SQUARE = np.array([[0, 0], [1, 0], [1, 1], [0, 1]])


def overhang_px(source_px, size):
    """Return how far positions, from the input's upper left corner, are beyond its outermost pixel centres."""
    return float((np.abs(source_px - np.divide(size, 2)) - np.subtract(size, 1) / 2).max())


def table_overhangs_px(file):
    """Return that distance for the corner pixels of a table's transform, and of its corner pin."""
    table = json.loads(file.read_text())
    size, output_size = np.array(table["filmed_size"]), np.array(table["steady_size"])
    pixels = 0.5 + SQUARE * (output_size - 1.0)
    by_transform, by_pin = [], []
    for row in table["frames"]:
        centred = (pixels - output_size / 2 - (row["shift_x_px"], row["shift_y_px"])) @ (1, 1j)
        source = centred / row["scale"] / np.exp(1j * np.radians(row["rotation_deg"]))
        by_transform.append(np.column_stack([source.real, source.imag]) + size / 2)
        pin = np.float32([[row[f"{name}_x_px"], row[f"{name}_y_px"]] for name in CORNER_NAMES])
        H = cv2.getPerspectiveTransform(pin, np.float32(SQUARE * size))
        by_pin.append(cv2.perspectiveTransform(pixels[None], H)[0])
    return overhang_px(np.array(by_transform), size), overhang_px(np.array(by_pin), size)


def trf_overhang_px(file):
    _, x, y, alpha, zoom, _ = np.loadtxt(file).T[..., None]
    pixels = (SQUARE * np.subtract(SIZE, 1) - np.divide(SIZE, 2)) @ (1, 1j)  # from vid.stab's pivot
    source = (1 - zoom / 100) * np.exp(1j * alpha) * pixels - (x + 1j * y)
    return overhang_px(np.stack([source.real, source.imag], axis=-1) + np.divide(SIZE, 2) + 0.5, SIZE)


def exported(capsys, *words):
    capsys.readouterr()
    stabilize("handover", *words, "--json")
    return json.loads(capsys.readouterr().out)


@pytest.mark.parametrize("kind", ["tight", "mirrored", "rotation"])
@pytest.mark.ci_cases("tight", "mirrored")
def test_the_exports_of_a_saved_path_stay_inside_the_frame(cases, tmp_path, capsys, kind):
    case, table, transforms = cases(kind), tmp_path / "a.json", tmp_path / "a.trf"
    result = exported(capsys, case.video, "--path", case.path, "-o", table, "-o", transforms)
    assert max(*table_overhangs_px(table), trf_overhang_px(transforms)) < 0.01
    if kind == "mirrored":
        assert "export_zoomed" in [note["kind"] for note in result["notes"]]
    else:
        assert result["written"][0]["error_px"] < 0.5


def test_a_black_border_is_exported_as_it_was_asked_for(cases, tmp_path):
    assert min(table_overhangs_px(cases("expanded").handed(tmp_path / "a.json"))) > 1


def test_the_crop_columns_are_those_of_the_warp(cases, tmp_path):
    case = cases("tight")
    rows, path = json.loads(case.handed(tmp_path / "a.json").read_text())["frames"], load_path(case.path)[0]
    for frame, row in enumerate(rows):
        nodes = (path.field(frame, path.timeline.time_at(frame)).source_px + 0.5) / SIZE
        across, down = nodes[len(nodes) // 2, :, 0], nodes[:, nodes.shape[1] // 2, 1]
        crop = [row[f"crop_{edge}"] for edge in ("left", "right", "top", "bottom")]
        assert crop == pytest.approx([across[0], 1 - across[-1], down[0], 1 - down[-1]], abs=0.05 / max(SIZE))
        assert min(crop) >= 0


def test_a_format_of_transforms_gets_a_path_that_was_solved_for_it(cases, tmp_path, capsys):
    case, both, alone = cases("tight"), tmp_path / "both.trf", tmp_path / "alone.trf"
    options = case.video, "--motion", case.motion, "--max-crop", 0.03
    pin, transform = exported(capsys, *options, "-o", tmp_path / "a.nk", "-o", both)["written"]
    assert transform["error_px"] < 0.01 < pin["error_px"] and trf_overhang_px(both) < 0.01
    assert np.loadtxt(both)[:, 4].max() < 3.01, "the crop limit holds"
    exported(capsys, *options, "--model", "similarity", "-o", alone)
    assert both.read_text() == alone.read_text()


@pytest.mark.parametrize(
    "options",
    ["", "--model similarity", "--aspect 9:16", "--max-crop 0"],
    ids=["pin", "transform", "vertical", "unwarped"],
)
@pytest.mark.parametrize(
    "graph", ["null", "scale=240:180,setsar=4/3", "pad=320:240:0:30"], ids=["plain", "anamorphic", "bars"]
)
@pytest.mark.ci_cases("plain-transform", "anamorphic-pin", "bars-pin")
def test_melt_darkens_no_pixel_of_a_white_clip(cases, tmp_path, graph, options):
    video, white, project = tmp_path / "a.mp4", tmp_path / "white.mp4", tmp_path / "a.mlt"
    program("ffmpeg", "-i", cases("tight").video, "-vf", graph, "-preset", "ultrafast", "-crf", 10, video)
    program("ffmpeg", "-i", video, "-vf", "lutyuv=y=235:u=128:v=128", "-preset", "ultrafast", white)
    stabilize("handover", video, "-o", project, "--max-crop", 0.03, *options.split())
    document = ElementTree.parse(project)
    document.find(".//property[@name='resource']").text = str(white)
    document.write(project)
    assert melt(project).min() > luma(white).min() - 4


def test_a_melt_without_the_corner_pin_leaves_no_edge_and_the_user_is_told(cases, tmp_path, capsys):
    case, project = cases("tight"), tmp_path / "a.mlt"
    [written] = exported(capsys, case.video, "--path", case.path, "-o", project)["written"]
    assert "frei0r.c0rners" in project.read_text() and "frei0r" in written["use"]
    project.write_text(project.read_text().replace("frei0r.c0rners", "not_installed"))
    assert np.abs(melt(project).astype(int) - case.filmed).max() <= 4


def test_an_export_does_not_suggest_a_filled_border(cases, tmp_path, capsys):
    case, limit = cases("tight"), ("--max-crop", 0.01, *PLAIN_CROP)
    capsys.readouterr()
    stabilize("solve", case.motion, *limit, "-o", tmp_path / "path.npz", "--json")
    [advice] = [note for note in json.loads(capsys.readouterr().out)["notes"] if "--full-frame" in str(note)]
    result = exported(capsys, case.video, "--motion", case.motion, *limit, "-o", tmp_path / "a.nk")
    assert "--full-frame" not in str(result) and advice["text"] in [note["text"] for note in result["notes"]]


def test_the_other_advice_about_the_crop_limit_stays():
    both = crop_limit_binds(Message(Option("--max-crop", "0.3"), " or ", FULL_FRAME))
    assert without_full_frame(both).remedy == "try --max-crop 0.3"
    assert without_full_frame(still_shakes([(0, 1)], FULL_FRAME)).remedy is None

"""`plot` shows saved paths; `train path` writes weights that `--solver dvs` can use."""

import json
from pathlib import Path

import numpy as np
import pytest

from stabilize.charts.panels import colour
from stabilize.cli.boundary import run_process
from stabilize.path.measure import SolvedPath
from stabilize.reporting.analysis import summarize_analysis
from stabilize.storage.motion_file import save_motion
from stabilize.storage.path_file import load_path, save_path
from tests.stabilize.inspection.eventful_clip import eventful_motion
from tests.stabilize.storage.random_paths import EVIDENCE, rotation_path, similarity_path


@pytest.mark.exhaustive
def test_plot_writes_a_page_of_all_paths(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    files = [tmp_path / "<l1>.npz", tmp_path / "turn.npz"]
    save_path(similarity_path(), EVIDENCE, files[0])
    save_path(rotation_path(), EVIDENCE, files[1])
    assert run_process(["plot", *map(str, files), "-o", str(tmp_path / "page.html")]) == 0
    page = (tmp_path / "page.html").read_text()
    assert capfd.readouterr().out.strip() == str(tmp_path / "page.html")
    assert "&lt;l1&gt;.npz" in page and "<l1>" not in page
    drawings = page.split("<svg")[1:]
    assert len(drawings) == 3 + 3 + 1 + 4  # positions, velocities, zoom and edges
    assert all(f'stroke="{colour(index)}"' in drawing for drawing in drawings for index in range(2))
    assert run_process(["plot", str(files[0]), "-o", str(tmp_path / "page.html")]) == 4  # it is there


@pytest.mark.slow
def test_plot_and_analyze_give_the_shake_that_solve_prints(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    motion, path, page = (tmp_path / name for name in ("motion.npz", "path.npz", "page.html"))
    save_motion(eventful_motion(), motion)
    assert run_process(["solve", str(motion), "-o", str(path), "--json"]) == 0
    printed = json.loads(capfd.readouterr().out)
    assert run_process(["plot", str(motion), str(path), "-o", str(page)]) == 0
    cells = "<td>{shift_percent:.3f}<td>{roll_deg:.3f}"
    rows = {"input": printed["shake_before"], "output": printed["shake_after"]}
    counts = [page.read_text("utf-8").count(label + cells.format(**shake)) for label, shake in rows.items()]
    assert counts == [2, 1]

    summary = summarize_analysis(eventful_motion())
    assert summary.shake.shift_percent == pytest.approx(printed["shake_before"]["shift_percent"])
    assert (summary.duplicates, summary.support, summary.error_median_px) == pytest.approx((1, 1, 0.1))


@pytest.mark.slow
def test_plot_writes_an_image_if_the_name_asks_for_one(tmp_path: Path) -> None:
    save_path(similarity_path(), EVIDENCE, tmp_path / "path.npz")
    assert run_process(["plot", str(tmp_path / "path.npz"), "-o", str(tmp_path / "plot.PNG")]) == 0
    assert (tmp_path / "plot.PNG").read_bytes().startswith(b"\x89PNG")


def test_a_saved_path_says_what_each_edge_loses(tmp_path: Path) -> None:
    path = rotation_path()
    save_path(path, EVIDENCE, tmp_path / "path.npz")
    with np.load(tmp_path / "path.npz") as file:
        np.testing.assert_allclose(file["edge_crop"], load_path(tmp_path / "path.npz")[0].edge_crop, atol=1e-6)


@pytest.mark.parametrize("path", [similarity_path(), rotation_path()], ids=["similarity", "rotation"])
def test_what_an_edge_loses_is_what_the_output_does_not_show(path: SolvedPath) -> None:
    width, height = path.geometry.width, path.geometry.height
    for frame, lost in enumerate(path.edge_crop):
        shown = path.field(frame, path.timeline.time_at(frame)).source_px
        left, right = (shown[:, column, 0].mean() + 0.5 for column in (0, -1))
        top, bottom = (shown[row, :, 1].mean() + 0.5 for row in (0, -1))
        np.testing.assert_allclose(
            lost, [left / width, 1 - right / width, top / height, 1 - bottom / height], atol=0.02
        )


@pytest.mark.slow
def test_trained_weights_can_be_imported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    pytest.importorskip("torch")
    monkeypatch.setenv("STABILIZE_WEIGHTS", str(tmp_path / "weights"))
    target = str(tmp_path / "mine.pth")
    assert run_process(["train", "path", "-o", target, "--steps", "1", "--loss", "smooth=0.5", "-q"]) == 0
    assert run_process(["weights", "import", "dvs", target]) == 0
    assert run_process(["weights", "import", "sttn", target]) == 3 and not list(tmp_path.glob("weights/sttn*"))
    from stabilize.nets.path.dvs import Dvs
    from stabilize.nets.weights import load

    assert np.linalg.norm(Dvs(load("dvs"), None)(np.tile([0.0, 0, 0, 1], 23), lambda: np.zeros(0))) == pytest.approx(1)
    assert run_process(["train", "path", "-o", target, "--loss", "smoothness=1", "-y"]) == 2

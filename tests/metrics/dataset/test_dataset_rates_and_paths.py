"""`score` measures images at the rate of their results, and its files reveal no absolute path."""

import json
from pathlib import Path

import cv2
import pytest
from typer.testing import CliRunner

from tests.metrics import scenes
from tests.metrics.commandline import app

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("score_in_process")]
FRAMES = [scenes.small_view(camera) for camera in scenes.walk_cameras()[:6]]


def score(folder, *options):
    result = CliRunner().invoke(app(), ["score", *map(str, options), "-o", str(folder / "scores"), "-j", "1", "-q"])
    assert (folder / "scores/robust.json").exists(), result.exception
    return json.loads((folder / "scores/robust.json").read_text())["outcomes"]


def test_images_have_the_rate_of_their_first_result_video(tmp_path):
    for folder in ("in/walk", "a", "b"):
        (tmp_path / folder).mkdir(parents=True)
    for number, frame in enumerate(FRAMES):
        cv2.imwrite(str(tmp_path / f"in/walk/{number}.png"), frame)
    scenes.write(tmp_path / "a/walk.mkv", FRAMES, fps=25)
    scenes.write(tmp_path / "b/walk.mkv", FRAMES, fps=50)

    def rates(*methods):
        outcomes = score(tmp_path, tmp_path / "in", *(tmp_path / method for method in methods))
        return [one["judgement"]["ref"]["fps"] for one in outcomes]

    assert rates("b") == [50]
    assert rates("a", "b") == [25, 25]


def test_paths_are_relative_to_the_file_that_holds_them(tmp_path):
    for folder in ("in", "method"):
        (tmp_path / folder).mkdir()
        scenes.write(tmp_path / folder / "good.mkv", FRAMES)
    for name in ("damaged", "missing"):
        scenes.write(tmp_path / f"in/{name}.mkv", FRAMES)
    (tmp_path / "method/damaged.mkv").write_text("no video")
    for _ in ("measured", "reused"):
        damaged, good, missing = score(tmp_path, tmp_path / "in", tmp_path / "method")
        assert damaged["error"] and missing["error"]
        assert Path(good["output"]) == Path(good["judgement"]["out"]["path"]) == Path("../method/good.mkv")
        files = [file for file in (tmp_path / "scores").rglob("*") if file.is_file()]
        assert not [file.name for file in files if tmp_path.name in file.read_text(encoding="utf-8")]

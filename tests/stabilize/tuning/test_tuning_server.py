"""Nothing but the named clip can be reached through the page's server, and only with the page's own address."""

import time
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import pytest

from tests.stabilize.tuning.conftest import FRAMES, Served
from tests.stabilize.tuning.http_client import ask, told


def whole(served: Served) -> None:
    assert served.session.clip.analysis.ended.wait(60)


@pytest.mark.slow
def test_the_page_and_its_files_are_served_to_itself(served: Served) -> None:
    status, body, headers = ask(served, "")
    assert status == 200 and b"stabilize tune" in body
    assert "default-src 'none'" in headers["content-security-policy"]
    assert headers["referrer-policy"] == "no-referrer"
    assert ask(served, "page/main.js")[0] == 200
    origin = served.address.rsplit("/", 2)[0]
    assert ask(served, "ask/state", {}, "POST", Origin=origin)[0] == 200


@pytest.mark.parametrize("path", ["/", "/wrong/", "/wrong/ask/state", "//", "/%00/"])
def test_a_wrong_token_is_refused(served: Served, path: str) -> None:
    status, body, headers = ask(served, path)
    assert (status, body) == (403, b"") and "content-security-policy" in headers


@pytest.mark.parametrize("name", ["example.org", "127.0.0.1", "127.0.0.1:1", ""])
def test_another_host_name_is_refused(served: Served, name: str) -> None:
    assert ask(served, "", Host=name)[0] == 403


@pytest.mark.parametrize("origin", ["https://example.org", "null", "http://127.0.0.1:1", "http://127.0.0.1"])
def test_a_page_of_another_origin_is_refused(served: Served, origin: str) -> None:
    assert ask(served, "ask/state", {}, "POST", Origin=origin)[0] == 403


@pytest.mark.parametrize("path", ["page/../../app.py", "page/%2e%2e%2fapp.py", "page/..", "page/main.js/..", "app.py"])
def test_only_the_pages_own_files_are_served(served: Served, path: str) -> None:
    assert ask(served, path)[0] == 404


@pytest.mark.slow_after_first
@pytest.mark.parametrize("name", ["../x.mp4", "/tmp/x.mp4", "a/b.mp4", "..", ".hidden.mp4", 3, ["x"]])
@pytest.mark.parametrize("question", ["render", "save"])
def test_files_are_written_beside_the_output_alone(served: Served, question: str, name: Any) -> None:
    status, answer = told(served, question, name=name)
    assert status == 400 and "file name without a folder" in answer["error"]


@pytest.mark.parametrize(
    "settings",
    [
        {"gyro.lens": "lens.json"},
        {"part.end_s": 1},
        {"path.solver": "os.system"},
        {"path.max_crop": 7},
        {"no": 1},
        3,
        {"path.zoom": []},
    ],
)
def test_settings_that_reach_further_or_are_none_are_refused(served: Served, settings: Any) -> None:
    status, answer = told(served, "solve", settings=settings)
    assert status == 400 and answer["error"]


@pytest.mark.parametrize("trim", [3, [1], [0.5, None], [True, None], [9, 9], [None, 0], [10**30, None], [10**9, None]])
def test_invalid_in_and_out_points_are_refused(served: Served, trim: Any) -> None:
    whole(served)
    status, answer = told(served, "solve", trim=trim)
    assert status == 400 and answer["error"]


@pytest.mark.parametrize("body", [b"[]", b"{", b"[" * 100_000, b"x" * (1 << 21)])
def test_a_request_that_is_no_small_table_is_refused(served: Served, body: bytes) -> None:
    assert ask(served, "ask/state", body, "POST")[0] == 400


@pytest.mark.slow
def test_a_path_is_solved_and_its_fields_are_those_of_the_renderer(served: Served) -> None:
    whole(served)
    status, facts = told(served, "solve", settings={"path.max_crop": 0.1})
    assert status == 200 and facts["whole"] and facts["frames"] == FRAMES == len(facts["curves"]["zoom"][0])
    assert "--max-crop 0.1" in facts["command"]
    body = ask(served, f"fields/{facts['number']}/10/5")[1]
    fields = np.frombuffer(body, np.float32).reshape(5, *facts["nodes"], 2)
    path = served.session.clip.path(facts["number"])
    source_px = path.field(12, float(path.timeline.time_s[12])).source_px
    assert np.allclose(fields[2] * (320, 180) - 0.5, source_px, atol=1e-3)


@pytest.mark.slow
def test_a_path_of_one_frame_has_a_still_of_the_output_size(served: Served) -> None:
    whole(served)
    pts = told(served, "solve")[1]["pts"]
    _, facts = told(served, "solve", settings={"render.scale": 2, "render.speed": 0.5}, trim=pts[7:9])
    assert (facts["first"], facts["frames"], facts["pts"]) == (7, 1, pts)
    png = ask(served, f"still/{facts['number']}/7")[1]
    assert cv2.imdecode(np.frombuffer(png, np.uint8), cv2.IMREAD_COLOR).shape == (360, 640, 3)
    assert ask(served, f"still/{facts['number']}/8")[0] == ask(served, "still/0/7")[0] == 400


@pytest.mark.parametrize("frame", [-1, 0.5, None, "1"])
def test_a_draft_is_of_a_frame(served: Served, frame: Any) -> None:
    assert told(served, "draft", frame=frame)[0] == 400
    assert told(served, "draft", frame=10**9) == (200, {})


def test_pictures_are_the_frames_asked_for(served: Served) -> None:
    whole(served)
    pts = told(served, "solve")[1]["pts"]
    for frame in (30, 3, 4):
        status, body, headers = ask(served, f"picture/{pts[frame]}")
        assert status == 200 and body[:2] == b"\xff\xd8" and headers["x-pts"] == str(pts[frame])


def test_settings_are_saved_once(served: Served, clip: Path) -> None:
    from stabilize.config import load_config

    status, answer = told(served, "save", settings={"path.zoom": "static"})
    assert (status, answer["file"]) == (200, str(clip.with_suffix(".toml")))
    assert load_config(answer["file"]).path.zoom == "static"
    assert told(served, "save")[1]["exists"]
    assert told(served, "save", replace=True)[0] == 200
    assert load_config(answer["file"]).path.zoom == "dynamic"
    assert told(served, "save", name=clip.name, replace=True)[0] == 400


@pytest.mark.slow
def test_the_video_is_written_with_progress(served: Served, clip: Path) -> None:
    status, state = told(served, "render", name="out.mp4")
    assert status == 200
    while state["rendering"]["status"] == "running":
        time.sleep(0.02)
        state = told(served, "state")[1]
    assert state["rendering"]["status"] == "done" and "x lower" in state["rendering"]["said"]
    assert clip.with_name("out.mp4").exists()
    assert told(served, "render", name="out.mp4")[1]["exists"]
    assert told(served, "render", name=clip.name, replace=True)[0] == 400, "the input is never replaced"


@pytest.mark.slow
def test_a_stopped_video_leaves_nothing(served: Served, clip: Path) -> None:
    before = sorted(clip.parent.iterdir())
    told(served, "render", name="stopped.mp4", settings={"path.border": "fill"})
    state = told(served, "stop")[1]
    assert state["rendering"]["status"] == "stopped"
    assert sorted(clip.parent.iterdir()) == before

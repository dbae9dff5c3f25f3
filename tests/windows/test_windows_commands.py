"""The commands give on Windows what they give on Linux, and leave no temporary files.

Under Wine, most of the time goes into starting Python and importing, so each command checks as much as it can.
"""

import io
import json
import re
import shutil
import signal
import time
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

import av
import numpy as np
import pytest

from tests.short_clips import SMALL, write_small
from tests.windows.wine import (
    FRAMES,
    LOG,
    NAME,
    STABILIZE,
    TIMEOUT_S,
    VIDEO,
    luma,
    names,
    on_linux,
    on_windows,
    psnr_db,
    run,
    started,
    windows_path,
)

SAME_DB = 33  # two encodings of the same frames reach 37 dB; the unstabilised input is below 20 dB


@pytest.fixture(scope="module")
def reference(clip: Path) -> Path:
    """The result of a default run on Linux."""
    target = clip.with_name("linux.mp4")
    on_linux("run", clip, "-o", target)
    assert psnr_db(luma(target), luma(clip)) < 20
    return target


def test_run_with_a_gyro_log_replaces_an_earlier_output(folder: Path) -> None:
    source, log, target = (windows_path(folder / name) for name in (VIDEO, LOG, f"{NAME}_stabilized.mp4"))
    Path(f"{NAME}_stabilized.mp4").write_text("earlier")
    report = on_windows("run", source, "--gyro", log, "--overwrite")
    expected = on_linux("run", VIDEO, "--gyro", LOG, "-o", "linux.mp4")
    assert (report["target"], report["frames"], report["gyro_used"]) == (target, FRAMES, True)
    assert report["warnings"] == expected["warnings"]
    for name in ("shake_before", "shake_after", "crop_kept", "gyro_fraction"):
        assert report[name] == pytest.approx(expected[name], rel=0.02)
    assert psnr_db(luma(f"{NAME}_stabilized.mp4"), luma("linux.mp4")) > SAME_DB
    assert names(folder) == {VIDEO, LOG, f"{NAME}_stabilized.mp4", "linux.mp4"}


def test_the_input_is_not_replaced_under_another_letter_case(folder: Path, clip: Path) -> None:
    assert b"is the input itself" in run(*STABILIZE, "run", VIDEO, "-o", VIDEO.upper(), "--overwrite", code=2).stderr
    assert Path(VIDEO).read_bytes() == clip.read_bytes() and names(folder) == {VIDEO, LOG}


def test_batch_expands_a_wildcard_and_resumes(folder: Path, reference: Path) -> None:
    write_small("handheld", folder / "b[1].mp4", 12, SMALL)
    run(*STABILIZE, "batch", "*.mp4", "-o", "out")
    assert psnr_db(luma(f"out/{VIDEO}"), luma(reference)) > SAME_DB and len(luma("out/b[1].mp4")) == 12
    written = {file: file.stat().st_mtime_ns for file in Path("out").glob("*.mp4")}
    run(*STABILIZE, "batch", "*.mp4", "-o", "out")
    assert {file: file.stat().st_mtime_ns for file in Path("out").glob("*.mp4")} == written
    assert not [name for name in names(folder / "out") if name.startswith(".")]


def test_batch_reads_an_ansi_list_with_an_output_on_another_drive(folder: Path, tmp_path: Path) -> None:
    Path("clips").mkdir()
    write_small("walk", folder / "clips" / "café.mp4", 6, SMALL)
    Path("list.csv").write_text(f"source;output\r\nclips\\café.mp4;{windows_path(tmp_path / 'far.mp4')}\r\n", "cp1252")
    run(*STABILIZE, "batch", "list.csv", "-o", "out")
    assert len(luma(tmp_path / "far.mp4")) == 6


def test_metrics_and_score(folder: Path, reference: Path) -> None:
    for name, video in (("clips", VIDEO), ("ours", reference)):
        Path(name).mkdir()
        shutil.copy(video, f"{name}/{VIDEO}")
    expected = on_linux("metrics", reference, "--ref", VIDEO)["scores"]
    assert expected["stability"]["value"] > 0.9 and expected["stability"]["input"] < 0.5
    table = run(*STABILIZE, "metrics", f"ours\\{VIDEO}", "--ref", VIDEO).stdout.decode("cp1252")
    shown = re.search(r"stability \^ +\| +([\d.]+)", table)
    assert shown and float(shown[1]) == pytest.approx(expected["stability"]["value"], rel=0.01), table
    (outcome,) = on_windows("score", "clips", "ours")["outcomes"]
    assert outcome["clip"] == NAME and NAME in Path("scores/robust_clips.csv").read_text("utf-8")
    for name, score in outcome["judgement"]["scores"].items():
        assert score["value"] == pytest.approx(expected[name]["value"], rel=0.01), name


def test_live_writes_a_file(folder: Path) -> None:
    Path("live.mp4").write_text("earlier")
    assert on_windows("live", VIDEO, "-o", "live.mp4", "--overwrite")["frames"] == FRAMES
    on_linux("live", VIDEO, "-o", "linux.mp4")
    assert psnr_db(luma("live.mp4"), luma("linux.mp4")) > SAME_DB
    assert names(folder) == {VIDEO, LOG, "live.mp4", "linux.mp4"}


def test_video_passes_through_pipes(folder: Path, reference: Path) -> None:
    piped = run(*STABILIZE, "run", "-", "-o", "-", data=Path(VIDEO).read_bytes()).stdout
    assert psnr_db(luma(io.BytesIO(piped)), luma(reference)) > SAME_DB
    again = run(*STABILIZE, "live", "-", data=piped).stdout
    assert len(luma(io.BytesIO(again))) == FRAMES


def test_temporary_videos_are_removed(folder: Path) -> None:
    """An image sequence and joined chapters become temporary videos, which Windows deletes only once closed."""
    write_small("walk", folder / "a1.mp4", 6, SMALL)
    write_small("handheld", folder / "a2.mp4", 6, SMALL)
    run(*STABILIZE, "run", "a1.mp4", "a2.mp4", "--join", "-o", "frame%02d.png")
    run(*STABILIZE, "run", "frame*.png", "-o", "out.mkv")
    assert len(luma("out.mkv")) == 12
    assert names(folder) == {VIDEO, LOG, "a1.mp4", "a2.mp4", "out.mkv", *(f"frame{n:02d}.png" for n in range(1, 13))}


def test_tune_serves_its_page_renders_and_ends_on_ctrl_c(folder: Path, reference: Path) -> None:
    with started("tune", VIDEO, "--no-browser") as server:
        address = server.stdout.readline().decode().strip()
        assert address.startswith("http://127.0.0.1:"), server.stderr.read()
        fetch = build_opener(ProxyHandler({})).open

        def ask(question: str, **about: object) -> dict:
            with fetch(f"{address}ask/{question}", json.dumps(about).encode(), TIMEOUT_S) as answer:
                return json.load(answer)

        with fetch(f"{address}page/main.js") as script:
            assert script.headers.get_content_type() == "text/javascript"
        with fetch(f"{address}picture/0") as picture, av.open(io.BytesIO(picture.read())) as jpeg:
            assert np.abs(next(jpeg.decode()).to_ndarray(format="gray") - luma(VIDEO)[0]).mean() < 5
        state = ask("render", name="tuned.mp4")
        while state["rendering"]["status"] == "running":
            time.sleep(0.2)
            state = ask("state")
        assert state["rendering"]["status"] == "done", state
        assert ask("solve", settings={})["command"] == f'stabilize run "{windows_path(folder / VIDEO)}"'
        server.send_signal(signal.SIGINT)  # Wine turns it into Ctrl-C
        assert server.wait(TIMEOUT_S) == 0
    assert psnr_db(luma("tuned.mp4"), luma(reference)) > SAME_DB
    assert names(folder) == {VIDEO, LOG, "tuned.mp4"}

"""In a real browser, Render and the commands that the page offers write the same video, and the page tells no lie."""

import os
import re
import shlex
import shutil
from pathlib import Path
from urllib.parse import urlsplit
from urllib.request import url2pathname

import av
import numpy as np
import pytest

from stabilize.cli import tune
from stabilize.cli.app import command as program
from stabilize.gyro.readers import read_log
from tests.short_clips import CLIPS, copy_start
from tests.stabilize.tuning.browsing import MIDDLE, NEEDS_BROWSER, SHOWN, change, complaints, open_page, press, says
from tests.stabilize.tuning.conftest import serving

pytestmark = NEEDS_BROWSER
IS_FINAL = "work.hidden && !verdict.textContent.startsWith('So far')"


def frames_of(video):
    with av.open(str(video)) as container:
        return np.array([frame.to_ndarray() for frame in container.decode(video=0)])


def mark(browser, first, last):
    for frame, letter in ((first, "i"), (last, "o")):
        change(browser, "seek", frame)
        press(browser, letter)


@pytest.fixture
def logged(browser, tmp_path, monkeypatch):
    """A page whose log is not found by itself, and was given by a relative path."""
    monkeypatch.chdir(tmp_path)
    clip = copy_start(CLIPS / "handheld.mp4", tmp_path / "clip.mp4", 75)
    shutil.copy(CLIPS / "handheld.csv", "rates.csv")
    with serving(clip, Path("rates.csv")) as served:
        open_page(browser, served)
        yield served
        browser.call("Page.navigate", url="about:blank")


def test_render_equals_its_commands_with_a_trim_a_tripod_and_a_log(browser, logged, tmp_path, monkeypatch):
    mark(browser, 15, 65)
    browser.run("document.getElementById('set-path-tripod').click()")
    offered = says(browser, "#command", "--tripod --start 0.5 --end 2.2")
    browser.wait(IS_FINAL)
    previewed = browser.run("verdict.textContent")
    says(browser, "#log-text", "used in all frames")
    browser.run("document.querySelector('#save button').click()")
    with_settings = says(browser, "#notice", "--config").partition(": ")[2]
    browser.run("var start = document.querySelector('#render button'); start.click(); start.click()")
    assert previewed in says(browser, "#rendering-text", "Rendered")
    assert browser.run("problem.hidden && !start.disabled") and complaints(browser) == []

    output = tmp_path / "steady.mp4"
    exported = frames_of(output)
    assert len(exported) == 51
    monkeypatch.setenv("STABILIZE_MOTIONS", "off")
    (tmp_path / "elsewhere").mkdir()
    monkeypatch.chdir("elsewhere")
    for command in offered, with_settings:
        output.unlink()
        program().main(shlex.split(command)[1:], standalone_mode=False)
        np.testing.assert_array_equal(frames_of(output), exported)


def test_the_page_says_in_how_many_frames_the_log_is_used(browser, tmp_path):
    clip = copy_start(CLIPS / "handheld.mp4", tmp_path / "clip.mp4", 90)
    with serving(clip, Path(shutil.copy(CLIPS / "handheld.csv", tmp_path / "rates.csv"))) as served:
        open_page(browser, served)
        start_s = float(re.search(r"starts ([\d.]+)", says(browser, "#log-text", "used in all"))[1])
        change(browser, "set-gyro-nudge_ms", 150, "change")
        says(browser, "#log-text", "is not used")
        browser.call("Page.navigate", url="about:blank")
    header, *rows = (tmp_path / "rates.csv").read_text().splitlines()
    time_s = read_log(tmp_path / "rates.csv").time_s
    kept = np.count_nonzero(time_s - time_s[0] < start_s + 0.6 * 90 / 30)
    (tmp_path / "short.csv").write_text("\n".join([header, *rows[: len(rows) - len(time_s) + kept]]))
    with serving(clip, tmp_path / "short.csv") as served:
        open_page(browser, served)
        percent = re.search(r"in (\d+)", says(browser, "#log-text", "% of the frames"))[1]
        assert int(percent) == pytest.approx(60, abs=6)
        browser.call("Page.navigate", url="about:blank")


def test_all_times_count_from_the_in_point(browser, served):
    open_page(browser, served)
    change(browser, "seek", 30)
    browser.drag("[aria-label^='Smoothness: add a keyframe']", MIDDLE)
    change(browser, "set-motion-subject", "100,80@1", "change")
    mark(browser, 15, 38)
    change(browser, "seek", 30)
    assert "--subject 100,80@0.5" in says(browser, "#command", "--smoothness 0.0:1.0,0.5:1.0")
    for element in ("#time", ".chip", "#subject-text"):
        says(browser, element, "0:00.50")
    assert browser.run("document.getElementById('set-motion-subject').value") == "100,80@0.5"
    change(browser, "seek", 0)
    assert browser.run("time.textContent") == "\u22120:00.50"
    change(browser, "set-path-lock_at_s", 0.5, "change")
    says(browser, "#command", "--lock-at 0.5")


def test_a_refused_output_name_does_not_stop_the_preview(browser, served):
    open_page(browser, served)
    change(browser, "target", "folder/out.mp4", "change")
    says(browser, "#problem", "without a folder")
    before = browser.run(SHOWN)
    change(browser, "set-path-max_crop", "3", "change")
    browser.wait(f"{SHOWN} && {SHOWN} !== {before!r}")
    assert not browser.run("problem.hidden")


def test_the_browser_gets_the_token_through_a_private_file(browser, served, monkeypatch):
    opened = []

    def open_tab(address):
        opened.append(Path(url2pathname(urlsplit(address).path)))
        assert served.address.split("/")[-2] not in address and not os.stat(opened[0].parent).st_mode & 0o077
        browser.open(address)
        browser.wait(f"location.href === {served.address!r} && document.body?.dataset.drawn")

    monkeypatch.setenv("DISPLAY", ":0")
    monkeypatch.setattr("webbrowser.open_new_tab", open_tab)
    monkeypatch.setattr("stabilize.tuning.server.serve", lambda app, port, ready: ready(served.address, lambda: None))
    tune._show(None, 0, browser=True)
    assert opened and not opened[0].exists()

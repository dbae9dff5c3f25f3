"""The page of `inspect` in a real browser: the video, the cursor and the values always show the same frame."""

import sys
import tracemalloc

import av
import numpy as np
import pytest

from stabilize.errors import UsageError
from stabilize.inspection import page
from tests.metrics.chromium import EXECUTABLE, Chromium
from tests.stabilize.inspection.eventful_clip import CUT, eventful_motion, solved
from tests.stabilize.path.jittering_camera import FRAMES, PX, SHIFT, motion_of

pytestmark = pytest.mark.slow
TITLE = "<b>walk & $run.mp4"
BITS = 7
READ_FRAME_NUMBER = f"""(() => {{
  const context = new OffscreenCanvas({16 * BITS}, 16).getContext('2d');
  context.drawImage(video, 0, 0);
  const row = context.getImageData(0, 8, {16 * BITS}, 1).data;
  return [...Array({BITS}).keys()].reduce((sum, bit) => sum + ((row[4 * (16 * bit + 8)] > 128) << bit), 0);
}})()"""


@pytest.fixture
def video(tmp_path):
    """A video with a variable frame rate, whose frames show their number in binary."""
    file = tmp_path / "panels.mp4"
    with av.open(file, "w") as container:
        stream = container.add_stream("libx264", rate=90, width=16 * BITS, height=16, options={"bf": "0"})
        for index in range(FRAMES):
            row = np.repeat(255 * (index >> np.arange(BITS) & 1), 16).astype(np.uint8)
            frame = av.VideoFrame.from_ndarray(np.tile(row, (16, 1)), format="gray")
            frame.pts = 3 * index + index % 2
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    return file


@pytest.fixture(scope="module")
def browser():
    started = Chromium()
    yield started
    started.close()


def wait_for_frame(browser, frame):
    browser.wait(f"document.body.dataset.frame == {frame} && video.readyState > 1 && {READ_FRAME_NUMBER} == {frame}")


def box(browser, selector):
    return browser.run(f"document.querySelector({selector!r}).getBoundingClientRect().toJSON()")


@pytest.mark.browser
@pytest.mark.skipif(EXECUTABLE is None or sys.platform == "win32", reason="needs headless Chromium")
def test_the_page_seeks_steps_and_plays(browser, video, tmp_path, monkeypatch):
    monkeypatch.setattr(page, "CHUNK_BYTES", 1000)
    motion, target, stills = eventful_motion(), tmp_path / "page.html", [(TITLE, np.zeros((8, 9, 3), np.uint8))]
    solution = solved(motion).after({}, (TITLE,))
    page.write_page(target, video, solution, motion, title=TITLE, stills=stills, start_s=10, first_frame=300)
    browser.events.clear()
    browser.open(target, 1440, 900)
    wait_for_frame(browser, 0)
    assert browser.run("document.body.innerText").count(TITLE) == 3
    assert browser.run("document.images[0].naturalWidth") == 9

    tick = "[...document.querySelectorAll('#ruler text')].find(text => text.textContent == '12')"
    browser.run(f"{tick}.id = 'tick'")
    browser.drag("#tick", (-20, 0.5), (-10, 0.5), (0.5, 0.5))
    wait_for_frame(browser, CUT)
    label = box(browser, "#tick")
    assert box(browser, "#curves .cursor")["x"] == pytest.approx(label["x"] + label["width"] / 2, abs=1)
    assert {"360", "12.000", "cut"} <= {*browser.run("position.textContent").split()}

    browser.key("ArrowLeft", "ArrowLeft", 37, shift=True)
    for _ in range(3):
        browser.key("ArrowRight", "ArrowRight", 39)
    wait_for_frame(browser, CUT - 7)
    velocity_x = float(browser.run("document.querySelectorAll('#values output')[6].value"))
    assert velocity_x == pytest.approx(-30 * motion.H_next_prev[CUT - 7, 0, 2] / PX, rel=0.05)

    browser.key(" ", "Space", 32)
    wait_for_frame(browser, FRAMES - 1)
    browser.key("Home", "Home", 36)
    wait_for_frame(browser, 0)

    before = box(browser, "#video"), box(browser, "#ruler")
    browser.run("document.images[0].scrollIntoView()")
    assert browser.run("timeline.scrollTop") > 0 and (box(browser, "#video"), box(browser, "#ruler")) == before
    assert browser.errors() == []
    assert all(url.startswith("blob:") or url == target.as_uri() for url in browser.requests())


@pytest.mark.browser
@pytest.mark.skipif(EXECUTABLE is None or sys.platform == "win32", reason="needs headless Chromium")
def test_the_page_jumps_to_the_worst_moment_and_plays_from_there(browser, video, tmp_path):
    shift, target = SHIFT.copy(), tmp_path / "page.html"
    shift[[65, 66], 1] += 30 * PX, -30 * PX  # frame 66 is displaced
    page.write_page(target, video, solved(motion_of(shift), "path.max_crop=0"), title="", start_s=10)
    browser.open(target, 1440, 900)
    wait_for_frame(browser, 0)
    assert "12.20 s" in browser.run("worst.textContent")
    browser.drag("#worst", (0.5, 0.5))
    wait_for_frame(browser, 66)
    browser.key(" ", "Space", 32, " ")
    wait_for_frame(browser, FRAMES - 1)


def test_a_large_video_is_embedded_in_little_memory_up_to_the_limit(video, tmp_path, monkeypatch):
    solution, target, size = solved(eventful_motion()), tmp_path / "page.html", 32 << 20
    monkeypatch.setattr(page, "render_svg", lambda _: "")
    with video.open("ab") as file:
        file.truncate(size)
    monkeypatch.setattr(page, "VIDEO_BYTES_MAX", size - 1)
    with pytest.raises(UsageError, match="--end"):
        page.write_page(target, video, solution, title="")
    assert not target.exists()

    monkeypatch.setattr(page, "VIDEO_BYTES_MAX", size)
    tracemalloc.start()
    try:
        page.write_page(target, video, solution, title="")
        peak_bytes = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert target.stat().st_size > size > 4 * peak_bytes

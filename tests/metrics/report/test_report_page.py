"""The report in a real browser: it loads, plays, steps, asks for nothing, and shows hostile names as text."""

import re
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from stabilize.metrics.errors import MetricsError
from stabilize.metrics.judging import judge
from stabilize.metrics.model import Judgement
from stabilize.metrics.report.page import report_page
from stabilize.notes.note import remark
from tests.metrics import scenes
from tests.metrics.chromium import EXECUTABLE, Chromium

HOSTILE = "<img src=x onerror=alert(1)></script><script>alert(2)</script> ${title} & 'q' \"d\".mkv"
NAMES = {"light": (1200, "light"), "dark": (1200, "dark"), "phone": (375, "light")}

browser_test = [
    pytest.mark.browser,
    pytest.mark.skipif(EXECUTABLE is None or sys.platform == "win32", reason="needs headless Chromium"),
]


@pytest.fixture(scope="module")
def judged(clips: Path) -> Judgement:
    """2 s, shaken before and half as much after, with an empty border of 4 % at the right."""
    at = scenes.shake(2.0)
    cameras = [at(i / 30) for i in range(61)]
    before = (scenes.view(scenes.similarity(x, y)) for x, y in cameras)
    after = [scenes.view(scenes.similarity(x / 2 + 13, y / 2)) for x, y in cameras]
    for frame in after:
        frame[:, -13:] = 0
    ref = scenes.write(clips / "report_before.mkv", before)
    return judge(scenes.write(clips / "report_after.mkv", after), ref)


@pytest.fixture(scope="module")
def page(judged: Judgement, clips: Path) -> Path:
    path = clips / "report.html"
    path.write_text(report_page(judged), encoding="utf-8")
    return path


@pytest.fixture(scope="module")
def browser() -> Iterator[Chromium]:
    started = Chromium()
    yield started
    started.close()


@pytest.mark.slow
def test_the_report_contains_no_external_addresses(page: Path) -> None:
    text = page.read_text(encoding="utf-8")
    assert "default-src 'none'" in text
    addresses = [a for a in re.findall(r"(?:src|href)=\"([^\"]{0,40})", text) if not a.startswith(("data:", "#"))]
    assert addresses == []


@pytest.mark.slow
def test_text_from_files_is_escaped(judged: Judgement) -> None:
    hostile = replace(judged, notes=(HOSTILE,))
    text = report_page(hostile)
    assert "<img src=x" not in text and "alert(2)</script>" not in text
    assert text.count("</script>") == 2


@pytest.mark.slow
@pytest.mark.browser
@pytest.mark.skipif(EXECUTABLE is None or sys.platform == "win32", reason="needs headless Chromium")
def test_the_best_output_is_marked_and_each_map_has_the_colour_of_its_key(judged, browser, clips) -> None:
    halved = (replace(one, value=one.value / 2) if one.name == "vibration" else one for one in judged.scores)
    page = clips / "two.html"
    page.write_text(report_page(judged, replace(judged, scores=tuple(halved))), encoding="utf-8")
    browser.open(page)
    marked = "[...document.querySelectorAll('.best')].map((one) => one.closest('td'))"
    ((column, row),) = browser.run(f"{marked}.map((cell) => [cell.cellIndex, cell.parentNode.textContent])")
    assert column == 2 and row.startswith("vibration")
    colours = browser.run("""[...document.querySelectorAll('.maps figure')].map((map) => [
        getComputedStyle(map.querySelector('.key')).backgroundColor,
        getComputedStyle(map.querySelector('.cell')).fill])""")
    assert all(key == cell for key, cell in colours) and len({key for key, _ in colours}) == 3


@pytest.mark.slow
@pytest.mark.browser
@pytest.mark.skipif(EXECUTABLE is None or sys.platform == "win32", reason="needs headless Chromium")
def test_the_worst_moment_is_marked_and_space_plays_from_it(judged, browser, clips) -> None:
    values = {"worst_jerk": 9.0, "worst_jerk_time": 0.5}  # the shake stays below 2 %
    scores = tuple(replace(one, value=values.get(one.name, one.value)) for one in judged.scores)
    page = clips / "jerk.html"
    page.write_text(report_page(replace(judged, scores=scores)), encoding="utf-8")
    browser.open(page)
    browser.wait("[...document.querySelectorAll('video')].every((v) => v.readyState >= 2)")
    assert browser.run("document.querySelectorAll('.moment').length") > 2
    assert browser.run("[...document.querySelectorAll('.moment:has(strong)')].map((one) => +one.dataset.t)") == [0.5]
    for clicked in (".moment.worst", "#forward"):
        browser.drag(clicked, (0.5, 0.5))
        assert browser.run("Number(seek.value)") >= 0.5
        browser.run(
            "var video = document.getElementById('video-out'), plays = false; video.onplay = () => plays = true"
        )
        browser.key(" ", "Space", 32, " ")
        browser.wait("plays && video.currentTime > 0.7")
        browser.run("video.pause(); video.currentTime = 0.6")
        browser.wait("play.textContent === 'Play'")


@pytest.mark.slow
def test_the_notes_of_several_outputs_name_them(judged: Judgement) -> None:
    other = replace(judged, out=replace(judged.out, path=judged.ref.path), notes=(remark("other", "late", "output"),))
    text = report_page(replace(judged, notes=(remark("other", "padded", "output"),)), other)
    assert "<li>report_after.mkv: padded</li><li>report_before.mkv: late</li>" in text


@pytest.mark.slow
def test_only_robust_has_a_report(judged: Judgement) -> None:
    with pytest.raises(MetricsError, match="robust"):
        report_page(replace(judged, mode="dvs"))


@pytest.mark.slow
@pytest.mark.parametrize("look", NAMES)
@pytest.mark.usefixtures("page")
class TestInChromium:
    pytestmark = browser_test

    def open(self, browser: Chromium, page: Path, look: str) -> None:
        width, scheme = NAMES[look]
        browser.events.clear()
        browser.open(page, width, 900, scheme)
        browser.wait("[...document.querySelectorAll('video')].every((v) => v.readyState >= 2)")

    def test_it_loads_and_draws(self, look: str, browser: Chromium, page: Path) -> None:
        self.open(browser, page, look)
        assert browser.run("document.querySelectorAll('video').length") == 2
        visible = "[...document.querySelectorAll('.plot .line')].filter((line) => line.getBoundingClientRect().width)"
        assert browser.run(f"{visible}.length") == 4 * 2 + 2 + 4
        assert browser.run("document.querySelectorAll('.maps rect').length") == 2 * 40
        assert browser.run("document.documentElement.scrollWidth <= innerWidth"), "the page scrolls sideways"
        assert browser.errors() == []
        assert browser.requests() == [page.as_uri()]

    def test_a_click_on_a_tick_seeks_to_its_time(self, look: str, browser: Chromium, page: Path) -> None:
        self.open(browser, page, look)
        cursor_error_px = browser.run("""(() => {
            const svg = [...document.querySelectorAll('#plot-crop svg')].find((one) => one.clientWidth);
            const centre = (node) => { const box = node.getBoundingClientRect(); return box.x + box.width / 2; };
            const tick = [...svg.querySelectorAll('text[text-anchor=middle]')].find((one) => one.textContent === '1');
            svg.dispatchEvent(new PointerEvent('pointerdown', { clientX: centre(tick) }));
            return centre(svg.querySelector('.cursor')) - centre(tick);
        })()""")
        assert browser.run("Number(document.getElementById('seek').value)") == pytest.approx(1, abs=0.02)
        assert abs(cursor_error_px) < 1.5

    def test_one_picture_lies_over_the_other(self, look: str, browser: Chromium, page: Path) -> None:
        self.open(browser, page, look)
        places = "['in', 'out'].map((key) => document.getElementById(`video-${key}`).getBoundingClientRect().x)"
        assert look == "phone" or len(set(browser.run(places))) == 2
        for way in ("wipe", "onion"):
            browser.run(f"document.querySelector('input[value={way}]').click()")
            assert len(set(browser.run(places))) == 1
        assert browser.run("getComputedStyle(document.getElementById('video-out')).opacity") == "0.5"
        assert browser.run("document.documentElement.scrollWidth <= innerWidth")
        assert browser.errors() == []

    def test_the_outline_is_what_the_output_shows(self, look: str, browser: Chromium, page: Path) -> None:
        """The scene's output shows all of the input but what shakes out of it."""
        self.open(browser, page, look)
        size = (
            "(() => { const r = document.getElementById('{}').getBoundingClientRect(); return [r.width, r.height] })()"
        )
        shown, whole = (browser.run(size.replace("{}", name)) for name in ("window-out", "video-in"))
        width, height = shown[0] / whole[0], shown[1] / whole[1]
        assert 0.8 < width <= 1.01 and 0.8 < height <= 1.01

    def test_it_plays_in_step(self, look: str, browser: Chromium, page: Path) -> None:
        self.open(browser, page, look)
        browser.run("document.body.focus()")
        browser.key(" ", "Space", 32, " ")
        browser.wait("document.getElementById('video-out').currentTime > 0.6")
        now = browser.run("['in', 'out'].map((key) => document.getElementById(`video-${key}`).currentTime)")
        assert abs(now[0] - now[1]) < 0.3
        assert browser.run("document.getElementById('play').textContent") == "Pause"
        browser.key(" ", "Space", 32, " ")
        browser.wait("document.getElementById('video-in').paused && document.getElementById('video-out').paused")
        assert browser.errors() == []

    def test_keys_step_and_moments_jump(self, look: str, browser: Chromium, page: Path) -> None:
        self.open(browser, page, look)
        browser.key("ArrowRight", "ArrowRight", 39)
        browser.key("ArrowRight", "ArrowRight", 39)
        time = "Number(document.getElementById('seek').value)"
        assert browser.run(time) == pytest.approx(2 / 30, abs=0.005)
        moment = float(browser.run("document.querySelector('.moment').dataset.t"))
        browser.run("document.querySelector('.moment').click()")
        assert browser.run(time) == pytest.approx(moment, abs=0.005)
        browser.wait("[...document.querySelectorAll('video')].every((v) => !v.seeking)")
        shown = browser.run("document.getElementById('video-in').currentTime")
        assert shown == pytest.approx(moment + 1 / 60, abs=0.02)
        assert browser.errors() == []


@pytest.mark.browser
@pytest.mark.skipif(EXECUTABLE is None, reason="needs headless Chromium")
@pytest.mark.exhaustive
def test_several_outputs_share_a_page(judged: Judgement, browser: Chromium, clips: Path) -> None:
    page = clips / "several.html"
    page.write_text(report_page(judged, judged, judged), encoding="utf-8")
    browser.events.clear()
    browser.open(page, 1200, 900, "light")
    browser.wait("[...document.querySelectorAll('video')].every((v) => v.readyState >= 2)")
    assert browser.run("document.querySelectorAll('video').length") == 4
    assert browser.run("document.querySelectorAll('#plot-path .wide .line').length") == 4 * 4
    assert browser.run("document.querySelectorAll('.verdict').length") == 3
    assert browser.errors() == []


@pytest.mark.slow
@pytest.mark.browser
@pytest.mark.skipif(EXECUTABLE is None, reason="needs headless Chromium")
def test_hostile_text_is_not_executed(judged: Judgement, browser: Chromium, clips: Path) -> None:
    page = clips / "hostile.html"
    info = replace(judged.out, path=judged.out.path)
    page.write_text(report_page(replace(judged, out=info, notes=(HOSTILE, "\u2028\x00 end"))), encoding="utf-8")
    browser.events.clear()
    browser.open(page)
    assert browser.run("document.querySelectorAll('img[src=x]').length") == 0
    assert HOSTILE in browser.run("document.querySelector('.says').textContent")
    assert browser.errors() == []


@pytest.mark.slow
@pytest.mark.browser
@pytest.mark.skipif(EXECUTABLE is None, reason="needs headless Chromium")
def test_a_video_judged_alone_has_a_report_too(browser: Chromium, clips: Path) -> None:
    flat = scenes.write(clips / "flat_alone.mkv", (np.full((96, 160), 90, np.uint8) for _ in range(40)))
    page = clips / "alone.html"
    page.write_text(report_page(judge(flat)), encoding="utf-8")
    browser.events.clear()
    browser.open(page)
    browser.wait("document.querySelector('video').readyState >= 2")
    assert browser.run("document.querySelectorAll('video').length") == 1
    assert browser.errors() == []
    assert browser.requests() == [page.as_uri()]

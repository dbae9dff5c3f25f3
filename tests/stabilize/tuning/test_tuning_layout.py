"""The page in a real browser on a laptop's screen: what is in view, and the units and ends of its controls."""

from pathlib import Path

from tests.metrics.chromium import Chromium
from tests.stabilize.tuning.browsing import MIDDLE, NEEDS_BROWSER, change, complaints, open_page, says
from tests.stabilize.tuning.conftest import Served, serving

pytestmark = NEEDS_BROWSER
GYRO_SECTION = "details:has(#log-text) > summary"
CUT_OFF_TEXTS = """[...document.querySelectorAll('.control :is(select, input[placeholder])')].flatMap((field) => {
    const context = document.createElement('canvas').getContext('2d');
    context.font = getComputedStyle(field).font;
    const texts = field.options ? [...field.options].map((one) => one.text) : [field.placeholder];
    const room = field.clientWidth - (field.options ? 28 : 12);
    return texts.filter((text) => context.measureText(text).width > room);
})"""


def is_in_view(browser: Chromium, selector: str) -> bool:
    return browser.run(f"""{{ const one = document.querySelector({selector!r}), box = one.getBoundingClientRect();
        [box.top + 2, box.bottom - 2].every((y) => document.elementFromPoint(box.x + box.width / 2, y) === one) }}""")


def test_the_gyro_controls_fit_a_laptop(browser: Chromium, handheld: Path) -> None:
    with serving(handheld) as served:
        open_page(browser, served)
        says(browser, "#log-text", "handheld.csv")
        for width, height in ((1440, 900), (1280, 720)):
            screen = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
            browser.call("Emulation.setDeviceMetricsOverride", **screen)
            browser.wait(f"innerWidth === {width} && rates.hidden")
            assert is_in_view(browser, GYRO_SECTION) and is_in_view(browser, "#set-path-max_crop")
            browser.drag(GYRO_SECTION, MIDDLE)
            browser.wait("rates.clientWidth > 900")
            assert all(is_in_view(browser, one) for one in ("#rates", "#set-gyro-nudge_ms", "#timeline", "#filmed"))
            browser.drag(GYRO_SECTION, MIDDLE)

        slider = "document.querySelector('[aria-label=\"Maximum horizon tilt\"]')"
        assert browser.run(f"{slider}.focus(); {slider}.value") == "1", "no limit lies beyond the largest one"
        browser.key("Home", "Home", 36)
        says(browser, "#command", "--horizon 0")
        browser.key("End", "End", 35)
        browser.wait("!command.textContent.includes('--horizon')")
        assert complaints(browser) == []
        browser.call("Page.navigate", url="about:blank")


def test_fields_show_their_whole_text_and_the_crop_in_percent(browser: Chromium, served: Served) -> None:
    open_page(browser, served)
    browser.run("for (const section of document.querySelectorAll('details')) section.open = true")
    assert browser.run(CUT_OFF_TEXTS) == []
    field = "document.getElementById('set-path-max_crop').value"
    assert browser.run(field) == "20"
    for typed, shown, fraction in (("7", "7", "0.07"), ("90", "60", "0.6"), ("0.2", "0.2", "0.002")):
        change(browser, "set-path-max_crop", typed, "change")
        assert browser.run("notice.hidden") == (typed == "7") and browser.run(field) == shown
        says(browser, "#command", f"--max-crop {fraction} ")
    assert complaints(browser) == []

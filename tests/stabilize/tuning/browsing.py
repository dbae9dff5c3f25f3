"""Helpers that use the page in a real browser."""

import base64
import sys
from typing import Any

import cv2
import numpy as np
import pytest

from tests.metrics.chromium import EXECUTABLE, Chromium
from tests.stabilize.tuning.conftest import Served

NEEDS_BROWSER = [
    pytest.mark.slow,
    pytest.mark.browser,
    pytest.mark.skipif(EXECUTABLE is None or sys.platform == "win32", reason="needs headless Chromium"),
]
SHOWN = "document.body.dataset.drawn"
MIDDLE = (0.5, 0.5)
LOOKS = {"desktop": (1440, "light"), "phone": (390, "dark")}


def open_page(browser: Chromium, served: Served, look: str = "desktop") -> None:
    """Open the page without the edits of earlier tests."""
    assert served.session.clip.analysis.ended.wait(60)
    # A page's last write can reach the browser after a clear from outside, so the page clears its own edits first.
    browser.run("if (location.protocol === 'http:') { Storage.prototype.setItem = () => {}; localStorage.clear(); }")
    browser.open("data:text/html,")
    browser.call("Storage.clearDataForOrigin", origin=served.address.rsplit("/", 2)[0], storageTypes="local_storage")
    browser.events.clear()
    load(browser, served, look)


def load(browser: Chromium, served: Served, look: str = "desktop") -> None:
    width, scheme = LOOKS[look]
    browser.open(served.address, width, 900, scheme)
    browser.wait(f"{SHOWN} && document.getElementById('work').hidden && !verdict.textContent.startsWith('So far')")


def press(browser: Chromium, letter: str, **modifiers: bool) -> None:
    browser.key(letter, f"Key{letter.upper()}", ord(letter.upper()), **modifiers)


def decoded(data_url: str) -> np.ndarray:
    pixels = np.frombuffer(base64.b64decode(data_url.partition(",")[2]), np.uint8)
    return np.asarray(cv2.imdecode(pixels, cv2.IMREAD_COLOR_RGB))


def change(browser: Chromium, element: str, value: Any, event: str = "input") -> None:
    """As a user moves a slider or chooses."""
    found = f"document.getElementById('{element}')"
    browser.run(f"{found}.value = {value!r}; {found}.dispatchEvent(new Event('{event}')); null")


def says(browser: Chromium, element: str, text: str) -> str:
    """Wait until an element's text contains this, and return it."""
    content = f"document.querySelector({element!r})?.textContent"
    browser.wait(f"{content}?.includes({text!r})")
    return str(browser.run(content))


def complaints(browser: Chromium) -> list[str]:
    """What went wrong; drivers say how quick they are."""
    return [text for text in browser.errors() if "GL Driver Message" not in text]

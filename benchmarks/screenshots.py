"""Take the screenshots of `stabilize tune` and of the metrics report in headless Chromium, on the README's clip."""

import base64
import json
import subprocess
import sys
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

from stabilize.files.writing import write_bytes
from tests.metrics.chromium import Chromium

from .arguments import make_parser
from .footage import write_phone_clip

IMAGES = Path(__file__).parents[1] / "docs" / "images"
STABILIZE = (sys.executable, "-m", "stabilize")
FRAME, QUALITY = 69, 75


def capture(browser: Chromium) -> bytes:
    """Return the visible part of the page as WebP."""
    return base64.b64decode(browser.call("Page.captureScreenshot", format="webp", quality=QUALITY)["data"])


def tune_page(browser: Chromium, clip: Path) -> bytes:
    """Return a screenshot of the tuning page with the default settings."""
    command = [*STABILIZE, "tune", clip.name, "--no-browser"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=clip.parent) as server:
        try:
            assert server.stdout is not None
            browser.open(server.stdout.readline().strip(), 1280, 778, "dark")
            browser.wait("document.body.dataset.drawn && work.hidden && !verdict.textContent.startsWith('So far')")
            browser.run(f"seek.value = {FRAME}; seek.dispatchEvent(new Event('input'))")
            browser.wait(f"document.body.dataset.drawn.startsWith('{FRAME} ')")
            folder = json.dumps(f"{clip.resolve().parent}/")  # the temporary folder has another name every time
            browser.run(f"command.textContent = command.textContent.replace({folder}, '')")
            return capture(browser)
        finally:
            server.terminate()


def report_page(browser: Chromium, clip: Path) -> bytes:
    """Return a screenshot of the top of the report on a default run."""
    subprocess.run([*STABILIZE, "run", clip.name, "-q"], check=True, cwd=clip.parent)
    scoring = ["metrics", f"{clip.stem}_stabilized.mp4", "--ref", clip.name, "--report", "report.html", "-q"]
    subprocess.run([*STABILIZE, *scoring], check=True, cwd=clip.parent, stdout=subprocess.DEVNULL)
    browser.open(clip.with_name("report.html"), 1120, 1206, "dark")
    browser.wait("[...document.querySelectorAll('video')].every((video) => video.readyState >= 2)")
    return capture(browser)


def main(words: Sequence[str] | None = None) -> int:
    make_parser("screenshots", __doc__).parse_args(words)
    with TemporaryDirectory() as folder, closing(Chromium()) as browser:
        browser.call("Emulation.setScrollbarsHidden", hidden=True)
        clip = write_phone_clip(Path(folder))
        for name, page in (("tune", tune_page), ("report", report_page)):
            write_bytes(IMAGES / f"{name}.webp", page(browser, clip), overwrite=True)
            print(IMAGES / f"{name}.webp")
    return 0


if __name__ == "__main__":
    sys.exit(main())

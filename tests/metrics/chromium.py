"""Headless Chromium over its DevTools pipe: enough to load a page, run JavaScript, see what it logs and asks for."""

import json
import os
import select
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

EXECUTABLE = shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
TIMEOUT_S = 40.0


class Chromium:
    """One browser with one page. `events` collects what the page logged, threw and requested."""

    def __init__(self) -> None:
        assert EXECUTABLE is not None
        self.profile = tempfile.TemporaryDirectory(prefix="judge-chromium-", ignore_cleanup_errors=True)
        to_child, self._write = os.pipe()
        self._read, from_child = os.pipe()
        command = [EXECUTABLE, "--headless=new", "--disable-gpu", "--remote-debugging-pipe"]
        command += ["--mute-audio", f"--user-data-dir={self.profile.name}", "--no-first-run"]
        command += ["--disable-background-networking", "--disable-component-update", "--enable-unsafe-swiftshader"]
        command += ["--disable-quic", "--disable-sync", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        command += ["--autoplay-policy=no-user-gesture-required", "about:blank"]

        def wire() -> None:  # the protocol wants descriptors 3 and 4; parked high first, lest one lands on the other
            os.dup2(to_child, 103), os.dup2(from_child, 104)
            os.dup2(103, 3), os.dup2(104, 4)

        quiet = subprocess.DEVNULL
        self.process = subprocess.Popen(command, close_fds=False, preexec_fn=wire, stdout=quiet, stderr=quiet)  # noqa: PLW1509
        os.close(to_child)
        os.close(from_child)
        self.events: list[dict[str, Any]] = []
        self._buffer, self._number = b"", 0
        target = self._call("Target.createTarget", {"url": "about:blank"}, None)["targetId"]
        self._session = self._call("Target.attachToTarget", {"targetId": target, "flatten": True}, None)["sessionId"]
        for domain in ("Page", "Runtime", "Network", "Log"):
            self.call(f"{domain}.enable")

    def close(self) -> None:
        """End the browser and remove its profile."""
        os.close(self._write)
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        os.close(self._read)
        self.profile.cleanup()

    def call(self, method: str, **parameters: Any) -> dict[str, Any]:
        """One DevTools command on the page."""
        return self._call(method, parameters, self._session)

    def _call(self, method: str, parameters: dict[str, Any], session: str | None) -> dict[str, Any]:
        self._number += 1
        message: dict[str, Any] = {"id": self._number, "method": method, "params": parameters}
        message |= {"sessionId": session} if session else {}
        os.write(self._write, json.dumps(message).encode() + b"\0")
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            answer = self._next(deadline)
            if answer.get("id") == self._number:
                assert "error" not in answer, answer
                return dict(answer["result"])
            self.events.append(answer)

    def _next(self, deadline: float) -> dict[str, Any]:
        while b"\0" not in self._buffer:
            left = deadline - time.monotonic()
            ready, _, _ = select.select([self._read], [], [], max(left, 0))
            assert ready, "Chromium did not answer in time"
            chunk = os.read(self._read, 1 << 20)
            assert chunk, "Chromium ended"
            self._buffer += chunk
        line, self._buffer = self._buffer.split(b"\0", 1)
        return dict(json.loads(line))

    def open(self, page: Path | str, width: int = 1200, height: int = 900, scheme: str = "light") -> None:
        """Load a local file, or an address, and wait until it is complete."""
        self.call(
            "Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 600
        )
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        self.call("Page.navigate", url=page if isinstance(page, str) else page.as_uri())
        self.wait("document.readyState === 'complete' && location.protocol !== 'about:'")

    def run(self, expression: str) -> Any:
        """The value of a JavaScript expression; a promise is awaited."""
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in answer, answer["exceptionDetails"]
        return answer["result"].get("value")

    def wait(self, expression: str) -> None:
        """Until a JavaScript expression is true."""
        deadline = time.monotonic() + TIMEOUT_S
        while not self._is_true(expression):
            assert time.monotonic() < deadline, f"never true: {expression}"
            time.sleep(0.05)

    def _is_true(self, expression: str) -> bool:
        try:
            return bool(self.run(expression))
        except AssertionError as error:
            if "target navigated" not in str(error):
                raise
            return False  # the page was replaced during the call; ask the new one

    def key(self, key: str, code: str, number: int, text: str = "", *, shift: bool = False, ctrl: bool = False) -> None:
        """Press and release a key, as a keyboard does."""
        common = {"key": key, "code": code, "windowsVirtualKeyCode": number, "modifiers": 8 * shift + 2 * ctrl}
        self.call("Input.dispatchKeyEvent", type="keyDown", **common, **({"text": text} if text else {}))
        self.call("Input.dispatchKeyEvent", type="keyUp", **common)

    def drag(self, selector: str, *places: tuple[float, float]) -> None:
        """Press the mouse, move it and release it, at shares of an element's width and height. One place: a click."""
        element = f"document.querySelector({selector!r})"
        box = self.run(f"{element}.scrollIntoView({{block: 'nearest'}}); {element}.getBoundingClientRect().toJSON()")
        steps = [("Pressed", places[0]), *(("Moved", place) for place in places[1:]), ("Released", places[-1])]
        for kind, (across, down) in steps:
            x, y = box["x"] + across * box["width"], box["y"] + down * box["height"]
            self.call("Input.dispatchMouseEvent", type=f"mouse{kind}", x=x, y=y, button="left", clickCount=1)

    def errors(self) -> list[str]:
        """Everything that went to the console as an error or warning, and uncaught exceptions."""
        found = []
        for event in self.events:
            method, p = event.get("method"), event.get("params", {})
            if method == "Runtime.exceptionThrown":
                found.append(json.dumps(p["exceptionDetails"]))
            elif method == "Runtime.consoleAPICalled" and p["type"] in ("error", "warning", "assert"):
                found.append(json.dumps(p["args"]))
            elif method == "Log.entryAdded" and p["entry"]["level"] in ("error", "warning"):
                found.append(p["entry"]["text"])
        return found

    def requests(self) -> list[str]:
        """Addresses that the page asked for, data URIs left out."""
        asked = [e["params"]["request"]["url"] for e in self.events if e.get("method") == "Network.requestWillBeSent"]
        return [url for url in asked if not url.startswith("data:")]

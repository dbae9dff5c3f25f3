"""The page in a real browser: it shows what `render` writes, solves again, plays and renders."""

import re
import subprocess
import sys
import threading
import tomllib
from collections.abc import Iterator
from itertools import islice, pairwise
from pathlib import Path

import cv2
import numpy as np
import pytest

from stabilize import analyse, solve
from stabilize.batches.page import page as batch_page
from stabilize.gyro.readers import read_log
from stabilize.inspection.timeline_path import input_position
from stabilize.rendering.renderer import FrameRenderer
from stabilize.settings import RenderConfig
from stabilize.video.probe import probe
from tests.metrics import scenes
from tests.metrics.chromium import Chromium
from tests.short_clips import CLIPS, copy_start
from tests.stabilize.handover.conftest import program
from tests.stabilize.tuning.browsing import (
    LOOKS,
    MIDDLE,
    NEEDS_BROWSER,
    SHOWN,
    change,
    complaints,
    decoded,
    load,
    open_page,
    press,
    says,
)
from tests.stabilize.tuning.conftest import FRAMES, SIZE, Served, serving

pytestmark = NEEDS_BROWSER
SMOOTHNESS = "document.getElementById('set-path-smoothness_s').value"


@pytest.mark.parametrize("look", LOOKS)
def test_it_loads_and_asks_nobody_else(browser: Chromium, served: Served, look: str) -> None:
    open_page(browser, served, look)
    assert "x lower" in browser.run("document.getElementById('verdict').textContent")
    assert browser.run("document.documentElement.scrollWidth <= innerWidth"), "the page scrolls sideways"
    assert all(url.startswith((served.address, "blob:")) for url in browser.requests())
    unnamed = (
        "[...document.querySelectorAll('button, input, select, canvas')].filter((e) => !(e.ariaLabel || e.textContent"
    )
    assert browser.run(f"{unnamed} || e.labels?.length)).map((e) => e.outerHTML)") == []
    assert complaints(browser) == []


def test_the_timeline_shows_the_camera_path_of_inspect(browser: Chromium, served: Served, clip: Path) -> None:
    positions = input_position(solve(analyse(clip)))
    frame = int(np.abs(positions).min(axis=1).argmax())  # where none of the values is near 0
    expected = positions[frame]
    open_page(browser, served)
    browser.run("var written = []; timeline.getContext('2d').fillText = (text) => written.push(text); null")
    change(browser, "seek", frame)
    browser.wait(f"{SHOWN}.startsWith('{frame} ')")
    written = browser.run("written")
    input_values = dict(pairwise(written))  # each row's name is followed by the input's value at the playhead
    shown = [float(value) for name, value in input_values.items() if name.startswith(("Camera", "Roll"))]
    assert np.abs(expected).min() > 0.05
    np.testing.assert_allclose(shown, expected, atol=0.02)


@pytest.fixture
def turned(browser: Chromium, clip: Path, tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Served]:
    with serving(copy_start(clip, tmp_path / "turned.mp4", FRAMES, request.param)) as served:
        yield served
        browser.call("Page.navigate", url="about:blank")


@pytest.mark.parametrize("turned", [0, 90], indirect=True)
@pytest.mark.ci_cases("90")
def test_the_page_shows_what_render_writes(browser: Chromium, turned: Served) -> None:
    served = turned
    open_page(browser, served)
    change(browser, "seek", 25)
    browser.wait(f"{SHOWN}.startsWith('25 ')")
    change(browser, "seek", 24)
    number = int(browser.run(f"{SHOWN}.split(' ')[1]"))
    again = "const seek = document.getElementById('seek'); seek.value = 25; seek.dispatchEvent(new Event('input'))"
    data = browser.run(f"(() => {{ {again}; return document.getElementById('steady').toDataURL(); }})()")
    turns = served.session.clip.info.video.rotation // 90
    shown = np.rot90(decoded(data), turns)
    path = served.session.clip.path(number)
    frames = FrameRenderer(served.session.clip.info, path, RenderConfig(interpolation="bilinear")).frames()
    written = next(islice(frames, 25, None)).buffer.to_ndarray(format="rgb24")
    assert shown.shape == written.shape == (*SIZE[::-1], 3)
    assert np.abs(shown.astype(float) - written).mean() < 4
    grays = [cv2.cvtColor(one, cv2.COLOR_RGB2GRAY).astype(np.float32) for one in (shown, written)]
    # Phase correlation is itself off by about 0.05 px on JPEG frames.
    _, warp = cv2.findTransformECC(*grays, np.eye(2, 3, dtype=np.float32), cv2.MOTION_TRANSLATION)
    assert np.linalg.norm(warp[:, 2]) < 0.05

    assert browser.run("document.documentElement.scrollHeight <= innerHeight"), "the page scrolls"
    assert browser.run("""const button = document.querySelector('#render button'), box = button.getBoundingClientRect();
        document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2) === button"""), "Render is not visible"

    change(browser, "set-render-scale", 4, "change")
    browser.drag("[value=pixels]", MIDDLE)
    says(browser, "#pixels-state", "720 \u00d7 1280" if turns else "1280 \u00d7 720")
    frames = FrameRenderer(served.session.clip.info, path, RenderConfig(scale=4)).frames(slice(25, 26))
    written = next(frames).buffer.to_ndarray(format="rgb24")
    assert np.abs(np.rot90(decoded(browser.run("still.toDataURL()")), turns).astype(int) - written).mean() < 1.5
    assert browser.run("[still.clientWidth - still.width, still.clientHeight - still.height]") == [0, 0]
    top, height = browser.run("[pan.scrollTop, pan.offsetHeight]")
    browser.drag("#pan", MIDDLE, (0.5, 0.5 + 30 / height))
    assert browser.run("pan.scrollTop") == pytest.approx(top - 30, abs=1) and complaints(browser) == []


def test_a_slider_solves_again(browser: Chromium, served: Served) -> None:
    open_page(browser, served)
    before = browser.run(SHOWN)
    change(browser, "set-path-max_crop", "3", "change")
    browser.wait(f"{SHOWN} && {SHOWN} !== {before!r}")
    browser.wait("document.getElementById('command').textContent.includes('--max-crop 0.03')")
    browser.run("document.querySelector('#presets button:nth-child(2)').click()")
    browser.wait("document.getElementById('command').textContent.includes('--smoothness 1.5 --max-crop 0.25')")
    change(browser, "set-path-strength-x", "10", "change")
    says(browser, "#notice", "at most 1, so 10 was changed to 1. It is a fraction: 10 % is 0.1.")
    assert complaints(browser) == []


@pytest.fixture
def solving(browser: Chromium, served: Served, monkeypatch: pytest.MonkeyPatch) -> Iterator[threading.Event]:
    """Open the page, and hold back each later path until the event is set."""
    open_page(browser, served)
    release, solve_path = threading.Event(), served.session.clip.solve
    monkeypatch.setattr(served.session.clip, "solve", lambda *arguments: release.wait(60) and solve_path(*arguments))
    yield release
    release.set()


def type_into(browser: Chromium, field: str, text: str) -> None:
    browser.run(f"""var field = document.getElementById('{field}'), group = field.closest('details');
        if (group) group.open = true;
        field.focus(); field.select()""")
    browser.call("Input.insertText", text=text)


@pytest.mark.parametrize(
    "field, keys, option",
    [("set-path-max_crop", "10", "--max-crop 0.1 "), ("set-encode-bitrate", "8M", "--bitrate 8M")],
)
def test_a_field_keeps_what_is_typed_while_a_path_arrives(
    browser: Chromium, solving: threading.Event, field: str, keys: str, option: str
) -> None:
    type_into(browser, "set-path-smoothness_s", "2")
    type_into(browser, field, keys[0])
    solving.set()
    says(browser, "#command", "--smoothness 2")
    browser.call("Input.insertText", text=keys[1])
    assert browser.run("field.value") == keys
    browser.key("Enter", "Enter", 13, "\r")
    says(browser, "#command", option)
    press(browser, "z", ctrl=True)
    assert browser.run("field.value") != keys, "undo must reach a field with the focus"


def test_copy_gives_the_command_for_what_the_page_shows(browser: Chromium, solving: threading.Event) -> None:
    browser.call("Browser.grantPermissions", permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
    browser.call("Emulation.setFocusEmulationEnabled", enabled=True)
    for percent in (7, 9):
        type_into(browser, "set-path-max_crop", str(percent))
        browser.drag("#copy", MIDDLE)
        says(browser, "#command", f"--max-crop 0.0{percent}")
        says(browser, "#copy", "Copied")
        assert browser.run("navigator.clipboard.readText()") == browser.run("command.textContent")
    change(browser, "set-path-max_crop", "5", "change")
    assert browser.run("document.getElementById('copy').textContent") == "Copy" and complaints(browser) == []


def test_a_bad_output_name_is_refused_at_once_and_errors_end_with_their_cause(
    browser: Chromium, served: Served
) -> None:
    open_page(browser, served)
    earlier = served.session.rendering
    for name, reason in (("steady", "extension"), ("walk.mp4", "input")):
        change(browser, "target", name, "change")
        says(browser, "#problem", reason)
        browser.drag("#render button", MIDDLE)
        browser.wait("!document.querySelector('#render button').disabled")
        assert served.session.rendering is earlier
    change(browser, "target", "steady.mp4", "change")
    browser.wait("problem.hidden")
    change(browser, "set-encode-codec", "prores", "change")  # which MP4 cannot hold
    browser.drag("#render button", MIDDLE)
    says(browser, "#rendering-text", "failed")
    change(browser, "target", "steady.mov", "change")
    assert browser.run("rendering.hidden")


def test_a_rendered_file_is_named_with_its_folder_and_plays(browser: Chromium, served: Served, clip: Path) -> None:
    open_page(browser, served)
    change(browser, "target", "watched.mov", "change")
    browser.drag("#render button", MIDDLE)
    assert str(clip.parent) in says(browser, "#rendering-text", "Rendered watched.mov")
    browser.drag("#watch", MIDDLE)
    browser.wait("var player = document.getElementById('result-video'); player.currentTime > 0.3")
    assert browser.run("[player.videoWidth, player.videoHeight]") == list(SIZE)
    browser.key(" ", "Space", 32, " ")
    assert browser.run("play.textContent") == "Play", "the keys belong to the player"
    browser.drag("#result-close", MIDDLE)
    browser.wait("!result.open && !player.readyState")
    assert complaints(browser) == []


def test_the_report_of_a_batch_plays_h264_in_mov(browser: Chromium, tmp_path: Path) -> None:
    frames = [scenes.small_view(camera) for camera in scenes.walk_cameras()]
    scenes.write(tmp_path / "a #1.mov", frames, codec="libx264")
    scenes.write(tmp_path / "b.mkv", frames)  # No browser plays FFV1.
    record = {"status": "done", "source": "x", "verdict": "", "report": None}
    text = batch_page([record | {"target": name} for name in ("a #1.mov", "b.mkv")], tmp_path)
    (tmp_path / "index.html").write_text(text, encoding="utf-8")
    browser.open(tmp_path / "index.html")
    browser.run(
        "var opened = []; navigation.onnavigate = (e) => { opened.push(e.destination.url); e.preventDefault() }"
    )
    browser.drag("a[href$=mov] img", MIDDLE)
    browser.wait("var player = document.querySelector('video'); player.currentTime > 0.3 && player.videoWidth")
    browser.drag("a[href$=mkv] img", MIDDLE)
    browser.wait("opened.length")
    assert browser.run("opened") == [(tmp_path / "b.mkv").as_uri()]


def test_automatic_smoothing_and_a_fixed_time_replace_each_other(browser: Chromium, served: Served) -> None:
    box = "document.getElementById('set-path-auto_smoothness')"
    open_page(browser, served)
    says(browser, "#smoothing", "(automatic)")
    change(browser, "set-path-smoothness_s", "2", "change")
    assert "auto_smoothness" not in says(browser, "#command", "--smoothness 2")
    assert not browser.run(f"{box}.checked") and not browser.run("document.getElementById('smoothing').textContent")
    browser.run(f"{box}.click()")
    says(browser, "#smoothing", "(automatic)")
    assert browser.run(SMOOTHNESS) == "1" and complaints(browser) == []


def test_menus_a_bit_rate_and_full_frame_reach_the_command(browser: Chromium, served: Served) -> None:
    open_page(browser, served)
    for name, value in (("fuse-quality", "high"), ("encode-codec", "hevc"), ("encode-encoder", "auto")):
        assert value in browser.run(f"[...document.getElementById('set-{name}').options].map((one) => one.value)")
    change(browser, "set-encode-codec", "hevc", "change")
    change(browser, "set-encode-crf", 20, "change")
    says(browser, "#command", "--codec hevc --crf 20")
    change(browser, "set-encode-bitrate", "8M", "change")
    assert "--crf" not in says(browser, "#command", "--bitrate 8M")
    browser.drag("#switch-full-frame", MIDDLE)
    says(browser, "#command", "--full-frame")
    says(browser, "#verdict", "no crop")
    change(browser, "set-path-border", "black", "change")
    assert not browser.run("document.getElementById('switch-full-frame').checked") and complaints(browser) == []
    change(browser, "set-encode-bitrate", "fast", "change")
    says(browser, "#problem", "“Bit rate”")


def test_the_widest_strip_is_set_in_percent_and_the_summary_follows(browser: Chromium, served: Served) -> None:
    open_page(browser, served)
    change(browser, "set-path-max_crop", "2", "change")
    says(browser, "#verdict", "borrowed")
    change(browser, "set-path-max_borrow", "1", "change")
    says(browser, "#command", "--max-borrow 0.01")
    browser.drag("#switch-full-frame", MIDDLE)
    says(browser, "#set-path-max_borrow-reason", "“Full frame”")
    assert complaints(browser) == []


def test_without_a_log_the_horizon_is_inactive_and_advice_names_controls(browser: Chromium, served: Served) -> None:
    open_page(browser, served)
    says(browser, "#set-path-horizon_deg-reason", "gyro log")
    browser.drag("[aria-label='Maximum horizon tilt']", MIDDLE)
    change(browser, "set-path-max_borrow", "0", "change")  # so that the crop limit leaves shake
    change(browser, "set-path-max_crop", "1", "change")
    assert "--" not in says(browser, "#notes", "“Maximum crop: ")
    assert "--horizon" not in says(browser, "#command", "--max-crop 0.01") and complaints(browser) == []


def test_it_plays_and_steps_by_keys(browser: Chromium, served: Served) -> None:
    open_page(browser, served)
    browser.key("ArrowRight", "ArrowRight", 39)
    browser.wait(f"{SHOWN}.startsWith('1 ')")
    browser.key(" ", "Space", 32, " ")
    browser.wait(f"document.getElementById('seek').value === '{FRAMES - 1}'")
    browser.wait("document.getElementById('play').textContent === 'Play'")
    assert complaints(browser) == []


def test_it_renders_between_the_in_and_out_points(browser: Chromium, served: Served, clip: Path) -> None:
    open_page(browser, served)
    change(browser, "target", "from_page.mp4", "change")
    for frame, letter in ((6, "i"), (20, "o")):
        change(browser, "seek", frame)
        press(browser, letter)
    says(browser, "#command", "--start 0.2 --end 0.7")
    x, width = 176, browser.run("timeline.clientWidth")  # the curves begin to the right of their names
    browser.drag("#timeline", *(((x + (width - x - 10) * frame / FRAMES) / width, 0.05) for frame in (21, 25, 30)))
    says(browser, "#command", "--start 0.2 --end 1.0")
    browser.run("document.querySelector('#render button').click()")
    says(browser, "#rendering-text", "Rendered from_page.mp4")
    assert probe(clip.with_name("from_page.mp4")).video.frames == 24
    press(browser, "z", ctrl=True)
    says(browser, "#range", "0:00.20 to 0:00.70 (15 frames)")
    assert complaints(browser) == []


def test_keyframes_survive_a_preset_a_reload_and_undo(browser: Chromium, served: Served) -> None:
    def keyframes() -> list[str]:
        return list(browser.run("[...document.querySelectorAll('.chip :first-child')].map((one) => one.textContent)"))

    open_page(browser, served)
    browser.drag("[aria-label^='Smoothness: add a keyframe']", MIDDLE)
    change(browser, "seek", 30)
    browser.drag("[aria-label=Smoothness]", (0.05, 0.5), (0.3, 0.5), (0.7, 0.5), (1.1, 0.5))
    press(browser, "o")
    browser.drag("#presets > :nth-child(3)", MIDDLE)
    command = says(browser, "#command", "--smoothness 0.0:1.0,1.0:60.0 --max-crop 0.3 --end 1.03")
    says(browser, "#notice", "keyframes: Smoothness")

    browser.open("data:text/html,")
    load(browser, served)
    assert browser.run("[command.textContent, seek.value]") == [command, "30"]
    for _ in ("preset", "out point"):
        press(browser, "z", ctrl=True)
    assert keyframes() == ["1 at 0:00.00", "60 at 0:01.00"] and browser.run("range.textContent") == ""
    browser.drag("#undo", MIDDLE)
    assert keyframes() == ["1 at 0:00.00"], "a drag is one step"
    press(browser, "z", ctrl=True)
    assert keyframes() == [] and browser.run("undo.disabled")
    press(browser, "y", ctrl=True)
    press(browser, "Z", ctrl=True, shift=True)
    browser.drag("#redo", MIDDLE)
    assert browser.run(SMOOTHNESS) == "60" and "31 frames" in browser.run("range.textContent")
    browser.drag("#reset", MIDDLE)
    assert keyframes() == [] and browser.run("redo.disabled && !undo.disabled")
    assert complaints(browser) == []


@pytest.mark.slow
def test_a_long_clip_shows_a_draft_and_then_the_whole(browser: Chromium, tmp_path: Path) -> None:
    loop = [CLIPS / "handheld.mp4", "-vf", "scale=96:54,loop=4:200", "-frames:v", 720, tmp_path / "long.mp4"]
    program("ffmpeg", "-i", *loop)
    with serving(tmp_path / "long.mp4") as served:
        open_page(browser, served)
        change(browser, "seek", 500)
        change(browser, "set-path-max_crop", "5", "change")
        says(browser, "#steady-state", "draft")
        browser.wait("document.getElementById('steady-state').textContent === ''")
        assert "--max-crop 0.05" in browser.run("command.textContent") and complaints(browser) == []


def test_tab_reaches_every_control_and_arrows_move_sliders_of_whole_numbers(browser: Chromium, served: Served) -> None:
    open_page(browser, served)
    count = browser.run("""for (const group of document.querySelectorAll('details')) group.open = true;
        const all = document.querySelectorAll('button, select, summary, #filmed, input:not([type=radio]), :checked');
        var left = new Set([...all].filter((one) => one.tagName !== 'OPTION'
            && one.checkVisibility() && !one.matches(':disabled')));
        addEventListener('focusin', (event) => left.delete(event.target)); left.size""")
    for _ in range(count + 1):
        browser.key("Tab", "Tab", 9)
    assert count > 60 and browser.run("[...left].map((one) => one.outerHTML)") == []
    browser.run("""document.querySelector('[aria-label="Look-ahead"]').focus()""")
    browser.key("Home", "Home", 36)
    for _ in range(35):
        browser.key("ArrowRight", "ArrowRight", 39)
    assert browser.run("document.getElementById('set-path-look_ahead').value") == "1"


def test_each_preset_plays_in_a_loop_and_is_chosen_by_its_picture(browser: Chromium, served: Served) -> None:
    open_page(browser, served)
    browser.drag("[value=presets]", MIDDLE)
    says(browser, "#previews > :last-child", "cropping ratio")
    for moment in ("> 25", "< 20"):
        browser.wait(f"document.getElementById('seek').value {moment}")
    # Under load, the fields of a preview may still be on their way.
    browser.wait("""document.getElementById('seek').dispatchEvent(new Event('input'));
        var drawn = [...document.querySelectorAll('#previews canvas')].map((one) => one.toDataURL());
        drawn.every((one) => one.length > 20000)""")
    pictures = browser.run("drawn")
    assert len(set(pictures)) >= 4 and min(map(len, pictures)) > 20_000
    browser.drag("#previews > :nth-child(4)", MIDDLE)
    says(browser, "#command", "--zoom static")
    assert complaints(browser) == []


def test_mouse_and_keys_point_at_the_subject_of_an_upright_clip(browser: Chromium, clip: Path, tmp_path: Path) -> None:
    with serving(copy_start(clip, tmp_path / "upright.mp4", FRAMES, 90)) as served:
        open_page(browser, served)
        change(browser, "seek", 3)
        wide = browser.run("filmed.clientWidth / filmed.clientHeight") / (180 / 320)  # it has black bars at its sides
        browser.drag("#filmed", (0.5 + 30.5 / 180 / wide, 80.5 / 320))
        says(browser, "#command", "--subject 120,80@0.1")
        browser.key("ArrowDown", "ArrowDown", 40, shift=True)
        browser.key("Enter", "Enter", 13)
        browser.wait("/--subject 120,8[67]@0.1/.test(command.textContent)")
        says(browser, "#verdict", "subject")
        browser.drag("#let-go", MIDDLE)
        browser.wait("!command.textContent.includes('--subject')")
        assert complaints(browser) == []
        browser.call("Page.navigate", url="about:blank")


def test_regions_are_drawn_typed_and_removed_on_an_upright_clip(browser: Chromium, clip: Path, tmp_path: Path) -> None:
    def tint(x: int, y: int) -> int:
        red, green, _ = decoded(browser.run("filmed.toDataURL()"))[y, x].tolist()
        return red - green

    with serving(copy_start(clip, tmp_path / "upright.mp4", FRAMES, 90)) as served:
        open_page(browser, served)
        wide = browser.run("filmed.clientWidth / filmed.clientHeight") / (180 / 320)  # it has black bars at its sides
        plain = tint(100, 240)
        browser.drag("#filmed", (0.5 + 60 / 180 / wide, 280 / 320), MIDDLE, (0.01, 200 / 320))  # beyond the frame
        assert "--subject" not in says(browser, "#command", "--ignore 0,200,150,80")
        assert tint(100, 240) > plain + 30
        change(browser, "region-kind", "motion.track_region", "change")
        browser.run("region.focus()")
        browser.call("Input.insertText", text="0, 0, 100%, 90%")
        browser.key("Enter", "Enter", 13, "\r")
        says(browser, "#command", "--track-region 0,0,100%,90%")
        browser.run("document.querySelector('#save button').click()")
        says(browser, "#notice", "Saved")
        saved = tomllib.loads((tmp_path / "upright.toml").read_text())["motion"]
        assert (saved["ignore"], saved["track_region"]) == ("0,200,150,80", "0,0,100%,90%")
        browser.drag("#regions .keys button", MIDDLE)
        browser.wait("!command.textContent.includes('--ignore')")
        browser.drag("#filmed", MIDDLE)
        assert "--track-region" in says(browser, "#command", "--subject")
        browser.drag("#presets > :nth-child(4)", MIDDLE)
        assert re.search("--track-region .* --subject ", says(browser, "#command", "--zoom static"))
        assert complaints(browser) == []
        browser.call("Page.navigate", url="about:blank")


def test_a_nudged_log_fits_worse_either_way_and_is_not_compared_again(browser: Chromium, handheld: Path) -> None:
    with serving(handheld) as served:
        open_page(browser, served)
        analysis, figures = served.session.clip.analysis, r"-?\d+\.\d+"
        start_s, offset_ms, _, residual = map(float, re.findall(figures, says(browser, "#log-text", "handheld.csv")))
        first_sample_s = read_log(handheld.with_suffix(".csv")).time_s[0]
        assert start_s == pytest.approx(abs(offset_ms / 1000 - first_sample_s), abs=1e-3)
        for nudge_ms in (-10, 10):
            change(browser, "set-gyro-nudge_ms", nudge_ms, "change")
            text = says(browser, "#log-text", f"Offset {offset_ms + nudge_ms:.1f}")
            assert float(re.findall(figures, text)[3]) > 1.2 * residual
        says(browser, "#command", "--gyro-nudge 10")
        change(browser, "seek", 15)
        press(browser, "i")
        says(browser, "#command", "--start 0.5")  # solved with a part of the log's rotation
        assert served.session.clip.analysis is analysis and analysis.known and analysis.known.log
        found, later = (analysis.known.log.rotation(nudge_ms)[0] for nudge_ms in (0, 5))
        assert found and later
        moved, per_frame = later.orientation - found.orientation, np.gradient(found.orientation, axis=0)
        assert np.sum(moved * per_frame) / np.sum(per_frame**2) == pytest.approx(0.005 * 30, rel=0.25)


def test_a_clip_of_a_batch_is_tuned_and_stabilised_again(browser: Chromium, clip: Path, tmp_path: Path) -> None:
    clips = [str(copy_start(clip, tmp_path / name, FRAMES)) for name in ("a.mp4", "b.mp4")]
    words = [sys.executable, "-m", "stabilize", "batch", *clips, "-o", str(tmp_path / "out"), "--tune", "--no-browser"]
    words += ["--max-borrow", "0"]  # so that the crop limit leaves shake
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as batch:
        try:
            assert batch.stdout is not None
            browser.open(next(line.strip() for line in batch.stdout if line.startswith("http")))
            browser.events.clear()
            browser.drag("a[href='0/'] img", MIDDLE)
            says(browser, "#name", "a.mp4")
            change(browser, "set-path-smoothness_s", 7, "change")
            browser.drag("#batch a", MIDDLE)
            browser.wait("document.readyState === 'complete' && !!document.querySelector('li img')")
            browser.drag("a[href='1/'] img", MIDDLE)
            says(browser, "#name", "b.mp4")
            assert browser.run(SMOOTHNESS) == "1", "an edit of one clip appears in another"
            change(browser, "set-encode-codec", "prores", "change")
            says(browser, "#command", "prores")
            browser.run("document.getElementById('put-back').click()")
            says(browser, "#problem", "prores")
            assert all("400" in text for text in complaints(browser))  # the browser logs the refusal
            browser.events.clear()
            press(browser, "z", ctrl=True)
            change(browser, "set-path-max_crop", "1", "change")
            browser.run("document.getElementById('put-back').click()")
            says(browser, "li:has([href='1/'])", "Tuned: path.max_crop=0.01")
            browser.wait("document.readyState === 'complete'")
            browser.drag("button", MIDDLE)
            assert batch.wait(60) == 0
            said = batch.stdout.read()
            assert "a.mp4: already done" in said and re.search(r"b\.mp4: .*ratio 0\.9[7-9].*crop limit of 1 %", said)
            assert complaints(browser) == []
        finally:
            batch.terminate()

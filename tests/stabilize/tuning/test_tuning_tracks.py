"""The overlays on the input: the tracks are those of the analysis, and are drawn where the frame shows their points."""

from contextlib import closing
from pathlib import Path

import numpy as np
import pytest

from stabilize.config import Config
from stabilize.inspection.tracks import LAYER_COLOURS, Layer, TrackRecorder
from stabilize.motion import parts
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.checkpoints.motion_cache import through_cache
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.tuning import tracks
from stabilize.tuning.analysis import Analysis
from tests.metrics.chromium import Chromium
from tests.short_clips import copy_start
from tests.stabilize.handover.conftest import program
from tests.stabilize.tuning.browsing import MIDDLE, NEEDS_BROWSER, change, complaints, decoded, open_page, press
from tests.stabilize.tuning.conftest import FRAMES, SIZE, Served, serving
from tests.stabilize.tuning.http_client import told


@pytest.mark.slow
def test_a_cached_motion_gets_the_tracks_that_measured_it(clip: Path, tmp_path: Path, monkeypatch) -> None:
    def shown(index: int) -> dict:
        while not (answer := overlay.facts(analysis, index))["frames"]:
            assert 0 <= answer["progress"] < 1
        return answer["frames"][0]

    monkeypatch.setenv("STABILIZE_MOTIONS", str(tmp_path))
    monkeypatch.setattr(parts, "PART_S", 0.5)
    monkeypatch.setattr(parts, "WARM_UP_S", 0.125)
    monkeypatch.setattr(tracks, "ANSWER_S", 0)
    info, config = plan_run(clip, Config(), RunRequest(purpose="tune")).info, Config()
    with TrackRecorder(info.video.geometry) as recorder, closing(tracks.TrackOverlay()) as overlay:
        motion, _ = through_cache(info, config, False, lambda: measure(info, config, None, False, on_pair=recorder.add))
        analysis = Analysis(info, config, None)
        assert analysis.ended.wait(60) and analysis.stage.done == 0, "the motion must come from the cache"
        for index in (35, 29, 28, 14, 13, 0):  # backwards through three parts
            frame, used = shown(index), recorder.tracks(motion, index)
            rows = np.array(frame["tracks"])
            positions_unit = (rows[:, :4] - 0.5) * (*SIZE, *SIZE) / (SIZE[0] / 2)
            np.testing.assert_allclose(positions_unit, np.hstack([used.prev_unit, used.next_unit]), atol=1.1e-4)
            np.testing.assert_array_equal(rows[:, 4:].T, [used.layer, used.is_inlier])
            assert not frame["differs"] and len(overlay._replays) <= 2
        assert shown(FRAMES - 1)["tracks"] == [] and overlay.facts(analysis, 10**30) == {"frames": []}
        analysis.known.motion.H_next_prev[0, 0, 2] += 0.01
        assert shown(0)["differs"]


@pytest.mark.slow
def test_a_bad_frame_number_is_refused(served: Served) -> None:
    assert [told(served, "tracks", frame=frame)[0] for frame in (-1, 1.5, "3", None)] == [400] * 4


def layer_pixels(image: np.ndarray, layer: Layer) -> np.ndarray:
    """Return (x, y) of the pixels that have a layer's colour."""
    return np.argwhere(np.abs(image.astype(int) - LAYER_COLOURS[layer]).max(axis=2) < 8)[:, ::-1]


class TestInTheBrowser:
    pytestmark = NEEDS_BROWSER

    def test_overlays_of_a_portrait_clip_with_bars(self, browser: Chromium, clip: Path, tmp_path: Path) -> None:
        def canvas() -> np.ndarray:
            return decoded(browser.run("filmed.toDataURL()"))

        def wait_for_tracks(layer: Layer) -> None:
            browser.wait(f"document.querySelectorAll('#layers .count')[{layer:d}].textContent > 50")

        # Grey and dim, so that only the overlays are coloured or white. The image is displayed at x = 40 to 220.
        filters = "lutyuv=y=val*0.7+20:u=128:v=128,pad=320:260:0:40"
        program("ffmpeg", "-i", clip, "-vf", filters, "-frames:v", 16, tmp_path / "bars.mp4")
        with serving(copy_start(tmp_path / "bars.mp4", tmp_path / "portrait.mp4", 16, 90)) as served:
            open_page(browser, served)
            assert served.session.clip.analysis.known.motion.geometry.bars
            assert not any(url.endswith("ask/tracks") for url in browser.requests())
            outline_x = np.nonzero(canvas().min(axis=2) > 245)[1]
            assert 38 <= outline_x.min() < 60 and 200 < outline_x.max() <= 222
            press(browser, "c")
            # Read a copy, because Chromium warns if the same canvas is read repeatedly.
            browser.wait("""(() => {
                const copy = new OffscreenCanvas(260, 320).getContext('2d');
                copy.drawImage(filmed, 0, 0);
                return copy.getImageData(0, 0, 260, 320).data.every((v, i) => i % 4 || v < 245);
            })()""")
            plain = browser.run("filmed.toDataURL()")
            assert decoded(plain).shape == (320, 260, 3)

            browser.drag("#show-tracks", MIDDLE)
            wait_for_tracks(Layer.SCENE)
            assert browser.run("document.getElementById('tracks-state').textContent") == ""
            x, y = layer_pixels(canvas(), Layer.SCENE).T
            assert 38 <= x.min() < 70 and 190 < x.max() <= 222 and y.min() < 30 and y.max() > 290
            press(browser, "t")
            browser.wait(f"layers.hidden && filmed.toDataURL() === {plain!r}")

            press(browser, "t")
            change(browser, "set-motion-track_region", "40,0,110,200", "change")
            wait_for_tracks(Layer.IGNORED)
            x, y = layer_pixels(canvas(), Layer.SCENE).T
            assert 120 < x.max() < 160 and 170 < y.max() < 210 and complaints(browser) == []
            browser.call("Page.navigate", url="about:blank")

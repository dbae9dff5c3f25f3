"""Settings as the page has them, exact pictures, and a motion that is known in part."""

import shlex
import threading
from contextlib import closing
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
import pytest

from stabilize import analyse
from stabilize.batches.jobs import find_jobs
from stabilize.batches.tuned import put_back
from stabilize.cli.app import command as program
from stabilize.cli.options import Choices
from stabilize.config import Config, entries
from stabilize.core import Motion
from stabilize.errors import InputError, UsageError
from stabilize.tuning import answers, form, pictures
from stabilize.tuning.analysis import Analysis
from stabilize.tuning.answers import Session
from stabilize.tuning.clip import Clip
from stabilize.tuning.excerpt import solve_excerpt
from stabilize.video.probe import probe
from tests.stabilize.tuning.conftest import FRAMES, SIZE

CHOSEN: list[dict[str, Any]] = [
    {},
    {"gyro.nudge_ms": -2.5, "path.horizon_deg": [[0, 0], [2, 45]]},
    {"path.smoothness_s": [[0, 1], [2.5, 3]], "path.max_crop": 0.123456789, "path.strength.roll": [[0, 0], [1, 0.5]]},
    {"path.aspect": "9:16", "path.tripod": True, "motion.subject": "100,50.5@0.25", "path.horizon_deg": 2},
    {"path.tripod": True, "motion.reference": True, "path.max_crop": 0.3},
    {"motion.mesh": False, "encode.preset": "8", "encode.pix_fmt": "yuv420p", "render.no_enlarge": True},
    {"path.border": "fill", "fuse.quality": "high", "encode.codec": "hevc", "encode.bitrate": "8M"},
]


@pytest.mark.parametrize("values", CHOSEN)
def test_the_command_line_says_the_same(values: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    config = form.changed(Config(), values)
    words = shlex.split(form.command(Path("a b.mp4"), config, None, Path("a b_stabilized.mp4").absolute()))[1:]
    assert "-o" not in words
    found: list[Config] = []
    resolve = Choices.resolve

    def noted(self: Choices) -> Config:
        found.append(resolve(self))
        return found[-1]

    monkeypatch.setattr(Choices, "resolve", noted)
    with pytest.raises(Exception, match=r"a b\.mp4"):  # no such file
        program().main(args=words, standalone_mode=False)
    assert found[0] == config


def test_the_tripod_preset_is_shown_as_its_option() -> None:
    config = form.changed(Config(), {"path.tripod": True, "motion.reference": True})
    command = form.command(Path("a.mp4"), config, None, Path("a_stabilized.mp4").absolute())
    assert command == "stabilize run a.mp4 --tripod"


def test_every_setting_has_a_control_or_is_left_to_the_command_line() -> None:
    shown = {control["name"] for control in form.controls(Config())}
    left = {entry.name for entry in entries()} - shown
    assert left == {
        "part.start_s",
        "part.end_s",
        "decode.active_area",
        "decode.deinterlace",
        "decode.fps",
        "decode.hwaccel",
        "decode.stereo",
        "decode.eyes",
        "decode.projection",
        "render.hyperlapse",
        "render.lut",
        "render.vf",
        "render.color",
        "render.color_primaries",
        "render.color_trc",
        "render.colorspace",
        "render.color_range",
        "render.master_display",
        "render.max_cll",
        "gyro.lens",
        "gyro.check",
        "gyro.ois",
        "gyro.frame_times",
        "encode.overwrite",
    } | {"path.strength"}
    assert all(control["description"] for control in form.controls(Config()))
    labels = [control["label"] for control in form.controls(Config())]
    assert len(set(labels)) == len(shown) and all(label[0].isupper() and "_" not in label for label in labels)


@pytest.mark.slow
def test_pictures_are_exact_in_any_order_and_few_are_kept(clip: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with av.open(str(clip)) as container:
        frames = {frame.pts or 0: frame.to_ndarray(format="rgb24") for frame in container.decode(video=0)}
    monkeypatch.setattr(pictures, "KEPT_BYTES_MAX", 100_000)
    shown = pictures.Pictures(probe(clip))
    times = sorted(frames)
    assert shown.size == SIZE and len(times) == FRAMES
    for index in (20, 21, 5, 39, 0, 20, 38):
        picture = shown.at(times[index])
        assert picture.pts == times[index]
        pixels = np.asarray(cv2.imdecode(np.frombuffer(picture.jpeg, np.uint8), cv2.IMREAD_COLOR_RGB))
        distances = {pts: float(np.abs(pixels.astype(float) - other).mean()) for pts, other in frames.items()}
        assert min(distances, key=distances.__getitem__) == picture.pts and distances[picture.pts] < 6
    assert shown.at(times[7] - 1).pts == times[7], "the first frame at a time or after it"
    with pytest.raises(InputError, match="ends before"):
        shown.at(times[-1] + 1)
    assert sum(len(one.jpeg) for one in shown._kept.values()) <= 100_000
    shown.close()


@pytest.mark.slow
def test_the_beginning_is_known_before_the_end(clip: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The first motion that is told is that of a beginning, and the last one what `analyse` measures."""
    told = threading.Event()
    heard = Analysis._heard

    def hear(self: Analysis, records: Any) -> None:
        heard(self, records)
        if self.known is not None and not told.is_set():
            lengths.append(len(self.known.motion.timeline))
            told.set()

    lengths: list[int] = []
    monkeypatch.setattr("stabilize.tuning.analysis.FIRST_FRAMES", 10)
    monkeypatch.setattr(Analysis, "_heard", hear)
    analysis = Analysis(probe(clip), Config(), None)
    assert analysis.ended.wait(60) and analysis.known is not None and not analysis.error
    assert lengths == [10]
    motion = analyse(clip)
    assert analysis.known.is_whole and np.array_equal(analysis.known.motion.H_next_prev, motion.H_next_prev)


def test_an_analysis_can_be_stopped(clip: Path) -> None:
    analysis = Analysis(probe(clip), Config(), None)
    with analysis.paused():
        analysis.stop()
    assert analysis.known is None or not analysis.known.is_whole


def test_a_failed_analysis_says_why(tmp_path: Path, clip: Path) -> None:
    file = tmp_path / "clip.mp4"
    file.write_bytes(clip.read_bytes())
    info = probe(file)
    file.write_bytes(b"")
    analysis = Analysis(info, Config(), None)
    assert analysis.ended.wait(20) and "clip.mp4" in analysis.error and analysis.known is None


def test_key_frames_stay_at_their_frames_in_an_excerpt(handheld_motion: Motion) -> None:
    config = form.changed(Config(), {"path.max_crop": [[0.5, 0.2], [1.4, 0.2], [1.5, 0.01]]})
    path = solve_excerpt(handheld_motion, None, config, slice(20, 60))
    assert np.array_equal(path.timeline.pts, handheld_motion.timeline.pts[20:60])
    assert path.crop[25:].max() < 0.0105 < path.crop[:10].max()


def test_what_is_put_back_holds_for_that_clip_alone(tmp_path: Path) -> None:
    (tmp_path / "list.csv").write_text("source,path.horizon_deg\na.mp4,2\nb.mp4,2\n")
    put_back(tmp_path, tmp_path / "b.mp4", {"path.horizon_deg": None})
    put_back(tmp_path, tmp_path / "b.mp4", {"path.max_crop": [[1, 0.1]]})
    paths = [job.config.path for job in find_jobs([tmp_path / "list.csv"], tmp_path, Config())]
    assert [(path.horizon_deg, path.max_crop) for path in paths] == [(2, 0.2), (None, ((1, 0.1),))]


@pytest.mark.parametrize("text", ["{", "[]", '{"a.mp4": 1}', '{"a.mp4": {"path.solver": "my.plugin"}}'])
def test_a_damaged_list_of_tuned_clips_is_named_and_kept(tmp_path: Path, text: str) -> None:
    (tmp_path / "stabilize-tuned.json").write_text(text)
    with pytest.raises(UsageError, match=r"stabilize-tuned\.json"):
        put_back(tmp_path, tmp_path / "b.mp4", {})
    assert (tmp_path / "stabilize-tuned.json").read_text() == text


def test_a_name_typed_on_the_page_cannot_replace_the_gyro_log(clip, tmp_path):
    log = tmp_path / "log.toml"
    log.write_text("t,gx,gy,gz\n")
    with closing(Session(Clip(probe(clip), Config(), log), Config(), tmp_path / "out.mp4")) as session:
        for write in (answers.save, answers.render):
            with pytest.raises(UsageError, match="is the input"):
                write(session, {"name": log.name, "replace": True})
    assert log.read_text() == "t,gx,gy,gz\n"


def test_save_cannot_replace_the_file_of_config(clip, tmp_path, monkeypatch):
    file = tmp_path / "walk.toml"  # the name that Save would suggest
    file.write_text("# my notes\n")

    def use_page(app, port, browser):
        session = app(None)
        with pytest.raises(UsageError, match="is the input"):
            answers.save(session, {"name": file.name, "replace": True})
        answers.save(session, {})

    monkeypatch.setattr("stabilize.tuning.app.page_app", lambda session: session)
    monkeypatch.setattr("stabilize.cli.tune._show", use_page)
    program().main(["tune", str(clip), "--config", str(file), "-o", str(tmp_path / "out.mp4")], standalone_mode=False)
    assert file.read_text() == "# my notes\n" and (tmp_path / "walk_tuned.toml").exists()

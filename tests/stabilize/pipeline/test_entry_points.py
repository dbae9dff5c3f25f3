"""The same settings give the same size, frames, warnings and errors through every entry point."""

import io
import json
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import av
import cv2
import numpy as np
import pytest

import stabilize
from stabilize.cli.boundary import run
from stabilize.config import Config, load_config, with_settings
from stabilize.errors import UsageError
from stabilize.notes.messages import Message
from stabilize.settings.options.advice import with_keywords
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.decode.reader import read_frames
from tests.short_clips import small_pictures, write_small

SIZE, FRAMES = (160, 96), 24
LOSSLESS = "encode.codec=ffv1"


@dataclass
class Result:
    frames: np.ndarray | None = None  # RGB
    warnings: list[str] | None = None  # None: this entry point has none
    count: int | None = None  # by the report
    error: str | None = None


@pytest.fixture(scope="module")
def clip(tmp_path_factory):
    return write_small("walk", tmp_path_factory.mktemp("entry") / "walk.mkv", FRAMES, SIZE)


@pytest.fixture(scope="module")
def cut_clip(clip):
    """It gives a warning of the decoder."""
    cut = clip.with_name("cut.mkv")
    cut.write_bytes(clip.read_bytes()[: clip.stat().st_size * 9 // 10])
    return cut


def decoded(file):
    return np.array([frame_to_ndarray(frame, "rgb24", 2, 0) for frame in read_frames(file)])


@pytest.fixture
def entry_points(tmp_path, capfdbinary, monkeypatch):
    monkeypatch.setattr("stabilize.batches.workers.process_executor", ThreadPoolExecutor)

    def command(source, settings, target, read, *more):
        code = run(["run", str(source), "-o", str(target), "--json", *more, *(f"--set={one}" for one in settings)])
        out, err = capfdbinary.readouterr()
        if code:
            assert code == 2
            return Result(error=err.decode().removeprefix("stabilize: ").strip())
        report = json.loads(err if target == "-" else out)
        return Result(read(out), report["warnings"], report["frames"])

    def video(source, settings, name="video.mkv", *more):
        return command(source, settings, tmp_path / name, lambda _: decoded(tmp_path / name), *more)

    def unencoded(target, read):
        """A codec would only cause a warning here."""
        return lambda source, settings: command(source, [one for one in settings if one != LOSSLESS], target, read)

    def images(_):
        return np.array([cv2.imread(str(file))[..., ::-1] for file in sorted(tmp_path.glob("*.png"))])

    def piped(data):
        (tmp_path / "piped.y4m").write_bytes(data)
        return decoded(tmp_path / "piped.y4m")

    def python(source, settings):
        report = stabilize.stabilize_video(source, tmp_path / "python.mkv", with_settings(Config(), settings))
        return Result(decoded(report.target), list(report.warnings), report.frames)

    def arrays(source, settings):
        frames = stabilize.stabilize_frames(source, with_settings(Config(), settings))
        return Result(np.array([frame.picture for frame in frames]))

    def raising(call):
        def attempt(source, settings):
            try:
                return call(source, settings)
            except UsageError as error:
                return Result(error=error.args[0])

        return attempt

    return {
        "video": video,
        "sequence": unencoded(tmp_path / "%03d.png", images),
        "pipe": unencoded("-", piped),
        "workers": lambda source, settings: video(source, settings, "workers.mkv", "--workers", "2"),
        "python": raising(python),
        "arrays": raising(arrays),
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings, shape",
    [
        (["path.aspect=1:1", "render.scale=0.5", "path.horizon_deg=0"], (FRAMES, 48, 48)),
        pytest.param(["decode.fps=60", "part.start_s=0.4"], (24, 96, 160), marks=pytest.mark.slow),
        pytest.param(["render.hyperlapse=4", "decode.fps=15"], (3, 96, 160), marks=pytest.mark.slow),
    ],
)
@pytest.mark.ci_cases("settings0-shape0", "settings2-shape2")
def test_same_result(entry_points, clip, settings, shape):
    results = {name: call(clip, [*settings, LOSSLESS]) for name, call in entry_points.items()}
    expected = results["video"]
    assert expected.frames.shape[:3] == shape
    assert any("horizon" in warning for warning in expected.warnings) == ("path.horizon_deg=0" in settings)
    for name, result in results.items():
        np.testing.assert_array_equal(result.frames, expected.frames, err_msg=name)
        assert result.warnings in (None, expected.warnings), name
        assert result.count in (None, shape[0]), name


@pytest.mark.slow
def test_same_warnings_of_a_damaged_input(entry_points, cut_clip):
    del entry_points["arrays"]
    warnings = {name: call(cut_clip, [LOSSLESS]).warnings for name, call in entry_points.items()}
    assert warnings["video"]
    assert warnings == dict.fromkeys(entry_points, warnings["video"])


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings, named",
    [
        (["render.pin_overlays=true", "path.aspect=1:1"], "--pin-overlays"),
        (["render.restore=nafssr"], "both views"),
        (["render.fill_net=fusta"], "--border fill"),
        (["render.between=rife"], "--slow"),
        (["render.scale=2", "render.size=100x"], "--output-size"),
        (["motion.ignore=500,500,10,10"], "outside the frame"),
        (["decode.fps=60", "render.fps=50"], "--output-fps"),
        (["render.hyperlapse=2", "path.solver=rotation"], "--solver rotation"),
        (["render.hyperlapse=2", "render.slow=2"], "--slow"),
    ],
)
def test_same_error_before_any_work(entry_points, clip, settings, named, monkeypatch):
    for module in ("pipeline.route", "handover.footage", "tuning.analysis"):
        monkeypatch.setattr(f"stabilize.{module}.analyse_motion", lambda *_, **__: pytest.fail("analysed"))
    if settings in (["render.fill_net=fusta"], ["render.between=rife"]):
        del entry_points["arrays"]  # it warns instead: tests/stabilize/streaming/test_ignored_settings.py
    errors = {name: call(clip, settings).error for name, call in entry_points.items()}
    assert named in errors["video"]
    in_python = with_keywords(errors["python"])
    assert Message(in_python) == errors["video"] and "--" not in in_python
    assert errors == {name: in_python if name in ("python", "arrays") else errors["video"] for name in entry_points}


@pytest.mark.slow
def test_printed_settings_give_the_same_frame_rate_in_python(clip, tmp_path, capsys):
    assert run(["run", "--fps", "60", "--print-config"]) == 0
    (tmp_path / "run.toml").write_text(capsys.readouterr().out)
    config = with_settings(load_config(tmp_path / "run.toml"), ["part.end_s=0.2"])
    assert stabilize.stabilize_video(clip, tmp_path / "out.mp4", config).frames == 12
    with av.open(str(tmp_path / "out.mp4")) as output:
        assert output.streams.video[0].average_rate == 60


@pytest.mark.slow
def test_live_arrays_have_the_size_and_pixels_of_the_command(tmp_path, capfdbinary):
    settings = ["path.aspect=1:1", "render.scale=0.5", "render.interpolation=bilinear", "path.look_ahead=3"]
    frames = [cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY) for frame in small_pictures("walk", 8, SIZE)]
    header = b"YUV4MPEG2 W160 H96 F30:1 Ip A1:1 Cmono\n"
    (tmp_path / "in.y4m").write_bytes(header + b"".join(b"FRAME\n" + frame.tobytes() for frame in frames))
    assert run(["live", str(tmp_path / "in.y4m"), "-q", *(f"--set={one}" for one in settings)]) == 0
    with av.open(io.BytesIO(capfdbinary.readouterr().out)) as piped:
        expected = [frame.to_ndarray() for frame in piped.decode(video=0)]
    result = np.array([*stabilize.live(frames, with_settings(Config(), settings), look_ahead=3)])
    assert result.shape == (8, 48, 48)
    np.testing.assert_array_equal(result, expected)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("setting", ["render.slow=2", "render.fps=60", "render.deblur=true"])
def test_live_arrays_warn_of_what_the_command_refuses(clip, setting):
    assert run(["live", str(clip), "--set", setting]) == 2
    with pytest.warns(UserWarning) as warned:
        next(stabilize.live(small_pictures("walk", 2, SIZE), with_settings(Config(), [setting])))
    assert [warning.message.args[0].kind for warning in warned] == ["ignored_setting"]


def test_live_arrays_ignore_the_settings_for_reading_files():
    config = with_settings(Config(), ["decode.fps=30", "gyro.nudge_ms=5", "part.end_s=2"])
    assert len([*stabilize.live(small_pictures("walk", 2, SIZE), config)]) == 2


@pytest.mark.slow
def test_a_broken_pipe_of_the_progress_is_an_error_for_a_file(clip, tmp_path):
    def progress(stage, done, total):
        if stage == "render":
            raise BrokenPipeError

    with pytest.raises(BrokenPipeError):
        stabilize.stabilize_video(clip, tmp_path / "out.mkv", with_settings(Config(), ["part.end_s=0.2"]), progress)


@pytest.mark.slow
def test_the_rendering_is_reported_before_its_first_frame(clip, tmp_path):
    steps, config = [], with_settings(Config(), ["part.end_s=0.2"])
    report = stabilize.stabilize_video(clip, tmp_path / "out.mkv", config, lambda *step: steps.append(step))
    assert [done for stage, done, _ in steps if stage == "render"] == list(range(report.frames + 1))

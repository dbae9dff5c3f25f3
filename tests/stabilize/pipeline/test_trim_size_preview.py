"""A part of a video, another size, input and output side by side, a preview: each shows what it says."""

import os
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
import pytest

from stabilize import Config, stabilize_video
from stabilize.cli.boundary import run_process
from stabilize.config import with_settings
from stabilize.errors import UsageError
from stabilize.pipeline.analysis import measure
from stabilize.pipeline.checkpoints.motion_cache import FOLDER_VARIABLE, load_cached_motion
from stabilize.pipeline.preview import preview_config, proposed_preset
from stabilize.rendering.side_by_side import write_side_by_side
from stabilize.rendering.warp.size import scaled_size
from stabilize.settings import PartConfig
from stabilize.video.buffers import frame_layout, plane_views
from stabilize.video.decode.reader import read_frames
from stabilize.video.decode.trim import part_of
from stabilize.video.probe import probe
from tests.generated import generated_clip
from tests.stabilize.pipeline.entry_points import measure_cached
from tests.stabilize.video import clipmaker
from tests.stabilize.video.clipmaker import number_of

CLIP = Path(__file__).parents[3] / "samples" / "clips" / "handheld.mp4"


def grays(path: Path) -> list[np.ndarray]:
    with av.open(str(path)) as container:
        return [
            np.asarray(plane_views(frame, frame_layout(frame))[0], np.float32) for frame in container.decode(video=0)
        ]


@pytest.fixture(scope="module")
def tagged(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """50 numbered frames in 2 s, a key frame every 12, with sound."""
    target = tmp_path_factory.mktemp("part") / "clip.mp4"
    return clipmaker.write(target, frames=50, audio=[{}], codec="libx264", options={"g": "12", "bf": "2"})


def test_a_part_has_the_frames_that_a_player_shows_in_it(tagged: Path) -> None:
    info = part_of(probe(tagged), PartConfig(0.5, 1.2))
    shown = [(frame.pts, number_of(np.asarray(frame.planes[0]))) for frame in read_frames(info)]
    whole = [(frame.pts, number_of(np.asarray(frame.planes[0]))) for frame in read_frames(tagged)]
    tick = info.video.time_base
    assert shown == [(pts, number) for pts, number in whole if Fraction("0.5") <= pts * tick < Fraction("1.2")]
    assert info.video.frames == pytest.approx(len(shown), abs=1)


@pytest.mark.slow
def test_a_part_begins_at_zero_with_its_own_sound(tagged: Path, tmp_path: Path) -> None:
    target = tmp_path / "part.mp4"
    config = with_settings(Config(), ["part.start_s=0.48", "part.end_s=1.48", "path.max_crop=0.01"])
    stabilize_video(tagged, target, config)
    with av.open(str(target)) as container:
        video, sound = container.streams.video[0], container.streams.audio[0]
        assert sum(1 for packet in container.demux(video) if packet.size) == 25
        assert float((video.start_time or 0) * (video.time_base or 0)) == pytest.approx(0, abs=0.001)
        assert sound.duration is not None and sound.time_base is not None
        assert float(sound.duration * sound.time_base) == pytest.approx(1.0, abs=0.05)
    loud = [np.abs(frame).max() for frame in _sound(target)]
    assert len(loud) > 40 and np.median(loud) > 0.5


def _sound(path: Path) -> list[np.ndarray]:
    with av.open(str(path)) as container:
        return [frame.to_ndarray() for frame in container.decode(audio=0)]


@pytest.mark.slow
def test_a_part_keeps_texts_on_screen(tmp_path: Path) -> None:
    """Texts are shown from 0 to .15 and from .2 to .35 s."""
    clip = clipmaker.write(tmp_path / "clip.mkv", frames=25, subtitle="subrip")
    target = tmp_path / "part.mkv"
    stabilize_video(clip, target, with_settings(Config(), ["part.start_s=0.08", "part.end_s=0.28"]))
    with av.open(str(target)) as container:
        stream: Any = container.streams.subtitles[0]
        shown = [(p.pts, p.pts + p.duration) for p in container.demux(stream) if p.size]
        seconds = [float(ticks * stream.time_base) for times in shown for ticks in times]
        assert seconds == pytest.approx([0, 0.07, 0.12, 0.2], abs=0.002)


@pytest.mark.parametrize(
    "settings, words", [(PartConfig(1.0, 0.5), "must be later"), (PartConfig(5.0), "ends at 2.00 s")]
)
def test_a_part_without_frames_is_refused(tagged: Path, settings: PartConfig, words: str) -> None:
    with pytest.raises(UsageError, match=words):
        part_of(probe(tagged), settings)


@pytest.mark.parametrize(
    "settings, size",
    [
        (["render.scale=0.5"], (320, 180)),
        (["render.size=480x270"], (480, 270)),
        (["render.size=100x"], (100, 56)),
        (["render.size=212x120"], (212, 120)),
        (["render.size=x720"], (1280, 720)),
    ],
)
def test_sizes_keep_the_shape_and_whole_chroma(settings: list[str], size: tuple[int, int]) -> None:
    video = replace(probe(CLIP).video, width=640, height=360)
    assert scaled_size(video, with_settings(Config(), settings).render) == size


def test_a_size_is_as_a_player_shows_it() -> None:
    video = replace(probe(CLIP).video, width=640, height=360, rotation=90)
    assert scaled_size(video, with_settings(Config(), ["render.size=180x320"]).render) == (320, 180)
    for wrong in ("320x320", "x", "big"):
        with pytest.raises(UsageError, match="--output-size"):
            scaled_size(video, with_settings(Config(), [f"render.size={wrong}"]).render)


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings, apart_px",
    [
        ([], 0.1),
        # a margin is rounded to whole pixels
        pytest.param(["path.frame=expand", "path.border=black"], 0.5, marks=pytest.mark.slow),
    ],
)
@pytest.mark.ci_cases("settings1-0.5")
def test_a_small_output_shows_what_the_large_one_does(tmp_path: Path, settings: list[str], apart_px: float) -> None:
    config = with_settings(Config(), [*settings, "part.end_s=0.5", "encode.crf=8", "gyro.use=off"])
    stabilize_video(CLIP, tmp_path / "large.mp4", config)
    stabilize_video(CLIP, tmp_path / "small.mp4", with_settings(config, ["render.scale=0.5"]))
    for large, small in zip(grays(tmp_path / "large.mp4"), grays(tmp_path / "small.mp4"), strict=True):
        reduced = cv2.resize(large, small.shape[::-1], interpolation=cv2.INTER_AREA)
        shift = cv2.findTransformECC(reduced, small, np.eye(2, 3, dtype=np.float32), cv2.MOTION_TRANSLATION)[1][:, 2]
        assert np.abs(shift).max() < apart_px
        assert np.abs(reduced - small)[4:-4, 4:-4].mean() < 3


@pytest.mark.slow
def test_input_and_output_stand_side_by_side(tmp_path: Path) -> None:
    info = part_of(probe(CLIP), PartConfig(0.2, 0.8))
    steady, both = tmp_path / "steady.mp4", tmp_path / "both.mp4"
    stabilize_video(info, steady)
    write_side_by_side(info, steady, both, Config().encode)
    before = [np.asarray(frame.planes[0]) for frame in read_frames(info)]
    for left, right, shown in zip(before, grays(steady), grays(both), strict=True):
        width = left.shape[1]
        assert shown.shape == (left.shape[0], 2 * width)
        assert np.abs(shown[:, :width] - left).mean() < 4 and np.abs(shown[:, width:] - right).mean() < 4
        assert np.abs(shown[:, :width] - shown[:, width:]).mean() > 4


@pytest.mark.slow
@pytest.mark.parametrize("settings", [["path.frame=expand"], ["path.frame=expand", "render.scale=0.5"], []])
def test_the_input_keeps_its_shape_beside_a_larger_or_odd_output(tmp_path: Path, settings: list[str]) -> None:
    clip, steady, both = (tmp_path / name for name in ("clip.mkv", "steady.mkv", "both.mkv"))
    clipmaker.write(clip, frames=8, size=(95, 63), codec="ffv1")
    info, config = probe(clip), with_settings(Config(), settings)
    stabilize_video(info, steady, config)
    size = scaled_size(info.video, config.render)
    write_side_by_side(info, steady, both, config.encode, size)
    (whole,), (halves,) = grays(steady)[:1], grays(both)[:1]
    assert halves.shape[1] == whole.shape[1] // 2 * 4
    shown = halves[:, : halves.shape[1] // 2]
    rows, cols = np.flatnonzero((shown > 40).any(axis=1)), np.flatnonzero((shown > 40).any(axis=0))
    assert (len(cols), len(rows)) == pytest.approx(size, abs=3)


@pytest.mark.slow
def test_a_preview_shows_where_the_camera_shakes_most(tmp_path: Path) -> None:
    """A still camera that shakes from 6 to 8 s."""
    rng = np.random.default_rng(0)
    world = cv2.GaussianBlur(rng.integers(0, 255, (300, 400)).astype(np.float32), (0, 0), 2)
    world = (127 + 6 * (world - world.mean())).clip(0, 255).astype(np.uint8)
    with av.open(str(tmp_path / "clip.mp4"), "w") as out:
        stream = out.add_stream("libx264", rate=25, options={"g": "25", "preset": "ultrafast"})
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = 320, 240, "yuv420p"
        for number in range(300):
            x, y = (20, 20) if not 150 <= number < 200 else rng.integers(0, 40, 2)
            picture = np.ascontiguousarray(world[y : y + 240, x : x + 320])
            out.mux(stream.encode(av.VideoFrame.from_ndarray(picture, format="gray").reformat(format="yuv420p")))
        out.mux(stream.encode(None))
    part = preview_config(probe(tmp_path / "clip.mp4"), 3, None, Config(), None, "preview.mp4").part
    assert part.end_s is not None and part.end_s - part.start_s == pytest.approx(3)
    assert part.start_s <= 7 <= part.end_s


@pytest.mark.slow
def test_an_analysis_is_kept_for_the_next_run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    info, config, calls = part_of(probe(CLIP), PartConfig(0, 0.5)), Config(), []
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path / "motions"))

    def counted(*words: Any) -> Any:
        calls.append(words)
        return measure(*words)

    monkeypatch.setattr("stabilize.pipeline.analysis.measure", counted)
    first, _ = measure_cached(info, config)
    again, _ = measure_cached(info, config)
    assert len(calls) == 1
    np.testing.assert_array_equal(first.H_next_prev, again.H_next_prev)
    measure_cached(info, with_settings(config, ["motion.mesh=false"]))
    measure_cached(part_of(probe(CLIP), PartConfig(0, 0.6)), config)
    assert len(calls) == 3
    for file in (tmp_path / "motions").iterdir():
        file.write_bytes(b"damaged")
    measure_cached(info, config)
    assert len(calls) == 4


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("value", "is_cached"), [("", False), ("off", False), ("OFF ", False), ("./off", True)])
def test_the_cache_can_be_disabled(
    value: str, is_cached: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`set NAME=off && ...` in cmd.exe includes the space."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(FOLDER_VARIABLE, value)
    measure_cached(part_of(probe(CLIP), PartConfig(0, 0.1)), Config())
    assert os.listdir(tmp_path) == ["off"] * is_cached


@pytest.mark.slow
def test_another_file_with_the_same_ends_has_a_motion_of_its_own(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The fingerprint of a file knows its first and last MiB only."""
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path / "motions"))
    monkeypatch.setattr("stabilize.storage.keys.fingerprint", lambda path: "the same")
    first, other = (tmp_path / name for name in ("first.mp4", "other.mp4"))
    for file in (first, other):
        file.write_bytes(CLIP.read_bytes())
    measure_cached(part_of(probe(first), PartConfig(0, 0.3)), Config())
    assert load_cached_motion(part_of(probe(first), PartConfig(0, 0.3)), Config()) is not None
    assert load_cached_motion(part_of(probe(other), PartConfig(0, 0.3)), Config()) is None
    os.utime(first, (1, 1))
    assert load_cached_motion(part_of(probe(first), PartConfig(0, 0.3)), Config()) is None


def test_combinations_that_cannot_work_are_refused(tmp_path: Path) -> None:
    target = ["-o", str(tmp_path / "out.mp4")]
    assert run_process(["run", str(CLIP), *target, "--preview", "1", "--workers", "2"]) == 2
    assert run_process(["run", str(CLIP), *target, "--compare", str(tmp_path / "both.txt")]) == 2
    assert run_process(["run", str(CLIP), *target, "--output-size", "1280"]) == 2
    assert run_process(["run", str(CLIP), str(CLIP), "-o", "-"]) == 2
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_the_command_takes_times_as_players_show_them(tmp_path: Path) -> None:
    target = tmp_path / "part.mp4"
    words = ["run", str(CLIP), "-o", str(target), "--start", "0:00.2", "--end", "0:00:00.8", "--scale", "0.5", "-q"]
    assert run_process([*words, "--compare", str(tmp_path / "both.mp4")]) == 0
    assert grays(target)[0].shape[1] * 2 == grays(tmp_path / "both.mp4")[0].shape[1]
    assert run_process([*words, "--preview", "5", "-y"]) == 2


@pytest.mark.slow
@pytest.mark.parametrize("clip, preset", [("handheld", "handheld"), ("shutter", "action")])
def test_the_preset_that_suits_a_committed_clip_is_proposed(clip: str, preset: str) -> None:
    assert proposed_preset(part_of(probe(CLIP.with_name(f"{clip}.mp4")), PartConfig(0, 0.5)))[0] == preset


@pytest.mark.slow
@pytest.mark.parametrize("motion, preset", [("tripod", "handheld"), ("strong", "walk")])
@pytest.mark.ci_cases("strong-walk")
def test_the_preset_that_suits_a_clip_is_proposed(motion: str, preset: str) -> None:
    import samples

    spec = samples.ClipSpec(
        "clip", width=240, height=136, duration_s=1, motion=samples.MOTIONS[motion], lens=samples.Lens(195)
    )
    assert proposed_preset(probe(generated_clip(spec)))[0] == preset

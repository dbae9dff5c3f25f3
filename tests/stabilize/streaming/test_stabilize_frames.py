"""Steady video as arrays, by pipes, and with plug-ins."""

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import stabilize
from stabilize import Config
from stabilize.config import with_settings
from stabilize.errors import UsageError
from stabilize.motion.sources import SOURCES
from stabilize.path.measure import SolvedPath
from stabilize.path.solvers import SOLVERS
from stabilize.rendering.warp.backends import BACKENDS, Warp
from stabilize.runtime.plugins import Registry
from stabilize.video.buffers import frame_to_ndarray
from stabilize.video.decode.reader import read_frames
from stabilize.video.frame import Frame
from stabilize.video.probe import probe
from tests.stabilize.video import clipmaker

ROOT = Path(__file__).parents[3]
CLIP = ROOT / "samples" / "clips" / "handheld.mp4"
SHORT = with_settings(Config(), ["part.end_s=0.5", "gyro.use=off"])


@pytest.fixture(scope="module")
def written(tmp_path_factory: pytest.TempPathFactory) -> list[np.ndarray]:
    """What `stabilize_video` writes, as RGB."""
    target = tmp_path_factory.mktemp("written") / "steady.mkv"
    stabilize.stabilize_video(CLIP, target, with_settings(SHORT, ["encode.codec=ffv1"]))
    colour = probe(target).video.colour
    return [frame_to_ndarray(frame, "rgb24", colour.matrix, colour.range) for frame in read_frames(target)]


@pytest.mark.exhaustive
def test_arrays_are_the_pictures_of_the_file(written: list[np.ndarray]) -> None:
    steady = list(stabilize.stabilize_frames(CLIP, SHORT))
    assert [round(time_s * 30) for time_s, _ in steady] == list(range(len(written)))
    assert all(
        np.abs(picture.astype(int) - truth).max() <= 2 for (_, picture), truth in zip(steady, written, strict=True)
    )


@pytest.mark.slow
def test_pixels_can_be_chosen(written: list[np.ndarray]) -> None:
    found = {pixels: next(stabilize.stabilize_frames(CLIP, SHORT, pixels=pixels)).picture for pixels in ("bgr", "gray")}
    assert np.abs(found["bgr"][..., ::-1].astype(int) - written[0]).max() <= 2
    assert found["gray"].shape == written[0].shape[:2]
    native = next(stabilize.stabilize_frames(CLIP, SHORT, pixels="native")).picture
    assert [plane.shape for plane in native] == [(360, 640), (180, 320), (180, 320)]


@pytest.mark.slow
def test_pictures_come_upright(tmp_path: Path) -> None:
    def turned(_: object, stream: object) -> None:
        stream.set_display_matrix((0, 1 << 16, 0, -(1 << 16), 0, 0, 0, 0, 1 << 30))  # type: ignore[attr-defined]

    clip = clipmaker.write(tmp_path / "portrait.mp4", frames=6, setup=turned)
    rotation = probe(clip).video.rotation
    assert rotation in (90, 270)
    upright = next(stabilize.stabilize_frames(clip)).picture
    native = next(stabilize.stabilize_frames(clip, pixels="native")).picture[0]
    assert upright.shape[:2] == native.shape[::-1]


@pytest.mark.slow
def test_an_iterator_of_pictures_is_steadied_too() -> None:
    world = np.random.default_rng(0).integers(0, 255, (200, 260, 3), dtype=np.uint8)
    pictures = [world[20 + i % 3 : 180 + i % 3, 30:220] for i in range(12)]
    steady = list(stabilize.stabilize_frames(iter(pictures), fps=25))
    assert [one.time_s for one in steady] == pytest.approx([i / 25 for i in range(12)])
    assert steady[0].picture.shape == pictures[0].shape


@pytest.mark.slow
def test_a_camera_may_reuse_its_memory() -> None:
    world = np.random.default_rng(0).integers(0, 255, (200, 260, 3), dtype=np.uint8)
    pictures = [world[20 + i % 3 : 180 + i % 3, 30:220].copy() for i in range(12)]
    buffer = np.empty_like(pictures[0])

    def reused() -> Iterator[np.ndarray]:
        for picture in pictures:
            buffer[:] = picture
            yield buffer

    for kept, again in zip(stabilize.live(iter(pictures)), stabilize.live(reused()), strict=True):
        np.testing.assert_array_equal(kept, again)


@pytest.mark.slow
def test_run_reads_and_writes_pipes(written: list[np.ndarray]) -> None:
    words = [sys.executable, "-m", "stabilize", "run", "-", "-o", "-", "--end", "0.5", "-q"]
    with CLIP.open("rb") as source:
        done = subprocess.run(words, stdin=source, capture_output=True, check=True, cwd=ROOT, timeout=120)
    header, _, rest = done.stdout.partition(b"\n")
    assert header.startswith(b"YUV4MPEG2 W640 H360")
    assert len(rest) == len(written) * (640 * 360 * 3 // 2 + len(b"FRAME\n"))


@pytest.fixture
def registries() -> Iterator[None]:
    """Without what a test adds to them, afterwards."""
    before = [(registry, dict(registry)) for registry in (SOLVERS, BACKENDS, SOURCES)]
    yield
    for registry, own in before:
        for name in set(registry) - set(own):
            del registry[name]


@pytest.mark.slow
@pytest.mark.usefixtures("registries")
def test_plugins_take_part() -> None:
    calls = []

    @SOLVERS.register("test.as-filmed")
    def solve(*words: Any) -> SolvedPath:
        calls.append("path")
        return SOLVERS["least-squares"](*words)

    @BACKENDS.register("test.black")
    def renderer(*_: object) -> Warp:
        def warp(_: Frame, __: object, out: Frame) -> None:
            for plane in out.planes:
                plane[...] = 128

        return warp

    SOURCES.register("test.flow")(SOURCES["klt"])
    names = ["path.solver=test.as-filmed", "render.backend=test.black", "motion.flow=test.flow"]
    steady = next(stabilize.stabilize_frames(CLIP, with_settings(SHORT, names), pixels="native"))
    assert calls == ["path"] and (steady.picture[0] == 128).all()


def test_an_installed_plugin_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    class Installed:
        def load(self) -> str:
            return "implementation"

    def entry_points(group: str, name: str) -> Iterator[Installed] | tuple[()]:
        return (Installed(),) if (group, name) == ("stabilize.tests", "lab.one") else ()  # type: ignore[return-value]

    monkeypatch.setattr("importlib.metadata.entry_points", entry_points)
    registry = Registry("stabilize.tests", {"own": "one"})
    assert registry["lab.one"] == "implementation"
    with pytest.raises(UsageError, match=r"no plug-in called 'lab.two'"):
        registry["lab.two"]
    with pytest.raises(ValueError, match=r"needs a dot"):
        registry.register("one")
    with pytest.raises(UsageError, match=r"path\.solver must be one of"):
        with_settings(Config(), ["path.solver=unknown"])


@pytest.mark.slow
def test_a_gyroscope_steadies_what_the_picture_does_not_show() -> None:
    """A camera shakes in the dark; a faint star, which no corner search finds, shows where it looks."""
    rng = np.random.default_rng(1)
    aim = rng.normal(0, 0.015, (60, 2))  # yaw and pitch, radians
    focal_px, pictures = 300.0, []
    for yaw, pitch in aim:
        picture = np.zeros((240, 320), np.uint8)
        x, y = round(160 - focal_px * np.tan(yaw)), round(120 + focal_px * np.tan(pitch))
        picture[y - 2 : y + 3, x - 2 : x + 3] = 6
        pictures.append(picture)
    turns = [None, *(np.array([pitch, yaw, 0.0]) for yaw, pitch in np.diff(aim, axis=0))]
    config = with_settings(Config(), [f"gyro.focal_px={focal_px}"])

    def shake(shown: list[np.ndarray]) -> float:
        places = [np.argwhere(picture > 2).mean(axis=0) for picture in shown]
        return float(np.abs(np.diff(places, 2, axis=0)).mean())

    steady = list(stabilize.live(iter(pictures), config, rotations=iter(turns)))
    assert shake(steady) < 0.2 * shake(pictures)
    with pytest.raises(UsageError, match=r"gyro\.focal_px"):
        next(stabilize.live(iter(pictures), rotations=iter(turns)))

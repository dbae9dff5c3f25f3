"""Pictures between frames, against a world given by a formula: a ball rolls over it while the camera shakes."""

from collections.abc import Sequence
from fractions import Fraction

import numpy as np
import pytest

from stabilize.rendering.compose import COMPOSERS
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.renderer import output_frames
from stabilize.rendering.retiming.interpolation import with_interpolation
from stabilize.rendering.retiming.schedule import Slot
from stabilize.rendering.warp.backends import open_backend
from stabilize.settings import Border, RenderConfig
from stabilize.video.frame import Frame
from stabilize.video.pixel_formats import LAYOUTS
from tests.stabilize.rendering.rendering_scene import HEIGHT, TICKS, WIDTH, YUV, ShiftPath, picture

FRAMES, SPEED_PX = 4, 5.0
INNER = slice(10, -10)  # what all frames show
WAVES = np.random.default_rng(5).uniform(-0.6, 0.6, (12, 3))


def _scene(shift: Sequence[float], time: float, ball: bool = True) -> Frame:
    """What a camera sees at a time, in frames."""

    def shown(x: np.ndarray, y: np.ndarray) -> np.ndarray:
        grain = np.sum([np.cos(across * x + down * y + 9 * at) for across, down, at in WAVES], axis=0)
        away = np.hypot(x - WIDTH / 3 - SPEED_PX * time, y - HEIGHT / 2)
        cover = np.clip(9 - away, 0, 1) * ball
        stripes = 0.75 + 0.15 * np.cos((x - SPEED_PX * time) * 0.4)  # wide: narrow ones could have moved either way
        return np.asarray(np.clip(cover * stripes + (1 - cover) * (0.4 + 0.05 * grain), 0.05, 0.95))

    return picture((shift[0], shift[1]), round(TICKS * time), YUV, shown=shown)


def _made(border: Border, shots: tuple[slice, ...], parts: int) -> tuple[ShiftPath, list[SourceFrame], list[Frame]]:
    """The frames of a shaking camera, and an output with so many pictures for each of them."""
    camera = np.random.default_rng(3).uniform(-3, 3, (FRAMES, 2))
    path = ShiftPath(camera, np.zeros((FRAMES, 2)), shots, border)
    sources = [SourceFrame(i, path.timeline.time_at(i), _scene(c, i)) for i, c in enumerate(camera.tolist())]

    def schedule(source: SourceFrame, following: SourceFrame | None) -> list[Slot]:
        times = [source.index + k / parts for k in range(parts)]
        return [Slot(round(parts * TICKS * t), TICKS, float(t * TICKS * path.timeline.time_base)) for t in times]

    composer = with_interpolation(COMPOSERS[border], RenderConfig())
    return path, sources, list(output_frames(sources, path, open_backend(RenderConfig(), "left"), composer, schedule))


def _error(one: np.ndarray, other: np.ndarray) -> float:
    difference = one[INNER, INNER].astype(float) - other[INNER, INNER]
    return float(np.sqrt(np.mean(difference**2)))


@pytest.mark.slow
@pytest.mark.parametrize("border", COMPOSERS)
def test_a_moment_between_two_frames_is_as_it_was(border: Border) -> None:
    """The ball is where it was then, not twice and half transparent."""
    _, _, frames = _made(border, (slice(0, FRAMES),), 2)
    for i in range(FRAMES - 1):
        true, before, after = (_scene((0, 0), i + k).planes[0] for k in (0.5, 0, 1))
        blended = (before.astype(float) + after) / 2
        assert _error(frames[2 * i + 1].planes[0], true) < 0.4 * _error(blended, true)


def test_nothing_passes_over_a_cut() -> None:
    path, _, frames = _made("crop", (slice(0, 2), slice(2, FRAMES)), 4)
    last = frames[4].planes[0]
    assert path.shots[0].stop == 2
    assert all(np.array_equal(frame.planes[0], last) for frame in frames[5:8])
    assert not np.array_equal(frames[8].planes[0], last)


@pytest.mark.slow
def test_frames_as_filmed_stay_as_they_are() -> None:
    path, sources, frames = _made("crop", (slice(0, FRAMES),), 4)
    warp = open_backend(RenderConfig(), "left")
    plain = list(output_frames(sources, path, warp, COMPOSERS["crop"]))
    for made, own in zip(frames[::4], plain, strict=True):
        assert all(np.array_equal(a, b) for a, b in zip(made.planes, own.planes, strict=True))
    assert path.timeline.time_base == Fraction(1, 300)


@pytest.mark.parametrize("reach", [1, 2])
def test_a_network_sees_all_frames_in_the_place_of_the_output(monkeypatch: pytest.MonkeyPatch, reach: int) -> None:
    seen = []

    class Network:
        def __init__(self, name: str, device: str) -> None:
            assert (name, device) == ("rife", "cpu")
            self.reach = reach

        def __call__(self, frames: Sequence[np.ndarray], time: float) -> np.ndarray:
            seen.append((frames, time))
            return frames[reach]

    networks = pytest.importorskip("stabilize.nets.interpolation.interpolator", exc_type=ImportError)
    monkeypatch.setattr(networks, "FrameInterpolator", Network)
    path = ShiftPath(np.array([[0.0, 0], [3, -2], [-2, 1]]), np.zeros((3, 2)), (slice(0, 3),))
    sources = [SourceFrame(i, path.timeline.time_at(i), picture((x, y))) for i, (x, y) in enumerate(path.camera)]
    slot = Slot(5, 5, 0.25 * TICKS * float(path.timeline.time_base))
    composer = with_interpolation(COMPOSERS["crop"], RenderConfig(between="rife", device="cpu"))
    warp = open_backend(RenderConfig(), "left")
    made = next(output_frames(sources, path, warp, composer, lambda source, following: [slot]))
    ((frames, time),) = seen
    assert time == pytest.approx(0.25) and len(frames) == 2 * reach
    assert all(
        np.abs((one - frames[0]) @ np.float32([0.2126, 0.7152, 0.0722]))[INNER, INNER].max() < 0.02 for one in frames
    )
    assert np.abs(made.planes[0].astype(int) - picture((0, 0)).planes[0])[INNER, INNER].max() <= 3


def test_alpha_is_cross_faded_under_a_network(monkeypatch: pytest.MonkeyPatch) -> None:
    class Network:
        reach = 1

        def __call__(self, frames: Sequence[np.ndarray], time: float) -> np.ndarray:
            return frames[0]

    networks = pytest.importorskip("stabilize.nets.interpolation.interpolator", exc_type=ImportError)
    monkeypatch.setattr(networks, "FrameInterpolator", lambda name, device: Network())
    path = ShiftPath(np.zeros((2, 2)), np.zeros((2, 2)), (slice(0, 2),))
    sources = [SourceFrame(i, path.timeline.time_at(i), picture((0, 0), 0, LAYOUTS["yuva444p"])) for i in range(2)]
    for source, alpha in zip(sources, (40, 200), strict=True):
        source.frame.planes[3][:] = alpha
    slot = Slot(5, 5, 0.25 * TICKS * float(path.timeline.time_base))
    composer = with_interpolation(COMPOSERS["crop"], RenderConfig(between="rife", device="cpu"))
    warp = open_backend(RenderConfig(), "left")
    made = next(output_frames(sources, path, warp, composer, lambda source, following: [slot]))
    np.testing.assert_array_equal(made.planes[3], 80)

"""Tiny clips with known motion for the judge: an analytic picture sampled through a known map, no warping of frames."""

from collections.abc import Callable, Iterable, Sequence
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.model import Judgement

SIZE, SMALL = (320, 192), (224, 136)
type Map = NDArray[np.float64]  # (3, 3), frame px to scene px
type Frame = NDArray[np.uint8]  # (height, width), gray

# The scene is a sum of plane waves of many lengths and directions, so it is smooth everywhere.
LENGTHS_PX = np.geomspace(9, 120, 16)
ANGLES, PHASES = np.random.default_rng(7).uniform(0, 2 * np.pi, (16, 2)).T
WAVE_VECTORS = 2 * np.pi / LENGTHS_PX * np.array([np.cos(ANGLES), np.sin(ANGLES)])
AMPLITUDES = 2.6 * np.sqrt(LENGTHS_PX)


def view(H_scene_frame: Map, size: tuple[int, int] = SIZE, scale: float = 1.0) -> Frame:
    """The frame of `size` whose pixel p shows the scene at H p; `scale` shrinks it (pixel centres integer)."""
    w, h = round(size[0] * scale), round(size[1] * scale)
    x, y = ((np.arange(count) + 0.5) / scale - 0.5 for count in (w, h))
    if H_scene_frame[2, :2].any():
        places = np.stack([*np.meshgrid(x, y), np.ones((h, w))], axis=-1) @ H_scene_frame.T
        waves = np.sin((places[..., :2] / places[..., 2:] @ WAVE_VECTORS + PHASES).astype(np.float32)) @ AMPLITUDES
    else:  # an affine map keeps the waves plane: each is the product of a column and a row, which is much faster
        across, down, start = H_scene_frame[:2].T @ WAVE_VECTORS / H_scene_frame[2, 2]
        columns = AMPLITUDES * np.exp(1j * (np.outer(y, down) + start + PHASES))
        waves = (columns @ np.exp(1j * np.outer(across, x))).imag
    return np.asarray(np.clip(128 + waves, 16, 235).round(), np.uint8)


def small_view(H_scene_frame: Map, scale: float = 1.0) -> Frame:
    """The middle of `view`, of size SMALL: long clips are scored in half the time."""
    corner = np.eye(3)
    corner[:2, 2] = (np.array(SIZE) - SMALL) / 2
    return view(H_scene_frame @ corner, SMALL, scale)


def about_centre(matrix: Map, size: tuple[int, int] = SIZE) -> Map:
    """`matrix` taken about the frame's centre instead of its first pixel."""
    shift = np.eye(3)
    shift[:2, 2] = (np.array(size) - 1) / 2
    return shift @ matrix @ np.linalg.inv(shift)


def similarity(dx: float = 0, dy: float = 0, roll_deg: float = 0, zoom: float = 1) -> Map:
    """Camera at (dx, dy) px in the scene, rolled and zoomed about the frame's centre."""
    c, s = np.cos(np.radians(roll_deg)) * zoom, np.sin(np.radians(roll_deg)) * zoom
    H = about_centre(np.array([[c, -s, 0], [s, c, 0], [0, 0, 1.0]]))
    H[:2, 2] += [dx, dy]
    return H


def write(
    path: Path,
    frames: Iterable[Frame],
    fps: int = 30,
    codec: str = "ffv1",
    options: dict[str, str] | None = None,
    *,
    stamps: Sequence[int] | None = None,
) -> Path:
    """Gray frames as a video: FFV1 gray (lossless) or H.264 yuv420p; `stamps` in frames, if they are not even."""
    with av.open(str(path), "w") as container:
        stream = container.add_stream(codec, rate=fps, options=options or {})
        assert isinstance(stream, av.VideoStream)
        stream.cctx.pix_fmt = "gray" if codec == "ffv1" else "yuv420p"
        for index, gray in enumerate(frames):
            if index == 0:
                stream.cctx.height, stream.cctx.width = gray.shape
            frame = av.VideoFrame.from_ndarray(gray, format="gray")
            if stamps is not None:
                frame.pts, frame.time_base = stamps[index], Fraction(1, fps)
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
    return path


def figure(judgement: Judgement, name: str) -> float:
    """A score that must have a value."""
    value = judgement[name].value
    assert value is not None, judgement[name].note
    return value


SHAKE_HZ = (1.75, 2.5, 3.25, 5.5, 8.0)


def shake(amplitude_px: float, hz: tuple[float, ...] = SHAKE_HZ) -> Callable[[float], tuple[float, float]]:
    """A stationary shake: sines of equal amplitude, fixed phases; RMS of each axis is amplitude * sqrt(len(hz) / 2)."""

    def at(t_s: float) -> tuple[float, float]:
        return (
            amplitude_px * sum(np.sin(2 * np.pi * f * t_s + i) for i, f in enumerate(hz)),
            amplitude_px * sum(np.sin(2 * np.pi * f * t_s + 2.3 * i + 1) for i, f in enumerate(hz)),
        )

    return at


WALK_FRAMES = 20


def walk_cameras() -> list[Map]:
    """H_scene_frame of a gentle walk."""
    return [similarity(2 * np.sin(i / 5) + i * 0.5, 1.5 * np.cos(i / 4)) for i in range(WALK_FRAMES)]

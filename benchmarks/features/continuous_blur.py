"""Ground truth for `--deblur`: a sharp clip in which every frame is blurred by the clip's own camera shake.

The camera follows a cubic spline through its measured poses, so the blur is curved and varies across the frame. It is
accumulated in linear light, and the result gets noise and H.264 compression. The poses are measured with OpenCV alone,
so nothing here shares code with the stabiliser.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice, pairwise
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
from numpy.typing import NDArray
from scipy.interpolate import CubicSpline

type Image = NDArray[np.uint8]
"""(rows, cols, 3) BGR."""
type Float = NDArray[np.float64]
type Edit = Callable[[Image, int, Float], Image]
"""edit(frame, index, the camera's pose): the frame of the scene."""

LONG_SIDE_PX = 640  # at most; downscaling hides some of a clip's own blur and compression
BLUR_PX = 3.5  # the mean length of the blur at the frame's centre
SHUTTER_SAMPLES = 11
GAMMA, NOISE_LEVELS, CRF = 2.2, 1.5, 20
FLICKER_GAIN, FLICKER_PERIOD_FRAMES = 0.15, 3.3
POLE_SPACING_PX, POLE_DRIFT_PX, POLE_BOB_PX = 110, 3.0, 4.0


def read_excerpt(source: Path, frames: int, long_side_px: int = LONG_SIDE_PX) -> list[Image]:
    """Read frames from the middle of a clip, at no more than the given size."""
    with av.open(str(source)) as container:
        count = sum(packet.size > 0 for packet in container.demux(video=0))
    first = max(0, (count - frames) // 2)
    with av.open(str(source)) as container:
        video = container.streams.video[0]
        factor = min(1, long_side_px / max(video.cctx.width, video.cctx.height))
        width, height = (2 * round(side * factor / 2) for side in (video.cctx.width, video.cctx.height))
        decoded = islice(container.decode(video), first, first + frames)
        scaled = (frame.reformat(width, height, "bgr24", interpolation="AREA") for frame in decoded)
        return [np.asarray(frame.to_ndarray(), np.uint8) for frame in scaled]


def measure_poses(images: Sequence[Image]) -> Float:
    """Return the accumulated image motion (n, 3): x and y at the centre in px, and the roll in radians."""
    centre = (np.array(images[0].shape[1::-1], np.float32) - 1) / 2
    steps = [np.zeros(3)]
    for before, after in pairwise(cv2.cvtColor(image, cv2.COLOR_BGR2GRAY) for image in images):
        corners = cv2.goodFeaturesToTrack(before, 300, 0.005, 10)
        tracked, found, _ = cv2.calcOpticalFlowPyrLK(before, after, corners, corners.copy())
        A = cv2.estimateAffinePartial2D(corners[found > 0] - centre, tracked[found > 0] - centre)[0]
        steps.append(np.array([A[0, 2], A[1, 2], np.arctan2(A[1, 0], A[0, 0])]))
    return np.cumsum(steps, axis=0)


def flicker(image: Image, index: int, _: Float) -> Image:
    """Let the light flicker, as a lamp does against the frame rate."""
    return np.asarray(
        cv2.convertScaleAbs(image, alpha=1 + FLICKER_GAIN * np.sin(2 * np.pi * index / FLICKER_PERIOD_FRAMES))
    )


def poles(image: Image, index: int, pose: Float) -> Image:
    """Draw thin dark and bright poles near the camera: they shake with the scene, but also drift and bob against it."""
    drawn, (rows, cols), subpixel_bits = image.copy(), image.shape[:2], 4
    shift_px = pose[0] + POLE_DRIFT_PX * index + POLE_BOB_PX * np.sin(index / 2.5)
    first = int(-shift_px // POLE_SPACING_PX) - 1
    for pole in range(first, first + cols // POLE_SPACING_PX + 4):
        x = pole * POLE_SPACING_PX + shift_px
        top, bottom = (np.array([[x, 0], [x + 8, rows]]) * (1 << subpixel_bits)).round().astype(int).tolist()
        cv2.line(
            drawn, top, bottom, (25, 25, 25) if pole % 2 else (215, 225, 230), 1 + pole % 3, cv2.LINE_AA, subpixel_bits
        )
    return drawn


def write_scene(images: Sequence[Image], folder: Path, edit: Edit | None = None) -> tuple[Path, Path]:
    """Write a scene into a folder, sharp and blurred."""
    poses = measure_poses(images)
    if edit is not None:
        images = [edit(image, index, pose) for index, (image, pose) in enumerate(zip(images, poses, strict=True))]
    sharp, blurred = folder / "sharp.mp4", folder / "blurred.mp4"
    _encode(images, sharp, qp="0", preset="ultrafast")
    _encode(_expose(images, poses), blurred, crf=str(CRF))
    return sharp, blurred


def _expose(images: Sequence[Image], poses: Float) -> Iterator[Image]:
    """Yield each frame averaged over the camera's poses during its exposure, with noise."""
    times = np.arange(len(images))
    shake = CubicSpline(times, poses - np.outer(times / times[-1], poses[-1]))  # without the excerpt's mean pan
    speed_px = np.linalg.norm(shake(times, 1)[:, :2], axis=1).mean()
    size = images[0].shape[1], images[0].shape[0]
    length_px = BLUR_PX * max(1, max(size) / LONG_SIDE_PX)
    # The shutter is open for half of the frame interval, and the shake is scaled to give the same blur in all clips.
    offsets, gain = np.linspace(-0.25, 0.25, SHUTTER_SAMPLES), length_px / (0.5 * speed_px)
    light_of_level = ((np.arange(256) / 255) ** GAMMA).astype(np.float32)
    rng = np.random.default_rng(0)
    for index, image in enumerate(images):
        light, moves = light_of_level[image], gain * shake(index + offsets)
        # The blur is centred, so that the sharp frame shows the same view.
        exposed = sum(_move(light, move) for move in moves - moves.mean(axis=0)) / SHUTTER_SAMPLES
        noise = NOISE_LEVELS * rng.standard_normal((*image.shape[:2], 1), np.float32)
        yield np.rint(255 * np.maximum(exposed, 0) ** (1 / GAMMA) + noise).clip(0, 255).astype(np.uint8)


def _move(image: NDArray[Any], move: Float) -> NDArray[Any]:
    rows, cols = image.shape[:2]
    A = cv2.getRotationMatrix2D(((cols - 1) / 2, (rows - 1) / 2), -np.degrees(move[2]), 1)
    A = np.column_stack([A[:, :2], A[:, 2] + move[:2]])
    return cv2.warpAffine(image, A, (cols, rows), flags=cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)


def _encode(images: Iterable[Image], target: Path, **options: str) -> None:
    frames = [av.VideoFrame.from_ndarray(image, "bgr24").reformat(format="yuv420p") for image in images]
    with av.open(str(target), "w") as container:
        # Without cpu-independent, x264's AVX-512 code gives other results from run to run.
        stream = container.add_stream("libx264", 30, {**options, "threads": "1", "x264-params": "cpu-independent=1"})
        stream.codec_context.width, stream.codec_context.height = frames[0].width, frames[0].height
        for frame in (*frames, None):
            container.mux(stream.encode(frame))

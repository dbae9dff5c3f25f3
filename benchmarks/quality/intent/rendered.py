"""Film a shot, stabilise the video, and measure the output's poses on its pixels with OpenCV alone."""

import time
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import av
import cv2
import numpy as np
from scipy.ndimage import gaussian_filter

from stabilize import pipeline
from stabilize.config import Config, with_settings
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.source import select_video

from .cases import HEIGHT, WIDTH, Shot

TILE_TEXELS = 1024
LAYER_RATIO, LAYERS = 3.0, 3  # the scene is a sum of copies of one texture, at sizes with this ratio
TEXEL_PX_MIN = 0.3
CONTRAST, NOISE = 30, 1.5  # standard deviations in grey levels
ENCODING = ("encode.codec=h264", "encode.crf=12", "encode.preset=ultrafast")
MATCHES_MIN = 20


class MeasurementError(Exception):
    """An output frame could not be located in its input frame."""


def stabilise_video(shot: Shot, config: Config, width: int) -> tuple[np.ndarray, float]:
    """Return the output's poses (n, 2), and the CPU seconds of the solve stage.

    Each output frame is located in its own input frame, whose pose is known, so errors do not accumulate.
    """
    config = with_settings(config, ENCODING)
    with TemporaryDirectory() as folder:
        source, target = Path(folder, "input.mp4"), Path(folder, "output.mp4")
        film(shot, source, width)
        motion = pipeline.analyse(source, config)
        start_s = time.process_time()
        path = solve_motion(motion, config, video=select_video(source, config)).path
        cpu_s = time.process_time() - start_s
        pipeline.render(source, path, target, config)
        crop = [measure_crop(*pair) for pair in zip(_read_frames(source), _read_frames(target), strict=True)]
    return shot.cropped(np.array(crop)), cpu_s


def film(shot: Shot, file: Path, width: int) -> None:
    """Write the shot as a 16:9 video with sensor noise. A duplicate frame repeats the noise too."""
    rng = np.random.default_rng(0)
    with av.open(str(file), "w") as container:
        stream = container.add_stream("libx264", shot.fps, options={"crf": "16", "preset": "ultrafast", "threads": "1"})
        stream.cctx.width, stream.cctx.height = width, width * HEIGHT // WIDTH
        for pose, is_duplicate in zip(shot.filmed, shot.duplicate, strict=True):
            if not is_duplicate:
                image = draw_frame(pose, width, rng)
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, "gray")))
        container.mux(stream.encode())


def draw_frame(pose: np.ndarray, width: int, rng: np.random.Generator) -> np.ndarray:
    """Return the grey image of an endless flat scene. Finer layers fade in as the camera approaches it."""
    scale, centre = pose
    height = width * HEIGHT // WIDTH
    step = scale * WIDTH / width
    top_left = centre - step * complex(width - 1, height - 1) / 2
    finest = np.log(abs(scale) * TEXEL_PX_MIN) / np.log(LAYER_RATIO)
    image = 128 + NOISE * rng.standard_normal((height, width), np.float32)
    for layer in np.ceil(finest) + np.arange(LAYERS):
        texel = LAYER_RATIO**layer * np.exp(1j * (layer + 0.5))  # each layer has its own orientation
        factor, shift = step / texel, top_left / texel
        matrix = np.array([[factor.real, -factor.imag, shift.real], [factor.imag, factor.real, shift.imag]])
        matrix[:, 2] %= TILE_TEXELS
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        weight = CONTRAST * float(np.sin(np.pi * (layer - finest) / LAYERS))
        image += weight * cv2.warpAffine(_texture(), matrix, (width, height), flags=flags, borderMode=cv2.BORDER_WRAP)
    return image.clip(0, 255).astype(np.uint8)


@cache
def _texture() -> np.ndarray:
    noise = np.random.default_rng(0).standard_normal((TILE_TEXELS, TILE_TEXELS), np.float32)
    texture = gaussian_filter(noise, 2, mode="wrap")
    return np.asarray(texture / texture.std())


def measure_crop(before: np.ndarray, after: np.ndarray) -> tuple[complex, complex]:
    """Return the pose of the 640x360 image `after` in `before`: found with ORB, and refined with Lucas-Kanade."""
    orb = cv2.ORB.create(400, nlevels=4, fastThreshold=10)
    keys_before, descriptors_before = orb.detectAndCompute(before, None)
    keys_after, descriptors_after = orb.detectAndCompute(after, None)
    matcher = cv2.BFMatcher(cv2.NORM_HAMMING, crossCheck=True)
    matches = matcher.match(descriptors_after, descriptors_before) if keys_before and keys_after else []
    points = np.array([keys_after[match.queryIdx].pt for match in matches], np.float32)
    coarse = _fit_similarity(points, np.array([keys_before[match.trainIdx].pt for match in matches], np.float32))

    aligned = cv2.warpAffine(before, coarse, (WIDTH, HEIGHT), flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP)
    grid = np.array([(x, y) for x in range(40, WIDTH, 40) for y in range(40, HEIGHT, 40)], np.float32)
    tracked, _, _ = cv2.calcOpticalFlowPyrLK(after, aligned, grid, np.empty_like(grid), winSize=(31, 31), maxLevel=1)
    factor, _, shift = [1, 1j] @ _fit_similarity(grid, cv2.transform(tracked.reshape(-1, 1, 2), coarse))
    centre = complex(WIDTH - 1, HEIGHT - 1) / 2
    return factor, factor * centre + shift - centre


def _fit_similarity(source: np.ndarray, target: np.ndarray) -> np.ndarray:
    if len(source) >= MATCHES_MIN:
        matrix, inliers = cv2.estimateAffinePartial2D(source, target)
        if inliers.sum() >= MATCHES_MIN:
            return matrix
    raise MeasurementError(
        "an output frame does not match its input: use settings that keep the aspect ratio and timing"
    )


def _read_frames(file: Path) -> Iterator[np.ndarray]:
    with av.open(str(file)) as container:
        for frame in container.decode(video=0):
            yield cv2.resize(frame.to_ndarray(format="gray"), (WIDTH, HEIGHT), interpolation=cv2.INTER_AREA)

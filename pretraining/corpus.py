"""Build the training corpus of the bundled weights: `python -m pretraining.corpus FOLDER`.

It holds only footage whose licence allows training: six recordings, and clips rendered from public-domain photographs.
docs/reference/networks.md credits them. Every other recording of the test data is for evaluation only.
"""

import shutil
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

import av
import cv2
import numpy as np
from scipy.ndimage import gaussian_filter1d

from stabilize.core import Float, Float32, UInt8
from tests.recordings import TEST_DATA

RECORDINGS = (
    *("clips/cat.mp4", "clips/snowboard.mp4", "gyro/karma.mp4", "gyro/hero7_eis.mp4"),
    *("clips/static_box.mp4", "clips/cup.mp4"),  # training validates on every fifth clip, so on static_box
)
PHOTOGRAPHS = ("astronaut", "coffee", "cat", "rocket", "camera", "brick", "grass", "gravel", "coins", "text")
"""Images that scikit-image ships and documents as CC0 or public domain."""
RENDERED, FRAMES, SIZE = 14, 60, (416, 320)
OBJECTS = 5


def build_corpus(folder: Path) -> None:
    """Write the corpus into a folder, keeping the clips that it already has."""
    from skimage import data

    folder.mkdir(parents=True, exist_ok=True)
    for index, name in enumerate(RECORDINGS):
        if not (target := folder / f"{index:02d}_{Path(name).name}").exists():
            shutil.copyfile(TEST_DATA / name, target)
    photographs = [np.asarray(getattr(data, name)(), np.uint8) for name in PHOTOGRAPHS]
    for index in range(RENDERED):
        if not (target := folder / f"{len(RECORDINGS) + index:02d}_rendered.mp4").exists():
            _encode(_render(photographs, index), target)


def _render(photographs: Sequence[UInt8], seed: int) -> Iterator[UInt8]:
    """Yield the frames of a shaky camera that sees cut-outs in front of a photograph, with parallax and own motion."""
    rng = np.random.default_rng(seed)
    camera = _path(rng, 1.5) * rng.uniform(3, 14) + _path(rng, 12) * rng.uniform(5, 30)
    layers = [(_texture(photographs[seed % len(photographs)], rng), _placements(camera, rng, spread=0.0))]
    for _ in range(OBJECTS):
        texture = _texture(photographs[int(rng.integers(len(photographs)))], rng)
        texture[..., 3] = _cut_out(texture.shape[:2], rng)
        path = camera * rng.uniform(1, 1.3) + _path(rng, 10) * rng.choice([0, 0, 8, 30])
        layers.append((texture, _placements(path, rng, spread=0.4)))
    for index in range(FRAMES):
        frame = np.zeros((*SIZE[::-1], 3), np.float32)
        for depth, (texture, placements) in enumerate(layers):
            centred = placements[index] @ _translation(-np.array(texture.shape[1::-1]) / 2)
            border = cv2.BORDER_CONSTANT if depth else cv2.BORDER_REFLECT
            layer = cv2.warpAffine(texture, centred[:2], SIZE, flags=cv2.INTER_CUBIC, borderMode=border)
            frame += layer[..., 3:].clip(0, 1) * (layer[..., :3] - frame)
        yield frame.clip(0, 255).round().astype(np.uint8)


def _texture(photograph: UInt8, rng: np.random.Generator) -> Float32:
    """Return a photograph as opaque RGBA with a random size and tint."""
    rgb = photograph if photograph.ndim == 3 else np.dstack([photograph] * 3)
    scale = rng.uniform(0.65, 1)
    tinted = cv2.resize(rgb, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA) * rng.uniform(0.7, 1.15, 3)
    return np.dstack([tinted, np.ones(tinted.shape[:2])]).astype(np.float32)


def _cut_out(shape: tuple[int, ...], rng: np.random.Generator) -> Float32:
    """Return the alpha channel of a random polygon, which may be as thin as a pole."""
    angles = (np.arange(9) + rng.uniform(size=9)) * 2 * np.pi / 9
    radii = rng.uniform(0.5, 1, (9, 1)) * np.exp(rng.uniform(np.log(8), np.log(130), 2))
    outline = np.array(shape[::-1]) / 2 + radii * np.stack([np.cos(angles), np.sin(angles)], axis=1)
    alpha = cv2.fillPoly(np.zeros(shape, np.uint8), [outline.round().astype(np.int32)], (255,), cv2.LINE_AA)
    return np.asarray(alpha / 255, np.float32)


def _path(rng: np.random.Generator, sigma_frames: float) -> Float:
    """Draw a smooth random path (frames, 3) with an RMS of 1."""
    path = gaussian_filter1d(rng.standard_normal((3 * FRAMES, 3)), sigma_frames, axis=0)[FRAMES:-FRAMES]
    return np.asarray((path - path.mean(axis=0)) / path.std())


def _placements(path: Float, rng: np.random.Generator, spread: float) -> Float:
    """Return maps (frames, 3, 3) from a layer's centred pixels to the frame. `path` is x, y and roll, all in px."""
    centre, tilt_deg = np.array(SIZE) * (0.5 + spread * rng.uniform(-1, 1, 2)), spread * rng.uniform(-200, 200)
    rolls = (cv2.getRotationMatrix2D((0, 0), tilt_deg + np.degrees(roll / SIZE[0]), 1) for roll in path[:, 2])
    return np.stack([_translation(centre + at) @ [*R, (0, 0, 1)] for at, R in zip(path[:, :2], rolls, strict=True)])


def _translation(shift_px: Float) -> Float:
    return np.array([[1, 0, shift_px[0]], [0, 1, shift_px[1]], [0, 0, 1]])


def _encode(frames: Iterator[UInt8], file: Path) -> None:
    partial = file.with_suffix(".part")
    with av.open(str(partial), "w", format="mp4") as container:
        stream = container.add_stream("libx264", 30, options={"crf": "10", "preset": "fast", "threads": "1"})
        context = stream.codec_context
        context.width, context.height = SIZE
        for frame in frames:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(frame, "rgb24")))
        container.mux(stream.encode())
    partial.replace(file)


if __name__ == "__main__":
    build_corpus(Path(sys.argv[1]))

"""Short cuts of real or generated clips, with overlays or black bars added."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
from numpy.typing import NDArray

from tests.recordings import TEST_DATA

from .peers import CLIPS, ROOT

type Image = NDArray[np.uint8]
"""(h, w, 3) BGR."""
type Edit = Callable[[Image, int], Image]
"""edit(frame, index): the frame of the scene. It may draw into its argument."""
SAMPLES = "samples/clips/"
"""The folder of the generated clips in the repository."""
LINES = ("We walked for hours to get here.", "It was worth it!", "Look at that, over there on the left.")


@dataclass(frozen=True, slots=True)
class Scene:
    """A cut of a clip."""

    clip: str
    """The name of the clip, in one of the forms that `clip_file` takes."""
    first: int = 0
    """Index of the first frame."""
    frames: int = 90
    edit: Edit | None = None

    def write(self, target: Path, crf: float = 16) -> Path:
        """Encode the scene, upright and with the clip's own timestamps."""
        with av.open(str(clip_file(self.clip))) as source, av.open(str(target), "w") as output:
            video = source.streams.video[0]
            # Without cpu-independent, x264's AVX-512 code gives other results from run to run.
            options = {"preset": "veryfast", "crf": str(crf), "threads": "1", "x264-params": "cpu-independent=1"}
            stream: Any = output.add_stream("libx264", video.average_rate, options)
            stream.time_base = stream.codec_context.time_base = video.time_base
            for index, (pts, image) in enumerate(self._images(source.decode(video))):
                if index == 0:
                    context = stream.codec_context
                    context.height, context.width = image.shape[:2]
                frame = av.VideoFrame.from_ndarray(image, "bgr24")
                frame.pts, frame.time_base = pts, stream.codec_context.time_base
                output.mux(stream.encode(frame))
            output.mux(stream.encode())
        return target

    def _images(self, decoded: Iterator[Any]) -> Iterator[tuple[int, Image]]:
        start, pts = None, -1
        for index, frame in enumerate(islice(decoded, self.first, self.first + self.frames)):
            start = frame.pts if start is None else start
            pts = max(frame.pts - start, pts + 1)
            image = np.rot90(frame.to_ndarray(format="bgr24"), round(frame.rotation / 90) % 4).copy()
            yield pts, np.ascontiguousarray(self.edit(image, index)) if self.edit else image


def clip_file(name: str) -> Path:
    """Return the file of a clip. Raises FileNotFoundError if no clip has a bare name.

    The name is a path in the repository that starts with `SAMPLES`, a path in the test data, or the bare name, without
    its suffix, of a file in the test data's folders `clips` and `scenes`.
    """
    if name.startswith(SAMPLES):
        return ROOT / name
    if "/" in name:
        return TEST_DATA / name
    found = sorted(file for folder in (CLIPS, CLIPS.with_name("scenes")) for file in folder.glob(f"{name}.*"))
    if not found:
        raise FileNotFoundError(f"no clip named {name} in {CLIPS}")
    return found[0]


def _text(image: Image, text: str, at: tuple[float, float], height: float) -> None:
    """Draw outlined text; its lower left corner and its height are fractions of the frame's size."""
    origin = round(at[0] * image.shape[1]), round(at[1] * image.shape[0])
    ink = np.zeros(image.shape[:2], np.uint8)
    scale = height * min(ink.shape) / 22
    cv2.putText(ink, text, origin, cv2.FONT_HERSHEY_SIMPLEX, scale, 255, max(round(2 * scale), 1), cv2.LINE_AA)
    for alpha, level in ((cv2.dilate(ink, np.ones((3, 3), np.uint8)), 0), (ink, 255)):
        where = alpha > 0
        image[where] = image[where] + (level - image[where].astype(np.float32)) * (alpha[where, None] / 255)


def timestamp(image: Image, index: int) -> Image:
    """A small running clock at the bottom left."""
    _text(image, f"2024-05-01 12:30:{45 + index // 30:02}.{index % 30:02}", (0.015, 0.97), 0.04)
    return image


def subtitles(image: Image, index: int) -> Image:
    """A line of text that changes every 40 frames, with a pause before each."""
    if index % 40 >= 6:
        _text(image, LINES[index // 40 % len(LINES)], (0.15, 0.85), 0.055)
    return image


def logo(opacity: float, at: tuple[float, float], height: float) -> Edit:
    """Large translucent lettering."""

    def edit(image: Image, _: int) -> Image:
        drawn = image.copy()
        _text(drawn, "NEWS 24", at, height)
        return np.asarray(cv2.addWeighted(drawn, opacity, image, 1 - opacity, 0), np.uint8)

    return edit


def osd(image: Image, index: int) -> Image:
    """The on-screen display of an FPV drone: readings along all edges, and a crosshair."""
    for row, y in enumerate((0.07, 0.14, 0.88, 0.95)):
        for column, x in enumerate((0.02, 0.42, 0.8)):
            _text(image, f"{['ALT', 'SPD', 'BAT', 'RSS'][row]} {17 * column + index // 8}.{row}", (x, y), 0.04)
    for y in (0.35, 0.45, 0.55, 0.65):
        for x in (0.22, 0.75):
            _text(image, "-+", (x, y), 0.04)
    _text(image, "-- o --", (0.43, 0.52), 0.045)
    return image


def dashboard(fraction: float) -> Edit:
    """A textured panel over this fraction of the height, at the bottom."""
    texture = np.random.default_rng(0).integers(20, 200, (24, 96, 3), np.uint8)

    def edit(image: Image, _: int) -> Image:
        rows = round(fraction * len(image))
        image[-rows:] = cv2.resize(texture, (image.shape[1], rows), interpolation=cv2.INTER_CUBIC)
        return image

    return edit


def dirt(image: Image, _: int) -> Image:
    """Dark, soft spots on the lens."""
    rng, shade = np.random.default_rng(1), np.zeros(image.shape[:2], np.uint8)
    for x, y, radius in rng.random((40, 3)):
        cv2.circle(shade, (int(x * image.shape[1]), int(y * image.shape[0])), int(2 + 7 * radius), 170, -1)
    return np.asarray(image * (1 - cv2.GaussianBlur(shade, (0, 0), 1.5)[..., None] / 255), np.uint8)


def bars(size: tuple[int, int], canvas: tuple[int, int]) -> Edit:
    """The centre of the frame, (width, height) px of it, in the centre of a black canvas."""

    def centre(image: Image) -> Image:
        top, left = (image.shape[0] - size[1]) // 4 * 2, (image.shape[1] - size[0]) // 4 * 2
        return image[top : top + size[1], left : left + size[0]]

    def edit(image: Image, _: int) -> Image:
        framed = np.zeros((canvas[1], canvas[0], 3), np.uint8)
        centre(framed)[:] = centre(image)
        return framed

    return edit


def timelapse() -> Edit:
    """The first frame as the ground, under clouds that drift by 2 px a frame, seen by a camera that shakes."""
    noise = np.random.default_rng(2).integers(60, 200, (18, 80, 1), np.uint8).repeat(3, axis=2)
    clouds = cv2.resize(noise, (1000, 220), interpolation=cv2.INTER_CUBIC)
    ground: list[Image] = []

    def edit(image: Image, index: int) -> Image:
        if index == 0:
            ground[:] = [image]
        view = ground[0].copy()
        view[:220] = clouds[:, 2 * index : 2 * index + view.shape[1]]
        x, y = round(20 + 6 * np.sin(index**2)), round(15 + 6 * np.sin(1.7 * index**2))
        return view[y : y + 330, x : x + 600]

    return edit


def drifting_layer(fraction: float, drift_px: float, *, on_top: bool = True, shake_px: float = 6.0) -> Edit:
    """Like `timelapse`, with clouds or water over a fraction of the height that drift by any distance a frame.

    The camera is at `shake_px * timelapse_shake(index)`. The scene is 40 px narrower and 30 px lower than the clip.
    """
    noise = np.random.default_rng(2).integers(60, 200, (30, 80, 1), np.uint8).repeat(3, axis=2)
    ground: list[Image] = []

    def shifted(image: Image, by: NDArray[np.float64], size: tuple[int, int]) -> Image:
        flags = cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP
        return np.asarray(cv2.warpAffine(image, np.c_[np.eye(2), by], size, None, flags, cv2.BORDER_WRAP), np.uint8)

    def edit(image: Image, index: int) -> Image:
        height, width = image.shape[:2]
        if index == 0:
            ground[:] = [image, np.asarray(cv2.resize(noise, (1000, height), interpolation=cv2.INTER_CUBIC), np.uint8)]
        view, rows = ground[0].copy(), 15 + round(fraction * (height - 30))
        layer = slice(0, rows) if on_top else slice(height - rows, height)
        view[layer] = shifted(ground[1], np.array([drift_px * index, 0]), (width, rows))
        return shifted(view, np.array([20, 15]) + shake_px * timelapse_shake(index), (width - 40, height - 30))

    return edit


def timelapse_shake(index: int) -> NDArray[np.float64]:
    """Position (2,) of a time-lapse camera in a frame, -1 to 1."""
    return np.asarray(np.sin(np.array([1, 1.7]) * index**2), np.float64)


def lowered(first: int, speed: float) -> Edit:
    """From a frame on, the camera tilts down by `speed` frame heights a frame; a mirror image comes into view."""

    def edit(image: Image, index: int) -> Image:
        shift = np.array([[1, 0, 0], [0, 1, -speed * len(image) * max(index - first, 0)]])
        return np.asarray(cv2.warpAffine(image, shift, image.shape[1::-1], borderMode=cv2.BORDER_REFLECT), np.uint8)

    return edit


def obscured(frames: range, blur: float | None = None) -> Edit:
    """Some frames are black, or blurred by a Gaussian whose sigma is the fraction `blur` of the long side."""

    def edit(image: Image, index: int) -> Image:
        if index not in frames:
            return image
        if blur is None:
            return np.zeros_like(image)
        return np.asarray(cv2.GaussianBlur(image, (0, 0), blur * max(image.shape)), np.uint8)

    return edit


OVERLAYS: dict[str, Edit] = {
    "timestamp": timestamp,
    "subtitles": subtitles,
    "logo": logo(0.6, (0.68, 0.14), 0.08),
    "watermark": logo(0.3, (0.2, 0.58), 0.2),
    "osd": osd,
    "dashboard": dashboard(1 / 6),
    "cockpit": dashboard(1 / 3),
    "dirt": dirt,
}

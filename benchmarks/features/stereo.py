"""Measure the disparity of stabilised stereo video, on synthetic pairs with known disparity.

A stereo camera shakes and rolls in front of wavy ground and a board. OpenCV tracks between the two views give the
disparity. Vertical disparity should stay 0, and horizontal disparity should be that of the input times the zoom.
"""

from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np

from stabilize import Config, stabilize_video
from stabilize.config import with_settings
from stabilize.core import Float, UInt8

from .. import judge
from ..study import TEXT, Results, Study, table
from .held_out import read_luma

GROUND, WAVES, BOARD = 0.015, 0.008, 0.035  # disparity, of an eye's width
ROLL_DEG, SHIFT = 1.0, 0.008  # standard deviations of the shake; the second of an eye's width


@dataclass(frozen=True, slots=True)
class Pair:
    """A generated video."""

    kind: str = "sbs"
    size: tuple[int, int] = (640, 360)
    """Of an eye, as it is shown."""
    half: bool = False
    frames: int = 40

    @property
    def axis(self) -> int:
        return int(self.kind == "sbs")


def _seen(texture: Any, size: tuple[int, int], pose: Float, side: float) -> Any:
    """What an eye sees that is half of the baseline beside the camera's middle, along its rows."""
    y, x = np.indices(size[::-1], np.float32)
    turn = np.complex64(np.exp(1j * np.radians(ROLL_DEG * pose[2])))
    middle = turn * (x - size[0] / 2 + 1j * (y - size[1] / 2)) / size[0] + SHIFT * complex(*pose[:2])
    ground, board = middle, middle + turn * side * BOARD
    for _ in range(3):
        ground = middle + turn * side * (GROUND + WAVES * np.sin(5 * ground.real + 7 * ground.imag))
    place = np.where((abs(board.real - 0.2) < 0.12) & (abs(board.imag) < 0.12), board + 0.6j, ground)
    across, down = (((c + 1) * size[0]).astype(np.float32) for c in (place.real, place.imag))
    return np.asarray(cv2.remap(texture, across, down, cv2.INTER_LINEAR))


def write_pair(target: Path, pair: Pair) -> Path:
    """Lossless, and without a mark of 3-D."""
    rng = np.random.default_rng(1)
    noise = rng.normal(size=(2 * pair.size[0],) * 2).astype(np.float32)
    texture = 128 + sum(50 * sigma * cv2.GaussianBlur(noise, (0, 0), sigma) for sigma in (2, 4, 10))
    with av.open(str(target), "w") as file:
        stream = file.add_stream("ffv1", rate=30)
        for number, pose in enumerate(rng.normal(size=(pair.frames, 3))):
            both: Any = np.concatenate([_seen(texture, pair.size, pose, side) for side in (-0.5, 0.5)], pair.axis)
            both = cv2.resize(both, pair.size, interpolation=cv2.INTER_AREA) if pair.half else both
            if number == 0:
                context = stream.codec_context
                context.height, context.width = both.shape
            file.mux(stream.encode(av.VideoFrame.from_ndarray(both.clip(0, 255).astype(np.uint8), "gray")))
        file.mux(stream.encode(None))
    return target


def eyes_of(video: Path, pair: Pair) -> list[list[Any]]:
    """Of each frame, as they are shown."""
    return [[cv2.resize(eye, pair.size) for eye in np.split(both, 2, pair.axis)] for both in read_luma(video)]


def _disparity(left: UInt8, right: UInt8, points: Any) -> Float:
    """(k, 2) px at points (k, 1, 2) of the left eye; NaN where the way back ends elsewhere."""
    there = cv2.calcOpticalFlowPyrLK(left, right, points, points.copy())[0]
    back = cv2.calcOpticalFlowPyrLK(right, left, there, points.copy())[0]
    return np.asarray(np.where(np.linalg.norm(back - points, axis=2) < 0.1, (there - points)[:, 0], np.nan))


def errors_px(before: list[list[Any]], after: list[list[Any]]) -> Float:
    """(k, 2) of points in all frames: how far the disparity across is from the one that was filmed, and that down."""
    found = []
    for filmed, shown in zip(before, after, strict=True):
        places = np.meshgrid(*(np.linspace(0.12, 0.88, 12) * side for side in shown[0].shape[::-1]))
        points, H = np.dstack(places).reshape(-1, 1, 2).astype(np.float32), judge.registered(shown[0], filmed[0])
        was = _disparity(filmed[0], filmed[1], cv2.perspectiveTransform(points, H))
        zoom = np.linalg.det(H[:2, :2] / H[2, 2]) ** -0.5
        found.append(np.abs(_disparity(shown[0], shown[1], points) - was * (zoom, 0)))
    errors = np.concatenate(found)
    return np.asarray(errors[np.isfinite(errors).all(axis=1)])


def steps_px(frames: list[list[Any]], eye: int) -> float:
    """Mean distance by which what an eye sees moves from frame to frame."""
    fits = [judge.motion(one[eye], other[eye]) for one, other in pairwise(frames)]
    return float(np.mean([np.linalg.norm(fit.after_px - fit.before_px, axis=1).mean() for fit in fits if fit]))


def measure(kind: str, folder: Path) -> dict[str, list[float]]:
    """Return the vertical and the horizontal error and the motion, for the input and the output."""
    pair = Pair(kind)
    source = write_pair(folder / "pair.mkv", pair)
    stabilize_video(source, folder / "output.mkv", with_settings(Config(), [f"decode.stereo={kind}"]))
    versions = {"input": eyes_of(source, pair), f"`--stereo {kind}`": eyes_of(folder / "output.mkv", pair)}
    return {
        name: [*errors_px(versions["input"][::4], eyes[::4]).mean(axis=0)[::-1], steps_px(eyes[10:20], 0)]
        for name, eyes in versions.items()
    }


def disparities(results: Results) -> str:
    """Write a row for each version."""
    columns = {"version": TEXT, "mean vertical disparity (px)": 3, "mean error of horizontal disparity (px)": 3}
    rows = ([name, *values] for name, values in results["sbs"].items())
    return table(columns | {"left eye's motion per frame (px)": 2}, rows)


STUDY = Study(["sbs"], measure, {"stereo": disparities})

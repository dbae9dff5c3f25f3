"""Ground truth for `--deblur`: a clip in which some frames are blurred along the camera motion.

The blur averages the frame along each pixel's motion, as an open shutter does. Its direction is that of the measured
motion, and its length is given.
"""

from itertools import cycle, islice
from pathlib import Path

import av
import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize import analyse
from stabilize.core import Motion

from .held_out import write_lossless

type UInt8 = NDArray[np.uint8]
type Float = NDArray[np.float64]
GAPS_FRAMES = (5, 7, 6, 8)  # from one blurred frame to the next
LENGTHS = (0.012, 0.02, 0.03)  # of the blur, mean over the frame, shares of the long side
SAMPLES_A_PX = 2  # that the shutter sees along the way
FORMAT = "yuv420p"


def blurred_frames(frames: int) -> dict[int, float]:
    """Which frames are blurred, and how far, as shares of the long side."""
    places = np.cumsum(list(islice(cycle(GAPS_FRAMES), frames)))
    return {int(k): length for k, length in zip(places, cycle(LENGTHS), strict=False) if k < frames - 1}


def blur_some(source: Path, frames: int, folder: Path) -> tuple[Path, Path]:
    """Write the first frames of a clip into a folder, as they are and with some of them blurred."""
    sharp, blurred = write_lossless(source, folder / "sharp.mkv", frames), folder / "blurred.mkv"
    _write(blurred, sharp, analyse(sharp))
    return sharp, blurred


def _write(target: Path, sharp: Path, motion: Motion) -> None:
    """The sharp file again, with blurred frames in the place of some."""
    lengths = blurred_frames(len(motion.timeline))
    with av.open(str(sharp)) as container, av.open(str(target), "w", format="matroska") as out:
        video = container.streams.video[0]
        stream = out.add_stream("ffv1", rate=video.average_rate)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = video.cctx.width, video.cctx.height, FORMAT
        stream.time_base = video.time_base
        for index, frame in enumerate(container.decode(video)):
            shown = _blurred(frame, motion, index, lengths[index]) if index in lengths else frame
            out.mux(stream.encode(shown))
        out.mux(stream.encode(None))


def _blurred(frame: av.VideoFrame, motion: Motion, index: int, length: float) -> av.VideoFrame:
    """The same frame; chroma is blurred at its own size."""
    samples = np.asarray(frame.to_ndarray(), np.uint8)
    luma, chroma = samples[: frame.height], samples[frame.height :].reshape(2, frame.height // 2, frame.width // 2)
    motions = motion.H_next_prev[index - 1 : index + 1]
    planes = [blur(plane, motions, length * max(plane.shape)) for plane in (luma, *chroma)]
    done = av.VideoFrame.from_ndarray(np.concatenate(planes, axis=None).reshape(-1, frame.width), FORMAT)
    done.pts, done.time_base = frame.pts, frame.time_base
    return done


def blur(plane: UInt8, H_next_prev: Float, length_px: float) -> UInt8:
    """A plane (rows, cols) as an open shutter sees it; the motions (2, 3, 3) are those to it and from it."""
    rows, cols = plane.shape
    half = max(rows, cols) / 2
    x, y = np.meshgrid((np.arange(cols) - (cols - 1) / 2) / half, (np.arange(rows) - (rows - 1) / 2) / half)
    here = np.stack([x, y, np.ones_like(x)])
    before, after = (np.einsum("ij,jrc->irc", H, here) for H in (np.linalg.inv(H_next_prev[0]), H_next_prev[1]))
    way = after[:2] / after[2] - before[:2] / before[2]
    way *= length_px / max(float(np.hypot(*way).mean()), 1e-9)
    count = max(3, round(SAMPLES_A_PX * length_px))
    total = np.zeros(plane.shape, np.float32)
    for share in np.linspace(-0.5, 0.5, count):
        across = here[0] * half + (cols - 1) / 2 + share * way[0]
        down = here[1] * half + (rows - 1) / 2 + share * way[1]
        at = across.astype(np.float32), down.astype(np.float32)
        total += cv2.remap(plane.astype(np.float32), *at, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)
    return np.asarray(np.rint(total / count).clip(0, 255), np.uint8)

"""Measure `--restore sttn` on real clips that are degraded in a way that shares no code with the training.

Frames from the middle of a clip are the ground truth. A copy is blurred along the measured camera motion, as by a 180
degree shutter, scaled to 3/4, as by a crop, and given noise and H.264 compression. The copy is stabilised and rendered
at the original size, and compared with the ground truth rendered along the same path.
"""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import fmean

import av
import cv2
import numpy as np

from stabilize import analyse
from stabilize.core import FrameGeometry, StablePath
from stabilize.rendering.compose import COMPOSERS, Composer
from stabilize.rendering.restore.deblur import with_deblurring
from stabilize.rendering.restore.networks import with_restoration
from stabilize.video.probe import probe

from ..features.held_out import Float, UInt8, judge_frames
from ..features.render import render_luma, solve_clip
from ..features.shake_blur import blur
from ..peers import FFMPEG, call
from ..scenes import clip_file
from ..study import TEXT, Results, Study, method_rows, table

# The network was designed on other clips.
CLIPS = ("citywalk", "corridor", "dog", "dusk", "flamingos", "fpv", "hippo", "noticeboards", "plaza", "selfie")
FRAMES, SCORED = 16, slice(6, 12)
LONG_SIDE_PX = 480  # of the ground truth, at most; downscaling hides some of a clip's own blur and compression
EXPOSURE_FRACTION, SCALE, NOISE_LEVELS, CRF = 0.5, 0.75, 2.0, 20
UNSHARP_SIGMAS_PX, UNSHARP_AMOUNTS = (0.7, 1.0, 1.5, 2.5), (0.0, 0.25, 0.5, 0.75, 1.0, 1.5, 2.0)


@dataclass(frozen=True, slots=True)
class DegradedClip:
    """A short clip, its degraded copy, and the path of that copy."""

    sharp: Path
    degraded: Path
    path: StablePath
    size: tuple[int, int]
    """(width, height) of the sharp clip and of every output."""

    def render(self, composer: Composer, *, degraded: bool = True) -> list[UInt8]:
        """Return the stabilised luma of the scored frames."""
        if degraded:
            return render_luma(self.degraded, self.path, composer, SCORED, self.size)
        return render_luma(self.sharp, self.path.resized(FrameGeometry(*self.size)), composer, SCORED)

    def ground_truth(self) -> list[UInt8]:
        """Return the same frames of the sharp clip."""
        return self.render(COMPOSERS["crop"], degraded=False)


def degrade_clip(source: Path, folder: Path) -> DegradedClip:
    """Write both versions of a clip into a folder, and stabilise the degraded one."""
    sharp, degraded = folder / "sharp.mp4", folder / "degraded.mp4"
    _cut(source, sharp)
    with av.open(str(sharp)) as container:
        frames = [np.asarray(frame.to_ndarray(), np.uint8) for frame in container.decode(video=0)]
    size = frames[0].shape[1], len(frames[0]) * 2 // 3
    steps = analyse(sharp).H_next_prev
    motions = [steps[np.clip([index - 1, index], 0, len(steps) - 1)] for index in range(len(frames))]
    lengths = [EXPOSURE_FRACTION * _speed(motion) for motion in motions]
    rng = np.random.default_rng(0)
    _encode([_degrade(*one, rng) for one in zip(frames, motions, lengths, strict=True)], degraded)
    return DegradedClip(sharp, degraded, solve_clip(degraded), size)


def _cut(source: Path, target: Path) -> None:
    """Write frames from the middle of a clip losslessly, at 30 fps, with sides that stay even when scaled."""
    factor = f"min(1,{LONG_SIDE_PX}/max(iw,ih))"
    filters = f"scale='8*round(iw*{factor}/8)':'8*round(ih*{factor}/8)':flags=lanczos,format=yuv420p,setpts=N/30/TB"
    start = "-ss", str(probe(source).duration_s / 2), "-i", str(source)
    output = "-frames:v", str(FRAMES), "-r", "30", "-qp", "0", "-preset", "ultrafast", "-an", str(target)
    call([*FFMPEG, *start, "-vf", filters, *output])


def _speed(H_next_prev: Float) -> float:
    """Return the mean motion per frame as a fraction of the long side, from the steps to a frame and from it."""
    points = np.array([[(x, y) for x in (-0.6, 0, 0.6) for y in (-0.4, 0, 0.4)]])
    before, after = (cv2.perspectiveTransform(points, H) for H in (np.linalg.inv(H_next_prev[0]), H_next_prev[1]))
    return float(np.linalg.norm(after - before, axis=2).mean() / 4)


def _degrade(frame: UInt8, H_next_prev: Float, length: float, rng: np.random.Generator) -> UInt8:
    """Blur, shrink and add noise to the planes of a yuv420p frame (3 h / 2, w)."""
    height = len(frame) * 2 // 3
    planes = []
    for plane in (frame[:height], *frame[height:].reshape(2, height // 2, -1)):
        blurred = blur(plane, H_next_prev, length * max(plane.shape))
        small = cv2.resize(blurred, None, fx=SCALE, fy=SCALE, interpolation=cv2.INTER_AREA)
        planes.append((small + rng.normal(0, NOISE_LEVELS, small.shape)).ravel())
    samples = np.asarray(np.rint(np.concatenate(planes)).clip(0, 255), np.uint8)
    return samples.reshape(-1, round(SCALE * frame.shape[1]))


def _encode(frames: Sequence[UInt8], target: Path) -> None:
    with av.open(str(target), "w") as container:
        stream = container.add_stream("libx264", 30, options={"crf": str(CRF), "threads": "1"})
        context = stream.codec_context
        context.width, context.height = frames[0].shape[1], len(frames[0]) * 2 // 3
        for frame in frames:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(frame, "yuv420p")))
        container.mux(stream.encode())


def temporal_error(frames: Sequence[UInt8], truth: Sequence[UInt8]) -> float:
    """Return the RMS change of the error from frame to frame, in levels; flicker raises it."""
    return float(np.sqrt(np.square(np.diff(np.asarray(frames, np.float32) - truth, axis=0)).mean()))


def best_unsharp_mask(frames: Sequence[UInt8], truth: Sequence[UInt8]) -> list[UInt8]:
    """Sharpen frames with the radius and amount that come closest to the ground truth: the filter's upper bound."""
    given = np.asarray(frames, np.float32)
    details = (given - [cv2.GaussianBlur(one, (0, 0), sigma) for one in given] for sigma in UNSHARP_SIGMAS_PX)
    candidates = (np.rint(given + amount * detail).clip(0, 255) for detail in details for amount in UNSHARP_AMOUNTS)
    return list(min(candidates, key=lambda one: float(np.square(one - truth).mean())).astype(np.uint8))


def measure(name: str, folder: Path) -> dict[str, dict[str, float]]:
    """Score the network and the classical methods on a clip."""
    clip, crop = degrade_clip(clip_file(name), folder), COMPOSERS["crop"]
    truth, bicubic = clip.ground_truth(), clip.render(crop)
    made = {
        "bicubic (default)": bicubic,
        "`--deblur`": clip.render(with_deblurring(crop)),
        "unsharp mask, tuned per clip on the ground truth": best_unsharp_mask(bicubic, truth),
        "`sttn`": clip.render(with_restoration(crop, "sttn", "cpu")),
    }
    return {
        method: asdict(judge_frames(frames, truth)) | {"temporal_error": temporal_error(frames, truth)}
        for method, frames in made.items()
    }


def means(results: Results) -> str:
    """Write the means over the clips."""
    rows = method_rows(results, ("psnr_db", "ssim", "temporal_error"), fmean)
    return table({"method": TEXT, "PSNR (dB)": 2, "SSIM": 3, "temporal error (levels)": 1}, rows)


STUDY = Study(CLIPS, measure, {"restoration": means})

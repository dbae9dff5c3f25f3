"""Measure optical flow on greyscale images against ground truth.

KLT, the three DIS presets and every network with installed weights run on one thread. Errors are in px:

- one column per image pair of ../shared/data/flow: the mean end-point error
- corners: the same error at the corners that KLT tracks, since KLT gives no dense flow
- graf: the mean error of a homography fitted to the flow, on the pair in ../shared/data/homography
- shaken: the median of that error for graf1 under 8 homographies that move its corners by up to 12 px
- aligned: the mean PSNR, in dB, of adjacent frames of real clips after warping by the flow (for KLT, by a homography)

`--untrained` adds the networks that we train, as they are before training. `--clips` instead stabilises the start of
test clips with KLT and with each network, and scores the output with `metrics`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from time import process_time

import av
import cv2
import numpy as np
from numpy.typing import NDArray
from rich.console import Console
from rich.table import Table

from metrics import judge
from stabilize import Config, stabilize_video
from stabilize.config import with_settings
from stabilize.errors import StabilizeError
from stabilize.motion.sources import NETWORKS, PicturePair, prepare
from stabilize.motion.sources.klt import klt
from stabilize.motion.tracking.corners import corners
from stabilize.nets.onnx_runtime import ExportedFlow

from ..arguments import make_parser
from ..peers import CLIPS, ROOT, WORK, call, machine

Float32 = NDArray[np.float32]
UInt8 = NDArray[np.uint8]
Flow = Callable[[UInt8, UInt8], Float32]  # of two gray pictures: (h, w, 2), px; NaN where nothing is found

PAIRS = ROOT.parent / "shared" / "data" / "flow"
GRAF = PAIRS.with_name("homography")
PRESETS = {"dis-ultrafast": 0, "dis-fast": 1, "dis-medium": 2}
TRAINED_HERE = ("pwc-small", "multigrid")
ALIGNED_CLIPS = ("sculpture", "walkin", "dusk", "fpv", "rotated180", "corridor")  # none is in the training corpus
ALIGNED_FRAMES = (10, 30)
SCORES = ("shake", "vibration", "acceleration", "wobble", "visible")
UNKNOWN = 1e8  # px: from here on the truth is not known


def truth(file: Path) -> Float32:
    """(h, w, 2) of a Middlebury file: a mark, width, height, then the flow."""
    data = file.read_bytes()
    width, height = np.frombuffer(data, np.int32, 2, 4)
    return np.frombuffer(data, np.float32, offset=12).reshape(height, width, 2)


def picture(file: Path) -> UInt8:
    """(h, w), gray."""
    return np.asarray(cv2.imdecode(np.fromfile(file, np.uint8), cv2.IMREAD_GRAYSCALE), np.uint8)


def sparse(first: UInt8, second: UInt8) -> Float32:
    """KLT, at its corners."""
    points = corners(first).points
    found, flow = klt(PicturePair(prepare(first), prepare(second), points)), np.full((*first.shape, 2), np.nan, "f")
    x, y = points[found.weight > 0].round().astype(int).T
    flow[y, x] = (found.points - points)[found.weight > 0]
    return flow


def dis(preset: int) -> Flow:
    """Dense inverse search."""
    return lambda a, b: cv2.DISOpticalFlow.create(preset).calc(a, b, None)  # type: ignore


def network(name: str) -> Flow:
    """Raises UsageError where PyTorch or its weights are not here."""
    if name not in NETWORKS:
        exported = ExportedFlow(Path(name))
        return lambda a, b: exported(a, b)[0]
    from stabilize.nets.devices import torch_for

    torch_for("a network").set_num_threads(1)
    from stabilize.nets.flow.estimator import FlowEstimator

    estimator = FlowEstimator(name, "cpu")
    return lambda a, b: estimator(a, b)[0]


def untrained(name: str) -> Flow:
    """Return a network of `TRAINED_HERE` with the weights that its training starts from."""
    import torch

    from stabilize.nets.flow.estimator import FlowEstimator

    from .cost import built

    torch.manual_seed(0)
    estimator = FlowEstimator(built(name), "cpu")
    return lambda a, b: estimator(a, b)[0]


def methods(names: list[str], with_untrained: bool, console: Console) -> Iterator[tuple[str, Flow, int]]:
    """Name, function, and in how many ways it computes the flow."""
    yield "klt", sparse, 2
    for name, preset in PRESETS.items():
        yield name, dis(preset), 1
    for name in names:
        try:
            yield name, network(name), 2
        except StabilizeError as error:
            console.print(f"{name}: skipped: {error}")
        if with_untrained and name in TRAINED_HERE:
            yield f"{name}, untrained", untrained(name), 2


def measure(flow: Flow) -> tuple[list[float], float]:
    """Errors, px: of each pair, their mean, and that at corners; and mean processor seconds."""
    errors, at_corners, seconds = [], [], []
    for folder in sorted(PAIRS.iterdir()):
        first, second = (picture(folder / f"frame1{i}.png") for i in (0, 1))
        true, start = truth(folder / "flow10.flo"), process_time()
        found = flow(first, second)
        seconds.append(process_time() - start)
        error, known = np.linalg.norm(found - true, axis=2), (np.abs(true) < UNKNOWN).all(axis=2)
        errors.append(float(error[known].mean()))
        at_corners.append(error[known & np.isfinite(sparse(first, second)[..., 0])].mean())
    return [*errors, float(np.mean(errors)), float(np.mean(at_corners))], float(np.mean(seconds))


def homography_error(flow: Flow, first: UInt8, second: UInt8, H_second_first: NDArray[np.float64]) -> float:
    """Mean px; NaN where none can be fitted."""
    points = corners(first).points.round()
    moved = points + flow(first, second)[points[:, 1].astype(int), points[:, 0].astype(int)]
    found = np.isfinite(moved[:, 0])
    H = cv2.findHomography(points[found], moved[found], cv2.RANSAC, 1.0)[0] if found.sum() >= 4 else None
    if H is None:
        return np.nan
    fitted, true = (cv2.perspectiveTransform(points[None], one) for one in (H, H_second_first))
    return float(np.linalg.norm(fitted - true, axis=2).mean())


def homographies(flow: Flow) -> tuple[float, float]:
    """The errors `graf` and `shaken`, at half the files' size: 400x320."""
    first, third = (np.asarray(cv2.pyrDown(picture(GRAF / f"graf{i}.png")), np.uint8) for i in (1, 3))
    stored, half = cv2.FileStorage(str(GRAF / "H1to3p.xml"), cv2.FILE_STORAGE_READ), np.diag([0.5, 0.5, 1])
    wide = homography_error(flow, first, third, half @ stored.getFirstTopLevelNode().mat() @ np.linalg.inv(half))
    ends, shaken = np.array([[0, 0], [400, 0], [400, 320], [0, 320]], np.float32), []
    for moves in np.random.default_rng(0).uniform(-12, 12, (8, 4, 2)).astype(np.float32):
        H = np.asarray(cv2.getPerspectiveTransform(ends, ends + moves), np.float64)
        second = cv2.warpPerspective(first, H, (400, 320), flags=cv2.INTER_LANCZOS4, borderMode=cv2.BORDER_REFLECT)
        shaken.append(homography_error(flow, first, np.asarray(second, np.uint8), H))
    return wide, float(np.median(shaken))


def adjacent_frames(clips: Sequence[str]) -> Iterator[tuple[UInt8, UInt8]]:
    """Yield the gray pairs that start at `ALIGNED_FRAMES`, at most 640 px long."""
    for clip in clips:
        with av.open(str(next(CLIPS.glob(f"{clip}.*")))) as container:
            frames = list(islice(container.decode(video=0), max(ALIGNED_FRAMES) + 2))
        scale = min(640 / max(frames[0].width, frames[0].height), 1)
        width, height = round(scale * frames[0].width), round(scale * frames[0].height)
        for at in ALIGNED_FRAMES:
            first, second = (one.reformat(width, height, "gray").to_ndarray() for one in frames[at : at + 2])
            yield np.ascontiguousarray(first, np.uint8), np.ascontiguousarray(second, np.uint8)


def aligned_psnr(flow: Flow, first: UInt8, second: UInt8) -> float:
    """Return the PSNR, in dB, of the overlap after warping `second` onto `first`."""
    home = np.ascontiguousarray(np.indices(first.shape, np.float32)[::-1].transpose(1, 2, 0))
    moved = home + flow(first, second)
    if not (found := np.isfinite(moved[..., 0])).all():
        H = cv2.findHomography(home[found], moved[found], cv2.RANSAC, 1.0)[0]
        moved = np.asarray(cv2.perspectiveTransform(home, H), np.float32)
    inside = ((moved >= 0) & (moved <= home[-1, -1])).all(axis=2)
    warped = cv2.remap(second, moved[..., 0], moved[..., 1], cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
    return cv2.PSNR(first[inside], warped[inside])


def stabilised(clips: Sequence[str], names: Sequence[str], seconds: float) -> Table:
    """Return the `SCORES` of each clip as it is, and as stabilised with KLT and with each network."""
    table, folder = Table("clip", "flow", *SCORES, title=machine()), WORK / "flow"
    folder.mkdir(parents=True, exist_ok=True)
    for clip in clips:
        source, whole = folder / f"{clip}-{seconds:g}.mp4", next(CLIPS.glob(f"{clip}.*"))
        if not source.exists():
            call(["ffmpeg", "-v", "error", "-i", str(whole), "-t", str(seconds), "-an", "-crf", "14", str(source)])
        for name in ("klt", *names):
            target = folder / f"{clip} {Path(name).name}.mp4"
            settings = [f"motion.flow={name}", "encode.overwrite=true", "encode.preset=ultrafast"]
            stabilize_video(source, target, with_settings(Config(), settings))
            scores = {score.name: score for score in judge(target, source).scores}
            before, after = np.array([(scores[one].input, scores[one].value) for one in SCORES], float).T
            if name == "klt":
                table.add_row(clip, "input", *(f"{value:.3f}" for value in before))
            table.add_row(clip, Path(name).name, *(f"{value:.3f}" for value in after))
    return table


def main() -> int:
    """Exit code 0: it was measured; there is no bar."""
    parser = make_parser("networks.flow", __doc__)
    parser.add_argument("--networks", nargs="*", default=list(NETWORKS), help="names or ONNX files (default: all)")
    parser.add_argument("--untrained", action="store_true", help="also measure our networks before training")
    parser.add_argument("--clips", nargs="+", help="stabilise these test clips instead, such as hippo fpv")
    parser.add_argument("--seconds", type=float, default=2.0, help="length of each clip (default: 2)")
    options, console = parser.parse_args(), Console(width=140)
    if options.clips:
        console.print(stabilised(options.clips, options.networks, options.seconds))
        return 0
    cv2.setNumThreads(1)
    pairs = (folder.name for folder in sorted(PAIRS.iterdir()))
    real = list(adjacent_frames(ALIGNED_CLIPS))
    table = Table("method", *pairs, "mean", "corners", "graf", "shaken", "aligned", "ms one way", title=machine())
    for name, flow, ways in methods(options.networks, options.untrained, console):
        errors, seconds = measure(flow)
        psnr = float(np.mean([aligned_psnr(flow, *pair) for pair in real]))
        cells = (f"{value:.2f}" if np.isfinite(value) else "-" for value in (*errors, *homographies(flow), psnr))
        table.add_row(Path(name).name, *cells, f"{1000 * seconds / ways:.0f}")
    console.print(table)
    return 0


if __name__ == "__main__":
    raise SystemExit(main())

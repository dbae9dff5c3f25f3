"""Measure optical flow against Middlebury's ground truth and by aligning real frames."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import islice
from pathlib import Path

import av
import cv2
import numpy as np
from numpy.typing import NDArray

from stabilize.geometry.flow import dense_flow
from stabilize.motion.sources import PicturePair, prepare
from stabilize.motion.sources.klt import klt
from stabilize.motion.tracking.corners import corners
from tests.recordings import TEST_DATA

from ..peers import CLIPS
from ..study import TEXT, Results, Study, table
from .untrained import build_untrained

type Float32 = NDArray[np.float32]
type UInt8 = NDArray[np.uint8]
type Flow = Callable[[UInt8, UInt8], Float32]  # of two RGB images: (h, w, 2), px; NaN where nothing is found

PAIRS = TEST_DATA / "flow"
RAFT_SMALL = TEST_DATA / "nets" / "raft-small.pth"
ALIGNED_CLIPS = ("sculpture", "walkin", "dusk", "fpv", "rotated180", "corridor")  # none is in the training corpus
ALIGNED_FRAMES = (10, 30)
UNKNOWN = 1e8  # px: from here on the truth is not known


def truth(file: Path) -> Float32:
    """(h, w, 2) of a Middlebury file: a mark, width, height, then the flow."""
    data = file.read_bytes()
    width, height = np.frombuffer(data, np.int32, 2, 4)
    return np.frombuffer(data, np.float32, offset=12).reshape(height, width, 2)


def picture(file: Path) -> UInt8:
    """(h, w, 3), RGB."""
    return np.ascontiguousarray(np.asarray(cv2.imdecode(np.fromfile(file, np.uint8), cv2.IMREAD_COLOR))[..., ::-1])


def gray(image: UInt8) -> UInt8:
    """Return the luma (h, w) of an RGB image."""
    return np.asarray(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), np.uint8)


def sparse(first: UInt8, second: UInt8) -> Float32:
    """KLT, at its corners."""
    first, second = gray(first), gray(second)
    points = corners(first).points
    found, flow = klt(PicturePair(prepare(first), prepare(second), points)), np.full((*first.shape, 2), np.nan, "f")
    x, y = points[found.weight > 0].round().astype(int).T
    flow[y, x] = (found.points - points)[found.weight > 0]
    return flow


def dis(*, is_quick: bool) -> Flow:
    """Dense inverse search, as `--flow dis` runs it if `is_quick`, and otherwise with OpenCV's medium preset."""
    return lambda a, b: dense_flow(gray(a), gray(b), is_quick=is_quick)


def network(name: str, *, trained: bool = True) -> Flow:
    """Return a bundled network, or the same before its training."""
    from stabilize.nets.flow.estimator import FlowEstimator

    estimator = FlowEstimator(name if trained else build_untrained(name), "cpu")
    return lambda a, b: estimator(gray(a), gray(b))[0]


def published_raft_small(*, colour: bool = True) -> Flow:
    """Return RAFT-small with its authors' weights, which are part of the test data."""
    from stabilize.nets.flow.estimator import FlowEstimator
    from stabilize.nets.flow.raft import raft_small
    from stabilize.nets.weights.reader import read_content, state_dict_of

    estimator = FlowEstimator(raft_small(state_dict_of(read_content(RAFT_SMALL.read_bytes()))), "cpu")
    return lambda a, b: (estimator(a, b) if colour else estimator(gray(a), gray(b)))[0]


def middlebury_errors_px(flow: Flow) -> tuple[float, float]:
    """Return the mean end-point error over all pixels, and at the corners that KLT tracks."""
    errors = []
    for folder in sorted(PAIRS.iterdir()):
        first, second = (picture(folder / f"frame1{i}.png") for i in (0, 1))
        true = truth(folder / "flow10.flo")
        error, known = np.linalg.norm(flow(first, second) - true, axis=2), (np.abs(true) < UNKNOWN).all(axis=2)
        errors.append([error[known].mean(), error[known & np.isfinite(sparse(first, second)[..., 0])].mean()])
    everywhere, at_corners = np.mean(errors, axis=0)
    return float(everywhere), float(at_corners)


def adjacent_frames(clips: Sequence[str]) -> Iterator[tuple[UInt8, UInt8]]:
    """Yield the RGB pairs that start at `ALIGNED_FRAMES`, at most 640 px long."""
    for clip in clips:
        with av.open(str(next(CLIPS.glob(f"{clip}.*")))) as container:
            frames = list(islice(container.decode(video=0), max(ALIGNED_FRAMES) + 2))
        scale = min(640 / max(frames[0].width, frames[0].height), 1)
        width, height = round(scale * frames[0].width), round(scale * frames[0].height)
        for at in ALIGNED_FRAMES:
            first, second = (one.reformat(width, height, "rgb24").to_ndarray() for one in frames[at : at + 2])
            yield np.ascontiguousarray(first, np.uint8), np.ascontiguousarray(second, np.uint8)


def aligned_psnr(flow: Flow, first: UInt8, second: UInt8) -> float:
    """Return the PSNR, in dB, of the overlap after warping `second` onto `first`."""
    home = np.ascontiguousarray(np.indices(first.shape[:2], np.float32)[::-1].transpose(1, 2, 0))
    moved = home + flow(first, second)
    if not (found := np.isfinite(moved[..., 0])).all():
        H = cv2.findHomography(home[found], moved[found], cv2.RANSAC, 1.0)[0]
        moved = np.asarray(cv2.perspectiveTransform(home, H), np.float32)
    inside = ((moved >= 0) & (moved <= home[-1, -1])).all(axis=2)
    warped = cv2.remap(gray(second), moved[..., 0], moved[..., 1], cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
    return cv2.PSNR(gray(first)[inside], warped[inside])


METHODS: dict[str, Callable[[], Flow]] = {
    "klt": lambda: sparse,
    "dis": partial(dis, is_quick=True),
    "dis-medium": partial(dis, is_quick=False),
    "raft-small": published_raft_small,
    "raft-small-gray": partial(published_raft_small, colour=False),
    "pwc-small": partial(network, "pwc-small"),
    "pwc-small-untrained": partial(network, "pwc-small", trained=False),
    "multigrid": partial(network, "multigrid"),
    "multigrid-untrained": partial(network, "multigrid", trained=False),
}
TITLES = {
    "klt": "KLT (default)",
    "dis-medium": "DIS, OpenCV's medium preset",
    "raft-small-gray": "`raft-small`, greyscale",
}


def measure(method: str, _: Path) -> dict[str, float]:
    """Score one of `METHODS`."""
    flow = METHODS[method]()
    everywhere, at_corners = middlebury_errors_px(flow)
    aligned_db = float(np.mean([aligned_psnr(flow, *pair) for pair in adjacent_frames(ALIGNED_CLIPS)]))
    return {"error_px": everywhere, "corner_error_px": at_corners, "aligned_db": aligned_db}


def errors_table(results: Results) -> str:
    """Write a row for each method."""
    columns = {"method": TEXT, "error, all pixels (px)": 2, "error at corners (px)": 2, "aligned frames (dB)": 1}
    titles = {name: f"`{name}`".replace("-untrained`", "`, untrained") for name in results} | TITLES
    return table(columns, ([titles[name], *one.values()] for name, one in results.items()))


STUDY = Study(list(METHODS), measure, {"flow": errors_table})

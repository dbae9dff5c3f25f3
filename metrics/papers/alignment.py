"""One pass over two videos: the homographies B_t (input to output) and T_t (output to next output), and failures."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np
from numpy.typing import NDArray

from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers.framing import black_border
from stabilize.metrics.papers.sift import Features, Matrix, detect, homography
from stabilize.metrics.parallel import Work, with_previous
from stabilize.metrics.spool import Spool
from stabilize.metrics.video import FramePair, FramePairs, Gray, GrayFrame, Size

TILES = 6
TILES_SKIPPED_FRAMES = 10


def tile_correlations(warped_input: Gray, output: Gray) -> list[NDArray[np.float64]]:
    """Return the 2x2 corrcoef matrices of the tiles of a tenth of each side over [0.2, 0.8]."""
    rows, columns = (
        [slice(int(side * (0.2 + 0.1 * i)), int(side * (0.3 + 0.1 * i))) for i in range(TILES)] for side in output.shape
    )
    with np.errstate(invalid="ignore", divide="ignore"):
        return [np.corrcoef(output[y, x].ravel(), warped_input[y, x].ravel()) for y in rows for x in columns]


@dataclass
class TileCorrelation:
    """Running sum and minimum of all entries of the 2x2 corrcoef matrices, as in DVS, which skips ten frames first."""

    frames: int = 0
    """Frames so far."""
    total: float = 0.0
    """Sum of the entries."""
    count: int = 0
    """Number of the entries."""
    lowest: float = np.inf
    """Smallest entry."""

    def add(self, matrices: list[NDArray[np.float64]]) -> None:
        """Add the `tile_correlations` of a frame. NaN (a flat tile) is left out, as by nanmean."""
        self.frames += 1
        if self.frames > TILES_SKIPPED_FRAMES:
            entries = np.array(matrices)
            self.total += float(np.nansum(entries))
            self.count += int(np.isfinite(entries).sum())
            self.lowest = float(np.nanmin(np.append(entries, self.lowest)))


@dataclass
class Alignments:
    """Results of a pass."""

    B_out_in: list[Matrix] = field(default_factory=list)
    """Input to output, one per judged frame."""
    measured_B: list[Matrix] = field(default_factory=list)
    """Those of `B_out_in` that were matched, not reused."""
    T_next_prev: list[Matrix] = field(default_factory=list)
    """One per pair of output frames."""
    T_in: list[Matrix] = field(default_factory=list)
    """One per pair of input frames."""
    tiles: TileCorrelation = field(default_factory=TileCorrelation)
    """Correlation of aligned tiles (DVS)."""
    t_s: list[float] = field(default_factory=list)
    """Times of the judged frames."""
    frames: int = 0
    """Number of output frames."""
    failed_B: int = 0
    """Failed matches of input and output."""
    failed_T: int = 0
    """Failed matches of output frames."""
    black_borders: list[float] = field(default_factory=list)
    """Fraction of each matched output frame that is a black border."""


@dataclass(frozen=True)
class View:
    """A frame at the size of a program, with its features."""

    frame: GrayFrame
    features: Features


type Views = tuple[View, View | None]  # of the output and of the input


def detect_views(pairs: FramePairs, size: Size | None, work: Work) -> Iterator[Views]:
    """Detect the features of all frames in parallel, after resizing them to `size`. No frame is processed twice."""

    def detect_both(item: tuple[FramePair | None, FramePair]) -> tuple[View, View | None, bool]:
        before, (out, ref) = item
        is_repeated = bool(before and before[1] and ref and before[1].index == ref.index)
        ref_view = None if ref is None or is_repeated else _view(ref, size, work.of_input)
        return _view(out, size, work.of_output), ref_view, is_repeated

    last = None
    for out_view, ref_view, is_repeated in work.map(detect_both, with_previous(pairs)):
        last = last if is_repeated else ref_view
        yield out_view, last


def _view(frame: GrayFrame, size: Size | None, known: Spool) -> View:
    if size is not None:
        frame = replace(frame, gray=cv2.resize(frame.gray, size, interpolation=cv2.INTER_LINEAR))
    return View(frame, known.cached(("features", frame.gray.shape, frame.index), detect, frame.gray))


@dataclass(frozen=True)
class _Matches:
    """The homographies of one output frame, as in `Alignments`; None where a match failed."""

    t_s: float
    B: Matrix | None
    T: Matrix | None
    T_in: Matrix | None
    tiles: list[NDArray[np.float64]] | None
    black_border: float | None


def _match(tiles: bool, work: Work, item: tuple[Views | None, Views]) -> _Matches:
    (prev_out, prev_ref), (out, ref) = item[0] or (None, None), item[1]
    T = homography(prev_out.features, out.features) if prev_out else None
    B = homography(ref.features, out.features) if ref else None
    T_in = matrices = None
    if prev_ref and ref:
        key = "homography", ref.frame.gray.shape, prev_ref.frame.index, ref.frame.index
        T_in = work.of_input.cached(key, homography, prev_ref.features, ref.features)
    if tiles and ref and B is not None:
        gray = out.frame.gray
        matrices = tile_correlations(cv2.warpPerspective(ref.frame.gray, B, gray.shape[::-1]), gray)
    border = black_border(out.frame.gray, ref.frame.gray, B) if ref and B is not None else None
    return _Matches(out.frame.t_s, B, T, T_in, matrices, border)


def align(pairs: FramePairs, *, size: Size | None, tiles: bool, work: Work | None = None) -> Alignments:
    """Match every output frame with its input frame and with the next output frame.

    After a failed match the last matched matrix is used, whether it is a B or a T, as in DIFRINT and DVS.
    `size`: both are resized to it (DVS: 640x480). `tiles`: correlate tiles too.
    """
    work, result, last = work or Work(), Alignments(), None
    for found in work.map(partial(_match, tiles, work), with_previous(detect_views(pairs, size, work))):
        if result.frames:
            if found.T is None:
                result.failed_T += 1
            else:
                last = found.T
            if last is not None:
                result.T_next_prev.append(last)
            # The input is compared with itself, so its last matrix is a B that is the identity.
            result.T_in.append(np.eye(3) if found.T_in is None else found.T_in)
        if found.B is None:
            result.failed_B += 1
        else:
            last = found.B
            result.measured_B.append(found.B)
        if last is not None:
            result.B_out_in.append(last)
            result.t_s.append(found.t_s)
        if found.black_border is not None:
            result.black_borders.append(found.black_border)
        if found.tiles is not None:
            result.tiles.add(found.tiles)
        result.frames += 1
    return result

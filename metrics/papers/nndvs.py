"""The mode `nndvs`: the metric of "Minimum Latency Deep Online Video Stabilization" (Zhang et al., ICCV 2023)."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import islice

import numpy as np

from stabilize.metrics.model import Judgement
from stabilize.metrics.opencv import cv2
from stabilize.metrics.papers import figures
from stabilize.metrics.papers.alignment import Alignments, Views, detect_views
from stabilize.metrics.papers.framing import protocol_notes, retained_area
from stabilize.metrics.papers.programs import mean_and_min, share_score, stability_scores, sway_notes
from stabilize.metrics.papers.sift import Matrix, homography
from stabilize.metrics.papers.signal import LENGTH_MIN, Stability, stability, stability_caveat
from stabilize.metrics.papers.swap import published_swap_notes
from stabilize.metrics.parallel import Work, with_previous
from stabilize.metrics.protocols import SCRIPT_NOTES
from stabilize.metrics.video import FramePair, FramePairs, Gray, GrayFrame, VideoInfo

SKIPPED_FRAMES = 31  # at the start of every list; `start` in the program
TOO_SHORT = f"too few frames: the NNDVS script skips the first {SKIPPED_FRAMES}"


@dataclass(frozen=True)
class _Step:
    """The motion from the frame before, which is measured in parallel."""

    start: int
    """Index of that frame."""
    H_next_prev: Matrix | None


@dataclass
class KltPath:
    """The program's path of a video: H = motion @ H in float32, starting with the identity."""

    previous: GrayFrame | None = None
    """Last frame that was matched."""
    H: Matrix = field(default_factory=lambda: np.eye(3))
    """Last entry of the path."""
    path: list[Matrix] = field(default_factory=lambda: [np.eye(3)])
    """Accumulated homographies."""
    steps: list[Matrix] = field(default_factory=list)
    """Homographies from each matched frame to the next."""
    failed: int = 0
    """Failed matches."""

    def add(self, frame: GrayFrame, step: _Step | None) -> None:
        """Add a frame. After a failed match the previous frame is kept, as in the program, and `step` is void."""
        if self.previous is None:
            self.previous = frame
            return
        applies = step is not None and step.start == self.previous.index
        motion = step.H_next_prev if step and applies else klt_homography(self.previous.gray, frame.gray)
        if motion is None:
            self.failed += 1
            return
        self.H = (motion @ self.H).astype(np.float32).astype(np.float64)
        self.path.append(self.H)
        self.steps.append(motion)
        self.previous = frame

    @property
    def stability(self) -> Stability:
        """Stability without the first 31 entries; angle atan2(m10, m00)."""
        return stability(self.path[SKIPPED_FRAMES:], "roll")


def klt_homography(prev: Gray, next_: Gray) -> Matrix | None:
    """H_next_prev from FAST corners and one-way Lucas-Kanade, or None for fewer than 4 points."""
    corners = np.array([k.pt for k in cv2.FastFeatureDetector_create().detect(prev, None)], np.float32)
    if len(corners) < 4:
        return None
    criteria = (cv2.TERM_CRITERIA_EPS | cv2.TERM_CRITERIA_COUNT, 10, 0.1)
    next_points, status, _ = cv2.calcOpticalFlowPyrLK(
        prev, next_, corners, None, winSize=(17, 17), maxLevel=4, criteria=criteria
    )
    tracked = status.ravel() == 1
    if tracked.sum() < 4:
        return None
    H, _ = cv2.findHomography(corners[tracked], next_points[tracked], cv2.RANSAC)
    return None if H is None else np.asarray(H, np.float64)


def _track(work: Work, item: tuple[FramePair | None, FramePair]) -> tuple[FramePair, _Step | None, _Step | None]:
    (prev_out, prev_ref), (out, ref) = item[0] or (None, None), item[1]
    out_step = _Step(prev_out.index, klt_homography(prev_out.gray, out.gray)) if prev_out else None
    if prev_ref is None or ref is None:
        return (out, ref), out_step, None
    H = work.of_input.cached(("klt", prev_ref.index, ref.index), klt_homography, prev_ref.gray, ref.gray)
    return (out, ref), out_step, _Step(prev_ref.index, H)


def _add_to_paths(
    pairs: FramePairs, paths: tuple[KltPath, KltPath], result: Alignments, work: Work
) -> Iterator[FramePair]:
    for (out, ref), out_step, ref_step in work.map(partial(_track, work), with_previous(pairs)):
        result.frames += 1
        paths[0].add(out, out_step)
        if ref is not None:
            paths[1].add(ref, ref_step)
        yield out, ref


def _match(views: Views) -> tuple[float, Matrix | None]:
    out, ref = views
    return out.frame.t_s, homography(ref.features, out.features) if ref else None


def track_nndvs(pairs: FramePairs, work: Work) -> tuple[KltPath, KltPath, Alignments]:
    """Return the paths of the output and the input, and their alignment, from gray frames at their own size."""
    out_path, ref_path, alignments = KltPath(), KltPath(), Alignments()
    judged = islice(_add_to_paths(pairs, (out_path, ref_path), alignments, work), SKIPPED_FRAMES, None)
    for t_s, B in work.map(_match, detect_views(judged, None, work)):
        if B is None:
            alignments.failed_B += 1
        else:
            alignments.B_out_in.append(B)
            alignments.t_s.append(t_s)
    return out_path, ref_path, alignments


def score_nndvs(tracks: tuple[KltPath, KltPath, Alignments], out: VideoInfo, ref: VideoInfo) -> Judgement:
    """Return the scores of the mode `nndvs`."""
    out_path, ref_path, alignments = tracks
    crop = np.array([figures.inscribed_area(B, out.size) for B in alignments.B_out_in])
    mean, low = mean_and_min(crop)
    _, distortion = mean_and_min(np.array([figures.singular_ratio(B) for B in alignments.B_out_in]))
    scores = [
        share_score("cropping", mean, alignments),
        share_score("cropping_min", low, alignments),
        share_score("distortion", distortion, alignments),
        *stability_scores(
            out_path.stability,
            ref_path.stability,
            failures=out_path.failed,
            total=max(alignments.frames - 1, 0),
            caveat=stability_caveat(out_path.steps[SKIPPED_FRAMES - 1 :], out.size),
        ),
        share_score("visible", retained_area(alignments.B_out_in, out.size, ref.size), alignments),
    ]
    if alignments.frames < SKIPPED_FRAMES + LENGTH_MIN:
        scores = [score if score.value is not None else replace(score, note=TOO_SHORT) for score in scores]
    notes = published_swap_notes(alignments.B_out_in, out_path.steps, ref_path.steps, out.size, ref.size)
    notes += protocol_notes("nndvs", alignments.B_out_in, (), out.size, ref.size)
    notes += sway_notes(scores) + SCRIPT_NOTES["nndvs"]
    return Judgement("nndvs", out, ref, tuple(scores), notes, {"t_s": np.array(alignments.t_s), "cropping": crop})

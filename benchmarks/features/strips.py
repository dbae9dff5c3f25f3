"""Measure borrowed strips against held-out pixels, and save images in which their faults can be seen.

NAME_worst.png has the worst frame beside its ground truth, in which the strip is outlined. NAME_slits.png has slit
scans along the top, bottom, left and right edge, with one row per frame: the output on the left, and the ground truth
on the right. The red marks between them show the frames in which the slit crosses a strip.
"""

import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory

import cv2
import numpy as np

from ..arguments import make_parser
from ..peers import WORK
from ..quality.corpus.clips import RESERVED, TUNING, cut_of
from ..records import to_json
from ..scenes import clip_file
from ..study import TEXT, Results, Study, finite_median, table
from .held_out import UInt8
from .strip_truth import Sample, StripScores, score_strips, stabilised_samples, wrong_fraction

CROWDED_EDGES = {"concourse": "people", "vlogshops": "people", "vlogwall": "people", "kayak": "edge"}
"""The folders of clips in which people or near objects meet the edge."""
GROUPS = {"tuning": TUNING, "reserved": RESERVED, "people and kayak": tuple(CROWDED_EDGES)}
IMAGES = WORK / "strips"
SLIT_PX = 2  # the distance of a slit from the edge
SLITS = (np.s_[SLIT_PX], np.s_[-1 - SLIT_PX], np.s_[:, SLIT_PX], np.s_[:, -1 - SLIT_PX])
GAP_PX = 6
RED = (0, 0, 255)


def source_of(clip: str) -> Path:
    """Return the file of one of the study's cases."""
    return clip_file(f"{CROWDED_EDGES[clip]}/{clip}.mp4") if clip in CROWDED_EDGES else cut_of(clip)


def measure(clip: str, folder: Path) -> StripScores:
    """Score the strips of a clip."""
    return score_strips(stabilised_samples(source_of(clip), folder))


def summary(results: Results) -> str:
    """Write one column for each group of clips."""
    groups = {name: [results[clip] for clip in clips if clip in results] for name, clips in GROUPS.items()}
    groups = {name: scores for name, scores in groups.items() if scores}
    metrics = (
        ("clips", "frames_percent", len, 0),
        ("clips with a strip", "frames_percent", np.count_nonzero, 0),
        ("frames with a strip (%)", "frames_percent", fmean, 0),
        ("borrowed area, mean (%)", "borrowed_percent", fmean, 2),
        ("stretched area, mean (%)", "stretched_percent", fmean, 3),
        ("wrong area, mean (%)", "wrong_percent", fmean, 4),
        ("wrong area, worst clip (%)", "wrong_percent", max, 3),
        ("wrong area, worst frame (%)", "worst_percent", max, 2),
        ("flicker, median", "flicker", finite_median, 2),
        ("flicker, worst clip", "flicker", np.fmax.reduce, 2),
    )
    rows = [
        [title, *(f"{reduce([one[key] for one in scores]):.{decimals}f}" for scores in groups.values())]
        for title, key, reduce, decimals in metrics
    ]
    return table({"metric": TEXT} | dict.fromkeys(groups, 0), rows)


def save_images(samples: Iterator[Sample], stem: Path) -> Iterator[Sample]:
    """Pass the frames of a clip on, and save its worst frame and its slit scans after the last one."""
    worst, worst_fraction, scans = None, 0.0, []
    for sample in samples:
        if sample.strip.any() and (fraction := wrong_fraction(sample)) >= worst_fraction:
            worst, worst_fraction = sample, fraction
        scans.append([_slit_row(sample, slit) for slit in SLITS])
        yield sample
    if worst is None:
        return
    outlined = worst.truth.copy()
    contours, _ = cv2.findContours(worst.strip.astype(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_NONE)
    cv2.drawContours(outlined, contours, -1, RED)
    cv2.imwrite(f"{stem}_worst.png", np.hstack([_pad(worst.output, 0, GAP_PX), outlined]))
    edges = [np.array(rows) for rows in zip(*scans, strict=True)]
    width = max(edge.shape[1] for edge in edges)
    cv2.imwrite(f"{stem}_slits.png", np.vstack([_pad(edge, GAP_PX, width - edge.shape[1]) for edge in edges]))


def _slit_row(sample: Sample, slit: int | tuple[slice, int]) -> UInt8:
    mark = np.full((GAP_PX, 3), RED if sample.strip[slit].any() else 255, np.uint8)
    return np.concatenate([sample.output[slit], mark, sample.truth[slit]])


def _pad(image: UInt8, below_px: int, right_px: int) -> UInt8:
    return np.pad(image, ((0, below_px), (0, right_px), (0, 0)), constant_values=255)


def main(arguments: Sequence[str]) -> None:
    """Print the results of some clips, and save their images."""
    parser = make_parser("features.strips", __doc__)
    parser.add_argument("clips", nargs="+", metavar="CLIP", help="a case of the study, such as dog, or a video file")
    parser.add_argument("--images", type=Path, default=IMAGES, help="the folder for the images (default: %(default)s)")
    args = parser.parse_args(arguments)
    args.images.mkdir(parents=True, exist_ok=True)
    for clip in args.clips:
        source = source_of(clip) if clip in STUDY.cases else Path(clip)
        with TemporaryDirectory() as folder:
            samples = save_images(stabilised_samples(source, Path(folder)), args.images / Path(clip).stem)
            print(clip, to_json(score_strips(samples)), flush=True)


STUDY = Study([clip for clips in GROUPS.values() for clip in clips], measure, {"strips": summary})

if __name__ == "__main__":
    main(sys.argv[1:])

"""Measure the online solver on the output pixels of real clips, at several look-aheads.

Each clip is cut to 300 frames and a long side of 640 px. Shake, roll and acceleration are ratios of the output's to the
input's. The parameters were chosen on the clips in CHOSEN_ON; the others are held out. With `--peers`, the published
results of other methods are measured beside ours. Set STABILIZE_COMMAND to measure another version.
"""

from __future__ import annotations

import json
import sys
import tempfile
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import asdict, dataclass
from functools import partial
from multiprocessing import get_context
from pathlib import Path

import cv2
import numpy as np

from .. import judge
from ..arguments import make_parser
from ..peers import CLIPS, FFMPEG, WORK, Encoder, call, ours, unfinished
from ..tracks import acceleration_of, three_frame_tracks

HARD = CLIPS.parent / "hard"
FRAMES, VIEW_EVERY = 300, 30
CHOSEN_ON = (
    *("brickpath", "citywalk", "corridor", "cup", "dog", "flamingos", "hallway", "hillpan", "hippo", "palawan"),
    *("plaza", "rotated180", "runselfie", "selfie", "snowboard", "whip"),
)
STILL_PX, STILL_DEG = 0.5, 0.05  # an input with less shake or roll has no meaningful ratio
NEW_JERK_PX = 1.0  # by which the output's worst jerk must exceed the input's, after the magnification by the crop
ENCODER = Encoder("ultrafast", 12)


@dataclass(frozen=True, slots=True)
class Steadiness:
    """The metrics of one video. Lengths are px at a long side of 640."""

    shake_px: float
    roll_deg: float
    acceleration_px: float
    jerk_px: float
    cropping_ratio: float


def measure(video: Path, source: Path | None = None) -> Steadiness:
    """Measure a video, and its cropping ratio if it is the stabilised version of a `source`."""
    tracks, fps = list(three_frame_tracks(judge.frames(video))), judge.frame_rate(video)
    motion = acceleration_of(tracks)
    views = [1.0] if source is None else [judge.visible_share(H) for H in judge.placements(source, video, VIEW_EVERY)]
    ratio = float(np.mean(views))
    return Steadiness(motion.jitter_px(fps), _roll_deg(tracks, fps), motion.mean_px, motion.worst_px, ratio)


def _roll_deg(tracks: Sequence[judge.Float], fps: float) -> float:
    steps = np.array([_rotation(*one[1:]) for one in tracks])
    known = np.flatnonzero(np.isfinite(steps))
    path = np.interp(np.arange(len(steps)), known, steps[known]).cumsum()[:, None]
    return float(np.degrees(np.sqrt(np.mean((path - judge.smooth(path, judge.SMOOTH_S * fps)) ** 2))))


def _rotation(before: judge.Float, after: judge.Float) -> float:
    if len(before) < judge.MIN_INLIERS:
        return np.nan
    matrix = cv2.estimateAffinePartial2D(before.copy(), after.copy(), method=cv2.LMEDS)[0]
    return np.nan if matrix is None else float(np.arctan2(matrix[1, 0], matrix[0, 0]))


def shortened(clip: Path) -> Path:
    """Return the cut of a clip that is measured. The hard clips are short and small already."""
    if clip.parent == HARD:
        return clip
    target = WORK / "online" / f"{clip.stem}.mp4"
    if not target.exists():
        target.parent.mkdir(parents=True, exist_ok=True)
        scale = "scale='min(640,iw)':'min(640,ih)':force_original_aspect_ratio=decrease:force_divisible_by=2"
        with unfinished(target) as part:
            cut = ["-map", "0:v:0", "-vf", scale, "-frames:v", str(FRAMES), *Encoder("veryfast", 14).ffmpeg]
            call([*FFMPEG, "-i", str(clip), *cut, str(part)])
    return target


def run_clip(look_aheads: Sequence[int], peers: bool, clip: Path) -> dict[str, Steadiness]:
    """Return the metrics of the input, of our output at each look-ahead, and of the peers' published results."""
    source = shortened(clip)
    results = {"input": measure(source)}
    with tempfile.TemporaryDirectory() as folder:
        for look_ahead in look_aheads:
            output = Path(folder, "output.mp4")
            ours(source, output, ENCODER, ("--solver", "online", "--look-ahead", str(look_ahead), "--no-cache"))
            results[str(look_ahead)] = measure(output, source)
    published = sorted((HARD / "peers").glob(f"{clip.stem}_*.mp4")) if peers else []
    return results | {file.stem.split("_")[1]: measure(file, source) for file in published}


def summary(pairs: dict[str, tuple[Steadiness, Steadiness]]) -> str:
    """Return the cells of a table row, from the input and the output of some clips."""
    shake = {name: b.shake_px / a.shake_px for name, (a, b) in pairs.items() if a.shake_px > STILL_PX}
    roll = {name: b.roll_deg / a.roll_deg for name, (a, b) in pairs.items() if a.roll_deg > STILL_DEG}
    acceleration = [b.acceleration_px / a.acceleration_px for a, b in pairs.values()]
    ratios = [*shake.values()], [*roll.values()], acceleration, [b.cropping_ratio for _, b in pairs.values()]
    worse = sorted({name for ratio in (shake, roll) for name, value in ratio.items() if value > 1})
    jerks = [name for name, (a, b) in pairs.items() if b.jerk_px * b.cropping_ratio**0.5 > a.jerk_px + NEW_JERK_PX]
    return " | ".join([*(f"{np.nanmedian(values):.2f}" for values in ratios), " ".join(worse), " ".join(jerks)])


def main(arguments: Sequence[str]) -> int:
    """Print each clip's metrics, and their medians. Exit code 2: the clips are missing."""
    parser = make_parser("quality.online", __doc__)
    parser.add_argument("--look-ahead", type=int, nargs="+", default=[0, 10, 30], metavar="FRAMES")
    parser.add_argument("--clips", nargs="+", metavar="NAME", help="default: all")
    parser.add_argument("--peers", action="store_true", help="also measure the published results of other methods")
    parser.add_argument("--jobs", type=int, default=2, help="clips at a time (default: %(default)s)")
    parser.add_argument("--json", type=Path, default=WORK / "online.json", help="default: %(default)s")
    args = parser.parse_args(arguments)
    clips = [one for one in sorted([*CLIPS.glob("*"), *HARD.glob("*.mp4")]) if one.stem in (args.clips or [one.stem])]
    if not clips:
        print(f"no such clips in {CLIPS} or {HARD}")
        return 2
    results = {}
    print("| clip | method | shake, px | roll, degrees | acceleration, px | jerk, px | cropping ratio |")
    with ProcessPoolExecutor(args.jobs, get_context("spawn")) as pool:
        for clip, methods in zip(clips, pool.map(partial(run_clip, args.look_ahead, args.peers), clips), strict=True):
            results[clip.stem] = methods
            for method, one in methods.items():
                cells = " | ".join(f"{value:.2f}" for value in asdict(one).values())
                print(f"| {clip.stem} | {method} | {cells} |", flush=True)
    args.json.parent.mkdir(parents=True, exist_ok=True)
    args.json.write_text(json.dumps(results, default=asdict, indent=1) + "\n")
    print("\n| look-ahead | clips | shake | roll | acceleration | cropping ratio | shakier | new jerk |")
    groups = {"all": [*results], "held out": [name for name in results if name not in CHOSEN_ON]}
    for method in map(str, args.look_ahead):
        for group, names in groups.items():
            pairs = {name: (results[name]["input"], results[name][method]) for name in names}
            if pairs:
                print(f"| {method} | {group} | {summary(pairs)} |")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

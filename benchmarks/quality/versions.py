"""Score an input and its stabilised versions together, on the frame pairs that can be fitted in all of them."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

import numpy as np

from .. import judge
from ..peers import Encoder, PeerError, ours, vidstab

ENCODER = Encoder("veryfast", 18)
INPUT = "input"


@dataclass(frozen=True, slots=True)
class Score:
    """The metrics of docs/internals/benchmarks/quality.md. Lengths are px at a long side of 640."""

    shake: float
    roll: float
    """Degrees."""
    acceleration: float
    cropping_ratio: float
    distortion: float
    fitted: float
    """The fraction of the frame pairs that were scored."""
    aligned: int
    """The number of frames behind the cropping ratio and the distortion."""
    vibration: float


def write_ours(source: Path, folder: Path, *options: str) -> Path:
    """Stabilise a clip into a folder, and return the output."""
    target = folder / f"stabilize{''.join(options)}.mp4"
    ours(source, target, ENCODER, options)
    return target


def write_vidstab(source: Path, folder: Path, smoothing: int = 30) -> Path:
    """Stabilise a clip with vid.stab into a folder, and return the output."""
    target = folder / f"vidstab{smoothing}.mp4"
    vidstab(source, target, ENCODER, smoothing)
    return target


def score_versions(source: Path, outputs: Mapping[str, Path]) -> dict[str, Score]:
    """Return the scores of `INPUT` and of each output. Raises PeerError if their numbers of frames differ."""
    steps = {name: judge.steps_of(video) for name, video in {INPUT: source, **outputs}.items()}
    counts = {name: len(one.found) + 1 for name, one in steps.items()}
    if len(set(counts.values())) > 1:
        raise PeerError(f"the versions of {source.name} have different numbers of frames: {counts}")
    fitted = np.all([one.found for one in steps.values()], axis=0)
    height, width = next(judge.frames(source)).shape
    scores = {}
    for name, own in steps.items():
        shake = judge.shake(own, np.asarray(fitted), steps[INPUT].fps)
        warps = [np.eye(3)] if name == INPUT else judge.placements(source, outputs[name])
        view = float(np.median([judge.visible_share(H) for H in warps] or np.nan))
        distortion = float(np.mean([judge.isotropy(H, width / height) for H in warps] or np.nan))
        scores[name] = Score(
            shake.jitter_px,
            shake.roll_deg,
            shake.accel_px,
            view,
            distortion,
            shake.judged,
            len(warps),
            shake.vibration_px,
        )
    return scores

"""The core of the quality gate: generated clips, scored by following true points of the scene through the warp fields.

No tracker takes part in these scores, so a warp that fits the noise of its tracks loses. No private data is needed.
"""

import tempfile
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

import stabilize
from samples import CLIPS, CameraMotion, ClipSpec, sample_log, write_log
from stabilize.pipeline.route import solve_motion
from stabilize.pipeline.stages.sync import synchronise_motion
from tests.generated import generated_clip

from ..scenes import SAMPLES, clip_file
from . import depth_truth, depth_warps
from .corpus.clips import Tracks, long_track_pairs, stack_tracks
from .corpus.measuring import Version
from .corpus.scores import Scores, Warps, score
from .corpus.warps import configure
from .depth_scores import nearest_groups, score_warps

DURATION_S = 2.5


@dataclass(frozen=True, slots=True)
class TrueClip:
    """A generated clip. If it has a gyroscope, it is stabilised without and with its log."""

    spec: ClipSpec
    crf: int | None = 18
    """None for a clip that is committed. Strong compression would move the pixels away from the true points."""

    def video(self) -> Path:
        """Return the file, which is generated on first use."""
        if self.crf is None:
            return clip_file(f"{SAMPLES}{self.spec.name}.mp4")
        return generated_clip(self.spec, crf=self.crf, preset="veryfast")


def _short(name: str) -> ClipSpec:
    return replace(CLIPS[name], duration_s=DURATION_S)


BLACKOUT = ((1.0, 1.0), (1.05, 0.0), (1.4, 0.0), (1.45, 1.0))  # (time in s, gain): only a log can bridge it
TRUE_CLIPS = {
    "true_hold": TrueClip(CLIPS["handheld"], crf=None),
    "true_walk": TrueClip(CLIPS["walk"], crf=None),
    "true_vibration": TrueClip(CLIPS["shutter"], crf=None),
    "true_vibration_columns": TrueClip(_short("shutter-columns")),
    "true_pan": TrueClip(_short("pan")),
    "true_parallax": TrueClip(_short("near-market")),
    "true_plain_wall": TrueClip(_short("plain"), crf=8),  # at 18, the encoder removes its faint texture
    "true_crowd": TrueClip(_short("crowd")),
    "true_tripod": TrueClip(replace(_short("handheld"), motion=CameraMotion(), gyro=None)),
    "true_noise": TrueClip(replace(_short("flat-noise"), gyro=CLIPS["walk"].gyro)),
    "true_compression": TrueClip(_short("flat-walk"), crf=24),
    "true_blackout": TrueClip(replace(_short("flat-handheld"), gain_keys=BLACKOUT, gyro=CLIPS["walk"].gyro)),
}


def run_names(name: str) -> tuple[str, ...]:
    """Return the names of a clip's runs: without its log, and with it if it has one."""
    return (name, f"{name}+log") if TRUE_CLIPS[name].spec.gyro else (name,)


def measure_true_clip(name: str, version: Version) -> dict[str, Scores]:
    """Stabilise a clip in this process, with the settings and parameters of a version, and score each run."""
    clip, results = TRUE_CLIPS[name], {}
    config, parameters = configure(version.preset, version.settings, version.parameters)
    motion = stabilize.analyse(clip.video(), config, parameters=parameters)
    groups = depth_truth.scene_tracks(clip.spec)
    with tempfile.TemporaryDirectory() as folder:
        log = Path(folder, "log.csv")
        if clip.spec.gyro:
            write_log(sample_log(clip.spec), log)
        for run, gyro in zip(run_names(name), (None, log), strict=False):
            synchronised = synchronise_motion(motion, None, gyro, config.gyro, parameters=parameters.fusion)
            path = solve_motion(motion, config, synchronised, parameters=parameters).path
            results[run] = true_scores(depth_warps.Warps.from_path(path), clip.spec, groups)
    return results


def true_scores(warps: depth_warps.Warps, spec: ClipSpec, groups: Sequence[depth_truth.Tracks]) -> Scores:
    """Return the metrics of the corpus at true points, and three that only ground truth can give."""
    scores = score(_as_corpus_tracks(groups, spec.fps), Warps.from_fields(warps.source_px, warps.size))
    del scores["curvature"]  # A correct warp curves a frame with rolling shutter; `line_bend` measures what is wrong.
    true = score_warps(warps, spec, groups)
    return scores | {"acceleration_rms": true.acceleration_rms, "pinhole": true.pinhole, "line_bend": true.bend}


def _as_corpus_tracks(groups: Sequence[depth_truth.Tracks], fps: float) -> Tracks:
    """Cut the true tracks into the pieces that the reference tracker gives for a real clip."""
    short = [groups[number].input_px[row - 1 : row + 2] for number, row in nearest_groups(groups)]
    lag, long = long_track_pairs(fps), []
    seeds = np.array([group.seed for group in groups])
    for first in range(0, groups[-1].frames.stop - lag, lag):
        group = groups[int(np.abs(seeds - first - lag / 2).argmin())]
        long.append(group.input_px[[group.frames.index(first), group.frames.index(first + lag)]])
    return Tracks(stack_tracks(short), stack_tracks(long), fps)

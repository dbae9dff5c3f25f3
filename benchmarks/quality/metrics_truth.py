"""Generated inputs and their outputs, with the true camera motion of both, for checking `stabilize metrics`.

The true motion of a frame pair is the similarity that fits evenly spread points of the static scene best. For an
output, those points are followed through the warp fields.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

import stabilize
from samples import CLIPS

from .. import peers
from ..judge import Float
from .depth_truth import Tracks, scene_tracks
from .depth_warps import Warps
from .ground_truth import TRUE_CLIPS, TrueClip

type Rectangle = tuple[int, int, int, int]  # left, top, width and height in px
LOGO, DASHBOARD = (500, 16, 120, 56), (0, 250, 640, 110)
CRF = 14  # Stronger compression moves the pixels away from the true points.


@dataclass(frozen=True, slots=True)
class Case:
    """A generated clip, optionally with a textured rectangle that is fixed to the camera."""

    clip: TrueClip
    overlay: Rectangle | None = None


CASES = {
    "handheld": Case(TRUE_CLIPS["true_hold"]),
    "walk": Case(TRUE_CLIPS["true_walk"]),
    "rolling shutter": Case(TRUE_CLIPS["true_vibration"]),
    "pan": Case(TRUE_CLIPS["true_pan"]),
    "near objects": Case(TRUE_CLIPS["true_parallax"]),
    "noise": Case(TRUE_CLIPS["true_noise"]),
    "crowd": Case(TRUE_CLIPS["true_crowd"]),
    "passer-by": Case(TrueClip(CLIPS["flat-foreground"])),
    "person": Case(TrueClip(replace(CLIPS["person-45"], duration_s=4))),
    "logo": Case(TRUE_CLIPS["true_hold"], LOGO),
    "dashboard": Case(TRUE_CLIPS["true_hold"], DASHBOARD),
}


def write_case(case: Case, source: Path, output: Path) -> tuple[Float, Float]:
    """Write the input and its stabilised output. Return the true steps (n-1, 4) of both."""
    filters = ["-c", "copy"]
    if case.overlay:
        left, top, width, height = case.overlay
        patch = f"split[scene][still];[still]trim=end_frame=1,crop={width}:{height},vflip[patch]"
        filters = ["-vf", f"{patch};[scene][patch]overlay={left}:{top}", "-crf", str(CRF), "-preset", "veryfast"]
    peers.call([*peers.FFMPEG, "-i", str(case.clip.video()), *filters, str(source)])
    path = stabilize.solve(stabilize.analyse(source))
    stabilize.render(source, path, output, crf=CRF, encoder_preset="veryfast")
    warps, groups = Warps.from_path(path), scene_tracks(case.clip.spec)
    return true_steps(Warps.identity(len(warps.source_px), warps.size), groups, case), true_steps(warps, groups, case)


def true_steps(warps: Warps, groups: Sequence[Tracks], case: Case) -> Float:
    """Return (dx, dy, roll, log scale) of each pair of warped frames, with the shift as a fraction of the long side."""
    steps, centre = [], (np.array(warps.size) - 1) / 2
    corner, extent = np.reshape(case.overlay or (0, 0, 0, 0), (2, 2))
    for frame in range(len(warps.source_px) - 1):
        group = groups[int(np.argmin([abs(one.seed - frame) for one in groups]))]
        points = group.input_px[group.frames.index(frame) :][:2]
        is_covered = ((points[0] > corner) & (points[0] < corner + extent)).all(axis=1)
        start, end = ((warps.to_output(frame + k, points[k]) - centre) @ [1, 1j] / max(warps.size) for k in (0, 1))
        is_seen = np.isfinite(start + end) & ~is_covered
        scaled_rotation, shift = np.polyfit(start[is_seen], end[is_seen], 1)
        steps.append([shift.real, shift.imag, np.angle(scaled_rotation), np.log(abs(scaled_rotation))])
    return np.array(steps)

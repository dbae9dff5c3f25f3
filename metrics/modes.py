"""The table of modes: how each reads the videos, what it tracks in their frames, and how it scores that."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

from stabilize.metrics import scene_scores
from stabilize.metrics.errors import UsageError
from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.paired import Paired
from stabilize.metrics.model import Judgement
from stabilize.metrics.papers import nndvs, programs
from stabilize.metrics.parallel import Work
from stabilize.metrics.sphere import scores as sphere


@dataclass(frozen=True)
class Mode[Tracks]:
    """One set of metric definitions."""

    track: Callable[[Paired, Work], Tracks]
    """Makes the one pass over the frames."""
    score: Callable[[Tracks, Paired], Judgement]
    """Computes the scores from its result."""
    is_script: bool = False
    """Whether it reproduces a paper's script. That measures the stored pixels, and needs an input for all but
    stability. The other modes read frames at analysis size, and first undo how a video was stored."""
    has_full_size_features: bool = False
    """Whether it detects SIFT features at full size. All such modes detect the same ones."""
    is_timed: bool = False
    """Whether its scores depend on the frame rate."""

    def footage(self, video: Footage) -> Footage:
        """Return a video in the size in which this mode reads it."""
        return video if self.is_script else video.small


def _program(name: str, *, has_full_size_features: bool) -> Mode[Any]:
    return Mode(
        lambda paired, work: programs.track_program(name, paired.pairs, work),
        lambda tracks, paired: programs.score_program(name, tracks, paired.out, paired.ref or paired.out),
        is_script=True,
        has_full_size_features=has_full_size_features,
    )


MODE_TABLE: dict[str, Mode[Any]] = {
    "robust": Mode(scene_scores.track_scene, scene_scores.score_scene, is_timed=True),
    "dvs": _program("dvs", has_full_size_features=False),
    "difrint": _program("difrint", has_full_size_features=True),
    "difrint-v0": _program("difrint-v0", has_full_size_features=True),
    "nndvs": Mode(
        lambda paired, work: nndvs.track_nndvs(paired.pairs, work),
        lambda tracks, paired: nndvs.score_nndvs(tracks, paired.out, paired.ref or paired.out),
        is_script=True,
        has_full_size_features=True,
    ),
    "flow": Mode(scene_scores.track_scene_flow, scene_scores.score_scene_flow),
}
SPHERE_MODE = Mode(
    lambda paired, work: sphere.track_spheres(paired.pairs, work),
    lambda tracks, paired: sphere.score_spheres(tracks, paired.out, paired.ref),
    is_timed=True,
)
"""Takes the place of `robust` for 360-degree video."""
MODES = tuple(MODE_TABLE)
"""The metric definitions: `robust` (the default), the scripts of published papers, and accumulated optical flow."""


def parse_modes(names: Iterable[str]) -> tuple[str, ...]:
    """Return the modes of all `--mode` options, which may be lists with commas. Raises like `check_mode`."""
    modes = tuple(dict.fromkeys(mode.strip().lower() for name in names for mode in name.split(","))) or ("robust",)
    for mode in modes:
        check_mode(mode)
    return modes


def check_mode(mode: str) -> None:
    """Raise `UsageError` for an unknown mode."""
    if mode not in MODES:
        raise UsageError(f"unknown mode {mode!r}; choose from {', '.join(MODES)}")

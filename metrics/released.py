"""The released functions that tracked and scored in one call. The route of the metrics takes these steps in turn."""

from __future__ import annotations

from stabilize.metrics.compat import nndvs, programs
from stabilize.metrics.model import Judgement
from stabilize.metrics.parallel import Work
from stabilize.metrics.sphere import scores as sphere
from stabilize.metrics.video import FramePairs, VideoInfo


def judge_program(mode: str, pairs: FramePairs, out: VideoInfo, ref: VideoInfo, work: Work | None = None) -> Judgement:
    """Return the scores of one of `PROGRAMS`."""
    return programs.score_program(mode, programs.track_program(mode, pairs, work or Work()), out, ref)


def judge_nndvs(pairs: FramePairs, out: VideoInfo, ref: VideoInfo, work: Work | None = None) -> Judgement:
    """Return the scores of the mode `nndvs`."""
    return nndvs.score_nndvs(nndvs.track_nndvs(pairs, work or Work()), out, ref)


def judge_sphere(pairs: FramePairs, out: VideoInfo, ref: VideoInfo | None, work: Work) -> Judgement:
    """Return the scores of an equirectangular output."""
    return sphere.score_spheres(sphere.track_spheres(pairs, work), out, ref)

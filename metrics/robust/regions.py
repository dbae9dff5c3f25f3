"""The part of each video that is measured: inside the black bars, and outside static overlays."""

from __future__ import annotations

from dataclasses import astuple, dataclass

import numpy as np

from stabilize.metrics.footage import Footage
from stabilize.metrics.model import Timing
from stabilize.metrics.robust.align import warp
from stabilize.metrics.scene import Bars, Mask, find_overlays
from stabilize.metrics.similarity import describe, match

MATCH_LONG_SIDE_PX = 256
SAME_ASPECT = 0.02  # relative difference of two aspect ratios


@dataclass(frozen=True)
class Region:
    """What is excluded from the measurement of one video."""

    bars: Bars
    overlays: Mask | None
    """At analysis size, within the bars; None if there are no overlays."""

    def notes(self, name: str) -> tuple[str, ...]:
        """Tell the user what was excluded."""
        found = ["black bars"] * (self.bars != Bars()) + ["static overlays"] * (self.overlays is not None)
        return (f"{name}: {' and '.join(found)} were excluded from the measurement",) if found else ()


def own_region(video: Footage) -> Region:
    """Return the region of an input, or of an output that is measured alone."""
    scene = video.scene
    return Region(scene.bars, scene.overlays if scene.samples and scene.overlays.any() else None)


def output_region(out: Footage, ref: Footage, timing: Timing) -> Region:
    """Return the region of an output, using its input to tell the scene from what was added.

    Black edges that the input lacks are borders of the stabiliser, and are measured, unless they pad the video to
    another aspect ratio. An overlay of the input moves with the warp, so every place that it reaches is excluded.
    """
    (out_w, out_h), (ref_w, ref_h) = out.info.size, ref.info.size
    is_padded = abs(out_w * ref_h / (out_h * ref_w) - 1) > SAME_ASPECT
    bars = out.scene.bars if is_padded else Bars(*map(min, astuple(out.scene.bars), astuple(ref.scene.bars)))
    if not out.scene.samples or all(own_region(video).overlays is None for video in (out, ref)):
        return Region(bars, None)
    samples = [bars.remove(frame.gray) for frame in out.scene.samples]
    shape, scene = samples[0].shape, []
    overlays = np.zeros(shape, bool)
    for frame, source in ref.frames_at(out.scene.samples, timing):
        features = describe(bars.remove(frame.gray), np.zeros(shape, bool), MATCH_LONG_SIDE_PX)
        if found := match(ref.scene.features(source, MATCH_LONG_SIDE_PX), features):
            scene.append(warp(ref.scene.bars.remove(source.gray), found.H_second_first, shape))
            overlays |= warp(ref.scene.overlays.astype(np.uint8), found.H_second_first, shape) > 0
    overlays |= find_overlays(samples, scene)
    return Region(bars, overlays if overlays.any() else None)

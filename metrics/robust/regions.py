"""The part of each video that is measured: inside the black bars, and outside static overlays."""

from dataclasses import astuple, dataclass

import numpy as np

from stabilize.metrics.inputs.footage import Footage
from stabilize.metrics.inputs.scene import Bars, Mask, find_bars, find_overlays
from stabilize.metrics.inputs.similarity import describe, match
from stabilize.metrics.inputs.storage import storage_note
from stabilize.metrics.model import Timing
from stabilize.metrics.opencv import cv2
from stabilize.metrics.robust.align import warp
from stabilize.notes.note import UNTYPED, remark

MATCH_LONG_SIDE_PX = 256
SAME_ASPECT = 0.02  # relative difference of two aspect ratios
SAME_SIZE = 0.01  # relative difference of two lengths, one of which was measured at analysis size


@dataclass(frozen=True)
class Region:
    """What is excluded from the measurement of one video."""

    bars: Bars
    overlays: Mask | None
    """At analysis size, within the bars; None if there are no overlays."""
    is_padded: bool = False
    """Whether the bars were added when an output was stored."""

    def notes(self, name: str) -> tuple[str, ...]:
        """Tell the user what was excluded."""
        has_bars = self.bars != Bars() and not self.is_padded
        found = ["black bars"] * has_bars + ["static overlays"] * (self.overlays is not None)
        excluded = remark(UNTYPED, f"{' and '.join(found)} were excluded from the measurement", name)
        return (storage_note(name, "padding with bars"),) * self.is_padded + (excluded,) * bool(found)


def own_region(video: Footage) -> Region:
    """Return the region of an input, or of an output that is measured alone."""
    scene = video.scene
    return Region(scene.bars, scene.overlays if scene.samples and scene.overlays.any() else None)


def output_region(out: Footage, ref: Footage, timing: Timing) -> Region:
    """Return the region of an output, using its input to tell the scene from what was added.

    Black edges that the input lacks are borders of the stabiliser, and are measured, unless they are padding.
    An overlay of the input moves with the warp, so every place that it reaches is excluded.
    """
    padding = _padding(out, ref)
    bars = padding or Bars(*map(min, astuple(out.scene.bars), astuple(ref.scene.bars), strict=True))
    is_padded = padding is not None and ref.scene.bars == Bars()
    if not out.scene.samples or all(own_region(video).overlays is None for video in (out, ref)):
        return Region(bars, None, is_padded)
    samples = [bars.remove(frame.gray) for frame in out.scene.samples]
    shape, scene = samples[0].shape, []
    overlays = np.zeros(shape, bool)
    for frame, source in ref.frames_at(out.scene.samples, timing):
        features = describe(bars.remove(frame.gray), np.zeros(shape, bool), MATCH_LONG_SIDE_PX)
        if found := match(ref.scene.features(source, MATCH_LONG_SIDE_PX), features):
            scene.append(warp(ref.scene.bars.remove(source.gray), found.H_second_first, shape))
            overlays |= warp(ref.scene.overlays.astype(np.uint8), found.H_second_first, shape) > 0
    overlays |= find_overlays(samples, scene)
    return Region(bars, overlays if overlays.any() else None, is_padded)


def _padding(out: Footage, ref: Footage) -> Bars | None:
    """Return the output's bars if they pad it to another aspect ratio, or surround a frame of the input's size."""
    if out.info.size == ref.info.size or not out.scene.samples:
        return None
    samples, bars = [frame.gray for frame in out.scene.samples], out.scene.bars
    if bars == Bars():  # Padding of another colour has that of the corner. Unlike a plain sky, it is on both sides.
        samples = [cv2.absdiff(gray, np.full_like(gray, samples[0][0, 0])) for gray in samples]
        bars = find_bars(samples)
        if not (min(bars.left, bars.right) or min(bars.top, bars.bottom)):
            return None
    exact = find_bars(samples, with_rim=False)
    (out_w, out_h), (ref_w, ref_h) = out.info.size, ref.info.size
    has_other_aspect = abs(out_w * ref_h / (out_h * ref_w) - 1) > SAME_ASPECT
    if not (has_other_aspect or np.allclose(exact.inner_size(out.info.size), ref.info.size, rtol=SAME_SIZE)):
        return None
    # A rim that only the output lost would count as a crop.
    sides = zip(astuple(ref.scene.bars), astuple(bars), astuple(exact), strict=True)
    return Bars(*(with_rim if of_input else without_rim for of_input, with_rim, without_rim in sides))

"""People and background as two layers of `fill`, each of which comes from the neighbours by its own motion.

A neighbour that is laid by the background's motion shows a person in the wrong place: a mouth on a neck.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32, UInt8, WarpField
from stabilize.nets.person_segmentation import PeopleNet, people_net
from stabilize.rendering.fill.layers import FLOW_MAX_NODES
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.rgb import frame_to_rgb, signal_levels

SHARE_MIN = 0.02  # of a frame, from which on people are a layer
SURE = 0.93  # mean chance within a person
SAME = 0.7  # intersection over union of the masks of the same people in two frames
AROUND = np.ones((7, 7), np.uint8)  # samples of an overview at a person's edge that may be either: hair, blur
POINTS_MAX, POINTS_MIN = 60, 8  # by which people are followed
OFF_SAMPLES = 1.5  # beyond which a point does not move with the others
APART_SAMPLES = FLOW_MAX_NODES  # between people and background, up to which dense flow lays both as one


@dataclass(frozen=True, slots=True)
class People:
    """Those of one frame."""

    source: SourceFrame
    points: Float32
    """(k, 1, 2) corners on them, in the frame's overview."""
    net: PeopleNet
    rotation: int | None
    """By which players turn the frames."""

    def mask(self, source: SourceFrame) -> Float32:
        """1 where the overview of this frame or another shows people, else 0."""
        return _mask(source, self.net, self.rotation)

    def behind(self, source: SourceFrame) -> Float32:
        """1 where it surely shows none."""
        return np.asarray(1 - cv2.dilate(self.mask(source), AROUND), np.float32)

    def field(self, own: WarpField, other: SourceFrame) -> WarpField | None:
        """The field that lays the people of another frame where `own` lays these; None where they are not found."""
        there, found, _ = cv2.calcOpticalFlowPyrLK(_gray(self.source), _gray(other), self.points, self.points.copy())
        if found.sum() < POINTS_MIN:
            return None
        scale = self.source.px_per_sample
        before, after = ((points[found > 0] + 0.5) * scale - 0.5 for points in (self.points, there))
        motion, agree = cv2.estimateAffinePartial2D(before, after, ransacReprojThreshold=OFF_SAMPLES * scale)
        if motion is None or agree.sum() < POINTS_MIN or not np.isfinite(motion).all():
            return None
        if not _same(self.mask(self.source), self.mask(other), np.asarray(motion / (1, 1, scale), np.float32)):
            return None
        return WarpField(np.asarray(cv2.transform(own.source_px, motion), np.float32))

    def move_apart(self, own: WarpField, theirs: WarpField, of_background: WarpField) -> bool:
        """Whether their field of another frame is not the background's: a bush, too, may be taken for a person."""
        scale = self.source.px_per_sample
        middle = np.linalg.norm(own.source_px - scale * self.points.mean(axis=0), axis=2).argmin()
        apart = (theirs.source_px - of_background.source_px).reshape(-1, 2)[middle]
        return bool(np.linalg.norm(apart) > APART_SAMPLES * scale)


def people_in(source: SourceFrame, rotation: int | None) -> People | None:
    """None where a frame shows too little of any, or the network's weights are not here."""
    net = people_net()
    if net is None or not (mask := _mask(source, net, rotation)).any():
        return None
    inner = cv2.erode(mask.astype(np.uint8), AROUND)
    points = cv2.goodFeaturesToTrack(_gray(source), POINTS_MAX, 0.01, 4, mask=inner)
    return None if points is None else People(source, np.asarray(points, np.float32), net, rotation)


def _mask(source: SourceFrame, net: PeopleNet, rotation: int | None) -> Float32:
    if net not in source.masks:
        rows, cols = source.overview.shape
        chance = net.mask(frame_to_rgb(source.frame, signal_levels(source.frame), (cols, rows)), rotation)
        source.masks[net] = _sure_parts(chance)
    return source.masks[net]


def _sure_parts(chance: Float32) -> Float32:
    """1 in those parts that are large, and surely people: what the network sees in rocks and snow is faint."""
    part = np.asarray(cv2.connectedComponents((chance > 0.5).astype(np.uint8))[1], np.intp)
    area = np.bincount(part.ravel())
    is_sure = (area > SHARE_MIN * part.size) & (np.bincount(part.ravel(), chance.ravel()) > SURE * area)
    return np.asarray(is_sure[part], np.float32)


def _same(mask: Float32, other: Float32, motion: Float32) -> bool:
    """Whether a `motion` (2, 3) leads one mask onto another, as far as both frames reach."""
    moved = cv2.warpAffine(mask, motion, mask.shape[::-1], flags=cv2.INTER_NEAREST, borderValue=-1)
    return bool(other[moved > 0].sum() > SAME * np.maximum(moved, other)[moved >= 0].sum())


def _gray(source: SourceFrame) -> UInt8:
    return source.overview.astype(np.uint8)

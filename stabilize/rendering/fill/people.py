"""Segment and track people, so that border filling can align them separately from the background.

A neighbour that is aligned by the background's motion shows a person in the wrong place, such as a mouth on a neck.
"""

from dataclasses import dataclass

import cv2
import numpy as np

from stabilize.core import Float32, UInt8, WarpField
from stabilize.nets.person_segmentation import PeopleNet, people_net
from stabilize.rendering.frames.matching import SourceFrame
from stabilize.rendering.frames.rgb import frame_to_rgb, signal_levels

AREA_MIN = 0.02  # the fraction of the frame that a person must cover
PROBABILITY_MIN = 0.93  # the least mean probability within a person's region
IOU_MIN = 0.7  # the least intersection over union of the masks of the same people in two frames
EDGE_KERNEL = np.ones((7, 7), np.uint8)  # the uncertain band at a person's edge (hair, blur), in overview samples
POINTS_MAX, POINTS_MIN = 60, 8  # the number of corners by which people are tracked
INLIER_SAMPLES = 1.5  # the RANSAC inlier threshold, in overview samples
FACE_PROBABILITY_MIN = 0.3  # lower than for a layer, because a face that the edge cuts is recognised less surely
BODY_HEIGHT_FRACTION = 0.2  # of the frame, at its bottom
SHOULDER_WIDTH_MIN = 1.5  # over the width of the head
HEAD_ASPECT_RATIO = 1.5  # the height of a head at most, over the width of the upper third of a silhouette
OFFSET_MAX_SAMPLES = 12.0  # up to this offset between people and background, dense flow aligns both


@dataclass(frozen=True, slots=True)
class People:
    """The people in one frame."""

    source: SourceFrame
    points: Float32
    """(k, 1, 2) corners on them, in the frame's overview."""
    net: PeopleNet
    rotation: int | None
    """The display rotation of the video, in degrees."""

    def mask(self, source: SourceFrame) -> Float32:
        """Return a mask of the overview of this frame or another that is 1 on people, else 0."""
        return _mask(source, self.net, self.rotation)

    def behind(self, source: SourceFrame) -> Float32:
        """Return a mask of a frame's overview that is 1 where it certainly shows background."""
        return np.asarray(1 - cv2.dilate(self.mask(source), EDGE_KERNEL), np.float32)

    def field(self, own: WarpField, other: SourceFrame) -> WarpField | None:
        """Return the field that warps the people of another frame to where `own` warps these; None if they are lost."""
        tracked, found, _ = cv2.calcOpticalFlowPyrLK(_gray(self.source), _gray(other), self.points, self.points.copy())
        if found.sum() < POINTS_MIN:
            return None
        scale = self.source.px_per_sample
        before, after = ((points[found > 0] + 0.5) * scale - 0.5 for points in (self.points, tracked))
        motion, inliers = cv2.estimateAffinePartial2D(before, after, ransacReprojThreshold=INLIER_SAMPLES * scale)
        if motion is None or inliers.sum() < POINTS_MIN or not np.isfinite(motion).all():
            return None
        if not _masks_match(self.mask(self.source), self.mask(other), np.asarray(motion / (1, 1, scale), np.float32)):
            return None
        return WarpField(np.asarray(cv2.transform(own.source_px, motion), np.float32))

    def move_apart(self, own: WarpField, theirs: WarpField, of_background: WarpField) -> bool:
        """Return whether their field in another frame differs from the background's; a bush may pass for a person."""
        scale = self.source.px_per_sample
        middle = np.linalg.norm(own.source_px - scale * self.points.mean(axis=0), axis=2).argmin()
        offset = (theirs.source_px - of_background.source_px).reshape(-1, 2)[middle]
        return bool(np.linalg.norm(offset) > OFFSET_MAX_SAMPLES * scale)


def detect_people(source: SourceFrame, rotation: int | None) -> People | None:
    """Find the people in a frame. Return None if they cover too little of it or the network's weights are missing."""
    net = people_net()
    if net is None or not (mask := _mask(source, net, rotation)).any():
        return None
    inner = cv2.erode(mask.astype(np.uint8), EDGE_KERNEL)
    points = cv2.goodFeaturesToTrack(_gray(source), POINTS_MAX, 0.01, 4, mask=inner)
    return None if points is None else People(source, np.asarray(points, np.float32), net, rotation)


def background_mask(source: SourceFrame, rotation: int | None) -> Float32 | None:
    """Return `People.behind` for any frame, or None if no people are found in it."""
    people = detect_people(source, rotation)
    return None if people is None else people.behind(source)


def stretchable_mask(source: SourceFrame, rotation: int | None) -> Float32 | None:
    """Return a mask of a frame's overview that is 0 wherever a face may be; None without the network's weights.

    A face may be in any part of a person, except in the body below a head and shoulders at the bottom of the frame.
    """
    if (net := people_net()) is None:
        return None
    turns = (rotation or 0) // 90
    upright = np.rot90(_probability(source, net, rotation), -turns)
    people = np.ascontiguousarray(upright > FACE_PROBABILITY_MIN, np.uint8)
    _, labels, boxes, _ = cv2.connectedComponentsWithStats(people)
    body_rows = slice(round((1 - BODY_HEIGHT_FRACTION) * len(people)), None)
    for label in set(map(int, np.unique(labels[body_rows]))) - {0}:
        top, height = boxes[label, [cv2.CC_STAT_TOP, cv2.CC_STAT_HEIGHT]]
        head_width = (labels[top : top + height // 3 + 1] == label).sum(axis=1).max()
        is_body = labels[body_rows] == label
        has_shoulders = is_body.sum(axis=1).max() > SHOULDER_WIDTH_MIN * head_width
        if has_shoulders and top + HEAD_ASPECT_RATIO * head_width < body_rows.start:
            people[body_rows][is_body] = 0
    return np.asarray(1 - np.rot90(cv2.dilate(people, EDGE_KERNEL), turns), np.float32, order="C")


def _mask(source: SourceFrame, net: PeopleNet, rotation: int | None) -> Float32:
    if net not in source.masks:
        source.masks[net] = _confident_components(_probability(source, net, rotation))
    return source.masks[net]


def _probability(source: SourceFrame, net: PeopleNet, rotation: int | None) -> Float32:
    if (key := (net, "probability")) not in source.masks:
        rows, cols = source.overview.shape
        source.masks[key] = net.mask(frame_to_rgb(source.frame, signal_levels(source.frame), (cols, rows)), rotation)
    return source.masks[key]


def _confident_components(probability: Float32) -> Float32:
    """Return a mask of the large, confident components: false detections in rocks and snow have low probability."""
    labels = np.asarray(cv2.connectedComponents((probability > 0.5).astype(np.uint8))[1], np.intp)
    area = np.bincount(labels.ravel())
    is_confident = (area > AREA_MIN * labels.size) & (
        np.bincount(labels.ravel(), probability.ravel()) > PROBABILITY_MIN * area
    )
    return np.asarray(is_confident[labels], np.float32)


def _masks_match(mask: Float32, other: Float32, motion: Float32) -> bool:
    """Return whether an affine `motion` (2, 3) maps one mask onto another, within the overlap of both frames."""
    moved = cv2.warpAffine(mask, motion, mask.shape[::-1], flags=cv2.INTER_NEAREST, borderValue=-1)
    return bool(other[moved > 0].sum() > IOU_MIN * np.maximum(moved, other)[moved >= 0].sum())


def _gray(source: SourceFrame) -> UInt8:
    return source.overview.astype(np.uint8)

"""The regions of a frame that a viewer would look at: people, and what moves against its surroundings.

`layers.subject` needs many point tracks, and a person who covers 2 % of the frame has about five. Dense flow and person
segmentation see that person, but are too slow for every run and too coarse to stabilise with. They serve only framing.
"""

from collections.abc import Iterable

import cv2
import numpy as np

from stabilize.core import Float, Float32, FrameGeometry, UInt8
from stabilize.geometry.flow import dense_flow, warp_by_flow
from stabilize.motion.layers.focus_parameters import FOCUS_PARAMETERS, FocusParameters
from stabilize.nets.person_segmentation import PeopleNet

LONG_SIDE_PX, SHORT_SIDE_MIN_PX = 320, 40  # of the images; with fewer rows, a region has no surroundings


def moving_pixels(
    gray: UInt8, neighbours: Iterable[tuple[UInt8, Float]], parameters: FocusParameters = FOCUS_PARAMETERS
) -> Float32:
    """Return how surely (h, w) each pixel moves against its surroundings, 0 to 1.

    `neighbours` are an earlier and a later image, each with the camera's motion (3, 3) from `gray` to it, in units. A
    pixel has to move against both: against one, so does the background that the object covers there.
    """
    return np.asarray(np.minimum(*(_moving_against(gray, other, H, parameters) for other, H in neighbours)))


def _moving_against(gray: UInt8, other: UInt8, H_other_gray: Float, parameters: FocusParameters) -> Float32:
    thresholds = parameters.saliency
    height, width = gray.shape
    T_px_unit = FrameGeometry(width, height).T_px_unit
    H_px = T_px_unit @ H_other_gray @ np.linalg.inv(T_px_unit)
    flags = cv2.WARP_INVERSE_MAP | cv2.INTER_LINEAR
    aligned = gray.copy()  # what has left the frame seems not to move
    cv2.warpPerspective(other, H_px, (width, height), aligned, flags, cv2.BORDER_TRANSPARENT)
    flow = dense_flow(gray, aligned)
    spacing = thresholds.surround_px
    coarse = np.ascontiguousarray(flow[spacing // 2 :: spacing, spacing // 2 :: spacing])
    surround = np.asarray(cv2.resize(cv2.medianBlur(coarse, 5), (width, height)), np.float32)
    apart = _length(flow - surround) / (1 + _length(surround))  # strong parallax is also uneven
    as_background = _mismatch(gray, aligned, surround, parameters)
    gain = as_background - _mismatch(gray, aligned, flow, parameters)
    in_frame = _mismatch(gray, other, np.zeros_like(flow), parameters) / np.maximum(as_background, 1)
    moves = np.interp(apart, thresholds.flow_px_range, (0, 1)) * np.interp(gain, thresholds.gain_range, (0, 1))
    return np.asarray(moves * np.interp(in_frame, thresholds.overlay_range, (0, 1)), np.float32)


def _length(flow: Float32) -> Float32:
    return np.asarray(np.hypot(flow[..., 0], flow[..., 1]))


def _mismatch(gray: UInt8, other: UInt8, flow: Float32, parameters: FocusParameters) -> Float32:
    """Return the local mean difference (h, w) between two images along a flow, in gray levels."""
    side_px = parameters.saliency.window_px
    difference = cv2.absdiff(warp_by_flow(other, flow), gray)
    return np.asarray(cv2.blur(difference.astype(np.float32), (side_px, side_px)), np.float32)


def person_pixels(
    net: PeopleNet, rgb: UInt8, rotation: int | None, parameters: FocusParameters = FOCUS_PARAMETERS
) -> Float32:
    """Return 1 (h, w) where the network is sure of a person, else 0."""
    thresholds = parameters.saliency
    image, mirror = np.asarray(rgb / 255, np.float32), 0 if (rotation or 0) % 180 else 1
    found = net.mask(image, rotation) > thresholds.person_probability
    if found.mean() > thresholds.area_range[0]:
        found &= np.flip(net.mask(np.flip(image, mirror), rotation), mirror) > thresholds.person_probability
    return found.astype(np.float32)


def salient_regions(
    moving: Float32, rotation: int | None, people: Float32 | None = None, parameters: FocusParameters = FOCUS_PARAMETERS
) -> Float:
    """Return the best regions (k, 6) of the map `people` (h, w), or without it of the map `moving`.

    Each has its centre and half size in units of the stored frame, a score, and the fraction of it that moves. The
    score is 1 for a compact region near the centre that is alone in the map, and `person_weight` for such a person.
    """
    thresholds = parameters.saliency
    turns = (rotation or 0) // 90
    moving = np.rot90(moving, -turns)
    upright = np.ascontiguousarray(moving if people is None else np.rot90(people, -turns))
    mask = cv2.morphologyEx(
        (upright > 0.5).astype(np.uint8),
        cv2.MORPH_OPEN,
        np.ones((thresholds.width_min_px, thresholds.width_min_px), np.uint8),
    )
    _, labels, stats, _ = cv2.connectedComponentsWithStats(mask)
    size, total = np.array(mask.shape[::-1]), max(float(upright.sum()), 1.0)
    regions = []
    for label in 1 + np.argsort(-stats[1:, cv2.CC_STAT_AREA], kind="stable")[: thresholds.regions_max]:
        points = np.argwhere(labels == label)[:, ::-1]
        width, height, area = stats[label, 2:]
        score = min(area / total, 1) * np.interp(area / mask.size, thresholds.area_range, (0, 1))
        score *= np.interp(area / max(width, height) ** 2, thresholds.compactness_range, (0, 1))
        if people is not None:
            hull = cv2.contourArea(cv2.convexHull(points.astype(np.int32)))
            tallness = np.interp(height / width, thresholds.aspect_range, (0, 1))
            closeness = np.interp(area / mask.size, thresholds.close_up_range, (0, 1))
            solidity = np.interp(area / max(hull, 1), thresholds.solidity_range, (0, 1))
            score *= thresholds.person_weight * solidity * min(tallness + closeness, 1)
        top = points[points[:, 1] < points[0, 1] + thresholds.height_max * size.min()]
        low, high = top.min(axis=0), top.max(axis=0) + 1
        score *= 1 - np.abs((low + high) / size - 1).max() ** 4  # near ground and walls pass along the edges
        box = np.array([low + high - size, high - low]) @ np.array([1, 1j]) / size.max() * (-1j) ** turns
        if score > thresholds.score_min:
            moves = moving[labels == label].mean()
            regions.append([box[0].real, box[0].imag, abs(box[1].real), abs(box[1].imag), score, moves])
    return np.array(regions).reshape(-1, 6)

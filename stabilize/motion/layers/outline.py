"""The outline of a subject that is a person, by a network: motion tells nothing of plain skin and cloth.

The network is not used for the camera's motion, because leaving people out does not improve that fit.
"""

from collections import deque
from dataclasses import replace

import cv2
import numpy as np

from stabilize.core import Float32, UInt8
from stabilize.motion.observation import FrameMotion
from stabilize.motion.parameters import PARAMETERS, MotionParameters
from stabilize.nets.person_segmentation import SIZE, PeopleNet


class Outliner:
    """`see` each picture as it comes; its frame is `outlined` once its motion is final."""

    def __init__(self, net: PeopleNet, rotation: int | None, parameters: MotionParameters = PARAMETERS) -> None:
        self._parameters = parameters
        self._net, self._rotation = net, rotation
        self._pictures: deque[UInt8] = deque()

    def see(self, gray: UInt8) -> None:
        """One more picture."""
        size = SIZE[::-1] if (self._rotation or 0) % 180 else SIZE
        self._pictures.append(np.asarray(cv2.resize(gray, size, interpolation=cv2.INTER_AREA), np.uint8))

    def outlined(self, frame: FrameMotion) -> FrameMotion:
        """The next frame; the network runs only where something moves apart."""
        gray, followed = self._pictures.popleft(), frame.followed
        if followed.cover is None or followed.cover.mean() / 255 < self._parameters.subject.area_range[1]:
            return frame
        people = self._net.mask(np.asarray(gray / 255, np.float32), self._rotation)
        return replace(
            frame, followed=replace(followed, cover=cover_of_people(people, followed.cover, self._parameters))
        )


def cover_of_people(people: Float32, cover: UInt8, parameters: MotionParameters = PARAMETERS) -> UInt8:
    """The cells that those `people` (h, w) cover who are the subject; its own `cover` where it is no person."""
    thresholds = parameters.subject
    moving = cv2.resize(cover, people.shape[::-1]).ravel() / 255
    person = np.asarray(cv2.connectedComponents((people > 0.5).astype(np.uint8))[1], np.intp)
    shared = np.bincount(person.ravel(), moving)
    belongs = shared > thresholds.person_overlap_min * np.bincount(person.ravel())
    belongs[0] = False  # what is between people
    if shared[belongs].sum() < thresholds.people_fraction_min * moving.sum():
        return cover
    shown = 255 * belongs[person].astype(np.uint8)
    return np.asarray(cv2.resize(shown, cover.shape[::-1], interpolation=cv2.INTER_AREA), np.uint8)

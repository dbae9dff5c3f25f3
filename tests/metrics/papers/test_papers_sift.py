"""The matrix product that matches SIFT descriptors gives exactly what OpenCV's brute-force matcher gives."""

import cv2

from stabilize.metrics.papers import sift
from tests.metrics.scenes import similarity, view


def test_matches_are_those_of_the_brute_force_matcher(monkeypatch):
    source, target = (sift.detect(view(similarity(dx, roll_deg=dx))).descriptors for dx in (0, 20))
    monkeypatch.setattr(sift, "SOURCE_BLOCK", 7)
    pairs = cv2.BFMatcher().knnMatch(source, target, k=2)
    nearest, good = sift.ratio_matches(source, target)
    assert 0 < good.sum() < len(good)
    assert good.tolist() == [m.distance < sift.RATIO_MAX * n.distance for m, n in pairs]
    assert nearest.tolist() == [m.trainIdx for m, _ in pairs]

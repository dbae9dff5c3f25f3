"""Equirectangular footage, and how its frames are recognised in another video whatever their orientation."""

import numpy as np

from stabilize.metrics.inputs.footage import Footage, Scene
from stabilize.metrics.inputs.similarity import INLIERS_MIN, describe, descriptor_similarity
from stabilize.metrics.papers.sift import Features, ratio_matches
from stabilize.metrics.sphere.faces import Faces
from stabilize.metrics.sphere.fit import consensus_rotation
from stabilize.metrics.video import GrayFrame

WORK_WIDTH_PX = 960
MATCH_ERROR_MAX_RAD = np.radians(2)


class SphereScene(Scene):
    """A scene that covers the whole sphere."""

    def features(self, frame: GrayFrame, long_side: int) -> Features:
        """Return features whose points are unit vectors (N, 3). `long_side` pixels cover about half a turn."""
        faces = Faces.for_width(frame.gray.shape[1])
        found = describe(faces.render(frame.gray), ~faces.own_pixels, 3 * long_side)
        return Features(faces.rays(found.points).astype(np.float32), found.descriptors)

    def similarity(self, first: Features, second: Features) -> float:
        """Return the similarity of the matches that one rotation explains; 0 unless most of them agree on it."""
        if min(len(first.points), len(second.points)) < INLIERS_MIN:
            return 0.0
        nearest, is_good = ratio_matches(first.descriptors, second.descriptors)
        source, target = np.flatnonzero(is_good), nearest[is_good]
        if len(source) < INLIERS_MIN:
            return 0.0
        _, errors = consensus_rotation(first.points[source].astype(float), second.points[target].astype(float))
        agrees = errors < MATCH_ERROR_MAX_RAD
        if agrees.sum() < max(INLIERS_MIN, len(source) / 2):
            return 0.0
        return descriptor_similarity(first.descriptors[source[agrees]], second.descriptors[target[agrees]])


class SphereFootage(Footage):
    """The frames of an equirectangular video."""

    scene_type = SphereScene
    analysis_long_side_px = WORK_WIDTH_PX

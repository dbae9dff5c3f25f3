"""Camera paths with random content, and their evidence, to save and load."""

from fractions import Fraction

import numpy as np

from stabilize.core import CameraPath, FrameGeometry, Timeline
from stabilize.fusion.gyro.lens import UnitFrameLens
from stabilize.geometry.lens_correction import LensCorrection
from stabilize.geometry.rotation import BANDS, CameraRotation
from stabilize.gyro.lens import Lens
from stabilize.path.measure import Shake
from stabilize.path.rotation.path import RotationPath
from stabilize.path.similarity import SimilarityPath
from stabilize.reporting.evidence import Evidence

FRAMES = 6
EVIDENCE = Evidence(
    unmeasured=2,
    gyro_used=True,
    crop_kept=0.8,
    least_crop_kept=0.7,
    shake_before=Shake(1.0, 0.5),
    shake_after=Shake(0.1, 0.05),
    crop_breathing=0.4,
    crop_limit=0.2,
    at_crop_limit=0.6,
    notes=("left as filmed", "a log"),
    zoom_range=(1.1, 1.2),
)


def similarity_path() -> SimilarityPath:
    rng = np.random.default_rng(0)
    step = rng.normal([1, 0, 0, 0], 0.01, (FRAMES - 1, 4))
    wobble = rng.normal(0, 0.01, (FRAMES, 10, 17, 2)).astype(np.float16)
    timeline = Timeline(np.array([3, 5, 9, 11, 13, 20], np.int64), Fraction(1001, 30000))
    shots = (slice(0, 4), slice(4, FRAMES))
    camera = CameraPath(timeline, FrameGeometry(640, 360, 1.5, 90), step, wobble, shots)
    return SimilarityPath(camera, rng.normal([0.8, 0, 0, 0], 0.01, (FRAMES, 4)))


def rotation_path() -> RotationPath:
    rng = np.random.default_rng(1)
    geometry, like = FrameGeometry(640, 360, 1.5, 90), similarity_path()
    K = np.array([[500.0, 0, 479.5], [0, 500, 179.5], [0, 0, 1]])
    camera = CameraRotation(
        orientation=rng.normal(0, 0.02, (FRAMES, 3)),
        line_turn=rng.normal(0, 0.002, (FRAMES, BANDS, 3)),
        line_shift=rng.normal(0, 0.002, (FRAMES, BANDS, 2)),
        by_columns=True,
        known=np.arange(FRAMES) > 0,
        gravity=True,
        half_extent=geometry.half_extent,
        lens=UnitFrameLens(Lens(960, 360, K, "polynomial", (-0.1, 0.01, 0, 0)), geometry.half_long_px),
        wobble=rng.normal(0, 0.002, (FRAMES, 10, 17, 2)).astype(np.float16),
    )
    virtual = rng.normal(0, 0.02, (FRAMES, 3))
    correction = LensCorrection(camera.lens, 0.7, 1.2)
    return RotationPath(like.timeline, geometry, like.shots, camera, virtual, rng.uniform(1.1, 1.3, FRAMES), correction)

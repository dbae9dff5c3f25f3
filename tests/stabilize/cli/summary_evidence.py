"""The evidence of an ordinary run, from which tests derive the cases of a summary."""

from stabilize.path.measure import Shake
from stabilize.reporting.evidence import Evidence

EVIDENCE = Evidence(
    unmeasured=0,
    gyro_used=False,
    crop_kept=0.883,
    least_crop_kept=0.7,
    shake_before=Shake(3.05, 0.5),
    shake_after=Shake(0.5, 0.1),
    crop_breathing=0.2,
    crop_limit=0.2,
    at_crop_limit=0.1,
    zoom_range=(1.064, 1.064),
    vibration_before_px=18.0,
    vibration_after_px=2.0,
)

"""The order of the values in released pickles. A dataclass with slots pickles them without their names."""

from __future__ import annotations

from dataclasses import fields
from pickle import UnpicklingError

from stabilize._compat.old_names import resolve_alias

EARLIER_ORDERS = {
    "stabilize.fusion.gyro.rotation_fields.RotationFields": [
        "turned shutter known level",
        "displacement shutter known level camera",
    ],
    "stabilize.gyro.estimate.evidence.Evidence": [
        (
            "correlation rival explained explained_shake axis_correlation rotation_deg_s log_deg_s noise_px flow_px "
            "turn_error_deg signal pairs matches"
        )
    ],
    "stabilize.gyro.estimate.ois.SyncWithOis": [
        (
            "offset_s drift R_cam_gyro improper axes bias_rad_s focal_px k1 readout_s readout_axis std unobservable "
            "evidence kind mid_s mid_offset_std_s refusal notes blur_s2 rate_scale gyro_delay_s"
        )
    ],
    "stabilize.gyro.log.GyroLog": [
        ("source format time_s gyro_rad_s accel_m_s2 readout_s axes gaps_s damage notes origin_s R_cam_gyro lens ois"),
        (
            "source format time_s gyro_rad_s accel_m_s2 clock_std_s readout_s axes gaps_s damage notes origin_s "
            "R_cam_gyro lens ois beside"
        ),
    ],
    "stabilize.reporting.report.Report": [
        (
            "source target frames shots unmeasured gyro_used crop_kept least_crop_kept shake_before shake_after "
            "seconds warnings"
        )
    ],
    "stabilize.settings.motion.GyroConfig": ["use columns gyro_unit time_unit focal_px lens nudge_ms"],
    "stabilize.settings.motion.MotionConfig": [
        "long_side flow mesh reference",
        "long_side flow device mesh reference flat subject",
    ],
    "stabilize.settings.output.RenderConfig": [
        "interpolation backend device scale size deblur",
        (
            "interpolation backend device fill_net restore scale size slow speed pitch fps between no_enlarge deblur "
            "variable_rate hyperlapse"
        ),
    ],
    "stabilize.settings.path.FuseConfig": ["wobble_s wobble_limit", "wobble_s wobble_limit unused_doubt"],
    "stabilize.settings.path.PathConfig": [
        "smoothness_s max_crop zoom unused_loss tripod strength horizon_deg",
        (
            "solver look_ahead smoothness_s max_crop zoom frame border max_fill tripod strength lens_correction "
            "horizon_deg"
        ),
        (
            "solver look_ahead smoothness_s max_crop zoom frame border max_fill steady aspect center tripod strength "
            "lens_correction horizon_deg unused_loss"
        ),
        (
            "solver look_ahead smoothness_s auto_smoothness max_crop zoom frame border max_fill steady aspect center "
            "tripod strength lens_correction horizon_deg unused_loss"
        ),
    ],
}
"""The released orders that today's does not begin with. The number of values identifies each."""


def name_values(kind: type, state: list[object] | dict[str, object]) -> dict[str, object]:
    """Return the values of a pickle by today's field names. Raises UnpicklingError if a field no longer exists."""
    current = [field.name for field in fields(kind)]
    if isinstance(state, dict):
        unknown = (name for name in state if name not in current and not hasattr(kind, name))
        renamed = {name: resolve_alias(kind, name) for name in unknown}
        return {renamed.get(name) or name: value for name, value in state.items()}
    if kind.__name__ == "CameraPath" and not isinstance(state[4], tuple):
        state = [*state[:3], *state[4:]]  # 0.1.0 has as many values as 0.2.0, but a `weight` before the shots
    orders = map(str.split, EARLIER_ORDERS.get(f"{kind.__module__}.{kind.__name__}", []))
    names = next((order for order in orders if len(order) == len(state)), current)
    if len(state) > len(names) or not set(names) <= set(current):
        raise UnpicklingError(f"this {kind.__name__} is from a version that stored other values; compute it again")
    return dict(zip(names, state, strict=False))

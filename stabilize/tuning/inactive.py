"""Which controls can have no effect on a clip, and why."""

from stabilize.fusion.gyro.horizon import level_roll
from stabilize.geometry.rotation import CameraRotation
from stabilize.notes.messages import Message
from stabilize.path.solvers import NETWORKS, ROTATION_SOLVERS
from stabilize.pipeline.plain_crop import why_nothing_is_borrowed
from stabilize.settings.config import Config
from stabilize.tuning.advice import advice_text
from stabilize.tuning.analysis import Analysis

HORIZON, NUDGE, LENS_CORRECTION = "path.horizon_deg", "gyro.nudge_ms", "path.lens_correction"
MAX_BORROW = "path.max_borrow"


def inactive_controls(analysis: Analysis, config: Config) -> dict[str, str]:
    """Return the reason by dotted setting name. A control stays active until it is known to have no effect."""
    fixed = ("path.zoom", "path.strength.roll") if config.path.model == "translation" else ()
    reasons = dict.fromkeys(fixed, "The translation model only shifts the frame.")
    if obstacle := why_nothing_is_borrowed(config, analysis.info):
        reasons[MAX_BORROW] = advice_text(Message("Nothing is borrowed with ", obstacle, "."))
    return reasons | _gyro_controls(analysis, config)


def _gyro_controls(analysis: Analysis, config: Config) -> dict[str, str]:
    if analysis.has_logs is False:
        remedy = "The log is turned off under Gyro data." if config.gyro.use == "off" else "Start tune with --gyro LOG."
        reasons = {HORIZON: "Needs a gyro log with accelerometer data.", NUDGE: "Needs a gyro log."}
        if config.gyro.lens is None:
            reasons[LENS_CORRECTION] = "Needs a lens profile (--lens) or a gyro log."
        return {name: f"{reason} {remedy}" for name, reason in reasons.items()}
    if config.path.solver in NETWORKS and config.path.solver in ROTATION_SOLVERS:
        return {HORIZON: f"The {config.path.solver} solver chooses the roll itself."}
    known = analysis.known
    if known is None or not known.is_whole:
        return {}
    reason = _why_no_horizon(known.rotation(config)[0])
    return {HORIZON: reason} if reason else {}


def _why_no_horizon(rotation: CameraRotation | None) -> str:
    if rotation is None or not rotation.in_use.any():
        return "Needs a gyro log, but this clip's log could not be used."
    if not rotation.gravity:
        return "Needs accelerometer data, which this clip's gyro log does not have."
    return "The camera points almost straight up or down." if level_roll(rotation) is None else ""

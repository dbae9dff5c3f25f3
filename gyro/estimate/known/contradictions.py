"""Find the known values that a video clearly contradicts, by a fit that did not use them."""

from math import hypot, sqrt

import numpy as np

from stabilize.gyro.estimate.compare import Match
from stabilize.gyro.lens.camera_profile import MISALIGNMENT, CameraProfile, Known
from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note, remark

from .measured import tracked_s
from .priors import mount_of
from .sources import Recording

SIGMAS = 3.0
# Smaller differences hardly change the result, however significant they are.
TOLERANCES = {"k1": 0.05, "readout_ms": 3.0, "ois_gain": 0.2, "time_shift_ms": 20.0}
FOCAL_REL_TOLERANCE, MOUNT_TOLERANCE_DEG, START_TOLERANCE_S = 0.05, 5.0, 0.01
TABLE_TOLERANCE_S = 0.05  # apps differ in the moment of a frame that they log
# A fit can trade the focal length against the gain of an estimated OIS. The pair still predicts the image's motion, so
# a profile keeps their smaller errors. This is the added error of the focal length alone, from one second of video:
# 2 s of a running phone give between 6 % too little and 17 % too much.
OIS_FOCAL_REL_STD = 0.08


def contradiction(given: str, fitting: str) -> Note:
    """Word a warning from the descriptions of two values."""
    return contradiction_warning(Message("the video contradicts ", given, ", so that was not used; it fits ", fitting))


def contradiction_warning(text: str) -> Note:
    """Return a warning that the video contradicts a value that the user has given."""
    return remark("gyro_contradicted", text, severity="warning")


def contradicted_values(recording: Recording, match: Match, measured: CameraProfile) -> dict[str, Note]:
    """Return a warning for each known value that the `measured` profile of a match contradicts, under its name."""
    known, stated, found = recording.camera, recording.stated, {}
    tolerances = TOLERANCES | {"focal_px": FOCAL_REL_TOLERANCE * known.value("focal_px")}
    for name, tolerance in tolerances.items():
        if name not in known.values or name not in measured.values:
            continue
        given, fitting = known.values[name], _focal_alone(match) if name == "focal_px" else measured.values[name]
        is_other_axis = name == "readout_ms" and known.readout_axis != measured.readout_axis
        if is_other_axis or _differ(given, fitting, tolerance):
            is_option = name == "readout_ms" and stated.readout_s is not None
            value = f"{given.value:.4g}"
            source = Option("--readout", float(value)) if is_option else f"the profile's {name} of {value}"
            found[name] = contradiction(
                source, f"{fitting.value:.4g}" + f" along {measured.readout_axis}" * is_other_axis
            )
    if _mounts_differ(known, measured):
        source = f"the profile's axes {known.axes}" if stated.axes is None else Option("--gyro-axes", stated.axes)
        angle_deg = np.linalg.norm([measured.value(name) for name in MISALIGNMENT])
        remark = f", misaligned by {angle_deg:.0f} degrees" if measured.axes == known.axes else ""
        found["axes"] = contradiction(source, f"{measured.axes}{remark}")
    return found


def contradicted_offset(recording: Recording, match: Match) -> tuple[Note, ...]:
    """Return a warning if the synchronisation of a whole video has left its known timing far behind."""
    sync, known_s = match.sync, match.settings.offset_s
    if known_s is None or match.is_assumed or match.of_image:
        return ()
    error = Known(sync.offset_s - known_s, sync.std.get("offset_s", 0.0))
    # Before a trimmed part, the clocks may have drifted apart.
    drift_max = abs(sync.drift - match.settings.drift) + SIGMAS * sync.std.get("drift", 0.0)
    return contradicted_timing(recording, error, drift_max * match.tracks.skipped_s)


def contradicted_timing(recording: Recording, error: Known, allowance_s: float) -> tuple[Note, ...]:
    """Return a warning if a frame's measured time is far from the one by the stated start or the given frame times.

    `error` is their difference in seconds. `allowance_s` of it can arise between a right start and that frame.
    """
    start_s = recording.stated.start_s
    if start_s is None:
        is_wrong = recording.log.has_given_frame_times and _differ(Known(0.0), error, TABLE_TOLERANCE_S)
        remedy = f", so those were shifted by {error.value:+.3f} s"
        text = Message("the video contradicts ", Option("--frame-times"), remedy)
        return (contradiction_warning(text),) if is_wrong else ()
    if not _differ(Known(0.0), error, START_TOLERANCE_S + allowance_s):
        return ()
    return (contradiction(Option("--gyro-start", start_s), f"{start_s + error.value:.4f}"),)


def contradicted_focal(match: Match, focal_px: float | None) -> tuple[Note, ...]:
    """Return a warning if the fit has left a given focal length far behind."""
    fitting = _focal_alone(match)
    if focal_px is None or not _differ(Known(focal_px), fitting, FOCAL_REL_TOLERANCE * focal_px):
        return ()
    return (contradiction(Option("--focal", focal_px), f"{fitting.value:.0f}"),)


def _focal_alone(match: Match) -> Known:
    """Return the fitted focal length, with the error that it has for a comparison with the true one."""
    sync = match.sync
    ois_std_px = OIS_FOCAL_REL_STD * sync.focal_px / sqrt(tracked_s(match)) if sync.ois_model else 0.0
    return Known(sync.focal_px, hypot(sync.std.get("focal_px", 0.0), ois_std_px))


def _differ(first: Known, second: Known, tolerance: float) -> bool:
    return abs(first.value - second.value) > max(SIGMAS * hypot(first.std, second.std), tolerance)


def _mounts_differ(known: CameraProfile, measured: CameraProfile) -> bool:
    given, fitting = mount_of(known), mount_of(measured)
    if given is None or fitting is None:
        return False
    # A mirrored mount gives at least 90 degrees.
    angle_deg = float(np.degrees(np.arccos(np.clip((np.sum(given * fitting) - 1) / 2, -1, 1))))
    std_deg = hypot(*(one.values[name].std for one in (known, measured) for name in MISALIGNMENT if name in one.values))
    return _differ(Known(0.0), Known(angle_deg, std_deg), MOUNT_TOLERANCE_DEG)

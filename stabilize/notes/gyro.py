"""Warnings and notes about gyroscope logs, the horizon lock, and a rotation that is estimated without a log."""

from collections.abc import Sequence

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note, Severity, TimeRanges, describe_ranges

FALLBACK = "was not used; falling back to visual motion"
FROM_VIDEO = "without a gyroscope log, the camera rotation is estimated from the video"
GIVE_LENS = Message("if you know the lens, give ", Option("--focal"), " or ", Option("--lens"))


def log_switched_off(log: str) -> Note:
    return Note(
        "gyro_off", "warning", Message(f"the gyroscope log {log} was not used: ", Option("gyro.use"), " is off")
    )


def embedded_data_not_read(reason: str) -> Note:
    return Note("gyro_off", "note", Message("the camera's metadata was not searched for motion data: ", reason))


def log_not_used(reason: str) -> Note:
    return Note("gyro_unused", "warning", Message(f"the gyroscope log {FALLBACK}: ", reason))


def log_without_motion(reason: str) -> Note:
    return Note("gyro_unused", "warning", Message("the gyroscope log was not used: ", reason))


def log_refused(log: str, reason: str, *, is_expected: bool) -> Note:
    severity: Severity = "note" if is_expected else "warning"
    return Note("gyro_unused", severity, Message(f"the gyroscope log {log} {FALLBACK}: ", reason))


def scene_chosen_by_log() -> Note:
    text = "two parts of the frame move differently, and the gyroscope log shows that the shaking one is the background"
    return Note("scene_from_gyro", "note", text, Message(Option("--scene", "shaking"), " saves the second analysis"))


def log_passed_over(message: str) -> Note:
    """`message` is the `gyro` package's account of a log that it could not read or synchronise."""
    return Note("gyro_unused", "warning", message)


def log_contradicted() -> Note:
    return log_not_used("the video does not show the logged rotation")


def given_values_misfit() -> Note:
    reason = "the little that can be tracked disagrees with it; check the given timing, or force it with "
    return log_not_used(Message(reason, Option("--flow", "none")))


def log_outside_video() -> Note:
    return log_not_used("it does not cover the video")


def chapter_logs_not_used(reason: str) -> Note:
    return Note("gyro_unused", "warning", Message("the gyroscope logs of the chapters were not used: ", reason))


def log_disagrees(ranges_s: TimeRanges) -> Note:
    text = f"the gyroscope log was ignored {describe_ranges(ranges_s)}: it disagrees with the video there"
    return Note("gyro_disagrees", "warning", text, ranges_s=ranges_s)


def log_partly_read(log: str, defect: str) -> Note:
    return Note("gyro_incomplete", "warning", Message(f"the gyroscope log {log}: ", defect))


def chapters_without_log(names: Sequence[str]) -> Note:
    text = f"no gyroscope log was found for {', '.join(names)}; visual motion is used there"
    return Note("gyro_incomplete", "warning", text)


def frames_without_log(ranges_s: TimeRanges) -> Note:
    """There is no visual motion to take the place of the log."""
    text = f"the gyroscope log has no data {describe_ranges(ranges_s)}, so shake remains there"
    return Note("gyro_incomplete", "warning", text, ranges_s=ranges_s)


def unit_guessed() -> Note:
    """No visual motion has confirmed the reader's guess."""
    text = "the unit of the log's angular rates is the guess that `stabilize gyro info` shows"
    return Note("gyro_adjusted", "note", text, Message("if it is wrong, give ", Option("--gyro-units")))


def sync_adjusted(message: str) -> Note:
    """`message` says which unit, frame rate or timing the `gyro` package chose for a log that it accepted."""
    return Note("gyro_adjusted", "note", message)


def lens_selected(message: str) -> Note:
    """`message` says which profile the `gyro` package selected from a folder, or why none."""
    return Note("gyro_adjusted", "note", message)


def lens_not_used(option: str) -> Note:
    """`option` is --lens or --focal."""
    text = Message(option, " was not used: it does not fit this video, or the solver and the model need no lens")
    return Note("lens_unused", "note", text)


def horizon_without_log() -> Note:
    text = "the horizon was not levelled, because no log is in use"
    return Note(
        "horizon_no_log",
        "warning",
        text,
        remedy=Message("add ", Option("--gyro"), " with a log that gives the direction of gravity"),
    )


def horizon_without_accelerometer() -> Note:
    text = "the horizon was not levelled: the gyroscope log has no accelerometer data"
    return Note("horizon_no_gravity", "warning", text)


def horizon_with_other_axes() -> Note:
    text = Message(
        "the horizon was not levelled: the accelerometer does not agree with the gyroscope; if its axes are in another "
        "order, list the log's columns in matching order with ",
        Option("--gyro-columns"),
    )
    return Note("horizon_no_gravity", "warning", text)


def horizon_out_of_view() -> Note:
    text = "the horizon was not levelled: the camera points almost straight up or down"
    return Note("horizon_out_of_view", "warning", text)


def horizon_uncertain(std_deg: float, left_deg: float) -> Note:
    text = (
        f"the horizon was not fully levelled: the log gives the direction of gravity only to within {std_deg:.1f} "
        f"degrees, so up to {left_deg:.1f} degrees of the measured tilt were left; gravity is uncertain in short clips "
        "and while the camera changes speed or direction"
    )
    return Note("horizon_uncertain", "warning", text)


def rotation_from_video() -> Note:
    return Note("rotation_from_video", "note", FROM_VIDEO)


def focal_estimated(focal_px: float, error_px: float) -> Note:
    text = f"{FROM_VIDEO}, and so is the focal length of {focal_px:.0f} +- {error_px:.0f} px"
    return Note("focal_estimated", "note", text)


def long_focal_assumed(focal_px: float) -> Note:
    text = (
        f"{FROM_VIDEO}. The image shifts without a change of perspective, as it does with a telephoto lens, so a long "
        f"focal length of {focal_px:.0f} px is assumed"
    )
    return Note("focal_assumed", "warning", text, remedy=GIVE_LENS)


def typical_focal_assumed(focal_px: float) -> Note:
    text = f"{FROM_VIDEO}. The focal length could not be estimated, so a typical value of {focal_px:.0f} px is assumed"
    return Note("focal_assumed", "warning", text, remedy=GIVE_LENS)

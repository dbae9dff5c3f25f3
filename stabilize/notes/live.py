"""Warnings and notes about live video and the functions that yield arrays."""

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note


def source_silent(source: str, waited_s: float) -> Note:
    return Note("source_silent", "warning", f"{source}: no video was received for {waited_s:g} s; reconnecting")


def log_absent(*, has_image: bool) -> Note:
    text = f"no gyro samples have arrived; {_without_log(has_image)} until they do"
    return Note("gyro_unused", "warning", text, remedy="check that the log is being written")


def log_late(*, has_image: bool) -> Note:
    text = f"the gyroscope log has no samples for the current frames; {_without_log(has_image)} while it has none"
    checks = Message("check that it is running, and raise ", Option("--look-ahead"), " if its samples arrive late")
    timing = "" if has_image else Message("; check ", Option("--gyro-start"), " and the clock of the frames")
    return Note("gyro_incomplete", "warning", text, Message(checks, timing))


def log_unchecked() -> Note:
    text = "the gyroscope log is not checked against the image, so a wrong start or a drifting clock adds shake"
    return Note("gyro_unchecked", "note", text, Message("if the output shakes, remove ", Option("--flow", "none")))


def log_restarted() -> Note:
    text = "the clock of the gyroscope log has gone back, so the video is no longer stabilised"
    remedy = Message(
        "restart the video, or remove ", Option("--flow", "none"), " so that the image synchronises the log"
    )
    return Note("gyro_incomplete", "warning", text, remedy)


def _without_log(has_image: bool) -> str:
    return "the image is used alone" if has_image else "the video is not stabilised"


def log_unsynchronised() -> Note:
    text = "the gyroscope log does not match the motion of the image, which is used alone until it does"
    remedy = Message("if the camera shakes, check that the log and ", Option("--lens"), " are this camera's")
    return Note("gyro_unused", "warning", text, remedy)


def unit_guessed() -> Note:
    text = "the unit of the log's angular rates is a guess from its first samples"
    return Note("gyro_adjusted", "warning", text, Message("give ", Option("--gyro-units")))


def frame_numbers_skip(table: str) -> Note:
    text = f"{table} skips frame numbers, and the video is taken to lack those frames too"
    return Note(
        "gyro_adjusted", "warning", text, remedy="if it has them, the timing is wrong; write a row for every frame"
    )


def log_not_read(file: str) -> Note:
    remedy = Message("add ", Option("--gyro", file), " to use it")
    return Note(
        "gyro_off", "note", "the video has a gyroscope log, but live video reads only one that is named", remedy
    )


def audio_left_out() -> Note:
    return Note("track_left_out", "note", "Y4M has no audio", Message(Option("--format", "matroska"), " keeps it"))


def last_frame_incomplete() -> Note:
    return Note("truncated_input", "warning", "the input ends early: its last frame is incomplete")


def not_possible_live(setting: str, reason: str) -> Note:
    text = f"{setting} is ignored in live video, because {reason}"
    return Note("ignored_setting", "warning", text, remedy="remove it, or use stabilize_array or stabilize_video")


def ignored_for_sequence(setting: str) -> Note:
    text = f"stabilize_frames ignores {setting} for frames in memory"
    return Note("ignored_setting", "warning", text, remedy="remove it, or use stabilize_array")


def sequence_runs_live(side_min_px: int) -> Note:
    text = f"the frames differ in shape or have a side below {side_min_px} px, so they get the weaker online solver"
    return Note("ignored_setting", "warning", text, remedy="give a sequence of whole frames of one size")


def idle_interpolator() -> Note:
    text = "render.between is ignored, because there are no frames to interpolate"
    return Note("ignored_setting", "warning", text, remedy="remove it, or set render.slow, render.speed or render.fps")


def idle_fill_network() -> Note:
    text = "render.fill_net is ignored, because the border is not filled"
    return Note("ignored_setting", "warning", text, remedy="remove it, or set path.border=fill")

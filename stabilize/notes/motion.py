"""Warnings and notes about the motion analysis."""

from collections.abc import Sequence
from typing import Literal

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note, TimeRanges, describe_ranges

type Unmeasurable = Literal[
    "short",
    "fast",
    "untracked",
    "interrupted",
    "texture",
    "inconsistent",
    "ambiguous",
    "unchecked",
    "unconfirmed",
    "doubtful",
    "imprecise",
    "unassessed",
]
"""Why the shake of a clip is unknown."""

UNMEASURABLE: dict[Unmeasurable, str] = {
    "short": "too short to measure the shake",
    "fast": "the camera pans too fast to measure the shake",
    "untracked": "no motion could be measured in most frames",
    "interrupted": "tracking was lost too often to measure the shake",
    "texture": "too little texture to measure the shake",
    "inconsistent": "too little texture could be tracked consistently to measure the shake",
    "ambiguous": "the shake depends on which layer is the background",
    "unchecked": "stabilised from the gyro log alone (the result was not measured)",
    "unconfirmed": "stabilised from a gyro log that the image could not confirm",
    "doubtful": "the tracked motion is too uncertain to predict the result",
    "imprecise": "stabilised from the gyro log (the image could not be tracked well enough to predict the result)",
    "unassessed": "the path comes without a prediction of the shake",
}
USE_GYRO = Message("if you have a gyro log of the recording, pass it with ", Option("--gyro"))


def tracking_unreliable(reason: Unmeasurable | None) -> tuple[Note, ...]:
    """The path rests on motion that is too poor to check it. A short clip is not at fault; see `mostly_untracked`."""
    causes = {
        "interrupted": "tracking was often lost",
        "texture": "most of the frame has no texture",
        "inconsistent": "few features agree on the camera's motion",
        "doubtful": "the camera's motion is uncertain, as with noise, strong compression, snow or water",
    }
    if reason is None or reason not in causes:
        return ()
    text = f"{causes[reason]}, so a gain cannot be predicted"
    remedy = "`stabilize metrics` may be able to measure the result"
    if reason in ("inconsistent", "doubtful"):
        remedy = Message(remedy, "; if a part of the scene moves, give a mask video of it to ", Option("--ignore"))
    return (Note("tracking_unreliable", "warning", text, remedy),)


def left_unchanged(ranges_s: TimeRanges) -> Note:
    """The correction has faded out, because the tracked motion cannot confirm a gain."""
    text = f"the shake {describe_ranges(ranges_s)} is left as it is: it may be tracking errors or the scene's motion"
    remedy = Message(Option("--full-frame", True), " corrects it anyway, without a crop")
    return Note("left_unchanged", "warning", text, remedy, ranges_s)


def mostly_untracked(fraction: float, ranges_s: TimeRanges, *, has_log: bool = False) -> Note:
    """At least half of the pairs have no motion."""
    text = f"the camera could not be tracked in {100 * fraction:.0f} % of the frames, so any shake remains there"
    return Note("untracked", "warning", text, None if has_log else USE_GYRO, ranges_s)


def untracked(ranges_s: TimeRanges, *, has_log: bool = False) -> Note:
    """Neither the frames nor a gyro log gave the camera's motion."""
    text = f"the camera could not be tracked {describe_ranges(ranges_s)}, so shake remains there"
    return Note("untracked", "warning", text, None if has_log else USE_GYRO, ranges_s)


def blank(ranges_s: TimeRanges) -> Note:
    """Frames without a motion, in which no shake is visible either."""
    text = f"the frames {describe_ranges(ranges_s)} are too dark or too plain to track"
    return Note("blank", "note", text, None, ranges_s)


def regions_too_small() -> Note:
    """Most frames could not be tracked in the regions that the user chose."""
    return Note(
        "regions_too_small",
        "warning",
        Message(
            Option("--ignore"), " and ", Option("--track-region"), " leave too little detail to track in most frames"
        ),
        "make a larger part of the background available for tracking (in a mask, the option applies to the white "
        "pixels)",
    )


def empty_mask(option: Option, name: str) -> Note:
    """A mask video or an image sequence has no selected pixel."""
    text = Message("the masks of ", option, f" ({name}) select nothing in any frame")
    return Note("empty_mask", "warning", text, "the region must be white, or opaque in a mask with transparency")


def overlay_moves(*, can_pin: bool) -> Note:
    """An overlay was left out of the tracking, and is warped with the background."""
    text = "something fixed to the frame, such as text or a logo, was not tracked and now moves with the correction"
    remedy = Message("if it is opaque and has sharp edges, try ", Option("--pin-overlays", True))
    return Note("overlay", "note", text, remedy if can_pin else None)


def network_absent(flow: str, reason: str) -> Note:
    """An optical flow method ran without the network that it falls back on."""
    return Note(
        "network_absent", "warning", Message(Option("--flow", flow), f" continued without its neural network: {reason}")
    )


def bundled_pwc() -> Note:
    """The published weights of PWC-Net are not installed, so the smaller bundled network runs."""
    fetch = "`stabilize weights fetch pwc-nvlabs --accept-licence`"
    text = f" uses pwc-small, our smaller variant; for the authors' non-commercial weights, run {fetch}"
    return Note("bundled_pwc", "note", Message(Option("--flow", "pwc"), text))


def no_temporary_folder(tried: Sequence[str]) -> Note:
    """Arrays that belong in temporary files are kept in memory."""
    reason = f"none has enough free space ({', '.join(tried)})" if tried else "there is none"
    text = f"memory grows with the length of the video, because temporary files need a folder on disk and {reason}"
    return Note("no_temporary_folder", "warning", text, "set the environment variable TMPDIR to such a folder")


def subject_after_end(time_s: float) -> Note:
    """The time of `--subject` lies beyond the video."""
    text = Message(Option("--subject"), f": nothing was tracked, because the video ends before {time_s:g} s")
    return Note("subject_not_found", "warning", text, Message("give a time relative to ", Option("--start")))


def subject_untrackable(time_s: float) -> Note:
    """Nothing at the place of `--subject` could be tracked."""
    text = Message(Option("--subject"), f" could not be tracked at {time_s:g} s, so the background was stabilised")
    remedy = "choose a point with more texture, or give a box around the object as X,Y,W,H@TIME"
    return Note("subject_not_found", "warning", text, remedy)


def subject_lost(ranges_s: TimeRanges) -> Note:
    """The object of `--subject` was not tracked for a while."""
    text = Message(
        Option("--subject"), f" was out of sight or could not be tracked reliably {describe_ranges(ranges_s)}"
    )
    return Note("subject_lost", "warning", Message(text, "; the path follows the background there"), None, ranges_s)


def subject_in_one_shot(start_s: float, end_s: float) -> Note:
    """The video has other shots than that of `--subject`."""
    text = Message(Option("--subject"), f" is tracked only in its own shot, from {start_s:.1f} to {end_s:.1f} s")
    return Note("subject_in_one_shot", "warning", text, None, [(start_s, end_s)])

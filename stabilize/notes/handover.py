"""Warnings and notes about files for editors, the camera trajectory, and `render --inverse`."""

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note, TimeRanges, describe_ranges


def active_area_only(area: str) -> Note:
    text = f"the export covers the active area {area}, without the black bars"
    return Note(
        "export_active_area",
        "warning",
        text,
        remedy=Message("for the whole frame, analyse with ", Option("--active-area", "off")),
    )


def variable_frame_rate() -> Note:
    text = "the video has a variable frame rate, so an editor may apply corrections to the wrong frames"
    return Note("export_variable_rate", "warning", text, remedy="convert it to a constant frame rate first")


def zoomed_to_fit(name: str, zoom: float, *, is_filled: bool) -> Note:
    cause = "a filled border" if is_filled else "this path's warp"
    text = f"{name} cannot hold {cause}, so it zooms in by up to {100 * (zoom - 1):.0f} % more to avoid empty edges"
    remedy = Message("solve the path with the default solver and ", Option("--model", "similarity"))
    if is_filled:
        crop, black = Message(Option("--border", "crop"), " ", Option("--max-borrow", 0)), Option("--border", "black")
        remedy = Message("solve the path with ", crop, ", or with ", black, " to fill the edges yourself")
    return Note("export_zoomed", "warning", text, remedy=remedy)


def short_edit(frames: int, path_frames: int) -> Note:
    text = f"the edit has only {frames} of the path's {path_frames} frames; they were assumed to be the first ones"
    return Note("short_edit", "warning", text)


def pose_untracked(ranges_s: TimeRanges) -> Note:
    text = f"the camera could not be tracked reliably {describe_ranges(ranges_s)}"
    remedy = Message(
        "do not rely on the rotation or the position there, or add a gyro log that covers those times (",
        Option("--gyro"),
        ")",
    )
    return Note("trajectory_untracked", "warning", text, remedy=remedy, ranges_s=ranges_s)


def translation_unobserved(ranges_s: TimeRanges) -> Note:
    text = (
        f"the camera's translation could not be measured reliably {describe_ranges(ranges_s)} (too little parallax, "
        "or too few tracks)"
    )
    remedy = "do not rely on the position there"
    return Note("trajectory_no_translation", "warning", text, remedy=remedy, ranges_s=ranges_s)


def separate_scales(ranges_s: TimeRanges) -> Note:
    text = f"the trajectory has {len(ranges_s)} parts with their own scale and origin, {describe_ranges(ranges_s)}"
    return Note("trajectory_parts", "warning", text, remedy="align each part separately", ranges_s=ranges_s)


def single_pose() -> Note:
    text = "a single frame shows no camera motion, so the trajectory is one pose"
    return Note("trajectory_single_pose", "warning", text, remedy="use a longer clip")

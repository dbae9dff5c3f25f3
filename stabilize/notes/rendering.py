"""Warnings and notes about rendering: paths that do not fit the video, bars, overlays, networks and kernels."""

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note, describe_ranges


def unmatched_frames(count: int) -> Note:
    text = f"frames whose timestamps are not in the analysis, warped like the nearest analysed frame: {count}"
    return Note("unmatched_frames", "warning", text)


def frame_counts_differ(video_frames: int, path_frames: int) -> Note:
    text = f"the video has {video_frames} frames and the path {path_frames}, so only their common part is rendered"
    return Note("unmatched_frames", "warning", text)


def stereo_measured_as_flat() -> Note:
    text = "the motion was measured as 2-D, so both views are warped as one image"
    return Note("stereo_as_flat", "warning", text, remedy=Message("analyse again with ", Option("--stereo")))


def hyperlapse_of_other_rate(rate_hz: float) -> Note:
    text = f"the hyperlapse was solved for about {rate_hz:.3g} fps, so the audio is out of sync"
    return Note("hyperlapse_rate", "warning", text, remedy=Message("set ", Option("--fps"), " to that rate"))


def too_much_invented(frames: int, total: int, limit: float, largest: float) -> Note:
    text = Message(
        f"{frames} of {total} frames have more invented area than ",
        Option("--max-invented", limit),
        f" allows, up to {100 * largest:.1f} % of the frame, because other frames do not continue them at the edge",
    )
    remedy = Message(
        "crop instead, or narrow the border with ", Option("--max-fill", 0.05), ", which leaves more shake"
    )
    return Note("too_much_invented", "warning", text, remedy=remedy)


def text_split_by_bar() -> Note:
    text = "text or a logo crosses the edge of a black bar, and is split there"
    remedy = Message(
        Option("--pin-overlays", True),
        " keeps it in place, ",
        Option("--active-area", "off"),
        " moves it with the frame",
    )
    return Note("text_split_by_bar", "warning", text, remedy=remedy)


def image_in_bars(start_s: float, end_s: float) -> Note:
    ranges_s = [(start_s, end_s)]
    text = f"{describe_ranges(ranges_s)} the image extends into the black bars, where it is not stabilised"
    return Note(
        "image_in_bars", "warning", text, remedy=Message("try ", Option("--active-area", "off")), ranges_s=ranges_s
    )


def faint_overlay() -> Note:
    text = Message(
        Option("--pin-overlays", True),
        " cannot separate a faint or translucent overlay from the background, so it moves with it",
    )
    remedy = "stabilise a copy without it, if there is one, and add it afterwards"
    return Note("faint_overlay", "warning", text, remedy=remedy)


def no_overlay(start_s: float, end_s: float) -> Note:
    ranges_s = [(start_s, end_s)]
    text = Message(
        Option("--pin-overlays", True),
        f": no overlay was found {describe_ranges(ranges_s)}, so nothing was pinned; "
        "detection needs an overlay with sharp edges and a moving camera",
    )
    return Note("no_overlay", "warning", text, ranges_s=ranges_s)


def deprecated_network(network: str) -> Note:
    text = f"{network} is deprecated, because training hardly improves it"
    return Note("deprecated_network", "warning", text, remedy="use ovs, which needs no training")


def missing_kernels(reason: str, remedy: str) -> Note:
    return Note("missing_kernels", "note", f"this is slower without the compiled kernels ({reason})", remedy=remedy)


def path_of_other_file(name: str, *, is_confirmed: bool) -> Note:
    """The fingerprint of the rendered file differs from that of the analysed one."""
    if is_confirmed:
        return Note("other_source", "note", f"the path was computed from another file, whose motion matches {name}")
    text = f"the path was computed from another file, and {name} shakes too little to confirm that they correspond"
    return Note("other_source", "warning", text, remedy="unless both show the same footage, analyse this file")


def worker_lost(cause: str) -> Note:
    text = f"the main process repeated the work of a worker, which is slower ({cause})"
    return Note("worker_lost", "note", text, remedy=Message("if memory ran out, use fewer ", Option("--workers")))

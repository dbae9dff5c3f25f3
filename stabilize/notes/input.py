"""Warnings and notes about the input: its defects, its black bars, and how it is decoded."""

from collections.abc import Sequence

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note, Severity


def damaged_frames(count: int) -> Note:
    return Note("damaged_frames", "warning", f"damaged frames, decoded as far as possible: {count}")


def undecodable_frames(count: int) -> Note:
    return Note("missing_frames", "warning", f"damaged frames that could not be decoded and are missing: {count}")


def frames_missing_in_gaps(count: int) -> Note:
    return Note("missing_frames", "warning", f"frames missing in damaged parts of the file (estimate): {count}")


def hidden_frames(count: int) -> Note:
    return Note("edit_list", "note", f"frames left out because the input was trimmed with an edit list: {count}")


def repaired_timestamps(count: int) -> Note:
    return Note("repaired_timestamps", "warning", f"frames without a valid timestamp, which was interpolated: {count}")


def rescaled_frames(count: int) -> Note:
    text = f"frames of a different size, scaled to the size of the first frame: {count}"
    return Note("rescaled_frames", "warning", text)


def converted_frames(count: int, *, is_whole_video: bool) -> Note:
    """The format of a whole video, such as the 4:1:1 of DV, is no defect."""
    severity: Severity = "note" if is_whole_video else "warning"
    return Note("converted_frames", severity, f"frames in an unsupported pixel format, converted: {count}")


def converted_video(source: str, target: str, source_bits: int, target_bits: int) -> Note:
    """The whole video has a pixel format that is not processed natively, such as RGB."""
    text = f"the frames are converted from {source} to {target} for processing"
    if target_bits < source_bits:
        clipping = " and clips values outside 0 to 1" if "f32" in source else ""
        return Note(
            "converted_frames", "warning", f"{text}, which keeps {target_bits} of their {source_bits} bits{clipping}"
        )
    return Note("converted_frames", "note", text)


def ends_early(frames_missing: int, failure: str) -> Note:
    rest = f", with about {frames_missing} frames fewer than its header declares" if frames_missing else ""
    return Note("truncated_input", "warning", f"the file ends early{rest}{f' ({failure})' if failure else ''}")


def sequence_gaps(missing: int) -> Note:
    text = f"the image sequence skips frame numbers ({missing} missing); the gaps are closed"
    return Note("sequence_gaps", "warning", text)


def damaged_images(names: Sequence[str]) -> Note:
    listed = ", ".join(names[:5]) + (f" and {len(names) - 5} more" if names[5:] else "")
    text = f"the frames of damaged images are missing or incomplete ({listed}); the others keep their numbers and times"
    return Note("damaged_images", "warning", text)


def incomplete_sequence(marker: str) -> Note:
    text = "the image sequence is incomplete, because the run that wrote it has not finished"
    return Note("incomplete_sequence", "warning", text, remedy=f"repeat that run, or delete {marker} to accept it")


def unused_images(count: int, example: str) -> Note:
    text = f"images that are not named like the sequence are left out ({count}, such as {example})"
    return Note("unused_images", "warning", text)


def black_bars(area: str, *, are_kept: bool) -> Note:
    remedy = Message(Option("--active-area"), " changes it")
    if are_kept:
        remedy = Message(remedy, ", ", Option("--remove-bars", True), " crops to it")
    return Note("black_bars", "warning", f"the video has black bars, so the area {area} is stabilised", remedy=remedy)


def stereo_detected(*, side_by_side: bool) -> Note:
    layout = "side by side" if side_by_side else "top and bottom"
    text = f"the two halves of the frame match, so they are stabilised together as a 3-D video ({layout})"
    tagging = Option("--stereo", "sbs" if side_by_side else "tab")
    remedy = Message(tagging, " also tags the output as 3-D, and ", Option("--stereo", "off"), " treats it as 2-D")
    return Note("stereo_detected", "warning", text, remedy)


def looks_spherical() -> Note:
    text = "the left and right edges continue each other, as in a 360-degree video, but it was stabilised as flat"
    remedy = Message(Option("--projection", "equirect"), " stabilises it as a sphere")
    return Note("looks_spherical", "warning", text, remedy)


def deinterlaced_per_field(rate_hz: float, *, is_flagged: bool, is_order_wrong: bool = False) -> Note:
    text = f"it is deinterlaced to {2 * rate_hz:.4g} fps, one frame per field"
    return Note("deinterlaced", "note", f"{_interlaced(is_flagged, is_order_wrong)}: {text}")


def deinterlaced_per_frame(rate_hz: float, *, is_flagged: bool, is_order_wrong: bool = False) -> Note:
    text = f"it is deinterlaced to {rate_hz:.4g} fps, one frame per pair of fields"
    return Note("deinterlaced", "note", f"{_interlaced(is_flagged, is_order_wrong)}: {text}")


def _interlaced(is_flagged: bool, is_order_wrong: bool) -> str:
    if not is_flagged:
        return "the video is interlaced, although it is flagged as progressive"
    return "the video is interlaced" + (", with the opposite field order to its flag" if is_order_wrong else "")


def deinterlacing_off() -> Note:
    text = Message("the video is interlaced, but is treated as progressive because of ", Option("--deinterlace", "off"))
    return Note("not_deinterlaced", "note", text)


def flagged_as_interlaced() -> Note:
    return Note("not_deinterlaced", "note", "the video is flagged as interlaced, but is progressive: no deinterlacing")


def decoded_in_hardware(device: str) -> Note:
    return Note("hardware_decoder", "note", f"decoded with {device}")


def decoded_in_software(reason: str) -> Note:
    return Note("software_decoder", "note", Message("decoded in software: ", reason))


def narrow_value_range(maximum: int) -> Note:
    text = f"the uint16 frames reach only {maximum} of 65535, so they are analysed as almost black"
    return Note("narrow_value_range", "warning", text, "multiply 10-bit values by 64, or 8-bit values by 257")

"""Warnings and notes about LUTs, FFmpeg filters and the colour description of their output."""

from collections.abc import Sequence

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note


def matrix_assumed(matrix: str) -> Note:
    return Note("matrix_assumed", "note", f"the input has no colour matrix tag, so it is read as {matrix}")


def hdr_metadata_outdated(primaries: str, transfer: str) -> Note:
    text = f"the input's HDR metadata is left out, since the output has {primaries} primaries and {transfer} transfer"
    return Note("hdr_metadata_outdated", "note", text)


def light_levels_outdated(levels: tuple[int, int]) -> Note:
    text = "MaxCLL and MaxFALL are left out, since a LUT or filter can change them"
    remedy = Message(Option("--max-cll", f"{levels[0]},{levels[1]}"), " keeps those of the input")
    return Note("hdr_metadata_outdated", "note", text, remedy=remedy)


def colours_only_tagged(primaries: str, transfer: str) -> Note:
    text = f"the input's {primaries} primaries and {transfer} transfer get other tags, but are not converted"
    return Note("colours_only_tagged", "warning", text, remedy=Message("convert them with ", Option("--lut")))


def tags_kept_after_lut(primaries: str, transfer: str) -> Note:
    text = f"the output is tagged with {primaries} primaries and {transfer} transfer, although a LUT may convert them"
    remedy = Message(
        "if it converts to SDR, add ",
        Option("--output-color", "bt709"),
        "; if not, ",
        Option("--output-color", "input"),
    )
    return Note("tags_kept_after_lut", "warning", text, remedy=remedy)


def filter_loses(losses: Sequence[str]) -> Note:
    text = f"a filter of the chain does not support the video's pixel format, and loses {' and '.join(losses)}"
    return Note("filter_loses_data", "warning", text)


def audio_ignores_v360() -> Note:
    text = "the ambisonic audio does not follow what the filter v360 does to the image, so its directions may be wrong"
    return Note("audio_not_rotated", "warning", text)


def filter_needs_one_pass(name: str) -> Note:
    text = f"the filter {name} may depend on earlier frames or a local file, so one process renders the whole video"
    return Note("filter_needs_one_pass", "note", text)

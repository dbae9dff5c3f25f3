"""Warnings and notes about the orientation, colours and metadata of images."""

from collections.abc import Sequence

from stabilize.notes.messages import Message, Option
from stabilize.notes.note import Note

NAMES_LISTED = 6


def _listed(names: Sequence[str]) -> str:
    more = len(names) - NAMES_LISTED
    return ", ".join(names[:NAMES_LISTED]) + (f" and {more} more" if more > 0 else "")


def orientation_ignored(names: Sequence[str]) -> Note:
    text = f"images whose Exif orientation would swap their sides are turned like the first ({_listed(names)})"
    return Note("orientation_ignored", "note", text)


def converted_to_srgb() -> Note:
    return Note("colours_converted", "note", "the images are converted from their colour profile to sRGB")


def profile_not_converted(names: Sequence[str]) -> Note:
    text = f"the images' ICC profile is damaged or not for RGB or grey, so colours may change ({_listed(names)})"
    return Note("image_metadata_lost", "warning", text, remedy="convert them to sRGB first")


def metadata_lost(kinds: Sequence[str]) -> Note:
    text = f"the input images' {' and '.join(kinds)} will be missing from the output images"
    return Note("image_metadata_lost", "warning", text, remedy="ExifTool's -TagsFromFile can copy such metadata")


def metadata_not_in_video(kinds: Sequence[str]) -> Note:
    text = f"a video cannot hold the metadata of the input images ({', '.join(kinds)})"
    return Note("image_metadata_lost", "note", text, remedy="write JPEG, PNG or TIFF images to keep it")


def metadata_outdated(names: Sequence[str]) -> Note:
    return Note("image_metadata_outdated", "note", f"metadata of the original pixels is left out ({_listed(names)})")


def scale_lost() -> Note:
    text = "the images' scale (resolution) is left out, because the output's magnification is not constant"
    return Note("image_scale_lost", "warning", text, remedy=Message("use ", Option("--zoom", "static"), " to keep it"))
